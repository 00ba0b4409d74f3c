// SPDX-License-Identifier: MPL-2.0
// Request bodies: read up to the route's limit, decoded by the route's schema. Nothing above the limit is kept.

import type { IncomingMessage } from 'node:http';
import { DecodeError, decode, parseExactJson, type RequestSpec } from '@serai/api';
import { AppError, type Clock, runCooperatively } from '#base';
import { decodeJobBody, jobKeyProblemsInSlices } from '#model';
import { bodyIdleTimeoutMs, bodyTimeoutMs, maxJsonContainers } from '../limits.ts';

/** Error for a rejected request body. The sender gets a response, and then the connection is closed. */
export class BodyRejectedError extends AppError {}

/** Rejects a request whose Content-Length exceeds the limit, before any of the body is read. */
export function checkDeclaredLength(request: IncomingMessage, limitBytes: number): void {
  const declared = Number(request.headers['content-length'] ?? 0);
  if (declared > limitBytes) throw tooLarge(limitBytes);
}

function tooLarge(limitBytes: number): BodyRejectedError {
  return new BodyRejectedError('limit', `request body is too large: the limit here is ${limitBytes} bytes`, {
    status: 413,
  });
}

/** Reads a whole request body. Rejects with BodyRejectedError as soon as it is known to be too large or too slow. */
export function readBody(request: IncomingMessage, limitBytes: number, clock: Clock): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const timer = clock.after(bodyTimeoutMs, () => {
      settle();
      reject(new BodyRejectedError('timeout', 'request body did not arrive in time', { status: 408 }));
    });
    const onData = (chunk: Buffer): void => {
      length += chunk.length;
      if (length <= limitBytes) {
        chunks.push(chunk);
        return;
      }
      settle();
      reject(tooLarge(limitBytes));
    };
    const onEnd = (): void => {
      settle();
      resolve(chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks, length));
    };
    const onClose = (): void => {
      settle();
      reject(new AppError('canceled', 'the request ended before its body was complete'));
    };
    const settle = (): void => {
      timer.cancel();
      request.off('data', onData).off('end', onEnd).off('close', onClose).off('error', onClose);
    };
    request.on('data', onData).on('end', onEnd).on('close', onClose).on('error', onClose);
  });
}

/**
 * Streams a request body, such as a snapshot. Fails if it exceeds the limit or stalls. If the reader stops early, the
 * rest is discarded, so that the sender can read the response.
 */
export async function* streamBody(
  request: IncomingMessage,
  limitBytes: number,
  clock: Clock,
): AsyncGenerator<Uint8Array> {
  let length = 0;
  const stalled = (): void => {
    request.destroy(new BodyRejectedError('timeout', 'request body stalled', { status: 408 }));
  };
  let timer = clock.after(bodyIdleTimeoutMs, stalled);
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      timer.cancel();
      length += chunk.length;
      if (length > limitBytes) throw tooLarge(limitBytes);
      yield chunk;
      timer = clock.after(bodyIdleTimeoutMs, stalled);
    }
  } finally {
    timer.cancel();
    request.resume();
  }
}

const utf8 = new TextDecoder('utf-8', { fatal: true });

/** Decodes a JSON request body by its route's schema. Returns undefined for other bodies. @throws AppError */
export async function decodeBody(spec: RequestSpec, bytes: Buffer): Promise<unknown> {
  if (spec.kind !== 'json') return undefined;
  if (bytes.length === 0) {
    if (spec.optional) return undefined;
    throw new AppError('invalid', 'Request body is empty');
  }
  checkContainerCount(bytes);
  const text = textOf(bytes);
  const value = parseJson(text);
  if (value === null && spec.optional) return undefined;
  try {
    if (!spec.sparse) return decode(spec.schema, value);
    // null is an object without fields, as in Go.
    const body = (await runCooperatively(decodeJobBody(spec.schema, value ?? {}))) as object;
    leftOut.set(body, text);
    return body;
  } catch (error) {
    if (error instanceof DecodeError)
      throw new AppError('invalid', `failed to decode request body: ${error.message.replace(/^: /, '')}`);
    throw error;
  }
}

/** The source text of request bodies that contain a job, kept for the duration of the request. */
const leftOut = new WeakMap<object, string>();

/**
 * Returns messages about the unknown and duplicate JSON keys that were ignored when the job in this HTTP request body
 * was decoded.
 */
export async function keyProblemsOf(body: object): Promise<readonly string[]> {
  const text = leftOut.get(body);
  return text === undefined ? [] : await runCooperatively(jobKeyProblemsInSlices(text));
}

/**
 * Whether an HTTP request body contains a job large enough to count against the limit on concurrent requests with large
 * jobs.
 */
export function isLargeJob(spec: RequestSpec, bytes: Buffer): boolean {
  if (spec.kind !== 'json' || !spec.sparse) return false;
  return bytes.length > largeJobBytes || containerCount(bytes) > largeJobContainers;
}

const largeJobBytes = 512 * 1024;
const largeJobContainers = 1_000;

/** Counts the objects and arrays of a JSON text without parsing it. */
function containerCount(bytes: Buffer): number {
  const quote = 0x22;
  const backslash = 0x5c;
  const bracket = 0x5b;
  const brace = 0x7b;
  let count = 0;
  let inString = false;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === quote) inString = !inString;
    else if (inString) at += byte === backslash ? 1 : 0;
    else if (byte === bracket || byte === brace) count += 1;
  }
  return count;
}

/** Parsing allocates about 100 bytes for each `[` or `{`, so they are counted first. */
function checkContainerCount(bytes: Buffer): void {
  const count = bytes.length > maxJsonContainers ? containerCount(bytes) : 0;
  if (count > maxJsonContainers)
    throw new AppError(
      'limit',
      `request body is too large: it has ${count} JSON objects and arrays, and the limit is ${maxJsonContainers}`,
      { status: 413 },
    );
}

function textOf(bytes: Buffer): string {
  try {
    return utf8.decode(bytes);
  } catch {
    throw new AppError('invalid', 'failed to decode request body: it is not valid UTF-8');
  }
}

function parseJson(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw new AppError('invalid', `failed to decode request body: ${AppError.from(error).message}`);
  }
}
