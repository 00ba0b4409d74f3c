// SPDX-License-Identifier: MPL-2.0
// Bodies of Consul's API: raw, or JSON without unknown fields.

import { any, decode, type Schema, type Static } from '@serai/api';
import { AppError } from '#base';
import { decodeStrict } from '#consul';
import type { Call } from '../../request/call.ts';
import { maxValueBytes } from './entry.ts';
import { checkBodyScope } from './scope.ts';

/** Which setting of Consul a limit is known as. */
type Limit = 'kv_max_value_size' | 'txn_max_req_len';

/** Reads a Consul API request's raw body. @throws AppError with status 413 if it is too large */
export async function rawBody(call: Call, limit: Limit = 'kv_max_value_size'): Promise<Buffer> {
  const tooLarge = (bytes: number): AppError =>
    new AppError(
      'limit',
      `Request body(${bytes} bytes) too large, max size: ${maxValueBytes} bytes. See https://www.consul.io/docs/agent/options.html#${limit}.`,
      { status: 413 },
    );
  const declared = Number(call.head.headers['content-length'] ?? 0);
  if (declared > maxValueBytes) throw tooLarge(declared);
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of call.bodyStream()) {
    length += chunk.length;
    if (length > maxValueBytes) throw tooLarge(length);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks, length);
}

/** Decodes a Consul API request's JSON body, rejecting unknown fields. `what` starts the error message. */
export async function jsonBody<S extends Schema>(call: Call, schema: S, what?: string): Promise<Static<S>> {
  return checkBodyScope(decodeStrict(schema, await rawBody(call, 'txn_max_req_len'), what));
}

/**
 * Decodes a Consul API request's JSON body, or returns undefined if it is empty. Unknown fields are ignored, as Consul
 * does on routes whose body is optional.
 */
export async function optionalBody<S extends Schema>(call: Call, schema: S): Promise<Static<S> | undefined> {
  const bytes = await rawBody(call);
  if (bytes.length === 0) return undefined;
  return checkBodyScope(decode(schema, decodeStrict(any, bytes)));
}
