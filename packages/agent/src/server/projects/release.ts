// SPDX-License-Identifier: MPL-2.0
// A release: merges what the Compose files say with what has happened to the project, when the release has its turn.

import { type Job, Job_Plan, JobSubmission, make, Project_Release, type ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  findTaskGroup,
  hasSharedGroups,
  interpolatedName,
  isInterpolatedKey,
  isProjectJob,
  lostVariablesError,
  projectMounts,
  restartsAllServices,
  runsOnce,
  skippedGroups,
  tasksOf,
  unversionedKey,
  variablesComment,
  withCounts,
  withKeys,
  withoutStops,
} from '#model';
import {
  currentRelease,
  findProject,
  isSuccessfulRelease,
  type ProjectRow,
  pathSourcesOf,
  type StateReader,
  type Tx,
  updateProject,
  withCurrentRelease,
  withSettledValues,
} from '#state';
import { withConfinement } from '../admission/confinement.ts';
import { nextVersion, registerJob } from '../jobs/job-writes.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import { releaseDraftPurpose } from '../keyring/sealed-fields.ts';
import type { ProjectName } from './context.ts';
import { awaitExit, untilJob } from './job-steps.ts';
import { keptGroupsOf, withKeptGroups, withoutGroups } from './kept-groups.ts';
import { withKeptImages } from './kept-images.ts';
import { mergeValues } from './merge-values.ts';
import { isStopping, placementFailures } from './progress.ts';
import { awaitRunningDeployment, type Change, type RolloutKind, rolloutKind } from './rollout.ts';
import type { Rollout } from './rollout-data.ts';
import { checkSharedWriters, sharedWriteWarnings } from './shared-volumes.ts';
import { awaitsVolume } from './volume-conflicts.ts';

/** The operation behind `compose up`. Its job and values wait in a row of their own, so that its record has no secret. */
export const releaseKind: RolloutKind<ProjectName> = {
  ...rolloutKind({ name: 'project-release', needs: Project_Release.access.capability, plan, check }),
  onEnd: (tx, { ID, Data, CreateIndex }) => {
    const draft = tx.get('releaseDrafts', ID);
    // Also after a failure, or a bad image would fail every later release.
    if (draft && Data.Target) forgetNewImages(tx, draft, CreateIndex);
    tx.delete('releaseDrafts', ID);
  },
};

/** Forgets the pulls and builds that came before a release, except those of the services that it has left alone. */
function forgetNewImages(
  tx: Tx,
  draft: { readonly Job: Job; readonly Options: ReleaseOptions },
  index: number,
): void {
  const released = tasksOf(withoutGroups(draft.Job, draft.Options.KeptGroups ?? [])).map(({ Name }) => Name);
  updateProject(tx, draft.Job, (project) => {
    const NewImages = project.NewImages?.filter(
      ({ Service, Index }) => Index > index || !released.includes(Service),
    );
    return NewImages ? { ...project, NewImages } : project;
  });
}

/** The cluster and the starter's permissions may have changed while the release was queued. */
async function check(run: Rollout<ProjectName>): Promise<void> {
  const state = run.context.store.snapshot();
  const hasStopping = (now: StateReader): boolean =>
    now
      .allocsByJob(run.args.Namespace, run.args.ID)
      .some((alloc) => isStopping(alloc) && alloc.ClientStatus !== 'unknown');
  await run.warn(...(state.get('releaseDrafts', run.id)?.Warnings ?? []));
  let unplaced = await unplacedServices(run);
  if (unplaced.length > 0 && (hasStopping(state) || hasStopping(run.context.store.snapshot()))) {
    await awaitExit(
      run,
      untilJob(run, (now) => !hasStopping(now)),
    );
    await awaitRunningDeployment(run);
    unplaced = await unplacedServices(run);
  }
  if (unplaced.length === 0) return;
  await run.save(() => ({ Cause: 'unplaced' }));
  throw new AppError('unavailable', `no node can run ${unplaced.join(', ')}, so nothing was changed`);
}

