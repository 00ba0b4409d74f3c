// SPDX-License-Identifier: MPL-2.0
// A file in either syntax, told apart by its first character.

import { AppError, decodeTextFile, stripBom } from '#base';
import { NativeBody } from './body/native-body.ts';
import type { RawBody } from './body/raw-body.ts';
import { type Diagnostics, HclError } from './diagnostic.ts';
import { JsonBody } from './json/json-body.ts';
import { parseJson } from './json/parser.ts';
import { defaultLimits, type HclLimits } from './limits.ts';
import { Source } from './source.ts';
import type { Dialect } from './syntax/cursor.ts';
import { withLookalike } from './syntax/lookalike.ts';
import { parseNative } from './syntax/parser.ts';

/** The name and content of an HCL file. */
export interface HclInput {
  /** The file name for messages, as the user gave it. */
  readonly name: string;
  readonly text: string | Uint8Array;
}

/**
 * Settings for parsing an HCL file: where errors are collected, resource limits, native or JSON syntax, and the HCL
 * version.
 */
export interface ParseOptions {
  readonly diagnostics: Diagnostics;
  readonly limits?: HclLimits;
  /** `auto` (the default) takes text that begins with `{` or `[` for JSON, whatever the file is called. */
  readonly syntax?: 'auto' | 'native' | 'json';
  /** `hcl1` for agent configuration. Default `hcl2`. */
  readonly dialect?: Dialect;
}

/** A parsed, unevaluated HCL file. */
export interface HclFile {
  readonly source: Source;
  /** After errors, this holds whatever could be parsed. */
  readonly body: RawBody;
}

/** Parses an HCL file in native or JSON syntax. Errors in the source go to the diagnostics and are never thrown. */
export function parseHcl(input: HclInput, options: ParseOptions): HclFile {
  const limits = options.limits ?? defaultLimits;
  const { diagnostics } = options;
  const source = readSource(input, limits, diagnostics);
  const dialect = options.dialect ?? 'hcl2';
  const syntax = options.syntax ?? 'auto';
  if (syntax === 'json' || (syntax === 'auto' && looksLikeJson(source.text))) {
    return { source, body: parseJsonBody(source, { limits, diagnostics, dialect }) };
  }
  return { source, body: new NativeBody(parseNative(source, { diagnostics, limits, dialect })) };
}

const blanksAndComments = /(?:\s|#[^\n]*|\/\/[^\n]*|\/\*[\s\S]*?\*\/)*/y;

/**
 * Whether an HCL file is in JSON syntax, judging by its first significant character. Leading comments are skipped, and
 * the JSON parser then reports them.
 */
export function looksLikeJson(text: string): boolean {
  blanksAndComments.lastIndex = 0;
  blanksAndComments.test(text);
  const first = text[blanksAndComments.lastIndex];
  return first === '{' || first === '[';
}

function parseJsonBody(
  source: Source,
  context: { limits: HclLimits; diagnostics: Diagnostics; dialect: Dialect },
): RawBody {
  try {
    return new JsonBody(parseJson(source, context.limits), context);
  } catch (error) {
    if (!(error instanceof HclError)) throw error;
    context.diagnostics.add(withLookalike(error.diagnostic));
    return new JsonBody({ kind: 'object', members: [], range: source.range(0, source.text.length) }, context);
  }
}

/**
 * Decodes an HCL file's content into source text. If it is unusable, for example too large, reports a diagnostic and
 * returns an empty source.
 */
export function readSource(input: HclInput, limits: HclLimits, diagnostics: Diagnostics): Source {
  const size = typeof input.text === 'string' ? Buffer.byteLength(input.text) : input.text.byteLength;
  const empty = new Source(input.name, '');
  if (size > limits.sourceBytes) {
    diagnostics.add({
      severity: 'error',
      summary: 'File too large',
      detail: `The file has ${size} bytes; ${limits.sourceBytes} are allowed.`,
      subject: empty.range(0, 0),
      limit: true,
    });
    return empty;
  }
  const text = typeof input.text === 'string' ? stripBom(input.text) : decodeText(input.text);
  if (text instanceof Error || !text.isWellFormed()) {
    const reason = text instanceof Error ? `: ${text.message}` : '';
    diagnostics.error(
      'Invalid character encoding',
      `All input files must be UTF-8 encoded${reason}.`,
      empty.range(0, 0),
    );
    return empty;
  }
  return new Source(input.name, text);
}

function decodeText(bytes: Uint8Array): string | Error {
  try {
    return decodeTextFile(bytes);
  } catch (error) {
    return AppError.from(error);
  }
}
