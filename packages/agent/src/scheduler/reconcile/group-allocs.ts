// SPDX-License-Identifier: MPL-2.0
// The first half of reconciling a task group: sorts its allocations by what has happened to them, and stops those that
// are not needed. Each stage returns what is left for the next:
// canaries → tainted nodes → failures → surge pairs → unreachable clients → excess.

import type { Allocation, DeploymentState, Job, TaskGroup } from '@serai/api';
import {
  allocIndex,
  clientStatus,
  diskSetAsideReason,
  findTaskGroup,
  groupSurge,
  handsOver,
  hasFinished,
  isProjectJob,
  keepsDisk,
  mayFinish,
} from '#model';
import { type DelayedAlloc, without } from './alloc-lists.ts';
import { AllocNames } from './alloc-names.ts';
import { currentCanaries, failedCanaries, promotedBefore, stopOldCanaries } from './canaries.ts';
import type { ReconcileCollector, ReconcileInput } from './collector.ts';
import { disconnectRulesOf } from './disconnect.ts';
import { reconnect } from './reconnect.ts';
import { rescheduleVerdict } from './reschedule.ts';
import { type DesiredCounts, lostStop, type Stop, stopReason } from './result.ts';
import { standingOf } from './standing.ts';
import { stopExcess } from './stops.ts';
import { pairSurgeAllocs, SurgeBudget } from './surge.ts';
import { sortByTaint } from './taint.ts';
import { delayLost, noteDisconnected } from './unreachable.ts';

/** One task group that is being reconciled. Its stages add their decisions to `collected` and `counts`. */
export interface GroupContext {
  readonly input: ReconcileInput;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly allocs: readonly Allocation[];
  /** The group's state in the current deployment, or a new one that is attached if it is needed. */
  readonly state: DeploymentState;
  readonly collected: ReconcileCollector;
  readonly counts: DesiredCounts;
}

/** A task group's allocations, by what has happened to them. */
export interface GroupAllocs {
  /** Fine as they are, as far as their node goes. */
  readonly untainted: readonly Allocation[];
  readonly migrate: readonly Allocation[];
  readonly lost: readonly Allocation[];
  /** Lost, but their client may run them for a while, so they are replaced later. */
  readonly lostLater: readonly Allocation[];
  readonly disconnecting: readonly Allocation[];
  /** They keep their place, and later stages leave them alone: disconnected without a replacement, or being repaired. */
  readonly absent: readonly Allocation[];
  readonly canaries: readonly Allocation[];
  /** No other canaries are placed for these until the policy reschedules them. */
  readonly failedCanaries: readonly Allocation[];
  readonly rescheduleNow: readonly Allocation[];
  readonly rescheduleLater: readonly DelayedAlloc[];
  /** Undefined unless the group uses `surge`. */
  readonly surge?: SurgeBudget;
}

/** Whether a group's deployment waits for its canaries to be promoted. */
export const isCanarying = ({ state }: GroupContext): boolean =>
  state.DesiredCanaries !== 0 && !state.Promoted;

/** Whether the deployment allows more instances of the current version. */
export function mayAdvance(context: GroupContext): boolean {
  const { paused, failed } = context.collected.progress;
  return !paused && !failed && !isCanarying(context);
}

/** Returns the allocations of a group that keep their names. */
export function nameHolders({
  untainted,
  migrate,
  lostLater,
  disconnecting,
  absent,
}: GroupAllocs): Allocation[] {
  return [...untainted, ...migrate, ...lostLater, ...disconnecting, ...absent];
}

/** Records and counts the stop of one of a group's allocations. */
export function stopInGroup({ collected, counts }: GroupContext, stop: Stop): void {
  collected.stop(stop);
  counts.stop++;
}

/** Returns the delayed allocations that are not among `gone`. */
export function withoutDelayed(
  delayed: readonly DelayedAlloc[],
  gone: readonly Allocation[],
): DelayedAlloc[] {
  const ids = new Set(gone.map(({ ID }) => ID));
  return delayed.filter(({ alloc }) => !ids.has(alloc.ID));
}

/**
 * Sorts a group's allocations, and stops those that it no longer needs. `considered` lists all but the canaries that were
 * dropped first, and `names` holds the names in use.
 */