/** @throws AppError `conflict` if the release was planned against another version of the job */
async function unplacedServices(run: Rollout<ProjectName>): Promise<string[]> {
  const state = run.context.store.snapshot();
  const index = state.job(run.args.Namespace, run.args.ID)?.JobModifyIndex ?? 0;
  if ((state.get('releaseDrafts', run.id)?.Options.JobModifyIndex ?? index) !== index)
    throw new AppError('conflict', 'the project has changed since the plan: plan it again');
  const { job, skipped, warnings } = plan(state, run);
  await run.warn(...warnings, ...sharedWriteWarnings(state, job));
  const { FailedTGAllocs } = await run.call(Job_Plan, { Job: job });
  return Object.keys(FailedTGAllocs ?? {}).filter(
    (name) => !skipped.includes(name) && !awaitsVolume(run.context.store.snapshot(), job, name),
  );
}

function plan(
  state: StateReader,
  { id, context }: Rollout<ProjectName>,
): Change & { readonly skipped: readonly string[]; readonly warnings: readonly string[] } {
  const draft = state.get('releaseDrafts', id);
  if (!draft) throw new AppError('conflict', 'a snapshot was restored after it was submitted');
  const { Job: given, Options, Sealed } = draft;
  const current = state.job(given.Namespace, given.ID);
  const project = findProject(state, given.Namespace, given.ID);
  checkSharedWriters(state, given);
  if (current) checkAgainst(current, { project, given, Options });
  const values = new ProjectValues(context, state, given);
  const files = new Map(
    Object.entries<string>(JSON.parse(context.keyring.open(Sealed, releaseDraftPurpose))),
  );
  const kept = keptGroupsOf(given, current, Options);
  const { keys, Files, notes, warnings } = mergeValues(state, withoutGroups(given, kept), {
    files,
    values,
    options: Options,
  });
  for (const [key, value] of files) if (isInterpolatedKey(key)) values.add(interpolatedName, value);
  const counted = withKeptCounts(withKeptImages(given, current, Options.KeptImages ?? []), {
    current: current && withoutStops(current),
    project,
    Options,
  });
  // A name has one value, so a kept service gets the new value of a secret that it shares.
  const merged = withKeys(withKeptGroups(counted, current, kept), keys);
  const job = draft.ConfinesChanges
    ? withConfinement(state, { ...merged, ConfinedAs: 0 }, { controlsNodes: () => false })
    : merged;
  const earlier = currentRelease(project)?.Inputs;
  const External = [...bindingsOf(job).keys()].filter((name) =>
    keys.has(name) ? !files.has(name) : earlier?.External?.includes(name),
  );
  // Unchanged items keep their spans, so a request that lists no fixed names keeps those too.
  const Fixed = Options.FixedVariables ?? earlier?.Fixed;
  const Inputs = {
    Profiles: Options.Profiles ?? [],
    Variables: Options.Variables ?? [],
    ...(Fixed?.length ? { Fixed } : {}),
    External,
    ...pathSourcesOf(project, { current, job }, Options.PathSources),
  };
  const comment = Inputs.Variables.length > 0 ? `${variablesComment}${Inputs.Variables.join(' ')}\n` : '';
  const registration = {
    job,
    submission: Options.Source
      ? make(JobSubmission, { Source: comment + Options.Source, Format: 'hcl2' })
      : null,
    origin: null,
    evalPriority: 0,
    preserveCounts: false,
    // A secret or an image may have been fixed since a failure, although the job is unchanged.
    retryFailed: true,
    pulled: pulledGroups(state, given, Options),
    optionallyPulled: Options.OptionalPullGroups ?? [],
    recreated: Options.RecreatedGroups ?? [],
    kept,
    trackedVersions: context.options.jobTrackedVersions,
  };
  const store: Change['store'] = (tx, stamp) => {
    const stored = registerJob(tx, registration, stamp).job;
    updateProject(tx, stored, (now) => {
      const Edits = now.Edits.filter(([name]) => name === unversionedKey(name));
      const release = currentRelease(now);
      const isNew = now.Current !== project?.Current && release?.JobVersion === stored.Version;
      const next = withCurrentRelease(
        { ...now, Edits, ...(restartsAllServices(current) && { RestartsByDefault: true }) },
        isNew ? { Inputs, Commit: Options.Commit ?? '' } : { Inputs },
      );
      return release && isSuccessfulRelease(release)
        ? withSettledValues(next, stored, { Kind: 'release', Files, Inputs })
        : withCurrentRelease(next, { Files });
    });
    // Saving also drops old values, and only a release with values has the permission to write.
    if (files.size > 0) values.save(tx);
    return stored;
  };
  return { job, notes, warnings, store, kept, skipped: skippedGroups(nextVersion(state, registration)) };
}

