// SPDX-License-Identifier: MPL-2.0
// Watches the servers' list of this node's allocations and passes on every change.

import { Alloc_GetAllocs, type Allocation, make, Node_GetClientAllocs } from '@serai/api';
import { AppError, type Clock, type Logger, MsgpackError, type Random, TaskSet } from '#base';
import { wasResumed } from '#model';
import { hasReason, type RpcCaller } from '#rpc';
import type { CredentialNotices } from '../identity/credential-notices.ts';
import { devRetryMs, jitteredMs, retryBackoffMs, retryMs } from '../node/retry.ts';

/**
 * Maximum time in nanoseconds that a server may hold a client's blocking query for allocations. The client then repeats
 * it.
 */
const maxQueryTimeNs = 300_000_000_000;
/** Without a change or a restore, a server holds the query at least this long, in milliseconds: almost the time above. */
const shortestWaitMs = 299_000;
/**
 * Timeout in milliseconds for a client's blocking query for allocations, covering the server's wait and jitter. After
 * it, the call is treated as lost.
 */
const callTimeoutMs = 330_000;
/** Maximum number of allocations that a client fetches in one RPC. The rest is fetched in the next. */
const maxAllocsPerCall = 64;

/** The changes to a client's allocations since it last queried the servers for them. */
export interface AllocChanges {
  readonly diff: AllocDiff;
  /** The added and updated allocations, in full. */
  readonly allocs: ReadonlyMap<string, Allocation>;
  /** Tokens for migrating disks from other nodes, by ID of the new allocation. */
  readonly diskTokens: ReadonlyMap<string, string>;
}

/** Identifies the node whose allocations are watched. */
export interface AllocWatcherOptions {
  readonly region: string;
  readonly nodeId: string;
  readonly secretId: string;
  readonly devMode: boolean;
}

/** The RPC client, services and callbacks with which a client watches the servers' list of its allocations. */
export interface AllocWatcherDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registered: (signal: AbortSignal) => Promise<void>;
  /** Called when the servers reject this node's identity. */
  readonly onForgotten: () => void;
  /** Called when the servers may have reverted to an earlier state and lost this node's updates. */
  readonly onRewound: () => void;
  /** Returns the `AllocModifyIndex` of each local allocation. */
  readonly indexes: () => ReadonlyMap<string, number>;
  readonly apply: (changes: AllocChanges) => void;
  readonly notices?: CredentialNotices;
}

/** Follows this node's allocations with a blocking query. */
export class AllocWatcher {
  readonly #options: AllocWatcherOptions;
  readonly #deps: AllocWatcherDependencies;
  readonly #work: TaskSet;
  /** The index of the last response. 0 requests the current state from the leader. */
  #index = 0;
  #attempt = new AbortController();

  constructor(options: AllocWatcherOptions, dependencies: AllocWatcherDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#work.run('alloc watcher', (signal) => this.#loop(signal));
  }
  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /**
   * Repeats the query now. After a partition, a backoff or a query on a dead connection would otherwise let tasks run, and
   * start, that the servers have replaced.
   */
  refresh(): void {
    this.#attempt.abort();
  }