export function sortGroupAllocs(
  context: GroupContext,
  current: readonly Allocation[],
): { sets: GroupAllocs; considered: readonly Allocation[]; names: AllocNames } {
  const { canaries, rest } = findCanaries(context, current);
  const sorted = sortByFailure(context, sortByNode(context, rest, canaries));
  const noted = noteUnreachable(context, pairSurge(context, sorted));
  const sets = { ...noted, absent: placeHolders(context, noted) };
  const names = AllocNames.of(context, [...nameHolders(sets), ...sets.rescheduleNow, ...sets.lost]);
  for (const alloc of sets.lost) stopInGroup(context, lostStop(alloc));
  return { sets: withoutExcess(context, sets, names), considered: rest, names };
}

function findCanaries(
  { collected, counts, input, group, state }: GroupContext,
  allocs: readonly Allocation[],
): ReturnType<typeof currentCanaries> {
  const kept = stopOldCanaries(allocs, { collected, input }, counts);
  // With surge, promoted canaries are ordinary allocations, which a drain must not stop early.
  if (state.Promoted && groupSurge(group) > 0) return { canaries: [], rest: kept };
  return currentCanaries(kept, {
    collected,
    tainted: input.tainted,
    nowNs: input.nowNs,
    isPromoted: state.Promoted,
  });
}

function sortByNode(
  context: GroupContext,
  allocs: readonly Allocation[],
  canaries: readonly Allocation[],
): GroupAllocs {
  const { input, job, collected, counts } = context;
  const { untainted, migrate, lost, disconnecting, reconnecting, ignore } = sortByTaint(
    allocs,
    input.tainted,
    input.nowNs,
  );
  counts.ignore += ignore.length;
  const absent = ignore.filter(
    (a) => a.ClientStatus === clientStatus.unknown && !disconnectRulesOf(a).replace,
  );
  const { stop, kept } =
    reconnecting.length === 0
      ? { stop: [], kept: [] }
      : reconnect({
          returning: reconnecting,
          all: without(allocs, lost),
          job,
          nowNs: input.nowNs,
          keepsOutdated: !mayAdvance(context),
        });
  for (const each of stop) stopInGroup(context, each);
  for (const alloc of kept) collected.note(alloc);
  const stopped = stop.map(({ alloc }) => alloc);
  return {
    untainted: without([...untainted, ...reconnecting], stopped),
    migrate: without(migrate, stopped),
    disconnecting: without(disconnecting, stopped),
    absent: without(absent, stopped),
    lost,
    canaries: without(canaries, stopped),
    lostLater: [],
    failedCanaries: [],
    rescheduleNow: [],
    rescheduleLater: [],
  };
}

/** Takes failed allocations that will be replaced, and ended ones that no longer count, out of `untainted`. */
function sortByFailure(context: GroupContext, sets: GroupAllocs): GroupAllocs {
  const { input, job, group, collected } = context;
  const { activeId } = collected.progress;
  const now = { nowNs: input.nowNs, evalId: input.evaluation.ID, activeDeploymentId: activeId };
  const kept: Allocation[] = [];
  const rescheduleNow: Allocation[] = [];
  const rescheduleLater: DelayedAlloc[] = [];
  for (const alloc of sets.untainted) {
    if (alloc.ClientStatus === clientStatus.failed && alloc.NextAllocation !== '') continue;
    if (hasFinished(alloc)) {
      // It keeps its place in the group, so that it is not started again.
      if (mayFinish(group) && allocIndex(alloc.Name) < group.Count) kept.push(alloc);
      else stopInGroup(context, { alloc, description: stopReason.notNeeded });
      continue;
    }
    const standing = standingOf(alloc, job.Type === 'batch');
    if (standing === 'gone') continue;
    const isOldCanary =
      alloc.DeploymentStatus?.Canary && alloc.DeploymentID !== collected.progress.current?.ID;
    if (standing === 'failed' && isOldCanary) {
      // It never had a place in the group, so an update must not replace it either.
      stopInGroup(context, { alloc, description: stopReason.notNeeded });
      continue;
    }
    const verdict = standing === 'failed' ? rescheduleVerdict(alloc, now) : undefined;
    (verdict?.when === 'now' ? rescheduleNow : kept).push(alloc);
    if (verdict?.when === 'later') rescheduleLater.push({ alloc, atNs: verdict.atNs });
  }
  const failed = isCanarying(context) ? failedCanaries(kept, activeId) : [];
  return {
    ...sets,
    untainted: without(kept, failed),
    failedCanaries: failed,
    rescheduleNow,
    rescheduleLater,
  };
}