/** A service that no node can run skips an optional pull, which would make the release wait for it. */
function pulledGroups(
  state: StateReader,
  job: Job,
  { PullGroups, OptionalPullGroups }: ReleaseOptions,
): string[] {
  const unplaced = new Map(placementFailures(state, job));
  return (PullGroups ?? []).filter((name) => !(unplaced.has(name) && OptionalPullGroups?.includes(name)));
}

/** A service keeps a higher count that it was scaled to, unless the files set its count. */
function withKeptCounts(
  job: Job,
  {
    current,
    project,
    Options,
  }: {
    readonly current: Job | undefined;
    readonly project: ProjectRow | undefined;
    readonly Options: ReleaseOptions;
  },
): Job {
  return withCounts(job, (group) => {
    if (
      Options.FixedCounts?.includes(group.Name) ||
      group.Scaling ||
      runsOnce(group) ||
      hasSharedGroups(current)
    )
      return undefined;
    const before =
      findTaskGroup(current, group.Name) ?? project?.Services?.find(({ Service }) => Service === group.Name);
    return Math.max(group.Count, before?.Count ?? 0);
  });
}

/** The settings in a job's metadata that later conversions keep. */
const keptSettings = ['volumes', 'ingress', 'build', 'swarm', 'port_host'];

/** Returns what the conversion of a project's files takes from its job and record. */
export function basisOf(job: Job, profiles: readonly string[] | null | undefined): Map<string, string> {
  return new Map([
    ...keptSettings.map((name) => [`the setting "${name}"`, job.Meta?.[`compose_${name}`] ?? ''] as const),
    ['the profiles', (profiles ?? []).toSorted().join()],
    ...projectMounts(job).map(
      ({ Service, Target, Source, Host }) =>
        [`the data in ${Target} of ${Service}`, `${Host}:${Source}`] as const,
    ),
  ]);
}

function checkAgainst(
  current: Job,
  {
    project,
    given,
    Options,
  }: { readonly project: ProjectRow | undefined; readonly given: Job; readonly Options: ReleaseOptions },
): void {
  if (!isProjectJob(current) || current.Meta?.['compose_project'] !== given.Meta?.['compose_project'])
    throw new AppError(
      'conflict',
      `job "${current.ID}" does not belong to this Compose project: choose another name`,
    );
  const inputs = currentRelease(project)?.Inputs;
  const lost = lostVariablesError(Options.UnsetVariables ?? [], inputs?.Variables ?? [], 'in .env');
  if (lost) throw new AppError('invalid', lost);
  const next = basisOf(given, Options.Profiles);
  for (const [what, value] of basisOf(current, inputs?.Profiles))
    if (value !== Options.Basis?.[what] && value !== (next.get(what) ?? value))
      throw new AppError(
        'conflict',
        Options.Basis
          ? `another release has set ${what}, which this one would undo: run "serai compose up" again`
          : `another release has set ${what}, which this one would undo: release the project with "serai compose up"`,
      );
}
