// SPDX-License-Identifier: MPL-2.0
// The deployment of a system job. A node runs one allocation of each group, so a canary replaces the old allocation, and
// the number of allocations to deploy follows the nodes.

import type { Allocation, Deployment, DeploymentState, Job, Node, TaskGroup } from '@serai/api';
import {
  compareVersions,
  isAllocBrokenByRestart,
  isAllocRestarting,
  isOfVersion,
  isTerminal,
  parseVersion,
  restoredVersion,
} from '#model';
import { newCanary } from '../alloc-rows.ts';
import {
  DeploymentProgress,
  hasUpdateStrategy,
  newDeploymentState,
} from '../reconcile/deployment-progress.ts';
import { stopReason } from '../reconcile/result.ts';
import type { SystemPlacement } from './system-diff.ts';

const firstWithHealth = parseVersion('1.11.0');

/** Whether a node's client reports the health of system allocations, as those compatible with Nomad 1.11 do. */
function reportsHealth(node: Node | undefined): boolean {
  const version = parseVersion(node?.Attributes?.['nomad.version'] ?? '');
  return (
    version !== undefined && firstWithHealth !== undefined && compareVersions(version, firstWithHealth) >= 0
  );
}

/** The state from which the scheduler continues or begins the deployment of a system job. */
export interface SystemDeploymentInput {
  readonly job: Job | undefined;
  readonly latest: Deployment | undefined;
  readonly allocs: readonly Allocation[];
  /** Allocations of earlier versions that stay on their nodes, updated in place or replaced. */
  readonly outdated: readonly Allocation[];
  /** Placements on nodes that run no allocation of the group and meet its constraints. */
  readonly vacancies: readonly SystemPlacement[];
  readonly node: (id: string) => Node | undefined;
  readonly newId: () => string;
}

/** One group's part in a deployment during a scheduling attempt. */
interface GroupRollout {
  readonly group: TaskGroup;
  state: DeploymentState;
  /** Allocations that have yet to be placed or become healthy. */
  pending: number;
  /** Allocations of this deployment that are not healthy yet, or are restarting. They count against `max_parallel`. */
  inFlight: number;
  canaries: number;
  hasUnhealthy: boolean;
}

/** Decides which of a system job's allocations may be placed and replaced now, and keeps its deployment up to date. */
export class SystemDeployment {
  readonly progress: DeploymentProgress;
  /** Undefined if allocations join no deployment. */
  readonly id: string | undefined;
  readonly #input: SystemDeploymentInput;
  readonly #groups = new Map<string, GroupRollout>();

