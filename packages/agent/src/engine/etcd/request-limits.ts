// SPDX-License-Identifier: MPL-2.0
// Size limits of etcd requests. etcd before 3.5.5 writes log entries of 10 MiB or more but can't read them back, and
// then never starts again (etcd issue 14025). Requests therefore stay well below that, whatever etcd would accept.

import { AppError } from '#base';
import type { BatchLimits } from '../contract.ts';

/**
 * Maximum size in bytes of an etcd request, a fifth below what the log of an older etcd can hold. It caps the size of a
 * batch.
 */
const maxRequestBytes = 8 * 1024 * 1024;
/**
 * Maximum number of changes in one etcd request. It caps the size of a batch. A higher value blocks etcd's other
 * clients for longer.
 */
const maxChanges = 10_000;

/** The request limits that an etcd was started with. */
export interface RequestLimits {
  /** Maximum number of operations in one etcd transaction (`--max-txn-ops`). etcd rejects transactions with more. */
  readonly operations: number;
  /** Maximum size in bytes of one etcd request (`--max-request-bytes`). etcd rejects larger ones. */
  readonly bytes: number;
}

/** The request limits of an etcd that runs with default settings. */
export const defaultRequestLimits: RequestLimits = { operations: 128, bytes: 1.5 * 1024 * 1024 };
/** The request limits with which a managed etcd is started. */
export const managedRequestLimits: RequestLimits = { operations: maxChanges + 1, bytes: maxRequestBytes };

/** Each commit also writes the head key. */
const ownOperations = 1;
/** Bytes of a request besides its changes: comparisons, the head key and etcd's own overhead. */
const requestOverheadBytes = 16 * 1024;
/** Bytes of a change besides its key and value: the row path and protobuf framing. */
const changeOverheadBytes = 64;

/**
 * Returns the size limits for one batch of state writes under which it always fits in one etcd request, whatever the
 * size of its rows.
 */
export function batchLimits({ operations, bytes }: RequestLimits, prefix: string): BatchLimits {
  const room = Math.min(bytes, maxRequestBytes) - requestOverheadBytes;
  const eachBytes = Buffer.byteLength(prefix) + changeOverheadBytes;
  // At most half of a request is the overhead of many small rows.
  const changes = Math.min(maxChanges, operations - ownOperations, Math.floor(room / 2 / eachBytes));
  return { maxChanges: changes, maxBytes: room - changes * eachBytes };
}

/** Checks an etcd request's size before it is sent. @throws AppError `limit` */
export function checkRequest(message: Uint8Array): void {
  if (message.length <= maxRequestBytes) return;
  throw new AppError(
    'limit',
    `a request of ${message.length} bytes is more than etcd can be trusted with (${maxRequestBytes} bytes)`,
  );
}
