// SPDX-License-Identifier: MPL-2.0
// Reconciles one task group of a service or batch job, in stages whose decisions build on each other:
// sort and stop (group-allocs.ts) → in-place updates → canaries → placements → destructive updates → migrations → deployment.

import type { Allocation, TaskGroup } from '@serai/api';
import {
  conflictingVolume,
  groupSurge,
  hasStoppingPredecessor,
  isClientTerminal,
  isOfVersion,
  neededDuringDrain,
  replicatedVolume,
  ServingCount,
  solelyWrittenVolume,
  tasksUpdated,
  writerOf,
} from '#model';
import { delayedRescheduling } from '../evaluations.ts';
import { byIndex, type DelayedAlloc, without } from './alloc-lists.ts';
import { AllocNames } from './alloc-names.ts';
import { olderVersion } from './canaries.ts';
import { hasUpdateStrategy, newDeploymentState, withPlacementDeadline } from './deployment-progress.ts';
import { disconnectRulesOf, stillOnClient } from './disconnect.ts';
import {
  type GroupAllocs,
  type GroupContext,
  isCanarying,
  mayAdvance,
  nameHolders,
  sortGroupAllocs,
  stopInGroup,
  withoutDelayed,
} from './group-allocs.ts';
import { placeBeside, replaceOutdated } from './outdated.ts';
import { DesiredCounts, type Placement, stopReason } from './result.ts';
import { runsOnlyOnce, unreplacedAllocs, withoutOldAllocs } from './standing.ts';
import { updateLimit } from './update-limit.ts';
import { inVersion, repairForDrain, versionBefore } from './versions.ts';

/** A group's allocations after the in-place updates. */
interface Updated extends GroupAllocs {
  /** Those that only a replacement can update. */
  readonly destructive: readonly Allocation[];
  /** Their number, plus that of the in-place updates and of the migrations that also update. */
  readonly changes: number;
}

/**
 * Computes the placements, stops and updates that bring one task group to its desired state. Returns true if nothing is
 * left to do and its deployment is healthy.
 */
export function reconcileGroup(from: Omit<GroupContext, 'state' | 'counts'>): boolean {
  const { job, group, allocs, collected } = from;
  const known = collected.progress.stateOf(group.Name);
  const before = { ...from, state: known ?? newDeploymentState(group), counts: new DesiredCounts() };
  const current = withoutOldAllocs(allocs, job);
  before.counts.ignore += allocs.length - current.length;
  const { sets: sorted, considered, names } = sortGroupAllocs(before, current);
  const sets = updateInPlace(before, repairForDrain(before, sorted));
  const DesiredCanaries = placeCanaries(before, sets, names);
  const context = DesiredCanaries > 0 ? { ...before, state: { ...before.state, DesiredCanaries } } : before;
  const missing = missingPlacements(context, sets);
  const replaced = placeAndReplace(context, sets, missing);
  const delayed = delayReschedules(context, sets, replaced);
  migrate(context, sets);
  if (!known) startDeployment(context, { considered, changes: sets.changes, missing: missing.length });
  collected.want(group.Name, context.counts);
  const busy = missing.length + sets.changes + sets.migrate.length + (sets.surge?.used ?? 0) + delayed.length;
  return busy + DesiredCanaries === 0 && isHealthy(context) && !awaitsReschedule(context, sets);
}

/** Whether the deployment has yet to replace a failed allocation. Once it has succeeded, nothing would. */
const awaitsReschedule = ({ collected }: GroupContext, { untainted }: GroupAllocs): boolean =>
  untainted.some(
    ({ ClientStatus, DeploymentID, DeploymentStatus }) =>
      ClientStatus === 'failed' &&
      DeploymentID === collected.progress.activeId &&
      DeploymentStatus?.Healthy === false,
  );

