// SPDX-License-Identifier: MPL-2.0
// The leader election's candidates in etcd, oldest first. The first one is the leader.

import type { Clock, Logger } from '#base';
import type { CallOptions, EtcdClient } from '../client/etcd-client.ts';
import { rangeMethod, watchMethod } from '../state-view.ts';
import { transact } from '../transact.ts';
import {
  decodeRange,
  decodeWatchResponse,
  encodeRange,
  encodeWatchStart,
  prefixEnd,
  type Transaction,
} from '../wire/kv.ts';

/** A server that stands for leader election, as its key in etcd records it. */
export interface Candidate {
  readonly key: string;
  readonly name: string;
  readonly lease: bigint;
  readonly createRevision: number;
}

/** The services needed to read and change the election's candidates. */
interface CandidatesDependencies {
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Delay before reopening a broken watch, in milliseconds. */
const retryDelayMs = 200;
/**
 * Timeout in milliseconds for reading the leader election's candidates. After it, the leader is unknown, and a leader
 * steps down.
 */
const readTimeoutMs = 1_000;

/** Lists, watches and changes the leader election's candidates in etcd. */
export class Candidates {
  readonly #range: { readonly key: string; readonly end: string };
  readonly #with: CandidatesDependencies;

  constructor(prefix: string, dependencies: CandidatesDependencies) {
    this.#range = { key: prefix, end: prefixEnd(prefix) };
    this.#with = dependencies;
  }

  async list(): Promise<Candidate[]> {
    return (await this.#read({})).candidates;
  }

  /**
   * Yields the candidates whenever they change, until the signal aborts. Yields undefined while etcd is unreachable or
   * has been without a quorum for three seconds.
   */
  async *follow(signal: AbortSignal): AsyncGenerator<readonly Candidate[] | undefined> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      try {
        yield* this.#watch(signal);
      } catch (error) {
        if (!signal.aborted) log.debug('the leader watch broke: reopening it', { error });
      }
      await clock.sleep(retryDelayMs, signal).catch(() => {});
    }
  }

  /** Registers a candidate for the life of its lease, unless it is already registered. */
  async enter(name: string, lease: bigint): Promise<void> {
    const key = this.keyOf(lease);
    const operations = [{ put: key, value: name, lease }];
    await this.#transact({ guards: [{ key, createRevision: 0 }], operations });
  }

  /** Deletes the keys of this server's earlier process, whose lease has not expired yet. */
  async forgetFormer(name: string, lease: bigint): Promise<void> {
    const former = (await this.list()).filter((other) => other.name === name && other.lease !== lease);
    const operations = former.map(({ key }) => ({ delete: key }));
    if (operations.length > 0) await this.#transact({ guards: [], operations });
  }

  /** Makes a candidate the leader by deleting the keys before it, if it and the leader still exist. The others re-register. */
  async putFirst(candidate: Candidate, before: readonly Candidate[]): Promise<boolean> {
    const guards = [candidate, ...before.slice(0, 1)].map(({ key, createRevision }) => ({
      key,
      createRevision,
    }));
    const operations = before.map((other) => ({ delete: other.key }));
    return this.#transact({ guards, operations });
  }

  keyOf(lease: bigint): string {
    return `${this.#range.key}${lease.toString(16)}`;
  }

  async *#watch(signal: AbortSignal): AsyncGenerator<readonly Candidate[] | undefined> {
    const known = await this.#read({ timeoutMs: readTimeoutMs }).catch((error: unknown) => {
      if (!signal.aborted) this.#with.log.debug('the leader is unknown', { error });
    });
    yield known?.candidates;
    if (!known) return;
    const { revision } = known;
    const stream = await this.#with.client.stream(watchMethod);
    const close = (): void => stream.close();
    signal.addEventListener('abort', close, { once: true });
    try {
      if (signal.aborted) return;
      stream.send(encodeWatchStart({ ...this.#range, revision: revision + 1 }));
      for await (const message of stream.messages()) {
        const answer = decodeWatchResponse(message);
        if (answer.canceled) return;
        // Read the current list instead of applying the events.
        if (answer.events.length > 0) yield await this.list();
      }
    } finally {
      signal.removeEventListener('abort', close);
    }
  }

  async #read(
    options: CallOptions,
  ): Promise<{ readonly candidates: Candidate[]; readonly revision: number }> {
    const { rows, revision } = decodeRange(
      await this.#with.client.call(rangeMethod, encodeRange(this.#range), options),
    );
    const candidates = rows
      .map(({ key, value, lease, createRevision }) => ({
        key,
        name: value.toString('utf8'),
        lease,
        createRevision,
      }))
      .toSorted((a, b) => a.createRevision - b.createRevision);
    return { candidates, revision };
  }

  async #transact(transaction: Transaction): Promise<boolean> {
    return (await transact(this.#with.client, transaction)).succeeded;
  }
}
