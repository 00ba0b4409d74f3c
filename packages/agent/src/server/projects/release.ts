// SPDX-License-Identifier: MPL-2.0
// A release: merges what the Compose files say with what has happened to the project, once the release leaves the queue.

import { decode, type Job, Job_Plan, JobSubmission, make, Project_Release, ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  finishedGroups,
  interpolatedName,
  isEnvFileName,
  isInterpolatedKey,
  lostVariablesError,
  projectMounts,
  restartsAllServices,
  serviceNames,
  skippedGroups,
  withKeys,
  withoutGroups,
  withoutStops,
} from '#model';
import {
  currentRelease,
  findProject,
  type ItemKeys,
  isSuccessfulRelease,
  type ProjectRow,
  pathSourcesOf,
  type ReleaseDraftRow,
  type StateReader,
  type Tx,
  updateProject,
  withCurrentRelease,
  withSettledValues,
} from '#state';
import { withConfinement } from '../admission/confinement.ts';
import { nextVersion, registerJob } from '../jobs/job-writes.ts';
import { releasedCopies } from '../jobs/project-copies.ts';
import { storedValues } from '../jobs/project-edits.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import { releaseDraftPurpose } from '../keyring/sealed-fields.ts';
import type { ProjectName } from './context.ts';
import { checkJobBelongsToProject } from './converted-files.ts';
import { awaitExit, untilJob } from './job-steps.ts';
import { keptGroupsOf, withKeptCounts, withKeptGroups, withKeptImages } from './kept-groups.ts';
import { mergeValues } from './merge-values.ts';
import { isStopping, placementFailures } from './progress.ts';
import { awaitRunningDeployment, type Change, type RolloutKind, rolloutKind } from './rollout.ts';
import type { Rollout } from './rollout-data.ts';
import { checkSharedWriters, sharedWriteWarnings } from './shared-volumes.ts';
import { checkNoValueFallsToDefault } from './unstored-values.ts';
import { awaitsVolume } from './volume-conflicts.ts';

/** The key under which a draft's encrypted items hold its options `Values`, `ClusterValues` and `Copies`, as JSON. */
export const draftValuesKey = '=values';

/** The operation behind `compose up`. Its job and values wait in a row of their own, so that its record has no secret. */
export const releaseKind: RolloutKind<ProjectName> = {
  ...rolloutKind('project-release', Project_Release.access.capability, planRelease, checkPlacement),
  onEnd: (tx, { ID, Data, CreateIndex }) => {
    const draft = tx.get('releaseDrafts', ID);
    // Also after a failure, or a bad image would fail every later release.
    if (draft && Data.Target) forgetNewImages(tx, draft, CreateIndex);
    tx.delete('releaseDrafts', ID);
  },
};

/** Forgets the pulls and builds that came before a release, except those of the services that it has left alone. */
function forgetNewImages(tx: Tx, draft: ReleaseDraftRow, index: number): void {
  const released = serviceNames(withoutGroups(draft.Job, draft.Options.KeptGroups ?? []));
  updateProject(tx, draft.Job, (project) => {
    const NewImages = project.NewImages?.filter(
      ({ Service, Index }) => Index > index || !released.includes(Service),
    );
    return NewImages ? { ...project, NewImages } : project;
  });
}

/** Fails a release before it changes anything if no node can run a service that it deploys, even after old instances have exited. */
async function checkPlacement(run: Rollout<ProjectName>): Promise<void> {
  const state = run.context.store.snapshot();
  const hasStopping = (now: StateReader): boolean =>
    now
      .activeAllocsIncludingPurged(run.args.Namespace, run.args.ID)
      .some((alloc) => isStopping(alloc) && alloc.ClientStatus !== 'unknown');
  await run.warn(...(state.get('releaseDrafts', run.id)?.Warnings ?? []));

  let unplaced = await unplacedServices(run);
  if (unplaced.length > 0 && (hasStopping(state) || hasStopping(run.context.store.snapshot()))) {
    const exited = untilJob(run, (now) => !hasStopping(now));
    await awaitExit(run, exited);
    await awaitRunningDeployment(run);
    unplaced = await unplacedServices(run);
  }

  if (unplaced.length === 0) return;
  await run.save(() => ({ Cause: 'unplaced' }));
  throw new AppError('unavailable', `no node can run ${unplaced.join(', ')}, so nothing was changed`);
}

