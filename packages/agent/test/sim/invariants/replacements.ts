// SPDX-License-Identifier: MPL-2.0
// The promises about replacing a service's instances, shared by the model check and the simulations. They use none of
// the product's own counting. Each function returns a description of the violation, or undefined.

import type { Allocation, TaskGroup } from '@serai/api';
import { findTaskGroup, isTerminal } from '#model';
import { stopReason } from '#scheduler';
import type { StateReader } from '#state';

export const describeAlloc = ({ Name, Job, NodeName }: Allocation): string =>
  `${Name} v${Job?.Version} on ${NodeName}`;

const siblingsOf = (state: StateReader, alloc: Allocation): Allocation[] =>
  state
    .allocsIncludingPurged(alloc.Namespace, alloc.JobID)
    .filter(({ TaskGroup }) => TaskGroup === alloc.TaskGroup);

/** Whether the servers have decided that an allocation stops or restarts without waiting for anything else. */
export function isOrderedDown({ DesiredStatus, DesiredTransition }: Allocation): boolean {
  const { Migrate, Surge, Restart } = DesiredTransition;
  return (
    DesiredStatus !== 'run' ||
    (Migrate === true && !Surge) ||
    (Restart?.Status === 'restarting' && !Restart.Replace)
  );
}

/** Checks the state after the servers have chosen to take `stopped` down: at most `limit` instances may be missing. */
export function tooFewServing(
  state: StateReader,
  stopped: Allocation,
  { count, limit, serves }: { count: number; limit: number; serves: (alloc: Allocation) => boolean },
): string | undefined {
  if (stopped.DeploymentStatus?.Canary) return undefined;
  const others = siblingsOf(state, stopped).filter(
    (each) => each.ID !== stopped.ID && !each.DeploymentStatus?.Canary,
  );
  const hasHandedOver = others.some(
    (each) =>
      each.Name === stopped.Name &&
      each.CreateIndex > stopped.CreateIndex &&
      each.DeploymentStatus?.Healthy &&
      !isOrderedDown(each),
  );
  // A rollback withdraws a start-first replacement whose predecessor still runs, whatever that one's checks say now.
  const isWithdrawn = others.some(
    (each) =>
      each.Name === stopped.Name &&
      each.CreateIndex < stopped.CreateIndex &&
      (each.Job?.Version ?? 0) > (stopped.Job?.Version ?? 0) &&
      !isOrderedDown(each),
  );
  if (isWithdrawn) return undefined;

  const serving = new Set(others.filter(serves).map(({ Name }) => Name));
  if (hasHandedOver || serving.has(stopped.Name) || serving.size >= count - limit) return undefined;
  return `${describeAlloc(stopped)} was taken down, which leaves ${serving.size} of ${count} instances serving`;
}

const startsFirst = (group: TaskGroup | undefined): boolean =>
  Boolean(group?.Update?.Surge || group?.Migrate?.Surge || group?.Update?.Canary);

/** An instance that was stopped with its job or by a lower count has no replacement, even if its name is used again. */
export const wasRemoved = ({ DesiredDescription }: Allocation): boolean =>
  DesiredDescription === stopReason.notNeeded;

/** Checks the start of a stop-first instance. A partition excuses an overlap, since nobody can stop the other side. */
export function overlap(
  state: StateReader,
  started: Allocation,
  hasProcess: (alloc: Allocation) => boolean,
): string | undefined {
  const previous = state.alloc(started.PreviousAllocation);
  if (
    previous &&
    !previous.AllocStates?.length &&
    state.node(previous.NodeID)?.Status === 'ready' &&
    hasProcess(previous)
  )
    return `${describeAlloc(started)} started before its predecessor had exited`;

  const namesakes = siblingsOf(state, started).filter(({ Name }) => Name === started.Name);
  if (
    namesakes.some(
      ({ Job, TaskGroup, AllocStates }) => AllocStates?.length || startsFirst(findTaskGroup(Job, TaskGroup)),
    )
  )
    return undefined;
  const other = namesakes.find((each) => each.ID !== started.ID && hasProcess(each) && !wasRemoved(each));
  return other && `${describeAlloc(started)} started while ${describeAlloc(other)} was still running`;
}

/** Checks a new allocation: a failed or unpromoted version must not take the place of another version. */
export function spreadVersion(before: StateReader, placed: Allocation): string | undefined {
  const deployment = before.latestDeployment(placed.Namespace, placed.JobID);
  if (!deployment || deployment.JobVersion !== placed.Job?.Version || placed.DeploymentStatus?.Canary)
    return undefined;
  const group = deployment.TaskGroups?.[placed.TaskGroup];
  const isUnpromoted = group !== undefined && group.DesiredCanaries > 0 && !group.Promoted;
  if (deployment.Status !== 'failed' && !isUnpromoted) return undefined;

  const previous =
    before.alloc(placed.PreviousAllocation) ??
    siblingsOf(before, placed)
      .filter(
        (each) =>
          each.Name === placed.Name && each.DesiredTransition.Migrate && !each.DeploymentStatus?.Canary,
      )
      .sort((a, b) => Number(isTerminal(a)) - Number(isTerminal(b)) || b.CreateIndex - a.CreateIndex)[0];
  if (!previous || previous.Job?.Version === deployment.JobVersion) return undefined;
  if (previous.DesiredTransition.UseCurrentVersion && !isUnpromoted) return undefined;
  return `${describeAlloc(previous)} was replaced with the ${isUnpromoted ? 'unpromoted' : 'failed'} version`;
}
