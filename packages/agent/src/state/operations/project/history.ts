// SPDX-License-Identifier: MPL-2.0
// Derives the record of a Compose project from its job's versions. Every way of changing the job is therefore recorded
// alike.

import type { Deployment, Job } from '@serai/api';
import {
  bindingsOf,
  failureOf,
  findTaskGroup,
  isProjectJob,
  isSameRelease,
  maySkipFailedGroup,
  releaseChanges,
  withKeys,
  withoutGroups,
} from '#model';
import type { StateReader } from '../../reader.ts';
import { jobKey } from '../../tables/keys.ts';
import type { ProjectRow, ReleaseInputs, ReleaseRow } from '../../tables/project-rows.ts';
import { deploymentOfVersion } from '../deployment-row.ts';
import { legacyAliases } from './legacy.ts';
import { withServicesOf } from './services.ts';
import { assumedFileValues, clusterKeys, editedIn, unreadAfter, withSettledValues } from './values.ts';

/** Maximum number of successful releases that a Compose project keeps, and of others that it lists. Older ones are dropped. */
export const maxProjectReleases = 10;

/** Whether a release has succeeded. */
export const isSuccessfulRelease = ({ Status }: ReleaseRow): boolean => Status === 'successful';

/** Returns the release that a project's job has. */
export const currentRelease = (project: ProjectRow | undefined): ReleaseRow | undefined =>
  project?.Releases.find(({ Number: number }) => number === project.Current);

/** Returns the job version of a release, if it is still stored. */
export const jobOfRelease = (
  state: StateReader,
  { Namespace, ID }: ProjectRow,
  release: ReleaseRow | undefined,
): Job | undefined => release && state.jobVersion(Namespace, ID, release.JobVersion);

/** Returns a project with a change to its current release. */
export const withCurrentRelease = (project: ProjectRow, change: Partial<ReleaseRow>): ProjectRow => ({
  ...project,
  Releases: project.Releases.map((each) => (each.Number === project.Current ? { ...each, ...change } : each)),
});

/** Says why a project's deployment has failed, and which release it rolls back to. */
export function releaseFailure(project: ProjectRow | undefined, deployment: Deployment): string {
  const { cause, restored } = failureOf(deployment);
  const successful = project?.Releases.findLast(isSuccessfulRelease);
  return restored !== undefined && successful
    ? `${cause}, which caused a rollback to release ${successful.Number}`
    : cause;
}

/** Returns the record that is stored for a project's job. */
export function storedProject(
  state: StateReader,
  { Namespace, ID, CreateIndex }: Job,
): ProjectRow | undefined {
  const stored = state.get('projects', jobKey(Namespace, ID));
  return stored?.JobCreateIndex === CreateIndex ? stored : undefined;
}

/** Returns the up-to-date record of a project, or undefined if there is no such Compose job. */
export function findProject(state: StateReader, Namespace: string, ID: string): ProjectRow | undefined {
  const job = state.job(Namespace, ID);
  if (!job || !isProjectJob(job)) return undefined;
  const stored = storedProject(state, job);
  let project: ProjectRow = stored
    ? withOutcome(state, stored)
    : {
        Namespace,
        ID,
        JobCreateIndex: job.CreateIndex,
        JobVersion: -1,
        IsAdopted: true,
        Aliases: legacyAliases(state, job),
        Releases: [],
        Current: 0,
        Edits: [],
        Keys: [],
      };

  if (project.JobVersion === job.Version) return project;
  for (const version of state.jobVersions(Namespace, ID).toReversed()) {
    if (version.Version <= project.JobVersion) continue;
    const release = currentRelease(project);
    const previous =
      state.jobVersion(Namespace, ID, project.JobVersion) ?? jobOfRelease(state, project, release);
    project = withOutcome(state, {
      ...withVersion(state, project, version),
      JobVersion: version.Version,
      Services: withServicesOf(project.Services, previous, release && isSuccessfulRelease(release)),
      Unread: unreadAfter(project, { previous, job: version, ofFiles: namesInFiles(state, project) }),
      Keys: [...new Set([...project.Keys, ...bindingsOf(version).values()])],
    });
  }
  return project;
}

/**
 * Adds a job version to a project's history. It continues or ends the running release, returns to the last successful
 * one, or starts a new release.
 */