  constructor(input: SystemDeploymentInput) {
    const { job } = input;
    this.#input = input;
    this.progress = new DeploymentProgress(input.latest, job);
    if (job?.Type !== 'system' || job.Stop) return;
    const groups = (job.TaskGroups ?? []).filter(hasUpdateStrategy);
    if (groups.length === 0 || (!this.progress.current && !needsDeployment(job, input))) return;
    this.id = this.progress.current ? this.progress.activeId : input.newId();
    for (const group of groups) {
      const state = this.progress.stateOf(group.Name) ?? newDeploymentState(group);
      this.#groups.set(group.Name, {
        group,
        state,
        pending: 0,
        inFlight: 0,
        canaries: 0,
        hasUnhealthy: false,
      });
    }
    for (const alloc of input.allocs) if (!isTerminal(alloc)) this.#countMember(alloc);
  }

  /** Whether the deployment paces this group's updates. */
  covers(group: TaskGroup): boolean {
    return this.#groups.has(group.Name);
  }

  /**
   * Returns the vacancies that may be filled now. Call it before `replacementLimit`.
   * @param replacing how many allocations of each group need a destructive update
   */
  admit(vacancies: readonly SystemPlacement[], replacing: ReadonlyMap<string, number>): SystemPlacement[] {
    for (const rollout of this.#groups.values())
      this.#planCanaries(rollout, replacing.get(rollout.group.Name) ?? 0);
    const feasible = new Set(this.#input.vacancies);
    return vacancies.filter((vacancy) => {
      const rollout = this.#groups.get(vacancy.group.Name);
      if (!rollout || !feasible.has(vacancy)) return true;
      const isAdmitted = this.#mayFill(rollout, vacancy);
      if (!isAdmitted) rollout.pending++;
      return isAdmitted;
    });
  }

  /** Returns how many of a group's `count` outdated allocations may be replaced now. */
  replacementLimit(group: TaskGroup, count: number): number {
    const rollout = this.#groups.get(group.Name);
    if (!rollout) return count;
    const { state, inFlight, canaries, hasUnhealthy } = rollout;
    const free = isCanarying(state)
      ? state.DesiredCanaries - canaries
      : (group.Update?.MaxParallel ?? 0) - inFlight;
    const isHalted = this.progress.paused || this.progress.failed || hasUnhealthy;
    const limit = isHalted ? 0 : Math.min(count, Math.max(0, free));
    rollout.pending += count - limit;
    return limit;
  }

  /** Adds a new or updated allocation to the deployment, if there is one, and returns it. */
  join(alloc: Allocation, placement?: SystemPlacement): Allocation {
    const rollout = this.#groups.get(alloc.TaskGroup);
    if (!rollout || this.id === undefined || !reportsHealth(this.#input.node(alloc.NodeID))) return alloc;
    rollout.pending++;
    const isCanary = placement !== undefined && isCanarying(rollout.state);
    return { ...alloc, DeploymentID: this.id, DeploymentStatus: isCanary ? newCanary : null };
  }

  /** Notes a placement that found no capacity. The deployment waits for it only if it stopped the node's old allocation. */
  unplaced(placement: SystemPlacement): void {
    const rollout = this.#groups.get(placement.group.Name);
    if (rollout && (placement.isUpdate || wasStoppedForUpdate(placement))) rollout.pending++;
  }

  /** Completes the deployment, or records how many allocations it needs. Call it last. */
  finish(priority: number): void {
    const { job } = this.#input;
    const { id, progress } = this;
    if (!job || id === undefined) return;
    const rollouts = [...this.#groups.values()];
    if (rollouts.every(({ pending, state }) => pending === 0 && !isCanarying(state))) {
      if (!progress.paused) progress.complete();
      return;
    }
    for (const { group, state, pending } of rollouts) {
      const DesiredTotal = state.HealthyAllocs + pending;
      if (DesiredTotal !== (progress.stateOf(group.Name)?.DesiredTotal ?? 0))
        progress.attach({ job, group: group.Name, state: { ...state, DesiredTotal }, priority, id });
    }
  }

  #countMember(alloc: Allocation): void {
    const rollout = this.#groups.get(alloc.TaskGroup);
    if (!rollout || alloc.DeploymentID !== this.progress.current?.ID) return;
    if (alloc.DeploymentStatus?.Canary) rollout.canaries++;
    if (alloc.DeploymentStatus?.Healthy === true) {
      if (isAllocRestarting(alloc) || isAllocBrokenByRestart(alloc)) rollout.inFlight++;
      return;
    }
    rollout.pending++;
    rollout.inFlight++;
    if (alloc.DeploymentStatus?.Healthy === false) rollout.hasUnhealthy = true;
  }

  /** `canary` is a percentage of the nodes, rounded up and limited by `max_parallel`. A rollback has none. */
  #planCanaries(rollout: GroupRollout, replacing: number): void {
    const { Update: update, Name: name } = rollout.group;
    const { job, latest } = this.#input;
    if (!job || !update || update.Canary === 0 || this.progress.stateOf(name)) return;
    if (job.Stable || restoredVersion(job, latest) !== undefined) return;
    const nodes = replacing + this.#input.vacancies.filter(({ group }) => group.Name === name).length;
    const DesiredCanaries = Math.min(Math.ceil((nodes * update.Canary) / 100), update.MaxParallel, replacing);
    rollout.state = { ...rollout.state, DesiredCanaries };
  }

  #mayFill(rollout: GroupRollout, vacancy: SystemPlacement): boolean {
    const { previous } = vacancy;
    const isMember = previous !== undefined && previous.DeploymentID === this.progress.current?.ID;
    // Every failure causes an evaluation, so placing it again would loop.
    if (isMember && this.id !== undefined && previous.DeploymentStatus?.Healthy === false) {
      rollout.hasUnhealthy = true;
      return false;
    }
    const continues = isMember || wasStoppedForUpdate(vacancy);
    if (this.progress.paused || (isCanarying(rollout.state) && (!continues || this.progress.failed)))
      return false;
    if (continues) {
      rollout.inFlight++;
      rollout.canaries++;
    }
    return true;
  }
}

/** Whether this version has yet to be rolled out, on nodes that all report health. */
function needsDeployment(job: Job, { allocs, outdated, vacancies, node }: SystemDeploymentInput): boolean {
  const hasRun = allocs.some((alloc) => isOfVersion(alloc, job));
  if (outdated.length === 0 && (hasRun || vacancies.length === 0)) return false;
  const nodeIds = [
    ...allocs.flatMap((alloc) => (isTerminal(alloc) ? [] : [alloc.NodeID])),
    ...vacancies.map(({ nodeId }) => nodeId),
  ];
  return nodeIds.every((id) => reportsHealth(node(id)));
}

/** Whether a deployment's group has canaries that await promotion. */
export function isCanarying(state: DeploymentState): boolean {
  return state.DesiredCanaries > 0 && !state.Promoted;
}

function wasStoppedForUpdate({ previous }: SystemPlacement): boolean {
  return previous?.DesiredDescription === stopReason.updating;
}
