// SPDX-License-Identifier: MPL-2.0
// Messages of etcd's KV and Watch services. Field numbers are those of etcd's rpc.proto.

import { ProtoWriter, protoFields } from '#grpc';

/** An etcd key with its value, revisions and lease. */
interface KeyValue {
  readonly key: string;
  readonly value: Buffer;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly lease: bigint;
}

/** The parameters of an etcd Range request. */
interface KeyRange {
  readonly key: string;
  /** Exclusive. If omitted, only `key` is read. */
  readonly end?: string;
  /** Unlimited if omitted. */
  readonly limit?: number;
  /** The latest if omitted. */
  readonly revision?: number;
  readonly keysOnly?: boolean;
}

/** A comparison on which an etcd transaction depends. */
export type EtcdCompare =
  | { readonly key: string; readonly value: 'greater' | 'less'; readonly than: string }
  | { readonly key: string; readonly createRevision: number };

/** A put, delete or read in an etcd transaction. */
export type KeyOperation =
  | { readonly put: string; readonly value: Uint8Array | string; readonly lease?: bigint }
  | { readonly delete: string; readonly end?: string }
  | { readonly range: KeyRange };

/** An etcd transaction: runs `operations` if all `guards` hold, or else `otherwise`. */
export interface Transaction {
  readonly guards: readonly EtcdCompare[];
  readonly operations: readonly KeyOperation[];
  readonly otherwise?: readonly KeyOperation[];
}

/** The response to an etcd transaction. */
export interface TransactionResult {
  readonly succeeded: boolean;
  readonly revision: number;
  /** The rows that each operation read; empty for puts and deletes. */
  readonly found: readonly (readonly KeyValue[])[];
}

/** Encodes an etcd transaction request. */
export function encodeTransaction({ guards, operations, otherwise = [] }: Transaction): Buffer {
  const writer = new ProtoWriter();
  for (const guard of guards) writer.message(1, () => writeGuard(writer, guard));
  for (const operation of operations) writeOperation(writer, 2, operation);
  for (const operation of otherwise) writeOperation(writer, 3, operation);
  return writer.finish();
}

function writeOperation(writer: ProtoWriter, field: number, operation: KeyOperation): void {
  writer.message(field, () => {
    if ('put' in operation) {
      writer.message(2, () => {
        writer.bytes(1, operation.put);
        writer.bytes(2, operation.value);
        writer.number(3, operation.lease ?? 0);
      });
    } else if ('delete' in operation) {
      writer.message(3, () => {
        writer.bytes(1, operation.delete);
        if (operation.end !== undefined) writer.bytes(2, operation.end);
      });
    } else {
      writer.message(1, () => writeRange(writer, operation.range));
    }
  });
}

const compareTo = { create: 1, value: 3 };
const compareAs = { equal: 0, greater: 1, less: 2 };

function writeGuard(writer: ProtoWriter, guard: EtcdCompare): void {
  if ('than' in guard) {
    writer.number(1, compareAs[guard.value]);
    writer.number(2, compareTo.value);
    writer.bytes(3, guard.key);
    writer.bytes(7, guard.than);
    return;
  }
  writer.number(1, compareAs.equal);
  writer.number(2, compareTo.create);
  writer.bytes(3, guard.key);
  writer.number(5, guard.createRevision);
}

/** Encodes an etcd Range request. */
export function encodeRange(range: KeyRange): Buffer {
  const writer = new ProtoWriter();
  writeRange(writer, range);
  return writer.finish();
}

function writeRange(writer: ProtoWriter, range: KeyRange): void {
  writer.bytes(1, range.key);
  if (range.end !== undefined) writer.bytes(2, range.end);
  writer.number(3, range.limit ?? 0);
  writer.number(4, range.revision ?? 0);
  writer.flag(8, range.keysOnly ?? false);
}

/** The response to an etcd Range request. */
export interface RangeResult {
  readonly revision: number;
  readonly rows: readonly KeyValue[];
  readonly more: boolean;
}

