// SPDX-License-Identifier: MPL-2.0
// Parses the JSON lines of an import into objects by kind.

import { DecodeError, decode, decodeInput, type ImportKind, importKinds, type Static } from '@serai/api';
import { AppError } from '#base';

/** Maximum size in bytes of one object in an import. Larger ones are rejected. */
const maxImportLineBytes = 64 * 1024 * 1024;

/** The objects of an imported Nomad cluster, by kind. */
export type ImportedObjects = {
  readonly [K in ImportKind]: Static<(typeof importKinds)[K]>[];
};

/** The kinds that are decoded without defaults, which are filled in later. */
const asSent: ReadonlySet<ImportKind> = new Set(['job', 'version']);

/**
 * Parses the uploaded state of a Nomad cluster to import, which is a stream of `[kind, object]` JSON lines.
 * @throws AppError `invalid` that names the line
 */
export async function readImportStream(chunks: AsyncIterable<Uint8Array>): Promise<ImportedObjects> {
  const found = Object.fromEntries(Object.keys(importKinds).map((kind) => [kind, []])) as unknown as {
    [K in ImportKind]: unknown[];
  };
  let line = 0;
  for await (const text of linesOf(chunks)) {
    line += 1;
    if (text.trim() === '') continue;
    const [kind, value] = parsed(text, line);
    found[kind].push(value);
  }
  return found as unknown as ImportedObjects;
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let rest: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    let from = 0;
    for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10, from)) {
      yield Buffer.concat([...rest, chunk.subarray(from, end)]).toString();
      rest = [];
      length = 0;
      from = end + 1;
    }
    if (from === chunk.length) continue;
    rest.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > maxImportLineBytes)
      throw new AppError('limit', `an object of the import has more than ${maxImportLineBytes} bytes`);
  }
  if (length > 0) yield Buffer.concat(rest).toString();
}

function parsed(text: string, line: number): readonly [ImportKind, unknown] {
  const where = `line ${line} of the import`;
  let pair: unknown;
  try {
    pair = JSON.parse(text);
  } catch {
    throw new AppError('invalid', `${where} is not JSON`);
  }
  const [kind, value] = Array.isArray(pair) ? (pair as readonly unknown[]) : [];
  if (typeof kind !== 'string' || !Object.hasOwn(importKinds, kind))
    throw new AppError('invalid', `${where} has an unknown kind of object`);
  const known = kind as ImportKind;
  try {
    const read = asSent.has(known) ? decodeInput : decode;
    return [known, read(importKinds[known], value)];
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new AppError('invalid', `${where}: ${error.message}`, { cause: error });
  }
}
