// SPDX-License-Identifier: MPL-2.0
// Watches etcd for commits by any server and pushes them into the batch feed. A commit's changes, including the head,
// share one revision and arrive in one message. The watch runs only while there are followers, since a leader would see
// only its own commits.

import type { Clock, Logger } from '#base';
import type { BatchFeed } from '../batch-feed.ts';
import type { Change } from '../contract.ts';
import type { EtcdClient } from './client/etcd-client.ts';
import { isTooLong } from './client/etcd-errors.ts';
import { parseHead, type StateKeys } from './state-keys.ts';
import { type HeadAt, readHead, watchMethod } from './state-view.ts';
import { decodeWatchResponse, encodeWatchStart, type KeyEvent } from './wire/kv.ts';

/**
 * Maximum number of consecutive etcd watches that break before delivering anything. After that, the state is reloaded.
 */
const maxEmptyWatches = 5;
/** Delay before reopening a broken watch, in milliseconds. */
const retryDelayMs = 100;

/** The services that the watch on etcd's state uses. */
interface StateWatchDependencies {
  readonly client: EtcdClient;
  readonly keys: StateKeys;
  readonly feed: BatchFeed;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called when the head advances. */
  readonly onHead: (head: HeadAt) => void;
}

/**
 * Watches etcd for the state changes that any server commits, and passes them in order to this server's feed of
 * committed write batches.
 */
export class StateWatch {
  readonly #with: StateWatchDependencies;
  #generation: string;
  /** The next revision to watch from. */
  #next: number;
  /** Consecutive watches that opened but delivered nothing. */
  #emptyWatches = 0;

  constructor(from: HeadAt, dependencies: StateWatchDependencies) {
    this.#with = dependencies;
    this.#generation = from.generation;
    this.#next = from.revision + 1;
  }

  /** Skips a revision that this engine committed and has already put in the feed. */
  passed(revision: number, generation: string): void {
    this.#next = Math.max(this.#next, revision + 1);
    this.#generation = generation;
  }

  /** Skips the commits up to a head that the follower already has. Replaying them could take longer than a reload. */
  skipTo({ index, revision, generation }: HeadAt): void {
    const { feed } = this.#with;
    if (index <= feed.index) return;
    this.passed(revision, generation);
    feed.push({ index, changes: [], reset: true });
  }

  /** Watches until the signal aborts. A later call resumes where it stopped. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      try {
        await this.#watch(signal);
      } catch (error) {
        if (signal.aborted) return;
        log.debug('the etcd watch broke: reopening it', { error });
        await this.#recover(error);
      }
      await clock.sleep(retryDelayMs, signal).catch(() => {});
    }
  }

  /** Reloads the state if the missed events can never fit in one message. */
  async #recover(error: unknown): Promise<void> {
    const { log } = this.#with;
    if (!isTooLong(error) && this.#emptyWatches < maxEmptyWatches) return;
    this.#emptyWatches = 0;
    try {
      await this.#startOver('the missed events do not fit in one message');
    } catch (failure) {
      log.debug('failed to read the state after a broken watch', { error: failure });
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { client, keys } = this.#with;
    const stream = await client.stream(watchMethod);
    const close = (): void => stream.close();
    signal.addEventListener('abort', close, { once: true });
    try {
      if (signal.aborted) return;
      stream.send(encodeWatchStart({ ...keys.watched, revision: this.#next }));
      for await (const message of stream.messages()) {
        if (signal.aborted) return;
        const answer = decodeWatchResponse(message);
        if (answer.compactRevision > 0) {
          await this.#startOver('etcd has compacted what was missed');
          return;
        }
        if (answer.canceled) return;
        if (answer.created) this.#emptyWatches += 1;
        if (answer.events.length > 0) this.#emptyWatches = 0;
        this.#take(answer.events);
      }
    } finally {
      signal.removeEventListener('abort', close);
    }
  }

  #take(events: readonly KeyEvent[]): void {
    for (let at = 0; at < events.length; ) {
      const revision = events[at]?.row.modRevision ?? 0;
      let end = at + 1;
      while (events[end]?.row.modRevision === revision) end += 1;
      this.#commit(events.slice(at, end));
      this.#next = revision + 1;
      at = end;
    }
  }

  #commit(events: readonly KeyEvent[]): void {
    const { keys, feed, onHead } = this.#with;
    const written = events.find(({ row }) => row.key === keys.head);
    // Events without the head are rows that a restore writes or deletes.
    if (!written || written.deleted) return;
    const head = parseHead(written.row.value);
    const isReset = head.generation !== this.#generation;
    this.#generation = head.generation;
    onHead({ ...head, revision: written.row.modRevision });
    // Own commits are in the feed already.
    if (head.index <= feed.index) return;
    if (isReset || head.index !== feed.index + 1) {
      feed.push({ index: head.index, changes: [], reset: true });
      return;
    }
    const changes: Change[] = [];
    for (const { row, deleted } of events) {
      const key = keys.keyOf(head.generation, row.key);
      if (key !== undefined) changes.push({ key, value: deleted ? null : row.value });
    }
    feed.push({ index: head.index, changes });
  }

  /** Skips the missed events. Followers must reload all rows, unless nothing was committed. */
  async #startOver(reason: string): Promise<void> {
    const { client, keys, feed, onHead, log } = this.#with;
    const head = await readHead(client, keys);
    log.info('the state is read again', { reason, index: head.index });
    this.#generation = head.generation;
    this.#next = head.revision + 1;
    onHead(head);
    if (head.index > feed.index) feed.push({ index: head.index, changes: [], reset: true });
  }
}
