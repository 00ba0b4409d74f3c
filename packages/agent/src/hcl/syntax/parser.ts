// SPDX-License-Identifier: MPL-2.0
// From text to syntax tree: files in native syntax, single expressions, single templates.

import { type Diagnostics, HclError } from '../diagnostic.ts';
import { defaultLimits, type HclLimits } from '../limits.ts';
import type { Source } from '../source.ts';
import type { BodyNode, Expression } from './ast.ts';
import { parseFileBody } from './body-parser.ts';
import { Cursor, type Dialect, type Grammar } from './cursor.ts';
import { parseExpression } from './expression-parser.ts';
import { withLookalike } from './lookalike.ts';
import { parseBareTemplate, parseTemplate } from './template-parser.ts';

/** Settings for parsing native (non-JSON) HCL: where errors are collected, resource limits and the HCL version. */
export interface SyntaxOptions {
  readonly diagnostics: Diagnostics;
  readonly limits?: HclLimits;
  readonly dialect?: Dialect;
}

const grammar: Grammar = { expression: parseExpression, template: parseTemplate };

/**
 * Parses an HCL file in native (non-JSON) syntax. Errors are reported as diagnostics, and whatever could be parsed is
 * returned.
 */
export function parseNative(source: Source, options: SyntaxOptions): BodyNode {
  const end = source.text.length;
  const empty: BodyNode = {
    attributes: [],
    blocks: [],
    range: source.range(0, end),
    endRange: source.range(end, end),
  };
  return attempt(options.diagnostics, () => parseFileBody(cursorFor(source, options))) ?? empty;
}

/** Parses text that is a single HCL expression, such as the value of `-var`. */
export function parseSingleExpression(source: Source, options: SyntaxOptions): Expression | undefined {
  return attempt(options.diagnostics, () => {
    const cursor = cursorFor(source, options);
    return cursor.withNewlines(false, () => {
      cursor.moveTo(0);
      const expression = parseExpression(cursor);
      if (!cursor.at('end')) {
        cursor.fail(
          'Extra characters after expression',
          'An expression was successfully parsed, but extra characters were found after it.',
        );
      }
      return expression;
    });
  });
}

/** Parses a range of source text as an HCL string template. @throws HclError */
export function parseTemplateText(
  source: Source,
  options: SyntaxOptions & { start: number; end: number },
): Expression {
  return parseBareTemplate(cursorFor(source, options), options.start, options.end);
}

function cursorFor(source: Source, options: SyntaxOptions): Cursor {
  return new Cursor({
    source,
    grammar,
    diagnostics: options.diagnostics,
    limits: options.limits ?? defaultLimits,
    dialect: options.dialect ?? 'hcl2',
  });
}

function attempt<T>(diagnostics: Diagnostics, run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof HclError)) throw error;
    diagnostics.add(withLookalike(error.diagnostic));
    return undefined;
  }
}
