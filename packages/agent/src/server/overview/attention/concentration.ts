// SPDX-License-Identifier: MPL-2.0
// The attention issue for a group whose allocations all run on one node, although rebalancing could spread them.

import { runCooperatively, shellQuote } from '#base';
import { isProjectJob } from '#model';
import type { StateSnapshot } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { acceptsAllocs } from '../../nodes/node-evaluations.ts';
import { planRebalance } from '../../rebalance/plan.ts';
import type { Issue } from './issue.ts';
import { instancesText, jobIssueSubject } from './job-words.ts';
import type { RunningGroup } from './serving.ts';

/** How long it is remembered whether a group can be spread, in milliseconds. Finding out looks at every node. */
const cacheTtlMs = 60_000;

interface Verdict {
  readonly group: RunningGroup;
  /** The number of nodes that accepted allocations at the time. */
  readonly nodes: number;
  readonly atMs: number;
  readonly canMove: boolean;
}

const isConcentrated = ({ job, count, nodeIds }: RunningGroup): boolean =>
  job.Type === 'service' && count > 1 && nodeIds.length === 1;

const keyOf = ({ job, name }: Pick<RunningGroup, 'job' | 'name'>): string =>
  JSON.stringify([job.Namespace, job.ID, name]);

/** Finds the groups that one node's failure would take down, and that `serai operator rebalance` would spread. */
export class ConcentrationFinder {
  readonly #context: Pick<CoreContext, 'clock' | 'options' | 'store'>;
  #verdicts = new Map<string, Verdict>();

  constructor(context: Pick<CoreContext, 'clock' | 'options' | 'store'>) {
    this.#context = context;
  }

  /** Examines the groups that have changed, or all of them if a node has come or gone. Call it before `issues`. */
  async refresh(groups: readonly RunningGroup[]): Promise<void> {
    const { clock, options, store } = this.#context;
    const state = store.snapshot();
    const atMs = clock.monotonicMs();
    const known = this.#verdicts;
    const concentrated = groups.filter(isConcentrated);
    const nodes = concentrated.length === 0 ? 0 : [...state.nodes()].filter(acceptsAllocs).length;
    const current = (group: RunningGroup): Verdict | undefined => {
      const verdict = known.get(keyOf(group));
      const isValid = verdict?.group === group && verdict.nodes === nodes && atMs - verdict.atMs < cacheTtlMs;
      return isValid ? verdict : undefined;
    };
    const jobs = new Set(concentrated.filter((group) => !current(group)).map(({ job }) => job));
    const scope = { region: options.region, jobs, maxPerGroup: 1 };
    const plan =
      jobs.size > 0 && state.count('nodes') > 1 ? await runCooperatively(planRebalance(state, scope)) : [];
    const movable = new Set(
      plan
        .filter(({ status }) => status === 'ready')
        .map(({ job, group }) => keyOf({ job, name: group.Name })),
    );
    this.#verdicts = new Map(
      concentrated.map((group) => {
        const key = keyOf(group);
        return [key, current(group) ?? { group, nodes, atMs, canMove: movable.has(key) }];
      }),
    );
  }

  issues(state: StateSnapshot, groups: readonly RunningGroup[]): Issue[] {
    return groups
      .filter((group) => isConcentrated(group) && this.#verdicts.get(keyOf(group))?.canMove)
      .map(({ job, name, count }) => ({
        ...jobIssueSubject(job),
        kind: 'job-concentrated',
        part: name,
        service: name,
        // The leader is likely to fix it by itself.
        severity: state.schedulerConfig().AutoRebalance ? 'low' : 'medium',
        what: `All ${instancesText(job, count)} of ${isProjectJob(job) ? 'service' : 'group'} ${name} of ${job.ID} run on one node`,
        why: 'if that machine fails, it is down, although another node has capacity for it',
        next: 'spread them over the nodes',
        command: `serai operator rebalance -namespace=${shellQuote(job.Namespace)} -job=${shellQuote(job.ID)}`,
        sinceMs: 0,
        count,
      }));
  }
}
