// SPDX-License-Identifier: MPL-2.0
// Bounded reads of an HTTP response body. Stopping early destroys the stream, which closes its connection.

/** The maximum size of an HTTP body, and the error to throw beyond it. */
export interface BodyLimit {
  readonly maxBytes: number;
  /** Creates the error for a body that exceeds `maxBytes`. */
  readonly error: () => Error;
}

/** Reads a whole HTTP body. Throws the limit's error as soon as the body exceeds it. */
export async function readBody(body: AsyncIterable<Uint8Array>, limit: BodyLimit): Promise<Buffer> {
  const bytes = await readBodyPrefix(body, limit.maxBytes + 1);
  if (bytes.length > limit.maxBytes) throw limit.error();
  return bytes;
}

/** Reads the first `maxBytes` of an HTTP body and discards the rest. */
export async function readBodyPrefix(body: AsyncIterable<Uint8Array>, maxBytes: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    length += chunk.length;
    if (length >= maxBytes) break;
  }
  return Buffer.concat(chunks, Math.min(length, maxBytes));
}