function withVersion(state: StateReader, project: ProjectRow, job: Job): ProjectRow {
  const current = currentRelease(project);
  const isRunning = current?.Status === 'running';
  const matches = (release: ReleaseRow): boolean => {
    const other = jobOfRelease(state, project, release);
    return other !== undefined && isSameRelease(other, job);
  };

  if ((job.Stop || job.Release?.OnlyStops) && isRunning)
    return withCurrentRelease(project, { Status: 'canceled' });
  if (isRunning && matches(current)) return withCurrentRelease(project, { JobVersion: job.Version });

  const ended = isRunning ? withCurrentRelease(project, { Status: 'superseded' }) : project;
  const successful = project.Releases.filter(isSuccessfulRelease);
  const same = successful.findLast(matches);
  // A scaling, a start after a stop, or the rollback after a failure.
  if (same && same === successful.at(-1)) return { ...ended, Current: same.Number };
  if (job.Stop || job.Release?.OnlyStops) return project;
  if (current && maySkipFailedGroup(job) && matches(current)) return project;

  const restores = (release: ReleaseRow): boolean => {
    const other = jobOfRelease(state, project, release);
    // A rollback keeps the services of profiles that were started since.
    const started = (current?.Inputs.Optional ?? []).filter((name) => !findTaskGroup(other, name));
    return (
      other !== undefined && isSameRelease(withKeys(other, clusterKeys(project)), withoutGroups(job, started))
    );
  };
  const restored = job.Release?.IsRollback ? successful.findLast(restores) : undefined;
  const release: ReleaseRow = {
    Number: (project.Releases.at(-1)?.Number ?? 0) + 1,
    Kind: restored ? 'rollback' : 'release',
    Status: 'running',
    Error: '',
    By: state.get('aclTokens', job.NomadTokenID)?.Name ?? '',
    Time: job.SubmitTime,
    Commit: restored?.Commit ?? job.Origin?.Commit ?? '',
    Changes: releaseChanges(jobOfRelease(state, project, successful.at(-1)), job),
    JobVersion: job.Version,
    OperationID: '',
    Inputs: restored ? restoredInputs(project, restored) : inputsOf(project),
    Edited: editedIn(project, job),
    Files: assumedFileValues(project, jobOfRelease(state, project, successful.at(-1)), job),
  };
  return withTrimmedHistory({
    ...ended,
    ...(restored && ended.NewImages && { NewImages: [] }),
    Releases: [...ended.Releases, release],
    Current: release.Number,
  });
}

/** Returns the release inputs, such as `.env` names, that a job inherits if it is registered without `Project.Release`. */
function inputsOf(project: ProjectRow): ReleaseInputs {
  const { External: _, ...inputs } = currentRelease(project)?.Inputs ?? { Variables: [] };
  return inputs;
}

/**
 * Returns the inputs of a rollback to a release. Files and values that it has no record of stay as they are. So does a value
 * that `env set` overrides, unless the job depends on it (`Fixed`), or `env unset` would return to an older one.
 */
export function restoredInputs(project: ProjectRow, { Inputs }: ReleaseRow): ReleaseInputs {
  const { Files, Values = [] } = inputsOf(project);
  // A release that has recorded its files has also stored every value, and so had defaults for its other variables.
  const unrecorded = Values.filter(([name]) => !(Inputs.Files && Inputs.Variables.includes(name)));
  const set = new Map(project.NameEdits?.map(({ Name, Key }) => [Name, Key]));
  const overridden = Values.filter(([name]) => set.get(name) && !Inputs.Fixed?.includes(name));
  const restored = new Map([...unrecorded, ...(Inputs.Values ?? []), ...overridden]);
  return { ...(Files && { Files }), ...Inputs, Values: [...restored] };
}

/** Returns the names of the current release's variable items whose values are known to come from its files. */
function namesInFiles(state: StateReader, project: ProjectRow): Set<string> {
  const release = currentRelease(project);
  if (!release?.Inputs.External) return new Set();
  return new Set(bindingsOf(jobOfRelease(state, project, release)).keys()).difference(
    new Set(release.Inputs.External),
  );
}

/** Records the result of the running release, once there is one. */
function withOutcome(state: StateReader, project: ProjectRow): ProjectRow {
  const release = currentRelease(project);
  const job = release?.Status === 'running' ? jobOfRelease(state, project, release) : undefined;
  if (!release || !job) return project;
  if (!job.Stable) {
    const deployment = deploymentOfVersion(state, job);
    if (deployment?.Status !== 'failed') return project;
    return withCurrentRelease(project, {
      Status: 'failed',
      Error: releaseFailure(project, deployment),
    });
  }

  const settled = withSettledValues(project, job, release);
  const previous = project.Releases.findLast(isSuccessfulRelease);
  const before = jobOfRelease(state, project, previous);
  // A pull that found the same image must not push a real release out of the history.
  if (previous && before && isSameRelease(before, job)) {
    const Releases = project.Releases.filter((each) => each !== release);
    return withCurrentRelease({ ...settled, Releases, Current: previous.Number }, { Inputs: release.Inputs });
  }
  return withTrimmedHistory(
    withCurrentRelease(settled, { Status: 'successful', Changes: releaseChanges(before, job) }),
  );
}

function withTrimmedHistory(project: ProjectRow): ProjectRow {
  const kinds = [...Map.groupBy(project.Releases, isSuccessfulRelease).values()];
  const kept = kinds
    .flatMap((releases) => releases.slice(-maxProjectReleases))
    .map(({ Files, ...release }) =>
      Files && release.Status === 'running' ? { ...release, Files } : release,
    );
  return { ...project, Releases: kept.sort((a, b) => a.Number - b.Number) };
}
