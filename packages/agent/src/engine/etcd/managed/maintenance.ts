// SPDX-License-Identifier: MPL-2.0
// Periodic etcd maintenance: promotes learners, defragments, and recovers from a full database. Every server does this
// for its own etcd even without a leader, because a full etcd grants no lease and so prevents elections.

import type { Clock, Logger, Metrics } from '#base';
import type { EtcdAlarm, EtcdStatus } from '../wire/cluster.ts';
import type { EtcdMembers } from './etcd-members.ts';

/** The services that etcd maintenance uses. */
interface EtcdMaintenanceDependencies {
  readonly members: EtcdMembers;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** Interval between maintenance checks, in milliseconds. */
const pollMs = 10_000;
/** Interval between attempts to promote a learner, in milliseconds. */
const promoteMs = 300;
/** Free bytes in the database below which it is never defragmented. */
const minFreeBytes = 256 * 1024 * 1024;
/** A space alarm is cleared once this fraction of the quota is free. */
const roomAfterAlarm = 0.1;
/** After this many milliseconds, another member's alarm is cleared too, since that member must be down. */
const othersAlarmMs = 60_000;

/** Whether etcd should be defragmented: more than half of its file is free, and enough to justify the pause. */
function wantsDefragmentation({ dbBytes, dbBytesInUse }: EtcdStatus): boolean {
  const freeBytes = dbBytes - dbBytesInUse;
  return freeBytes > minFreeBytes && freeBytes > dbBytes / 2;
}

/** Periodically promotes a managed etcd's learners, defragments it, and clears its space alarms. */
export class EtcdMaintenance {
  readonly #quotaBytes: number;
  readonly #with: EtcdMaintenanceDependencies;
  #alarmed = '';
  #alarmedMs = 0;
  #triedRevision = 0;

  constructor(options: { readonly quotaBytes: number }, dependencies: EtcdMaintenanceDependencies) {
    this.#quotaBytes = options.quotaBytes;
    this.#with = dependencies;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#with;
    while (!signal.aborted) {
      try {
        await this.promoteLearners(signal);
        await this.#check();
      } catch (error) {
        if (!signal.aborted) log.debug('etcd maintenance failed', { error });
      }
      await clock.sleep(pollMs, signal).catch(() => {});
    }
  }

  /** Promotes learners until all members are voters. Any server may do this. */
  async promoteLearners(signal: AbortSignal): Promise<void> {
    const { members, clock, log } = this.#with;
    while (!signal.aborted) {
      const learner = (await members.list()).find((member) => member.learner);
      if (!learner) return;
      try {
        await members.promote(learner.id);
        log.info('promoted a new etcd member to voter', { member: learner.name });
      } catch {
        // It has not caught up yet.
        await clock.sleep(promoteMs, signal).catch(() => {});
      }
    }
  }

  async #check(): Promise<void> {
    const { members, metrics, log, clock } = this.#with;
    const status = await members.status();
    metrics.gauge('serai.state.bytes', status.dbBytes);
    metrics.gauge('serai.state.used_bytes', status.dbBytesInUse);
    const alarms = await members.alarms();
    const kinds = alarms.map(({ kind }) => kind).join(' ');
    metrics.gauge('serai.state.alarms', alarms.length);
    if (kinds !== this.#alarmed && kinds !== '') {
      this.#alarmedMs = clock.monotonicMs();
      log.error('etcd raised an alarm', { alarm: kinds, bytes: status.dbBytes, quota: this.#quotaBytes });
    }
    this.#alarmed = kinds;
    const full = alarms.filter(({ kind }) => kind === 'nospace');
    if (full.length > 0) await this.#reclaimSpace(status, full);
    else if (wantsDefragmentation(status)) await this.#defragment(status);
  }

  async #defragment({ dbBytes, dbBytesInUse }: EtcdStatus): Promise<EtcdStatus> {
    const { members, log } = this.#with;
    log.info('defragmenting etcd', { bytes: dbBytes, used: dbBytesInUse });
    await members.defragment();
    return await members.status();
  }

  async #reclaimSpace(full: EtcdStatus, alarms: readonly EtcdAlarm[]): Promise<void> {
    const { members, log, clock } = this.#with;
    const enoughBytes = this.#quotaBytes * (1 - roomAfterAlarm);
    await members.compactTo(full.revision);
    let status = await members.status();
    // Freed pages count as used until the next write, which a full etcd rejects, so defragment once per revision.
    if (status.dbBytes > enoughBytes && this.#triedRevision !== full.revision) {
      this.#triedRevision = full.revision;
      status = await this.#defragment(status);
    }
    if (status.dbBytes > enoughBytes) {
      const { dbBytesInUse: used } = status;
      log.error('etcd is still full after compaction: raise server.state.quota', {
        used,
        quota: this.#quotaBytes,
      });
      return;
    }
    const isOld = clock.monotonicMs() - this.#alarmedMs > othersAlarmMs;
    const over = alarms.filter(({ memberId }) => isOld || memberId === status.memberId);
    for (const alarm of over) await members.clearAlarm(alarm);
    if (over.length > 0) log.info('etcd has free space again', { bytes: status.dbBytes });
  }
}