/** Dry-runs a release, and returns the groups that no node can run. Throws if it was planned against another job version. */
async function unplacedServices(run: Rollout<ProjectName>): Promise<string[]> {
  const state = run.context.store.snapshot();
  const index = state.job(run.args.Namespace, run.args.ID)?.JobModifyIndex ?? 0;
  if ((state.get('releaseDrafts', run.id)?.Options.JobModifyIndex ?? index) !== index)
    throw new AppError('conflict', 'the project has changed since the plan: plan it again');
  const { job, skipped, warnings } = planRelease(state, run);
  await run.warn(...warnings, ...sharedWriteWarnings(state, job));
  const { FailedTGAllocs } = await run.call(Job_Plan, { Job: job });
  return Object.keys(FailedTGAllocs ?? {}).filter(
    (name) => !skipped.includes(name) && !awaitsVolume(run.context.store.snapshot(), job, name),
  );
}

/**
 * Merges a release's draft with the project's current values, images, counts and unselected groups. Returns the
 * resulting job, and a function that registers it and records the release.
 */
function planRelease(
  state: StateReader,
  { id, context }: Rollout<ProjectName>,
): Change & { readonly skipped: readonly string[]; readonly warnings: readonly string[] } {
  const draft = state.get('releaseDrafts', id);
  if (!draft) throw new AppError('conflict', 'a snapshot was restored after it was submitted');
  const { Job: given, Options, Sealed } = draft;
  const current = state.job(given.Namespace, given.ID);
  const project = findProject(state, given.Namespace, given.ID);
  checkSharedWriters(state, given);
  if (current) checkDraftIsCurrent(current, project, draft);

  const values = new ProjectValues(context, state, given);
  const files = new Map(
    Object.entries<string>(JSON.parse(context.keyring.open(Sealed, releaseDraftPurpose))),
  );
  const options = { ...Options, ...decode(ReleaseOptions, JSON.parse(files.get(draftValuesKey) ?? '{}')) };
  files.delete(draftValuesKey);
  const kept = keptGroupsOf(given, current, Options);
  const released = withoutGroups(given, kept);
  const { keys, ofFiles, Files, notes, warnings } = mergeValues(state, released, { files, values, options });
  for (const [key, value] of files) if (isInterpolatedKey(key)) values.add(interpolatedName, value);

  const withImages = withKeptImages(given, current, Options.KeptImages ?? []);
  const counted = withKeptCounts(withImages, current && withoutStops(current), project, Options);
  // A name has one value, so a kept service gets the new value of a secret that it shares.
  const merged = withKeys(withKeptGroups(counted, current, kept), keys);
  const job = draft.ConfinesChanges
    ? withConfinement(state, { ...merged, ConfinedAs: 0 }, { controlsNodes: () => false })
    : merged;

  const earlier = currentRelease(project)?.Inputs;
  const External = [...bindingsOf(job).keys()].filter((name) =>
    keys.has(name) ? !files.has(name) : earlier?.External?.includes(name),
  );
  const Fixed = Options.FixedVariables ?? earlier?.Fixed;
  const { Values, Variables } = recordedValues(project, options, values);
  // Recorded files also say that all values are stored, which takes a release of all services.
  const sourceFiles = Options.UsedNames && !earlier?.Files ? undefined : (Options.Files ?? earlier?.Files);
  const Inputs = {
    ...(sourceFiles && { Files: sourceFiles }),
    Optional: Options.OptionalGroups ?? [],
    Variables,
    ...(Fixed?.length ? { Fixed } : {}),
    ...(Values.length > 0 && { Values }),
    Copies: releasedCopies(job, ofFiles, values, options),
    External,
    ...pathSourcesOf(project, { current, job }, Options.PathSources),
  };

  const registration = {
    job,
    submission: Options.Source ? make(JobSubmission, { Source: Options.Source, Format: 'hcl2' }) : null,
    origin: null,
    evalPriority: 0,
    preserveCounts: false,
    // A secret or an image may have been fixed since a failure, although the job is unchanged.
    retryFailed: true,
    pulled: pulledGroups(state, given, Options),
    optionallyPulled: Options.OptionalPullGroups ?? [],
    recreated: Options.RecreatedGroups ?? [],
    restarted: finishedGroups(current, state.allocsByJob(job.Namespace, job.ID), Options.NamedGroups ?? []),
    kept,
    trackedVersions: context.options.jobTrackedVersions,
  };

  const next = nextVersion(state, registration);
  if (current) checkNoValueFallsToDefault(project, { current, next, items: ofFiles, values, options });

  const store: Change['store'] = (tx, stamp) => {
    const stored = registerJob(tx, registration, stamp).job;
    updateProject(tx, stored, (now) => {
      const release = currentRelease(now);
      const isNew = now.Current !== project?.Current && release?.JobVersion === stored.Version;
      const next = withCurrentRelease(
        { ...now, ...(restartsAllServices(current) && { RestartsByDefault: true }) },
        isNew ? { Inputs, Commit: Options.Commit ?? '' } : { Inputs },
      );
      return release && isSuccessfulRelease(release)
        ? withSettledValues(next, stored, { Kind: 'release', Files, Inputs })
        : withCurrentRelease(next, { Files });
    });
    if (files.size + Values.length > 0) values.save(tx);
    return stored;
  };
  return { job, notes, warnings, store, kept, skipped: skippedGroups(next) };
}

