// SPDX-License-Identifier: MPL-2.0
// Updates a deployment's counters and progress deadline when its allocations change.

import { type Allocation, type Deployment, type DeploymentState, zeroTime } from '@serai/api';
import { hasEnoughHealthy, hasRelapsedOrReturned, healthyInstances } from '#model';
import type { Tx } from '../tx.ts';
import { isTerminalDeployment } from './deployment-row.ts';
import { addNsToIso, isAfter, nsToIso } from './timestamp.ts';

/** Returns an allocation's deployment health, or undefined if the client has not reported it yet. */
function healthOf(alloc: Allocation | undefined): boolean | undefined {
  return alloc?.DeploymentStatus?.Healthy ?? undefined;
}

/**
 * Collects how one state write's allocation changes affect deployment counters and progress deadlines, so that each
 * deployment is written once.
 */
export class DeploymentCounts {
  readonly #tx: Tx;
  readonly #nowNs: number;
  /** states with the changes so far, by id and group */
  readonly #changed = new Map<string, Map<string, DeploymentState>>();
  /** Deployments whose healthy counts are taken from their allocations again. */
  readonly #toRecount = new Set<string>();

  constructor(tx: Tx, nowNs: number) {
    this.#tx = tx;
    this.#nowNs = nowNs;
  }

  add(before: Allocation | undefined, after: Allocation): void {
    const { DeploymentID: id, TaskGroup: group } = after;
    if (id === '') return;
    const groups = this.#changed.get(id);
    const deployment = this.#tx.deployment(id);
    const stored = deployment?.TaskGroups ?? {};
    const state = groups?.get(group) ?? (Object.hasOwn(stored, group) ? stored[group] : undefined);
    if (!deployment || !state) return;
    const next = counted(state, { before, after, nowNs: this.#nowNs });
    // Adding up reports counts a replaced instance twice. Reading all allocations for each report would be too slow.
    const isInDoubt = (next !== state && hasEnoughHealthy(next)) || hasRelapsedOrReturned(before, after);
    if (isInDoubt && !isTerminalDeployment(deployment)) this.#toRecount.add(id);
    else if (next === state) return;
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

  /** A group that no longer has enough healthy instances gets a new deadline. */
  #recount({ ID, TaskGroups }: Deployment, groups: Map<string, DeploymentState>): void {
    const allocs = Map.groupBy(this.#tx.allocsByDeployment(ID), ({ TaskGroup }) => TaskGroup);
    for (const [name, state] of groups) {
      const next = { ...state, HealthyAllocs: healthyInstances(allocs.get(name) ?? []) };
      const isReopened = hasEnoughHealthy(TaskGroups?.[name] ?? state) && !hasEnoughHealthy(next);
      groups.set(name, isReopened ? withRestartedDeadline(next, this.#nowNs) : next);
    }
  }
}

/** Starts a group's progress deadline over, if it has begun. */
export const withRestartedDeadline = (state: DeploymentState, nowNs: number): DeploymentState =>
  state.ProgressDeadline > 0 && state.RequireProgressBy !== zeroTime
    ? { ...state, RequireProgressBy: addNsToIso(nsToIso(nowNs), state.ProgressDeadline) }
    : state;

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