/** Updates what can be updated in place. Canaries that await their promotion then leave `untainted`. */
function updateInPlace(context: GroupContext, sets: GroupAllocs): Updated {
  const { input, job, group, collected, counts } = context;
  const destructive: Allocation[] = [];
  for (const alloc of sets.untainted) {
    const verdict = input.updateVerdict(alloc, job, group);
    if (verdict.kind === 'ignore') counts.ignore++;
    else if (verdict.kind === 'destructive') destructive.push(alloc);
    else {
      collected.update(verdict.alloc);
      counts.inplace++;
    }
  }
  const untainted = isCanarying(context) ? without(sets.untainted, sets.canaries) : sets.untainted;
  const migrating = sets.migrate.filter(({ Job }) => Job?.JobModifyIndex !== job.JobModifyIndex);
  const changes = destructive.length + counts.inplace + migrating.length;
  return { ...sets, untainted, destructive, changes };
}

/** Places the missing canaries. Returns the number that the group wants, or 0 if none are missing. */
function placeCanaries(context: GroupContext, sets: Updated, names: AllocNames): number {
  const { job, group, collected, counts, state } = context;
  const wanted = hasUpdateStrategy(group) && !solelyWrittenVolume(group) ? (group.Update?.Canary ?? 0) : 0;
  if (wanted === 0) return 0;

  const mine = collected.progress.current?.ID;
  const again = sets.rescheduleNow.filter((a) => a.DeploymentStatus?.Canary && a.DeploymentID === mine);
  const existing = [...sets.canaries, ...sets.failedCanaries, ...again];
  const missing = wanted - existing.length;
  const migrating = sets.migrate.filter(({ Job }) => Job && tasksUpdated(job, Job, group.Name));
  const outdated = sets.destructive.length > 0 ? sets.destructive : migrating;
  // Canaries begin an update. One that began without any gets none when a lost instance of an old version returns.
  const beginsUpdate = outdated.length > 0 && !collected.progress.stateOf(group.Name);
  if (!beginsUpdate && !isCanarying(context)) return 0;
  if (missing <= 0 || state.Promoted) return 0;
  if (collected.progress.paused || collected.progress.failed) return wanted;
  counts.canary += missing;
  const replaced = [...outdated, ...sets.rescheduleNow, ...sets.lost];
  for (const name of names.nextCanaries(missing, { existing, replaced }))
    collected.place({ name, group, canary: true });
  return wanted;
}

/** Returns the placements that the group's count calls for: replacements first, then new instances. */
function missingPlacements(context: GroupContext, sets: GroupAllocs): Placement[] {
  const { group, allocs, input } = context;
  // Another allocation may have the name: an earlier replacement, or the one that it replaced, which is back.
  const taken = new Set([...sets.untainted, ...sets.migrate].map((alloc) => alloc.Name));
  const isFree = (name: string): boolean => taken.size < taken.add(name).size;
  const standing = sets.untainted.length + sets.migrate.length + sets.absent.length;
  const wanted = stillWanted(context, sets, { isFree, room: group.Count - standing }).map(
    (alloc): Placement => ({
      ...replacement(context, alloc),
      reschedule: true,
      stopPrevious: stopReason.rescheduled,
    }),
  );
  for (const alloc of sets.disconnecting)
    if (disconnectRulesOf(alloc).replace && isFree(alloc.Name))
      wanted.push({ ...replacement(context, alloc), reschedule: true });
  const room = group.Count - standing - sets.lostLater.length - stillOnClient(allocs, input.nowNs).length;
  for (const alloc of sets.lost)
    if (wanted.length < room && isFree(alloc.Name)) wanted.push(replacement(context, alloc));
  if (wanted.length >= room) return wanted;
  // Of those that failed or were lost, only the ones that are replaced keep their names.
  const names = AllocNames.of(context, nameHolders(sets));
  for (const { name } of wanted) names.take(name);
  return [...wanted, ...newPlacements(context, sets, names.next(room - wanted.length))];
}