/**
 * Adds the variables and env files that a release uses to `values`, and returns their keys with the earlier ones. A
 * variable stays until it is unset, and an env file also until no service names it.
 */
function recordedValues(
  project: ProjectRow | undefined,
  { Values, ClusterValues, FixedVariables, Variables, UsedNames }: ReleaseOptions,
  values: ProjectValues,
): { readonly Values: ItemKeys; readonly Variables: readonly string[] } {
  const earlier = currentRelease(project)?.Inputs;
  const isUsed = (name: string): boolean => UsedNames?.includes(name) ?? true;
  const fromCluster = new Set(Object.keys(ClusterValues ?? {}));
  const keys = new Map(
    earlier?.Values?.filter(([name]) => !isEnvFileName(name) || fromCluster.has(name) || !isUsed(name)),
  );
  // A value that was set in the cluster replaces the one that the files no longer have, so `env unset` can't return to it.
  const replacing = [...storedValues(project, values)].filter(
    ([name]) => fromCluster.has(name) && (keys.has(name) || FixedVariables?.includes(name)),
  );
  for (const [name, value] of [...Object.entries(Values ?? {}), ...replacing])
    if (isUsed(name)) keys.set(name, values.add(interpolatedName, value));

  const ofOthers = earlier?.Variables.filter((name) => !isUsed(name)) ?? [];
  return { Values: [...keys], Variables: [...(Variables ?? []).filter(isUsed), ...ofOthers] };
}

/** Returns the groups whose images a release pulls. An unplaced one skips an optional pull, which would block the release. */
function pulledGroups(
  state: StateReader,
  job: Job,
  { PullGroups, OptionalPullGroups }: ReleaseOptions,
): string[] {
  const unplaced = new Map(placementFailures(state, job));
  return (PullGroups ?? []).filter((name) => !(unplaced.has(name) && OptionalPullGroups?.includes(name)));
}

/** The settings in a job's metadata that later conversions keep. */
const keptSettings = ['volumes', 'ingress', 'build', 'swarm', 'port_host'];

/** Returns the settings and data locations that a conversion inherits, by description, to detect concurrent changes. */
export function basisOf(job: Job): Map<string, string> {
  return new Map([
    ...keptSettings.map((name) => [`the setting "${name}"`, job.Meta?.[`compose_${name}`] ?? ''] as const),
    ...projectMounts(job).map(
      ({ Service, Target, Source, Host }) =>
        [`the data in ${Target} of ${Service}`, `${Host}:${Source}`] as const,
    ),
  ]);
}

/** Throws if a queued release would empty a variable, or undo what another release has set since its files were converted. */
function checkDraftIsCurrent(
  current: Job,
  project: ProjectRow | undefined,
  { Job: given, Options }: ReleaseDraftRow,
): void {
  checkJobBelongsToProject(current, given);
  const inputs = currentRelease(project)?.Inputs;
  const lost = lostVariablesError(Options.UnsetVariables ?? [], inputs?.Variables ?? [], 'in .env');
  if (lost) throw new AppError('invalid', lost);

  const next = basisOf(given);
  for (const [what, value] of basisOf(current))
    if (value !== Options.Basis?.[what] && value !== (next.get(what) ?? value))
      throw new AppError(
        'conflict',
        Options.Basis
          ? `another release has set ${what}, which this one would undo: run "compose up" again`
          : `another release has set ${what}, which this one would undo: release the project with "compose up"`,
      );
}