/** Decodes an etcd Range response. */
export function decodeRange(message: Buffer): RangeResult {
  let revision = 0;
  let more = false;
  const rows: KeyValue[] = [];
  for (const { number, value, bytes } of protoFields(message)) {
    if (number === 1) revision = revisionOf(bytes);
    else if (number === 2) rows.push(decodeKeyValue(bytes));
    else if (number === 3) more = value !== 0n;
  }
  return { revision, rows, more };
}

/** Decodes an etcd Txn response. */
export function decodeTransaction(message: Buffer): TransactionResult {
  let revision = 0;
  let succeeded = false;
  const found: KeyValue[][] = [];
  for (const { number, value, bytes } of protoFields(message)) {
    if (number === 1) revision = revisionOf(bytes);
    else if (number === 2) succeeded = value !== 0n;
    else if (number === 3) found.push(rangeIn(bytes));
  }
  return { succeeded, revision, found };
}

function rangeIn(response: Buffer): KeyValue[] {
  // Only range responses carry data.
  if (response[0] !== rangeTag) return [];
  for (const { bytes } of protoFields(response)) return [...decodeRange(bytes).rows];
  return [];
}
const rangeTag = 0x0a;

/** Returns the revision in an etcd response header. */
function revisionOf(header: Buffer): number {
  for (const { number, value } of protoFields(header)) if (number === 3) return Number(value);
  return 0;
}

/** Decodes an etcd KeyValue message. */
export function decodeKeyValue(message: Buffer): KeyValue {
  let key = '';
  let value: Buffer = empty;
  let createRevision = 0;
  let modRevision = 0;
  let lease = 0n;
  for (const field of protoFields(message)) {
    if (field.number === 1) key = field.bytes.toString('utf8');
    else if (field.number === 2) createRevision = Number(field.value);
    else if (field.number === 3) modRevision = Number(field.value);
    else if (field.number === 5) value = field.bytes;
    else if (field.number === 6) lease = field.value;
  }
  return { key, value, createRevision, modRevision, lease };
}
const empty = Buffer.alloc(0);

/** The key range and first revision of an etcd watch. */
interface WatchStart {
  readonly key: string;
  readonly end: string;
  /** inclusive */
  readonly revision: number;
}

/** Encodes the request that creates an etcd watch. */
export function encodeWatchStart({ key, end, revision }: WatchStart): Buffer {
  const writer = new ProtoWriter();
  writer.message(1, () => {
    writer.bytes(1, key);
    writer.bytes(2, end);
    writer.number(3, revision);
  });
  return writer.finish();
}

/** A put or delete that an etcd watch reports. */
export interface KeyEvent {
  readonly deleted: boolean;
  readonly row: KeyValue;
}

/** One message of an etcd watch stream. */
interface WatchResponse {
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  /** Positive if the requested revision has been compacted. */
  readonly compactRevision: number;
  readonly reason: string;
  /** All events of a revision arrive in one message. */
  readonly events: readonly KeyEvent[];
}

/** Decodes an etcd WatchResponse. */
export function decodeWatchResponse(message: Buffer): WatchResponse {
  const answer = { revision: 0, created: false, canceled: false, compactRevision: 0, reason: '' };
  const events: KeyEvent[] = [];
  for (const { number, value, bytes } of protoFields(message)) {
    if (number === 1) answer.revision = revisionOf(bytes);
    else if (number === 3) answer.created = value !== 0n;
    else if (number === 4) answer.canceled = value !== 0n;
    else if (number === 5) answer.compactRevision = Number(value);
    else if (number === 6) answer.reason = bytes.toString('utf8');
    else if (number === 11) events.push(decodeEvent(bytes));
  }
  return { ...answer, events };
}

function decodeEvent(message: Buffer): KeyEvent {
  let deleted = false;
  let row: KeyValue | undefined;
  for (const { number, value, bytes } of protoFields(message)) {
    if (number === 1) deleted = value === 1n;
    else if (number === 2) row = decodeKeyValue(bytes);
  }
  return { deleted, row: row ?? decodeKeyValue(empty) };
}

/** Returns the exclusive end of the etcd range that covers a prefix. */
export function prefixEnd(prefix: string): string {
  const last = prefix.charCodeAt(prefix.length - 1);
  return prefix.slice(0, -1) + String.fromCharCode(last + 1);
}