  async #loop(stopped: AbortSignal): Promise<void> {
    while (!stopped.aborted) {
      this.#attempt = new AbortController();
      await this.#follow(AbortSignal.any([stopped, this.#attempt.signal])).catch((error: unknown) => {
        if (!this.#attempt.signal.aborted) throw error;
      });
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { clock, registered } = this.#deps;
    let failures = 0;
    while (!signal.aborted) {
      await registered(signal);
      try {
        if (!(await this.#round(signal))) await clock.sleep(this.#delay(retryMs.allocsMissing), signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted) throw error;
        this.#failed(AppError.from(error));
        failures += 1;
        await clock.sleep(this.#delay(retryBackoffMs(retryMs.allocs, failures)), signal);
      }
    }
  }

  /** Runs one query. Returns false if listed allocations could not be fetched; the next query then starts from index 0. */
  async #round(signal: AbortSignal): Promise<boolean> {
    const { nodeId, secretId, region } = this.#options;
    const requestedMs = this.#deps.clock.monotonicMs();
    const reply = await this.#deps.rpc.call(
      Node_GetClientAllocs,
      make(Node_GetClientAllocs.request, {
        NodeID: nodeId,
        SecretID: secretId,
        Region: region,
        AuthToken: secretId,
        MinQueryIndex: this.#index,
        MaxQueryTime: maxQueryTimeNs,
        // The first response decides which allocations are stopped as unknown, so it must not be stale.
        AllowStale: this.#index > 0,
      }),
      { signal, timeoutMs: callTimeoutMs },
    );
    this.#deps.notices?.accept(reply);
    const rewound = reply.Index < this.#index;
    // An early response without changes means that a snapshot of the same state was restored.
    const early = this.#deps.clock.monotonicMs() - requestedMs < shortestWaitMs;
    const unchanged = reply.Index === this.#index && this.#index > 0;
    if (reply.Restored || rewound || (unchanged && early)) this.#deps.onRewound();
    if (reply.Index > 0 && reply.Index === this.#index) return true;
    const listed = new Map(Object.entries(reply.Allocs ?? {}));
    // A restored state may have a newer index than what was known here, with older allocations in it.
    const older = !rewound && hasOlderAllocs(this.#deps.indexes(), listed);
    if (older && this.#index > 0) {
      // The server may also be lagging, so ask the leader.
      this.#index = 0;
      return true;
    }
    if (older) this.#deps.onRewound();
    const diff = diffAllocs(this.#deps.indexes(), listed, older);
    const wanted = [...diff.added, ...diff.updated];
    const allocs = await this.#pull(wanted, listed, signal);
    if (!allocs) {
      this.#index = 0;
      return false;
    }
    this.#deps.log.debug('allocation updates', {
      index: reply.Index,
      added: diff.added.length,
      updated: diff.updated.length,
      removed: diff.removed.length,
    });
    this.#index = rewound ? 0 : reply.Index;
    // The servers revoke the Vault tokens that they created for a node that is down.
    if (allocs.values().some(wasResumed)) this.#deps.notices?.recheck();
    const isFetched = (id: string): boolean => allocs.has(id);
    const fetched = { ...diff, added: diff.added.filter(isFetched), updated: diff.updated.filter(isFetched) };
    this.#deps.apply({
      diff: fetched,
      allocs,
      diskTokens: new Map(Object.entries(reply.MigrateTokens ?? {})),
    });
    return true;
  }

  async #pull(
    ids: readonly string[],
    listed: ReadonlyMap<string, number>,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, Allocation> | undefined> {
    const found = new Map<string, Allocation>();
    const undecodable = new Set<string>();
    const parts: (readonly string[])[] = [];
    for (let from = 0; from < ids.length; from += maxAllocsPerCall)
      parts.push(ids.slice(from, from + maxAllocsPerCall));
    for (let part = parts.shift(); part; part = parts.shift()) {
      try {
        for (const alloc of await this.#getAllocs(part, listed, signal)) found.set(alloc.ID, alloc);
      } catch (error) {
        if (!(error instanceof MsgpackError || hasReason(error, 'unencodable'))) throw error;
        // Each allocation carries its job, so a reply can exceed the message limits. That must not block other jobs.
        const [id = ''] = part;
        const half = part.length >> 1;
        if (half > 0) parts.unshift(part.slice(0, half), part.slice(half));
        else {
          undecodable.add(id);
          this.#deps.log.error('allocation could not be decoded and is skipped', { alloc_id: id, error });
        }
      }
    }
    const missing = ids.filter((id) => {
      const alloc = found.get(id);
      return !undecodable.has(id) && (!alloc || alloc.AllocModifyIndex < (listed.get(id) ?? 0));
    });
    if (missing.length === 0) return found;
    this.#deps.log.debug('listed allocations could not be fetched yet', { missing: missing.length });
    return undefined;
  }

  async #getAllocs(
    ids: readonly string[],
    listed: ReadonlyMap<string, number>,
    signal: AbortSignal,
  ): Promise<readonly Allocation[]> {
    const newest = Math.max(...ids.map((id) => listed.get(id) ?? 0));
    const reply = await this.#deps.rpc.call(
      Alloc_GetAllocs,
      make(Alloc_GetAllocs.request, {
        AllocIDs: ids,
        Region: this.#options.region,
        AuthToken: this.#options.secretId,
        AllowStale: true,
        // Makes a lagging follower wait until it has the listed versions.
        MinQueryIndex: Math.max(0, newest - 1),
        MaxQueryTime: maxQueryTimeNs,
      }),
      { signal, timeoutMs: callTimeoutMs },
    );
    return reply.Allocs ?? [];
  }

  #failed(error: AppError): void {
    if (hasReason(error, 'node-secret-mismatch', 'node-not-found')) {
      this.#deps.onForgotten();
      return;
    }
    this.#deps.log.warn('allocations could not be queried', { error: error.message });
  }

  #delay(baseMs: number): number {
    return jitteredMs(this.#options.devMode ? Math.min(baseMs, devRetryMs) : baseMs, this.#deps.random);
  }
}

/**
 * The `AllocModifyIndex` of each of a node's allocations by ID, which a client compares with the servers' to find
 * changed allocations.
 */
type AllocIndexes = ReadonlyMap<string, number>;

/** The differences between the servers' list of a node's allocations and the client's, as allocation IDs. */
interface AllocDiff {
  /** New on the list, to be fetched and started. */
  readonly added: readonly string[];
  /** Changed since they were fetched. */
  readonly updated: readonly string[];
  /** No longer on the list, to be stopped and removed. */
  readonly removed: readonly string[];
  readonly unchanged: readonly string[];
}

/**
 * Whether the servers list an allocation at an older index than the client has, because the list is stale or the state
 * was restored.
 */
function hasOlderAllocs(here: AllocIndexes, listed: AllocIndexes): boolean {
  return [...listed].some(([id, index]) => index < (here.get(id) ?? 0));
}

/**
 * Compares the client's allocations with the servers' list. With `backwards` (after a restore), older indexes also
 * count as updates.
 */
export function diffAllocs(here: AllocIndexes, listed: AllocIndexes, backwards = false): AllocDiff {
  const added: string[] = [];
  const updated: string[] = [];
  const unchanged: string[] = [];
  for (const [id, index] of listed) {
    const known = here.get(id);
    if (known === undefined) added.push(id);
    else if (index > known || (backwards && index < known)) updated.push(id);
    else unchanged.push(id);
  }
  const removed = [...here.keys()].filter((id) => !listed.has(id));
  return { added, updated, removed, unchanged };
}
