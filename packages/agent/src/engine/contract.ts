// SPDX-License-Identifier: MPL-2.0
// The storage engine interface: an ordered, durable, fenced store of rows with string keys and opaque values.

import type { Readable } from 'node:stream';

/** One row of a storage engine: a string key (`jobs/default…`) and opaque bytes. */
export interface Row {
  readonly key: string;
  readonly value: Uint8Array;
}

/** One change in a storage engine's write batch: a key-value row to write, or to delete when `value` is null. */
export interface Change {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** The changes that a storage engine commits atomically at one index. */
export interface Batch {
  /** Index the writer believes is committed. The guard that fences a deposed leader. */
  readonly expect: number;
  /** Index of this batch: `expect + 1`. */
  readonly index: number;
  readonly changes: readonly Change[];
  /** The approximate change in the total size of all rows; may be negative. It helps to decide when to checkpoint. */
  readonly grownBytes?: number;
}

/**
 * The result of committing a write batch to a storage engine: `committed` (durable), or `fenced` if another writer
 * advanced the index and nothing was written.
 */
export type CommitOutcome =
  /** Durable: it survives kill -9 and power loss. */
  | 'committed'
  /** Another writer advanced the index, and nothing was written. */
  | 'fenced';

/**
 * A set of row changes that a storage engine has committed at one index, as follower servers receive it to update their
 * state.
 */
export interface CommittedBatch {
  readonly index: number;
  readonly changes: readonly Change[];
  /** Everything was replaced (restore): `changes` is empty, read all rows again with `open`. */
  readonly reset?: true;
}

/** A server's role in the region's leader election. */
export type Leadership = 'leader' | 'follower';

/**
 * All key-value rows of a storage engine at one commit index. Iterate over them once, to the end or to a `break`,
 * because they may hold files open until then.
 */
export interface RowsAt {
  readonly index: number;
  readonly rows: AsyncIterable<Row>;
  /** They are this server's own copy, because there is no quorum. `follow` delivers what it has missed. */
  readonly isStale?: boolean;
}

/**
 * The maximum number of row changes and bytes that a storage engine accepts in one atomic write batch. The server's
 * write loop closes a batch before it exceeds this.
 */
export interface BatchLimits {
  readonly maxChanges: number;
  readonly maxBytes: number;
}

/**
 * A storage engine: an ordered, durable, fenced row store. Every engine passes `test/conformance/engine-suite.ts`.
 *
 * - A commit is acknowledged only once it is durable; a commit that throws wrote nothing a later reader sees
 *   (unless the process dies at that moment: then it may survive, whole).
 * - Commits are called one at a time.
 * - `restore` sets the index to the larger of both plus one, so that the index never goes back.
 */
export interface Engine {
  /** Other servers also write to it, so the tables may be stale until they reach `committedIndex`. */
  readonly shared?: boolean;
  readonly limits: BatchLimits;
  /** Reads all rows at one index. Call it first, and again after a reset. Only the first can be stale. */
  open(options?: { readonly allowStale: boolean }): Promise<RowsAt>;
  commit(batch: Batch): Promise<CommitOutcome>;
  /** Yields the batches after `from` in order, including its own. Throws `conflict` if they are no longer buffered. */
  follow(from: number, signal?: AbortSignal): AsyncIterable<CommittedBatch>;
  /** Returns the latest committed index. Linearizable. */
  committedIndex(): Promise<number>;
  /** Current role first, then each change, until the signal or close ends it. */
  leadership(candidate: string, signal?: AbortSignal): AsyncIterable<Leadership>;
  /** All rows at one index with checksums (format: row-stream.ts). Errors surface on the stream. */
  snapshot(): Readable;
  /** Checks a snapshot stream without changing anything. The rows throw `invalid` where the stream is damaged. */
  readSnapshot(from: Readable): Promise<RowsAt>;
  /** Replaces everything by a snapshot and returns the new index. A damaged stream throws `invalid` and changes nothing. */
  restore(from: Readable): Promise<number>;
  close(): Promise<void>;
}

/** A storage engine that several servers share, such as etcd, which also reports and transfers their leadership. */
export interface SharedEngine extends Engine {
  readonly shared: true;
  /** Yields the leader's name whenever it changes, or '' while there is none. */
  leaders(signal?: AbortSignal): AsyncIterable<string>;
  /**
   * Gives leadership to this candidate, or to the one that has waited longest. False: there is no such candidate.
   * Any server may ask for it.
   */
  transferLeadership(to?: string): Promise<boolean>;
}

/** Whether a storage engine is shared by several servers. */
export function isShared(engine: Engine): engine is SharedEngine {
  return engine.shared === true;
}