/**
 * Returns the placements for unused names. One may be the late replacement of an allocation that was stopped while no
 * node had capacity. It names that predecessor if it must wait for its exit, or if the deployment is held up.
 */
function newPlacements(context: GroupContext, sets: GroupAllocs, names: readonly string[]): Placement[] {
  const { job, allocs } = context;
  const version = inVersion(context, isCanarying(context) ? olderVersion(job, sets.untainted) : undefined);
  const unreplaced = unreplacedAllocs(job, allocs);
  const byId = new Map(unreplaced.size > 0 ? allocs.map((alloc) => [alloc.ID, alloc]) : []);
  return names.map((name) => {
    const previous = unreplaced.get(name);
    if (!previous) return { name, ...version };
    // One that was stopped before this version was submitted may be from any time.
    const isRecent = previous.AllocModifyIndex > job.JobModifyIndex;
    const mustWait = !isClientTerminal(previous) || hasStoppingPredecessor(previous, (id) => byId.get(id));
    const isLinked = mustWait || (isRecent && (!mayAdvance(context) || versionBefore(context, previous)));
    return isLinked ? replacement(context, previous) : { name, ...version };
  });
}

/** Returns the failed allocations that are replaced now, as far as the count has room, and stops the others. */
function stillWanted(
  context: GroupContext,
  sets: GroupAllocs,
  { isFree, room }: { readonly isFree: (name: string) => boolean; room: number },
): Allocation[] {
  const standing = new Set(sets.canaries.map((alloc) => alloc.Name));
  return sets.rescheduleNow.toSorted(byIndex).filter((alloc) => {
    const wanted = alloc.DeploymentStatus?.Canary
      ? !standing.has(alloc.Name)
      : room > 0 && isFree(alloc.Name) && room-- > 0;
    if (wanted) return true;
    for (const each of [alloc, ...(sets.surge?.release([alloc]) ?? [])])
      stopInGroup(context, { alloc: each, description: stopReason.notNeeded });
    return false;
  });
}

function replacement(context: GroupContext, alloc: Allocation): Placement {
  const canary = alloc.DeploymentStatus?.Canary ?? false;
  return {
    name: alloc.Name,
    previous: alloc,
    ...inVersion(context, canary ? undefined : versionBefore(context, alloc)),
    ...(canary && isCanarying(context) && { canary }),
  };
}

/** Places what is missing and replaces what is outdated, as far as the deployment allows. Returns what it replaces. */
function placeAndReplace(context: GroupContext, sets: Updated, missing: readonly Placement[]): Allocation[] {
  const { collected, counts, group, allocs } = context;
  const { progress } = collected;
  const ready = mayAdvance(context);
  const isReplicated = replicatedVolume(group) !== undefined;
  // An instance that had to wait for its volume, as in a restore, has lost the link to its predecessor.
  const hasData = (name: string): boolean =>
    isReplicated ||
    (Object.values(group.Volumes ?? {}).some(({ Create }) => Create) &&
      allocs.some((alloc) => alloc.Name === name && alloc.DesiredDescription === stopReason.migrating));
  // A paused or failed deployment still replaces allocations, except the failed ones of a deployment that has failed.
  const isReplacement = ({ name, previous, reschedule }: Placement): boolean =>
    (previous !== undefined || hasData(name)) &&
    !(reschedule && progress.failed && previous?.DeploymentID === progress.current?.ID);
  const placing = ready && !awaitsSharing(group, sets.destructive) ? missing : missing.filter(isReplacement);
  for (const placement of placing) {
    collected.place(placement);
    counts.place++;
    if (placement.stopPrevious !== undefined) counts.stop++;
  }

  const changing = sets.destructive.length + sets.migrate.length;
  const pace = { group, progress, running: sets.untainted, changing, isCanarying: isCanarying(context) };
  // A member that waits for its node must not hold up the repair of the others.
  const limit = ready ? updateLimit(pace) - (isReplicated ? 0 : placing.length) : 0;
  const deferred = missing.length - placing.length;
  const replaced =
    limit > 0 && sets.destructive.length > 0 ? replaceOutdated(context, sets, { limit, deferred }) : [];
  counts.destructive += replaced.length;
  counts.ignore += sets.destructive.length - replaced.length;
  return replaced;
}

