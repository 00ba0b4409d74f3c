// SPDX-License-Identifier: MPL-2.0
// Compacts etcd, which keeps every revision of every row until then. Normally the leader does this. When etcd is full
// any server does, because a full etcd grants no lease and so there is no leader after a restart.

import type { Clock, Logger } from '#base';
import type { CallOptions, EtcdClient } from './client/etcd-client.ts';
import { isCompacted } from './client/etcd-errors.ts';
import { encodeCompaction } from './wire/cluster.ts';

/** Pause between two looks, in milliseconds. */
const lookMs = 10_000;
/** Versions younger than this are kept for those who read all rows just now, in milliseconds. */
const keepMs = 5 * 60_000;
/** … but only this long once much was written, in milliseconds. */
const keepUnderPressureMs = 30_000;
/** What counts as much: bytes written since the last compaction. */
const pressureBytes = 512 * 1024 * 1024;

/** Compacts etcd up to a revision. Also succeeds if another server has already done so. */
export async function compact(
  client: Pick<EtcdClient, 'call'>,
  revision: number,
  options: CallOptions = {},
): Promise<void> {
  try {
    await client.call('/etcdserverpb.KV/Compact', encodeCompaction(revision), options);
  } catch (error) {
    // Somebody was faster.
    if (!isCompacted(error)) throw error;
  }
}

/** Timeout in milliseconds for an etcd compaction, which frees the space of old revisions. After it, the call fails. */
const compactTimeoutMs = 60_000;

interface CompactionDependencies {
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly log: Logger;
  /** the newest revision, also of what others wrote */
  readonly newest: () => Promise<number>;
}

interface Mark {
  readonly timeMs: number;
  readonly revision: number;
}

export class Compaction {
  readonly #with: CompactionDependencies;
  readonly #marks: Mark[] = [];
  #revision = 0;
  #bytes = 0;
  #isUrgent = false;

  constructor(dependencies: CompactionDependencies) {
    this.#with = dependencies;
  }

  wrote(revision: number, bytes: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#bytes += bytes;
  }

  /** etcd is full: the next look keeps nothing. */
  urgent(): void {
    this.#isUrgent = true;
  }

  /** `leads`: only one server does it, unless it is urgent. */
  async run(leads: () => boolean, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      await clock.sleep(lookMs, signal).catch(() => {});
      if (signal.aborted || !(leads() || this.#isUrgent)) continue;
      try {
        await this.look();
      } catch (error) {
        if (!signal.aborted) log.warn('etcd was not told to forget old versions', { error });
      }
    }
  }

  async look(): Promise<void> {
    const { client, clock, newest } = this.#with;
    const revision = this.#isUrgent ? await newest() : this.#due(clock.monotonicMs());
    if (revision === undefined) return;
    await compact(client, revision, { timeoutMs: compactTimeoutMs, attemptMs: compactTimeoutMs });
    this.#with.log.debug('etcd forgets old versions', { revision });
    this.#bytes = 0;
    this.#isUrgent = false;
  }

  #due(nowMs: number): number | undefined {
    const newest = this.#marks.at(-1);
    if (this.#revision > (newest?.revision ?? 0))
      this.#marks.push({ timeMs: nowMs, revision: this.#revision });
    const keptMs = this.#bytes > pressureBytes ? keepUnderPressureMs : keepMs;
    const old = this.#marks.findLastIndex(({ timeMs }) => nowMs - timeMs >= keptMs);
    if (old < 0) return undefined;
    const [due] = this.#marks.splice(0, old + 1).slice(-1);
    return due?.revision;
  }
}
