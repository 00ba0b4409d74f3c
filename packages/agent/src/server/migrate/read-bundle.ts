// SPDX-License-Identifier: MPL-2.0
// Lines of JSON → the objects of another cluster, by kind.

import { DecodeError, decode, decodeInput, type ImportKind, importKinds, type Static } from '@serai/api';
import { AppError } from '#base';

/** Longest line, in bytes: an object with everything in it. */
export const maxImportLineBytes = 64 * 1024 * 1024;

export type ImportedObjects = {
  readonly [K in ImportKind]: Static<(typeof importKinds)[K]>[];
};

/** As it was sent: what a job does not say is filled in later. */
const asSent: ReadonlySet<ImportKind> = new Set(['job', 'version']);

/** @throws AppError `invalid` that names the line */
export async function readBundle(chunks: AsyncIterable<Uint8Array>): Promise<ImportedObjects> {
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
    throw new AppError('invalid', `${where} is no JSON`);
  }
  const [kind, value] = Array.isArray(pair) ? (pair as readonly unknown[]) : [];
  if (typeof kind !== 'string' || !Object.hasOwn(importKinds, kind))
    throw new AppError('invalid', `${where} holds nothing that is known here`);
  const known = kind as ImportKind;
  try {
    const read = asSent.has(known) ? decodeInput : decode;
    return [known, read(importKinds[known], value)];
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new AppError('invalid', `${where}: ${error.message}`, { cause: error });
  }
}