/** Leaves one allocation per name to the later stages. An old one whose replacement is not healthy yet is set aside. */
function pairSurge(context: GroupContext, sets: GroupAllocs): GroupAllocs {
  const { input, job, group, collected, counts } = context;
  // A rollback may return to a version without a handover while one is under way.
  const isHandingOver = ({ Job }: Allocation): boolean =>
    Job !== job && handsOver(findTaskGroup(Job, group.Name));
  if (groupSurge(group) <= 0 && !sets.untainted.some(isHandingOver)) return sets;
  const all = [...sets.untainted, ...sets.migrate, ...sets.rescheduleNow];
  const { held, stop } = pairSurgeAllocs({
    allocs: isCanarying(context) ? all.filter((alloc) => !alloc.DeploymentStatus?.Canary) : all,
    isOutdated: (alloc) => input.updateVerdict(alloc, job, group).kind === 'destructive',
    failedDeploymentId: collected.progress.failed ? collected.progress.current?.ID : undefined,
  });
  for (const each of stop) stopInGroup(context, each);
  counts.ignore += held.size;
  const gone = [...held.values(), ...stop.map(({ alloc }) => alloc)];
  return { ...dropped(sets, gone), surge: new SurgeBudget(held, group.Count) };
}

/** Handles the allocations of disconnected clients, and delays the replacement of lost ones that may still run. */
function noteUnreachable(
  { collected, counts, input: { nowNs } }: GroupContext,
  sets: GroupAllocs,
): GroupAllocs {
  if (sets.disconnecting.length + sets.lost.length === 0) return sets;
  noteDisconnected(sets.disconnecting, { collected, nowNs });
  const absent = [...sets.absent, ...sets.disconnecting.filter((alloc) => !disconnectRulesOf(alloc).replace)];
  const lostLater = delayLost(sets.lost, { collected, nowNs }).map(({ alloc }) => alloc);
  counts.stop += lostLater.length;
  return { ...sets, absent, lostLater, lost: without(sets.lost, lostLater) };
}

/**
 * Returns the absent allocations that have a place of their own. That leaves out unpromoted canaries, those whose name
 * another has, and those that scaling has removed, which stop when they return.
 */
function placeHolders(context: GroupContext, { absent, untainted, migrate }: GroupAllocs): Allocation[] {
  if (absent.length === 0) return [];
  const hasPlace = (alloc: Allocation): boolean => !(isCanarying(context) && alloc.DeploymentStatus?.Canary);
  const taken = new Set([...untainted, ...migrate].filter(hasPlace).map(({ Name }) => Name));
  const { Count, Name: group } = context.group;
  const isRemoved = ({ Name, Job }: Allocation): boolean =>
    allocIndex(Name) >= Count && (findTaskGroup(Job, group)?.Count ?? 0) > Count;
  return absent.filter(
    (alloc) => hasPlace(alloc) && !isRemoved(alloc) && taken.size < taken.add(alloc.Name).size,
  );
}

function withoutExcess(context: GroupContext, sets: GroupAllocs, names: AllocNames): GroupAllocs {
  const { group, collected, counts, job } = context;
  const { untainted, migrate, canaries, surge } = sets;
  // No serving instance makes room for an absent one whose index is beyond the count.
  const absent = sets.absent.filter(({ Name }) => allocIndex(Name) < group.Count);
  const promoted = [
    ...(isCanarying(context) ? [] : canaries),
    ...promotedBefore(untainted, collected.progress.previous),
  ];
  const stopped = stopExcess({
    count: group.Count - absent.length - (surge?.covered(sets.rescheduleNow) ?? 0),
    firstRemovedIndex: surge || isProjectJob(job) ? group.Count : undefined,
    jobId: job.ID,
    group: group.Name,
    untainted: isCanarying(context) ? without(untainted, canaries) : untainted,
    migrate,
    canaries: promoted,
    names,
  });
  // An old allocation that waits for a surge replacement goes with it.
  const released = surge?.release(stopped) ?? [];
  const leavesDisk = ({ ID, Name }: Allocation): boolean =>
    keepsDisk(group) && promoted.some((canary) => canary.Name === Name && canary.ID !== ID);
  for (const alloc of [...stopped, ...released])
    stopInGroup(context, {
      alloc,
      description: leavesDisk(alloc) ? diskSetAsideReason : stopReason.notNeeded,
    });
  counts.ignore -= released.length;
  return dropped(sets, stopped);
}

/** Returns a group's allocations without those that are `gone`. */
export function dropped(sets: GroupAllocs, gone: readonly Allocation[]): GroupAllocs {
  return {
    ...sets,
    untainted: without(sets.untainted, gone),
    migrate: without(sets.migrate, gone),
    rescheduleNow: without(sets.rescheduleNow, gone),
    rescheduleLater: withoutDelayed(sets.rescheduleLater, gone),
  };
}
