// SPDX-License-Identifier: MPL-2.0
// Variables and the root keys that encrypt them.

import { duration, int, map, opt, ptr, type Static, str, struct, uint } from '../schema.ts';

/**
 * The lock on a variable. TTL is how long it holds without renewal, and LockDelay how long it can't be acquired after
 * it expires.
 */
export const VariableLock = struct('VariableLock', { ID: str, TTL: duration, LockDelay: duration });
export interface VariableLock extends Static<typeof VariableLock> {}

const metadata = {
  Namespace: str,
  Path: str,
  CreateIndex: uint,
  /** Unix nanoseconds, as ModifyTime */
  CreateTime: int,
  ModifyIndex: uint,
  ModifyTime: int,
} as const;

/** A variable without its items. */
export const VariableMetadata = struct('VariableMetadata', { ...metadata, Lock: opt(ptr(VariableLock)) });
export interface VariableMetadata extends Static<typeof VariableMetadata> {}

/** A variable: encrypted key-value items stored at a path. */
export const Variable = struct('Variable', {
  ...metadata,
  Lock: opt(ptr(VariableLock)),
  Items: map(str),
});
export interface Variable extends Static<typeof Variable> {}

/** The HTTP API returns durations as strings. */
const LockResponse = struct('VariableLock', { ID: str, TTL: str, LockDelay: str });
/** A variable's metadata as the HTTP API returns it. */
export const VariableMetadataResponse = struct('VariableMetadata', {
  ...metadata,
  Lock: opt(ptr(LockResponse)),
});
export interface VariableMetadataResponse extends Static<typeof VariableMetadataResponse> {}
/** A variable as the HTTP API returns it. */
export const VariableResponse = struct('Variable', {
  ...metadata,
  Lock: opt(ptr(LockResponse)),
  Items: map(str),
});
export interface VariableResponse extends Static<typeof VariableResponse> {}

/**
 * A root key's metadata. State is active, inactive, rekeying (its data is being re-encrypted with the active key) or
 * prepublished.
 */
export const RootKeyMeta = struct('RootKeyMeta', {
  KeyID: str,
  Algorithm: str,
  /** Unix nanoseconds, as PublishTime */
  CreateTime: int,
  CreateIndex: uint,
  ModifyIndex: uint,
  State: str,
  /** When a prepublished key becomes active. 0 for other keys. */
  PublishTime: int,
});
export interface RootKeyMeta extends Static<typeof RootKeyMeta> {}
