// SPDX-License-Identifier: MPL-2.0
// Explains placement failures for the attention list.

import type { Job } from '@serai/api';
import { boundedCache, runToCompletion } from '#base';
import { explainCapacity, newFleet } from '#scheduler';
import type { StateSnapshot } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { dataAdvice } from '../placement/advice.ts';
import { describePlacementFix, explainPlacementFailure } from '../placement/messages.ts';
import type { DetailSource } from './issue.ts';

/** How long the explanation of a placement failure is cached, in milliseconds. */
const cacheTtlMs = 5_000;
/** Maximum number of cached placement explanations. The least recently used is evicted first. */
const maxCached = 200;

type Reason = ReturnType<DetailSource['placement']>;

/** Explains why task groups can't be placed. Results are cached briefly, since each one scans every node. */
export class PlacementExplainer {
  readonly #context: Pick<CoreContext, 'clock' | 'options' | 'random' | 'store'>;
  readonly #cache = boundedCache<{ readonly job: Job; readonly atMs: number; readonly reason: Reason }>(
    maxCached,
  );
  #fleet = newFleet();

  constructor(context: Pick<CoreContext, 'clock' | 'options' | 'random' | 'store'>) {
    this.#context = context;
    context.store.onCommit(({ reset }) => {
      if (reset) this.#fleet = newFleet();
    });
  }

  /** `showsNodes` is whether the caller may see node names. */
  of(state: StateSnapshot, showsNodes: boolean): Pick<DetailSource, 'placement'> {
    return {
      placement: (namespace, jobId, group) => {
        const job = state.job(namespace, jobId);
        const key = JSON.stringify([namespace, jobId, group, showsNodes]);
        const known = this.#cache.get(key);
        const nowMs = this.#context.clock.monotonicMs();
        if (!job) return { why: '', next: '' };
        if (known?.job === job && nowMs - known.atMs < cacheTtlMs) return known.reason;
        const reason = this.#find(state, { job, group, showsNodes });
        this.#cache.set(key, { job, atMs: nowMs, reason });
        return reason;
      },
    };
  }

  #find(
    state: StateSnapshot,
    { job, group: name, showsNodes }: { job: Job; group: string; showsNodes: boolean },
  ): Reason {
    const group = job.TaskGroups?.find(({ Name }) => Name === name);
    if (!group) return { why: `group ${name} no longer exists`, next: '' };
    const { clock, random } = this.#context;
    const deps = {
      random,
      nowNs: () => clock.nowNs(),
      fleet: this.#fleet,
      region: this.#context.options.region,
    };
    const room = runToCompletion(explainCapacity({ state, deps, job, group, most: 0 }));
    this.#fleet.rest();
    if (room.waitingFor) return { why: room.waitingFor.Message, next: `check job ${room.waitingFor.JobID}` };
    if (room.quota.length > 0)
      return {
        why: explainPlacementFailure(room),
        next: 'request less, stop another job, or have an operator raise the quota',
      };
    const advice = dataAdvice({ state, job, group }, room, showsNodes);
    if (advice) return advice;
    const [way] = room.ways;
    return {
      why: explainPlacementFailure(room) || 'capacity is available now: it will be placed shortly',
      next: way ? describePlacementFix(way, showsNodes) : 'add a node that meets its requirements',
    };
  }
}
