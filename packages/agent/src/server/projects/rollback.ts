// SPDX-License-Identifier: MPL-2.0
// A rollback: runs an earlier successful release again, with the current counts.

import { isOperationOpen, type Job, Project_Rollback, type TaskGroup } from '@serai/api';
import { type Action, describeAction } from '#acl';
import { AppError, must } from '#base';
import {
  composeCommand,
  findTaskGroup,
  groupRelease,
  hasSharedGroups,
  isSameRelease,
  isScheduledGroup,
  isStoppedGroup,
  leftVolumeWarnings,
  runsOnce,
  tasksOf,
  withCounts,
  withoutGroups,
  withoutStops,
  withRevertedRelease,
  withStops,
} from '#model';
import {
  currentRelease,
  findProject,
  isSuccessfulRelease,
  type ReleaseRow,
  type StateReader,
  updateProject,
} from '#state';
import { withVaultLogins } from '../admission/admission.ts';
import { requireJobPermissions } from '../jobs/job-permissions.ts';
import { keptValueNotes, saveClusterValues, withClusterValues } from '../jobs/project-edits.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import type { ProjectName } from './context.ts';
import { checkJobAdmission, storeVersion } from './job-steps.ts';
import { type Change, checkNotPaused, projectJob, type RolloutKind, rolloutKind } from './rollout.ts';
import type { Rollout } from './rollout-data.ts';
import { restoredJob } from './undo.ts';

interface RollbackArgs extends ProjectName {
  /** 0 for the latest. */
  readonly Release: number;
  /** The newest release whose result the user could know when asking. */
  readonly LastSettled?: number;
}

const rollout = rolloutKind('project-rollback', Project_Rollback.access.capability, planRollback);

/** The operation behind `compose rollback`. The servers start it where `auto_revert` would have to stop the project first. */
export const rollbackKind: RolloutKind<RollbackArgs> = {
  ...rollout,
  undo: async (run) => {
    const { Starter, IsCanceled, Data } = run.stored();
    // Returning to the release that failed would start the servers' rollback again.
    if (Starter || IsCanceled || !Data.Target) await rollout.undo?.(run);
  },
  onEnd: (tx, { Args, Starter, Data }) => {
    // The failed job that the undo has restored must not start this again.
    if (!Starter && Data.Back)
      updateProject(tx, Args, (project) => ({ ...project, FollowedUp: Data.Written ?? -1 }));
  },
};

/** Returns the number of the newest release that has succeeded, or has been undone completely. */
export function lastSettledRelease(state: StateReader, { Namespace, ID }: ProjectName): number {
  const project = findProject(state, Namespace, ID);
  const settled = project?.Releases.findLast((release) => {
    const operation = state.get('operations', release.OperationID);
    const isUndone = release.Number !== project.Current && !(operation && isOperationOpen(operation));
    return isSuccessfulRelease(release) || isUndone;
  });
  return settled?.Number ?? 0;
}

interface KeptRelease {
  readonly release: ReleaseRow;
  readonly job: Job;
  /** Whether it equals what the project has now. */
  readonly isCurrent: boolean;
}

/** Returns the successful releases whose job version and values are still stored, with the cluster's edits applied. */
function restorableReleases(state: StateReader, current: Job, values: ProjectValues): KeptRelease[] {
  const project = findProject(state, current.Namespace, current.ID);
  const successful = project?.Releases.filter(isSuccessfulRelease) ?? [];
  const live = withClusterValues(state, current, values);
  const restorable = successful.flatMap((release) => {
    const stored = state.jobVersion(current.Namespace, current.ID, release.JobVersion);
    const job = stored && withClusterValues(state, stored, values);
    return job && values.hasAllOf(job) ? { release, job } : [];
  });

  // Starting a service of a profile, such as a maintenance page, is no release to undo, and it stays.
  const optional = currentRelease(project)?.Inputs.Optional ?? [];
  const started = restorable.flatMap(({ job }) => {
    const lacking = optional.filter((name) => !findTaskGroup(job, name));
    return lacking.length > 0 && isSameRelease(withoutGroups(live, lacking), job) ? lacking : [];
  });
  return restorable.map(({ release, job: own }) => {
    const job = withGroupsOf(own, live, started);
    return { release, job, isCurrent: isSameRelease(live, job) };
  });
}

/** Adds the named groups of another version that a job lacks, in that version's order, with their release records. */
function withGroupsOf(job: Job, other: Job, names: readonly string[]): Job {
  const added = (other.TaskGroups ?? []).filter(
    ({ Name }) => names.includes(Name) && !findTaskGroup(job, Name),
  );
  if (added.length === 0 || !job.Release) return job;
  const position = ({ Name }: TaskGroup): number =>
    other.TaskGroups?.findIndex((each) => each.Name === Name) ?? 0;
  const records = added.map(({ Name }) => [Name, groupRelease(other, Name) ?? {}] as const);
  return {
    ...job,
    TaskGroups: [...(job.TaskGroups ?? []), ...added].sort((a, b) => position(a) - position(b)),
    Release: { ...job.Release, Groups: { ...job.Release.Groups, ...Object.fromEntries(records) } },
  };
}

