// SPDX-License-Identifier: MPL-2.0
// A rollback: runs an earlier successful release again, with the current counts.

import { type Job, Project_Rollback } from '@serai/api';
import { type Action, describeAction } from '#acl';
import { AppError } from '#base';
import {
  findTaskGroup,
  hasSharedGroups,
  isSameRelease,
  runsOnce,
  tasksOf,
  withCounts,
  withRevertedRelease,
} from '#model';
import { type CallerReference, findProject, isGoodRelease, type ReleaseRow, type StateReader } from '#state';
import { admitDerivedJob, withVaultLogins } from '../admission/admission.ts';
import { withLiveSecrets } from '../admission/project-jobs.ts';
import { requireJobPermissions, submitterOf } from '../jobs/job-permissions.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import type { ProjectName } from './context.ts';
import { storeVersion } from './job-steps.ts';
import {
  type Change,
  projectJob,
  type Rollout,
  type RolloutKind,
  restoredJob,
  rolloutKind,
} from './rollout.ts';

interface RollbackArgs extends ProjectName {
  /** 0 for the latest. */
  readonly Release: number;
}

const rollout = rolloutKind({ name: 'project-rollback', needs: Project_Rollback.access.capability, plan });

/** The operation behind `compose rollback`. The servers start it where `auto_revert` would have to stop the project first. */
export const rollbackKind: RolloutKind<RollbackArgs> = {
  ...rollout,
  undo: async (run) => {
    const { Starter, IsCanceled, Data } = run.stored();
    // Returning to the release that failed would start the servers' rollback again.
    if (Starter || IsCanceled || !Data.Target) await rollout.undo?.(run);
  },
};

/** Returns the releases that a project can go back to, the oldest first. */
export function rollbackTargets(
  state: StateReader,
  current: Job,
  values: ProjectValues,
): { readonly release: ReleaseRow; readonly job: Job }[] {
  const good = findProject(state, current.Namespace, current.ID)?.Releases.filter(isGoodRelease) ?? [];
  const live = withLiveSecrets(state, current);
  return good.flatMap((release) => {
    const stored = state.jobVersion(current.Namespace, current.ID, release.JobVersion);
    const job = stored && withLiveSecrets(state, stored);
    return job && !isSameRelease(live, job) && values.hasAllOf(job) ? { release, job } : [];
  });
}

function plan(state: StateReader, run: Rollout<RollbackArgs>): Change {
  const { context, args } = run;
  const current = projectJob(state, args);
  const targets = rollbackTargets(state, current, new ProjectValues(context, state, args));
  const target = targets.findLast(({ release }) => [0, release.Number].includes(args.Release));
  if (!target)
    throw new AppError(
      'not-found',
      `the project "${args.ID}" has no earlier release ${args.Release ? `${args.Release} ` : ''}that succeeded`,
    );
  if (tasksOf(target.job).some(({ Vault }) => Vault?.Policies?.length))
    throw new AppError(
      'invalid',
      `its Vault policies need a token: run "serai job revert ${args.ID} ${target.job.Version}"`,
    );
  const scaled = withCounts(target.job, (group) =>
    hasSharedGroups(target.job) || group.Scaling || runsOnce(group)
      ? undefined
      : findTaskGroup(current, group.Name)?.Count,
  );
  const { Starter } = run.stored();
  const job = Starter
    ? admitted(state, run, { scaled, current, Starter })
    : restoredJob(state, { before: scaled, current, nowMs: context.clock.nowMs() });
  return {
    job,
    notes: [`Rolling back to release ${target.release.Number}`],
    store: (tx, stamp) => storeVersion(tx, run, { job, stamp }),
  };
}

function admitted(
  state: StateReader,
  { context }: Rollout<RollbackArgs>,
  {
    scaled,
    current,
    Starter,
  }: { readonly scaled: Job; readonly current: Job; readonly Starter: CallerReference },
): Job {
  const caller = context.authorizer.byReference(Starter);
  const demand = (action: Action): void => {
    if (!caller.acl.allows(action))
      throw new AppError('denied', `that release needs ${describeAction(action)}`);
  };
  // An old release may mount volumes that the starter could not submit.
  requireJobPermissions({ demand }, { job: scaled, override: false });
  const submitter = submitterOf({ caller });
  const job = withVaultLogins(context, withRevertedRelease(scaled, current));
  admitDerivedJob(context, state, { job, submitter });
  return job;
}
