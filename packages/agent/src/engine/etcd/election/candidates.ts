// SPDX-License-Identifier: MPL-2.0
// The candidates as etcd has them, oldest first: the first one leads.

import type { Clock, Logger } from '#base';
import type { CallOptions, EtcdClient } from '../client/etcd-client.ts';
import { rangeMethod, watchMethod } from '../state-view.ts';
import { transact } from '../transact.ts';
import {
  decodeRange,
  decodeWatchAnswer,
  encodeRange,
  encodeWatchStart,
  prefixEnd,
  type Transaction,
} from '../wire/kv.ts';

export interface Candidate {
  readonly key: string;
  readonly name: string;
  readonly lease: bigint;
  readonly createRevision: number;
}

export interface CandidatesDependencies {
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Pause before a watch that broke is opened again, in milliseconds. */
const retryPauseMs = 200;
/**
 * Timeout in milliseconds for reading the leader election's candidates. After it, the leader is unknown, and a leader
 * steps down.
 */
const readTimeoutMs = 1_000;

export class Candidates {
  readonly #range: { readonly key: string; readonly end: string };
  readonly #with: CandidatesDependencies;

  constructor(prefix: string, dependencies: CandidatesDependencies) {
    this.#range = { key: prefix, end: prefixEnd(prefix) };
    this.#with = dependencies;
  }

  async list(options: CallOptions = {}): Promise<Candidate[]> {
    return (await this.#read(options)).candidates;
  }

  /**
   * The list, and again whenever it changes, until the signal fires. undefined: nobody knows, since no etcd can be
   * reached, or the one that is reached has not been in touch with a majority for three seconds.
   */
  async *follow(signal: AbortSignal): AsyncGenerator<readonly Candidate[] | undefined> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      try {
        yield* this.#watch(signal);
      } catch (error) {
        if (!signal.aborted) log.debug('the watch on the leader broke: it is opened again', { error });
      }
      await clock.sleep(retryPauseMs, signal).catch(() => {});
    }
  }

  /** Becomes one, unless it is one. It stays for as long as the lease. */
  async enter(name: string, lease: bigint): Promise<void> {
    const key = this.keyOf(lease);
    const operations = [{ put: key, value: name, lease }];
    await this.#transact({ guards: [{ key, createRevision: 0 }], operations });
  }

  /** Deletes what an earlier life of this candidate has left: its process is gone, its lease lives on for some seconds. */
  async forgetFormer(name: string, lease: bigint): Promise<void> {
    const former = (await this.list()).filter((other) => other.name === name && other.lease !== lease);
    const operations = former.map(({ key }) => ({ delete: key }));
    if (operations.length > 0) await this.#transact({ guards: [], operations });
  }

  /** Deletes the keys of those before it, while it and the first of them are there. Who is alive enters again, behind it. */
  async putFirst(
    candidate: Candidate,
    before: readonly Candidate[],
    options: CallOptions = {},
  ): Promise<boolean> {
    const guards = [candidate, ...before.slice(0, 1)].map(({ key, createRevision }) => ({
      key,
      createRevision,
    }));
    const operations = before.map((other) => ({ delete: other.key }));
    return this.#transact({ guards, operations }, options);
  }

  keyOf(lease: bigint): string {
    return `${this.#range.key}${lease.toString(16)}`;
  }

  async *#watch(signal: AbortSignal): AsyncGenerator<readonly Candidate[] | undefined> {
    const known = await this.#read({ timeoutMs: readTimeoutMs }).catch((error: unknown) => {
      if (!signal.aborted) this.#with.log.debug('who leads is not known', { error });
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
        const answer = decodeWatchAnswer(message);
        if (answer.canceled) return;
        // What happened matters less than how things are now.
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

  async #transact(transaction: Transaction, options: CallOptions = {}): Promise<boolean> {
    return (await transact(this.#with.client, transaction, options)).succeeded;
  }
}
