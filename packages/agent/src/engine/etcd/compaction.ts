// SPDX-License-Identifier: MPL-2.0
// Compacts etcd, which keeps every revision of every row until then. Normally the leader does this. When etcd is full
// any server does, because a full etcd grants no lease and so there is no leader after a restart.

import type { Clock, Logger } from '#base';
import type { CallOptions, EtcdClient } from './client/etcd-client.ts';
import { isCompacted } from './client/etcd-errors.ts';
import { encodeCompaction } from './wire/cluster.ts';

/** Interval between compaction checks, in milliseconds. */
const pollMs = 10_000;
/** How long old revisions are kept for readers of the full state, in milliseconds. */
const keepMs = 5 * 60_000;
/** How long they are kept after heavy writes, in milliseconds. */
const keepUnderPressureMs = 30_000;
/** The bytes written since the last compaction that count as heavy writes. */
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
    // Another server compacted first.
    if (!isCompacted(error)) throw error;
  }
}

/** Timeout in milliseconds for an etcd compaction, which frees the space of old revisions. After it, the call fails. */
const compactTimeoutMs = 60_000;

interface CompactionDependencies {
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns the latest revision, including other servers' writes. */
  readonly newest: () => Promise<number>;
}

interface Mark {
  readonly timeMs: number;
  readonly revision: number;
}

/** Periodically compacts etcd's old revisions, sooner after heavy writes or when it is full. */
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

  /** Makes the next check compact everything, because etcd is full. */
  urgent(): void {
    this.#isUrgent = true;
  }

  /** Compacts until the signal aborts. Only the leader does, unless it is urgent. */
  async run(leads: () => boolean, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      await clock.sleep(pollMs, signal).catch(() => {});
      if (signal.aborted || !(leads() || this.#isUrgent)) continue;
      try {
        await this.look();
      } catch (error) {
        if (!signal.aborted) log.warn('failed to compact etcd', { error });
      }
    }
  }

  async look(): Promise<void> {
    const { client, clock, newest } = this.#with;
    const revision = this.#isUrgent ? await newest() : this.#due(clock.monotonicMs());
    if (revision === undefined) return;
    await compact(client, revision, { timeoutMs: compactTimeoutMs, attemptMs: compactTimeoutMs });
    this.#with.log.debug('compacted etcd', { revision });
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
