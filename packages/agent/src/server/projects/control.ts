// SPDX-License-Identifier: MPL-2.0
// Stops, starts or restarts services of a project, in one job version, and removes their stopped containers.

import { type Job, Project_Control, type TaskGroup } from '@serai/api';
import { AppError } from '#base';
import {
  findServiceGroup,
  hasSharedGroups,
  isClientTerminal,
  isScheduledGroup,
  isStoppedGroup,
  isTerminal,
  projectMounts,
  restartTriggersOf,
  runsOnce,
  sharedGroupsProblem,
  withDependencies,
  withRelease,
  withRestartedDependents,
  withRestartsAfter,
  withSelection,
  withStops,
} from '#model';
import { holdsContainers } from '#scheduler';
import { currentRelease, findProject, releaseContainers, type StateReader, type Tx } from '#state';
import type { ProjectName } from './context.ts';
import { checkJobAdmission, storeVersion } from './job-steps.ts';
import { type Change, checkNotPaused, projectJob, rolloutKind } from './rollout.ts';
import type { Rollout } from './rollout-data.ts';

/** What `Project.Control` can do. */
export const controlActions = ['stop', 'start', 'restart'] as const;

interface ControlArgs extends ProjectName {
  readonly Action: (typeof controlActions)[number];
  /** Empty for all. */
  readonly Services: readonly string[];
  readonly NoDeps?: boolean;
  readonly Resume?: boolean;
}

/** The operation behind `compose stop`, `start` and `restart`. */
export const controlKind = rolloutKind('project-control', Project_Control.access.capability, planControl);

/** Whether a project can start from its stored job after "down". Only a release checks who has used its Docker volumes and paths since. */
export const canResume = (job: Job): boolean => projectMounts(job).every(({ Kind }) => Kind === 'host');

/** Returns the job version that stops, starts or restarts the requested services, or undefined if none is affected. */
function planControl(state: StateReader, run: Rollout<ControlArgs>): Change | undefined {
  const { args } = run;
  const { Origin: _, ...current } = projectJob(state, args);
  const stops = args.Action === 'stop';
  // A run's dependencies start from the stored job, also after "down".
  const resumes =
    current.Stop &&
    args.Action === 'start' &&
    (args.Services.length > 0 || args.Resume) &&
    canResume(current);
  const base = resumes ? withStops({ ...current, Stop: false }, () => true) : current;

  const groups = groupsAffectedByAction(state, base, args);
  if (base.Stop && !stops) throw new AppError('conflict', 'it is down: start it with "compose up"');
  if (base.Stop || groups.length === 0) return undefined;
  if (!current.Release && args.Action === 'restart')
    throw new AppError(
      'unsupported',
      `restart its services with "serai job restart -on-error=fail -namespace=${args.Namespace} ${args.ID}"`,
    );
  checkNotPaused(state, current);

  const changed = withStops(base, (group) => (groups.includes(group) ? stops : isStoppedGroup(group)));
  const restarted = stops ? [] : groups.filter((group) => runsAgain(group, args)).map(({ Name }) => Name);
  const selected = withSelection(withRelease(changed, current), current, { restarted });
  const passesOn = args.Action === 'restart' && !args.NoDeps;
  const job = passesOn
    ? withRestartsAfter(selected, current, dependentsOf(state, current, restarted))
    : selected;

  // What the cluster no longer admits can still be stopped.
  if (!stops) checkJobAdmission(state, run, job);
  return {
    job,
    notes: stops ? groups.filter((group) => !runsOnce(group)).map(({ Name }) => `${Name}: stopping`) : [],
    store: (tx, stamp) => storeVersion(tx, run, { job, stamp }),
  };
}

/** Returns the running services that restart with these, each with the dependencies that cause it. */
function dependentsOf(state: StateReader, job: Job, restarted: readonly string[]): Map<string, string[]> {
  const all = withRestartedDependents(job, restarted);
  const live = state.allocsByJob(job.Namespace, job.ID).filter((alloc) => !isTerminal(alloc));
  return new Map(
    (job.TaskGroups ?? [])
      .filter(({ Name }) => all.has(Name) && !restarted.includes(Name))
      .filter((group) => !runsOnce(group) && live.some((alloc) => alloc.TaskGroup === group.Name))
      .map((group) => [group.Name, restartTriggersOf(group).filter((name) => all.has(name))]),
  );
}

/** Removes the stopped containers of the named services, or of all if none is named. Returns the services that had some. */
export function removeContainers(tx: Tx, name: ProjectName, Services: readonly string[]): string[] {
  const job = projectJob(tx, name);
  const named = Services.map((service) =>
    controllableGroupName(job, service, { Action: 'remove', Services }),
  );
  const stopped = tx
    .allocsByJob(job.Namespace, job.ID)
    .filter(({ TaskGroup }) => named.length === 0 || named.includes(TaskGroup))
    .filter((alloc) => isClientTerminal(alloc) && holdsContainers(tx, alloc));
  for (const alloc of stopped) releaseContainers(tx, alloc);
  return [...new Set(stopped.map(({ TaskGroup }) => TaskGroup))];
}

/** Whether a start or restart applies to a group. A run-once group runs again only if it is named. */
const runsAgain = (group: TaskGroup, { Services }: ControlArgs): boolean =>
  !runsOnce(group) || Services.includes(group.Name);

function groupsAffectedByAction(state: StateReader, job: Job, args: ControlArgs): TaskGroup[] {
  const { Action, Services } = args;
  const named = Services.map((service) => controllableGroupName(job, service, args));
  const selected = Action === 'start' ? withDependencies(job, named) : new Set(named);
  const live = state.activeAllocsIncludingPurged(job.Namespace, job.ID).filter((alloc) => !isTerminal(alloc));
  // A service with a profile starts only if it is named.
  const optional = currentRelease(findProject(state, job.Namespace, job.ID))?.Inputs.Optional;
  return (job.TaskGroups ?? []).filter((group) => {
    if (named.length > 0 && !selected.has(group.Name)) return false;
    const isLive = live.some((alloc) => alloc.TaskGroup === group.Name);
    if (Action !== 'stop' && named.length === 0 && !isLive && optional?.includes(group.Name)) return false;
    if (Action === 'stop') return group.Count > 0 || (isScheduledGroup(group) && !isStoppedGroup(group));
    if (group.Count === 0) return isStoppedGroup(group);
    return runsAgain(group, args) && (Action === 'restart' || !isLive);
  });
}

function controllableGroupName(
  job: Job,
  service: string,
  { Action, Services }: { readonly Action: string; readonly Services: readonly string[] },
): string {
  const group = findServiceGroup(job, service);
  if (!group) throw new AppError('invalid', `there is no service ${JSON.stringify(service)}`);
  if (hasSharedGroups(job)) throw new AppError('invalid', sharedGroupsProblem);
  if (Action === 'start' || Services.includes(group.Name)) return group.Name;
  throw new AppError('invalid', `${service} shares the network of ${group.Name}: ${Action} that service`);
}