/** Whether an outdated instance is the single writer of a volume that further ones need, so that it is replaced first. */
function awaitsSharing(group: TaskGroup, outdated: readonly Allocation[]): boolean {
  const shared = Object.values(group.Volumes ?? {}).filter(({ Create, PerAlloc }) => Create && !PerAlloc);
  if (shared.length === 0 || !hasUpdateStrategy(group)) return false;
  return outdated.some((alloc) => {
    const contested = conflictingVolume({ group, name: alloc.Name }, writerOf(alloc));
    return shared.some(({ Source }) => Source === contested);
  });
}

/** Returns the failed allocations that stay for now. An evaluation will look at them when their delay is over. */
function delayReschedules(
  { collected, input, job, group }: GroupContext,
  { rescheduleLater }: GroupAllocs,
  replaced: readonly Allocation[],
): DelayedAlloc[] {
  // An update that waits replaces nothing yet, so failed allocations are still rescheduled.
  const later = withoutDelayed(
    rescheduleLater,
    replaced.length > 0 && input.isWaiting?.(job, group) ? [] : replaced,
  );
  const ids = collected.followUps(later, delayedRescheduling);
  for (const { alloc } of later) collected.note({ ...alloc, FollowupEvalID: ids.get(alloc.ID) ?? '' });
  return later;
}

function migrate(context: GroupContext, sets: GroupAllocs): void {
  if (sets.migrate.length === 0) return;
  const { collected, counts, group, job, input } = context;
  const serving = new ServingCount(input.checks ?? {}, [...sets.untainted, ...sets.migrate], group.Migrate);
  for (const alloc of sets.migrate.toSorted(byIndex)) {
    if (runsOnlyOnce(alloc) && alloc.Job?.Version === job.Version) {
      stopInGroup(context, { alloc, description: stopReason.notReplaced });
      continue;
    }
    if (!sets.surge || !alloc.DesiredTransition.Surge) {
      collected.stop({ alloc, description: stopReason.migrating });
      collected.place(replacement(context, alloc));
    } else if (sets.surge.take(groupSurge(group))) {
      placeBeside(
        context,
        alloc,
        versionBefore(context, alloc),
        serving.mayStop(alloc, neededDuringDrain(group)),
      );
      serving.remove(alloc);
    } else {
      counts.ignore++;
      continue;
    }
    counts.migrate++;
  }
}

/** Starts a deployment for a changed job version, if the group has an update strategy. */
function startDeployment(
  { collected, group, job, input, state }: GroupContext,
  of: { readonly considered: readonly Allocation[]; readonly changes: number; readonly missing: number },
): void {
  const DesiredTotal = state.DesiredTotal + of.changes + of.missing;
  if (job.Type === 'batch' || !hasUpdateStrategy(group) || DesiredTotal === 0) return;
  const ranBefore = of.considered.some((alloc) => isOfVersion(alloc, job));
  if (ranBefore && of.changes === 0) return;
  collected.progress.attach({
    job,
    group: group.Name,
    state: withPlacementDeadline({ ...state, DesiredTotal }, { job, group }, input),
    priority: input.evaluation.Priority,
    id: input.newId(),
  });
}

function isHealthy({ collected, group }: GroupContext): boolean {
  const state = collected.progress.stateOf(group.Name);
  if (!state) return true;
  if (state.HealthyAllocs < Math.max(state.DesiredTotal, state.DesiredCanaries)) return false;
  return state.DesiredCanaries === 0 || state.Promoted;
}
