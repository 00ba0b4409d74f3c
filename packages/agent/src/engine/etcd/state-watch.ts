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
import { decodeWatchAnswer, encodeWatchStart, type KeyEvent } from './wire/kv.ts';

/**
 * Maximum number of consecutive etcd watches that break before delivering anything. After that, the state is reloaded.
 */
const maxVainWatches = 5;
/** Pause before a watch that broke is opened again, in milliseconds. */
const retryPauseMs = 100;

export interface StateWatchDependencies {
  readonly client: EtcdClient;
  readonly keys: StateKeys;
  readonly feed: BatchFeed;
  readonly clock: Clock;
  readonly log: Logger;
  /** the head has moved */
  readonly onHead: (head: HeadAt) => void;
}

export class StateWatch {
  readonly #with: StateWatchDependencies;
  #generation: string;
  /** the next revision to hear of */
  #next: number;
  /** watches in a row that began and told nothing */
  #vain = 0;

  constructor(from: HeadAt, dependencies: StateWatchDependencies) {
    this.#with = dependencies;
    this.#generation = from.generation;
    this.#next = from.revision + 1;
  }

  /** This engine's own commit is in the feed: it need not be heard of. */
  passed(revision: number, generation: string): void {
    this.#next = Math.max(this.#next, revision + 1);
    this.#generation = generation;
  }

  /** Until the signal fires. Goes on where it was when it is called again. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      try {
        await this.#watch(signal);
      } catch (error) {
        if (signal.aborted) return;
        log.debug('the watch on etcd broke: it is opened again', { error });
        await this.#mend(error);
      }
      await clock.sleep(retryPauseMs, signal).catch(() => {});
    }
  }

  /** What was missed may be more than one message holds, and would be so each time. */
  async #mend(error: unknown): Promise<void> {
    const { log } = this.#with;
    if (!isTooLong(error) && this.#vain < maxVainWatches) return;
    this.#vain = 0;
    try {
      await this.#startOver('more was missed than etcd can tell at once');
    } catch (failure) {
      log.debug('what was missed is not known yet', { error: failure });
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
        const answer = decodeWatchAnswer(message);
        if (answer.compactRevision > 0) {
          await this.#startOver('etcd has compacted what was missed');
          return;
        }
        if (answer.canceled) return;
        if (answer.created) this.#vain += 1;
        if (answer.events.length > 0) this.#vain = 0;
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
    // Without the head: rows that a restore prepares or clears away.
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

  /** What happened since can't be told any more: whoever follows must read all rows, unless nothing was committed. */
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