/** Returns the releases that a project can roll back to, the oldest first. */
export const rollbackTargets = (state: StateReader, current: Job, values: ProjectValues): KeptRelease[] =>
  restorableReleases(state, current, values).filter(({ isCurrent }) => !isCurrent);

/** If the release that the user meant to undo has been undone since, returns the one that the project is back at. */
function alreadyRestoredRelease(
  state: StateReader,
  { Namespace, ID, LastSettled = Infinity }: RollbackArgs,
): number | undefined {
  const project = findProject(state, Namespace, ID);
  const last = project?.Releases.at(-1);
  const current = currentRelease(project);
  if (!last || last === current || last.Kind === 'rollback') return undefined;
  return last.Number > LastSettled ? current?.Number : undefined;
}

/** Returns the release to roll back to: the requested one, or the newest that differs and is more than an edit of values. */
function chooseTarget(
  state: StateReader,
  args: RollbackArgs,
  current: Job,
  values: ProjectValues,
): KeptRelease | undefined {
  const wanted = args.Release || alreadyRestoredRelease(state, args);
  if (wanted)
    return restorableReleases(state, current, values).find(({ release }) => release.Number === wanted);
  return rollbackTargets(state, current, values).findLast(({ release, job }, at, targets) => {
    const before = targets[at - 1];
    return !(release.Kind === 'environment' && before && isSameRelease(before.job, job));
  });
}

/** Returns the job version that runs an earlier release again, with the current counts, stopped services and edited values. */
function planRollback(state: StateReader, run: Rollout<RollbackArgs>): Change {
  const { context, args } = run;
  const current = projectJob(state, args);
  const values = new ProjectValues(context, state, args);
  const target = chooseTarget(state, args, current, values);
  if (!target)
    throw new AppError(
      'not-found',
      `the project "${args.ID}" has no earlier release ${args.Release ? `${args.Release} ` : ''}that succeeded and differs from the current one: see "${composeCommand(args, 'rollback -list')}". A rollback keeps the values that were set in the cluster, so set those again instead`,
    );
  if (target.isCurrent && !current.Stop) {
    checkNotPaused(state, current);
    const notes = [`The project already runs release ${target.release.Number}`];
    return { job: current, notes, store: () => current };
  }
  if (tasksOf(target.job).some(({ Vault }) => Vault?.Policies?.length))
    throw new AppError(
      'invalid',
      `its Vault policies need a token: run "serai job revert -namespace=${args.Namespace} ${args.ID} ${target.job.Version}"`,
    );

  const started = withoutStops(current);
  const counted = withCounts(withoutStops(target.job), (group) =>
    hasSharedGroups(target.job) ||
    group.Scaling ||
    runsOnce(group) ||
    isScheduledGroup(findTaskGroup(current, group.Name))
      ? undefined
      : findTaskGroup(started, group.Name)?.Count,
  );
  // The rollback itself may have stopped the project.
  const before = state.jobVersion(args.Namespace, args.ID, run.stored().Data.From ?? -1) ?? current;
  const unselected = (target.release.Inputs.Optional ?? []).filter(
    (name) => findTaskGroup(counted, name)?.Count && (before.Stop || !findTaskGroup(before, name)),
  );
  const scaled = withStops(
    counted,
    ({ Name }) => unselected.includes(Name) || isStoppedGroup(findTaskGroup(current, Name)),
  );

  const job = run.stored().Starter
    ? admitRollback(state, run, scaled, current)
    : restoredJob(state, scaled, current, context.clock.nowMs());
  return {
    job,
    notes: [
      ...(target.isCurrent ? [] : lastChangeNotes(state, args)),
      `Rolling back to release ${target.release.Number}`,
      ...unselected.map(
        (name) =>
          `${name}: belongs to a profile, so it stays stopped until "${composeCommand(args, `start ${name}`)}"`,
      ),
      ...leftVolumeWarnings(current, job),
      ...keptValueNotes(state, target.job, values),
    ],
    store: (tx, stamp) => {
      const stored = storeVersion(tx, run, { job, stamp, kind: 'rollback' });
      saveClusterValues(tx, target.job, values);
      return stored;
    },
  };
}

/** Returns a note if a rollback without a number won't undo the last change, which was an edit or is already rolled back. */
function lastChangeNotes(state: StateReader, { Namespace, ID, Release }: RollbackArgs): string[] {
  const project = findProject(state, Namespace, ID);
  const last = project?.Releases.at(-1);
  if (Release !== 0 || !project || !last) return [];
  if (last.Number === project.Current)
    return last.Kind === 'environment'
      ? ['The last change was an edit of the environment, which stays. To undo it, edit the value again']
      : [];
  return [
    `Release ${last.Number} was already undone, so this goes back from release ${project.Current}. A second rollback returns to it`,
  ];
}

function admitRollback(state: StateReader, run: Rollout<RollbackArgs>, target: Job, current: Job): Job {
  const caller = run.context.authorizer.byReference(must(run.stored().Starter, 'starter'));
  const demand = (action: Action): void => {
    if (!caller.acl.allows(action))
      throw new AppError('denied', `that release needs ${describeAction(action)}`);
  };
  // An old release may mount volumes that the starter could not submit.
  requireJobPermissions({ demand }, { job: target, override: false });

  const job = withVaultLogins(run.context, withRevertedRelease(target, current));
  checkJobAdmission(state, run, job);
  return job;
}
