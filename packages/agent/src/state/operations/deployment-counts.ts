// SPDX-License-Identifier: MPL-2.0
// Updates a deployment's counters and progress deadline when its allocations change.

import { type Allocation, type Deployment, type DeploymentState, zeroTime } from '@serai/api';
import { hasFinished, isTerminal } from '#model';
import type { Tx } from '../tx.ts';
import { addNsToIso, isAfter, nsToIso } from './timestamp.ts';

/** Returns an allocation's deployment health, or undefined if the client has not reported it yet. */
function healthOf(alloc: Allocation | undefined): boolean | undefined {
  return alloc?.DeploymentStatus?.Healthy ?? undefined;
}

/** Whether an allocation became healthy, and still runs or has done its work. */
export const isStillHealthy = (alloc: Allocation | undefined): boolean =>
  alloc?.DeploymentStatus?.Healthy === true && (!isTerminal(alloc) || hasFinished(alloc));

/**
 * Collects how one state write's allocation changes affect deployment counters and progress deadlines, so that each
 * deployment is written once.
 */
export class DeploymentCounts {
  readonly #tx: Tx;
  readonly #nowNs: number;
  /** states with the changes so far, by id and group */
  readonly #changed = new Map<string, Map<string, DeploymentState>>();
  /** Deployments whose healthy counts are compared with their allocations. */
  readonly #toRecount = new Set<string>();

  constructor(tx: Tx, nowNs: number) {
    this.#tx = tx;
    this.#nowNs = nowNs;
  }

  add(before: Allocation | undefined, after: Allocation): void {
    const { DeploymentID: id, TaskGroup: group } = after;
    if (id === '') return;
    const groups = this.#changed.get(id);
    const stored = this.#tx.deployment(id)?.TaskGroups ?? {};
    const state = groups?.get(group) ?? (Object.hasOwn(stored, group) ? stored[group] : undefined);
    if (!state) return;
    const next = counted(state, { before, after, nowNs: this.#nowNs });
    const hasReturned = before !== undefined && isTerminal(before) && !isTerminal(after);
    if (next === state && !hasReturned) return;
    const mayReplace = next.PlacedAllocs > state.PlacedAllocs && state.HealthyAllocs > 0;
    if (mayReplace || hasReturned || next.HealthyAllocs < state.HealthyAllocs) this.#toRecount.add(id);
    if (groups) groups.set(group, next);
    else this.#changed.set(id, new Map([[group, next]]));
  }

  apply(): void {
    for (const [id, groups] of this.#changed) {
      const deployment = this.#tx.deployment(id);
      if (!deployment) continue;
      if (this.#toRecount.delete(id)) this.#recount(deployment, groups);
      const TaskGroups = { ...deployment.TaskGroups, ...Object.fromEntries(groups) };
      this.#tx.put('deployments', { ...deployment, TaskGroups, ModifyIndex: this.#tx.index });
    }
    this.#changed.clear();
  }

  /**
   * A healthy allocation that has ended counts until another is placed, which must then become healthy in time. So, as in
   * Nomad, a proven version does not fail because it lacks a node.
   */
  #recount({ ID, TaskGroups }: Deployment, groups: Map<string, DeploymentState>): void {
    const live = Map.groupBy(
      this.#tx.allocsByDeployment(ID).filter(isStillHealthy),
      (each) => each.TaskGroup,
    );
    for (const [name, state] of groups) {
      const placed = state.PlacedAllocs - (TaskGroups?.[name]?.PlacedAllocs ?? 0);
      const HealthyAllocs = Math.max(live.get(name)?.length ?? 0, state.HealthyAllocs - placed);
      const RequireProgressBy =
        HealthyAllocs < state.HealthyAllocs && state.ProgressDeadline > 0
          ? addNsToIso(nsToIso(this.#nowNs), state.ProgressDeadline)
          : state.RequireProgressBy;
      groups.set(name, { ...state, HealthyAllocs, RequireProgressBy });
    }
  }
}

function counted(
  state: DeploymentState,
  change: { before: Allocation | undefined; after: Allocation; nowNs: number },
): DeploymentState {
  const { before, after, nowNs } = change;
  const placed = before?.DeploymentID !== after.DeploymentID;
  const was = placed ? undefined : healthOf(before);
  const is = healthOf(after);
  const canary = after.DeploymentStatus?.Canary === true && !state.PlacedCanaries?.includes(after.ID);
  if (!placed && was === is && !canary) return state;
  const deadline = progressDeadline(state, {
    placed,
    becameHealthy: is === true && was !== true,
    after,
    nowNs,
  });
  return {
    ...state,
    PlacedAllocs: state.PlacedAllocs + (placed ? 1 : 0),
    HealthyAllocs: Math.max(0, state.HealthyAllocs + Number(is === true) - Number(was === true)),
    UnhealthyAllocs: Math.max(0, state.UnhealthyAllocs + Number(is === false) - Number(was === false)),
    PlacedCanaries: canary ? [...(state.PlacedCanaries ?? []), after.ID] : state.PlacedCanaries,
    RequireProgressBy: deadline,
  };
}

/** Starts with the first placement and moves with every allocation that became healthy. */
function progressDeadline(
  state: DeploymentState,
  change: { placed: boolean; becameHealthy: boolean; after: Allocation; nowNs: number },
): string {
  if (state.ProgressDeadline === 0) return state.RequireProgressBy;
  if (change.becameHealthy) {
    const stamp = change.after.DeploymentStatus?.Timestamp ?? zeroTime;
    const since = stamp === zeroTime ? nsToIso(change.nowNs) : stamp;
    const by = addNsToIso(since, state.ProgressDeadline);
    return isAfter(by, state.RequireProgressBy) ? by : state.RequireProgressBy;
  }
  if (change.placed && (state.RequireProgressBy === zeroTime || state.PlacedAllocs === 0)) {
    return addNsToIso(nsToIso(change.nowNs), state.ProgressDeadline);
  }
  return state.RequireProgressBy;
}
