// SPDX-License-Identifier: MPL-2.0
// The history of a Git source that releases a Compose project. Only its newest commit is ever built or submitted.

import { GitCommit, make } from '@serai/api';
import { AppError } from '#base';
import { isStoppedGroup, projectLock } from '#model';
import type { StateReader } from '../reader.ts';
import type { GitSourceRow } from '../tables/apply-rows.ts';
import type { ReleaseRow } from '../tables/project-rows.ts';
import type { Tx } from '../tx.ts';
import { openOperations } from './operation-queue.ts';
import { currentRelease, findProject } from './project/history.ts';

/** Maximum number of commits in a Git source's history. The oldest are dropped. */
const maxGitCommits = 10;

/** The kinds of operation with which someone overrides what a Git source has released. */
const overridingKinds = ['project-release', 'project-rollback', 'project-down'];

/** Whether a commit's release is yet to be submitted, and needs nobody for that. */
export const awaitsGitRelease = (commit: GitCommit | undefined): commit is GitCommit =>
  commit?.State === 'queued' || commit?.State === 'building';

/** Returns a source with a change to one of its commits. */
export const withGitCommit = (
  source: GitSourceRow,
  { Number: number }: Pick<GitCommit, 'Number'>,
  change: Partial<GitCommit>,
): GitSourceRow => ({
  ...source,
  Commits: (source.Commits ?? []).map((each) => (each.Number === number ? { ...each, ...change } : each)),
});

/** Returns a source with a new queued commit, which supersedes any whose release has not been submitted. */
export function withQueuedGitCommit(
  source: GitSourceRow,
  commit: Pick<GitCommit, 'Commit' | 'Subject' | 'Fetched'> & Partial<Pick<GitCommit, 'Accepted'>>,
): GitSourceRow {
  const earlier = (source.Commits ?? []).map((each) =>
    each.State === 'blocked' || awaitsGitRelease(each)
      ? { ...each, State: 'superseded', Ended: commit.Fetched }
      : each,
  );
  const added = make(GitCommit, { ...commit, Number: (earlier[0]?.Number ?? 0) + 1, State: 'queued' });
  const Commits = [added, ...earlier].filter(({ State }, at) => at < maxGitCommits || State === 'releasing');
  return { ...source, Commits };
}

/** Returns a source whose newest commit is tried again. `accepted` adds removals or replacements that a user has approved. */
export function withGitRetry(
  source: GitSourceRow,
  nowIso: string,
  accepted: readonly string[] = [],
): GitSourceRow {
  const [newest] = source.Commits ?? [];
  if (!newest) return source;
  const { Commit, Subject, State } = newest;
  // A release uses up the consent that it was given.
  const Accepted = [...new Set([...(State === 'released' ? [] : (newest.Accepted ?? [])), ...accepted])];
  return ['queued', 'building', 'blocked'].includes(State)
    ? withGitCommit(source, newest, { State: 'queued', Reason: '', MissingValues: [], Losses: [], Accepted })
    : withQueuedGitCommit(source, { Commit, Subject, Fetched: nowIso, Accepted });
}

/** Returns the Git source that releases a project, preferring one that is not paused. */
export function gitSourceOfProject(state: StateReader, namespace: string, id: string) {
  const own = [...state.list('gitSources')].filter(
    ({ Namespace, Project }) => Namespace === namespace && Project === id,
  );
  return own.find(({ Paused }) => !Paused) ?? own[0];
}

/** Returns the release that has decided which files a source's project runs. */
const decidingRelease = (
  state: StateReader,
  { Namespace, Project = '' }: GitSourceRow,
): ReleaseRow | undefined =>
  findProject(state, Namespace, Project)?.Releases.findLast(
    ({ Kind, Status }) => Kind !== 'environment' && (Status === 'successful' || Status === 'running'),
  );

/** Returns a source that takes over a project as it is now. Later changes by others hold it. */
export function withGitProject(state: StateReader, source: GitSourceRow, Project: string): GitSourceRow {
  const claimed = { ...source, Project };
  return { ...claimed, KnownRelease: decidingRelease(state, claimed)?.Time ?? 0 };
}

/** Describes what someone has done to a source's project that its next release would undo, or returns undefined. */
export function gitOverride(state: StateReader, source: GitSourceRow): string | undefined {
  const { Namespace, Project = '', KnownRelease } = source;
  // The time of the last release that the source made or replaced: 0 if none, and absent until its project is known.
  if (KnownRelease === undefined) return undefined;
  const job = state.job(Namespace, Project);
  if (KnownRelease > 0 && (job?.Stop ?? true))
    return `project ${Project} was shut down, and a release would start it again`;
  const optional = currentRelease(findProject(state, Namespace, Project))?.Inputs.Optional ?? [];
  const stopped = (job?.TaskGroups ?? []).filter(
    (group) => isStoppedGroup(group) && !optional.includes(group.Name),
  );
  const stop =
    stopped.length > 0 &&
    `a release would start ${stopped.map((group) => group.Name).join(', ')}, which someone has stopped`;
  return [replacedRelease(state, source), stop].filter(Boolean).join('; ') || undefined;
}

/** Describes the rollback or manual release that a source's project runs, if it does. */
function replacedRelease(state: StateReader, source: GitSourceRow): string | undefined {
  const { Name, Project, AppliedCommit, KnownRelease } = source;
  const release = decidingRelease(state, source);
  if (!release || release.Time === KnownRelease || release.By === `git:${Name}`) return undefined;
  const isRollback = release.Kind === 'rollback';
  const commits = source.Commits ?? [];
  const releasedAt = commits.findIndex(({ State }) => State === 'released');
  const sinceReleased = commits.slice(0, releasedAt < 0 ? undefined : releasedAt).map(({ Commit }) => Commit);
  // Releasing by hand what the source runs or is about to release undoes nothing.
  const isOfBranch = release.Commit !== '' && [AppliedCommit, ...sinceReleased].includes(release.Commit);
  if (!isRollback && isOfBranch) return undefined;
  const by = release.By && ` by ${release.By}`;
  return `project ${Project} runs release ${release.Number}, a ${isRollback ? 'rollback' : 'manual release'}${by}, which a release would replace`;
}

/**
 * Records the operation of a release that a Git source's token submits, in the transaction that queues it. So a commit is
 * released once, whenever the leader changes. @throws AppError if the source no longer wants that release
 */
export function recordGitRelease(
  tx: Tx,
  release: Readonly<Record<'accessorId' | 'Namespace' | 'ID' | 'commit' | 'operationId', string>>,
): void {
  const source = tx.list('gitSources').find(({ AccessorID }) => AccessorID === release.accessorId);
  const [newest] = source?.Commits ?? [];
  if (!source || !newest) return;
  const isWanted = !source.Paused && newest.State === 'building' && newest.Commit === release.commit;
  if (!isWanted || source.Project !== release.ID)
    throw new AppError('unavailable', `Git source ${source.Name} has changed since the build began`);

  const manualChange = gitOverride(tx, source);
  const isOverriding = openOperations(tx, projectLock(release)).some(
    ({ ID, Kind }) => ID !== release.operationId && overridingKinds.includes(Kind),
  );
  if (isOverriding || (manualChange && !newest.Accepted?.includes(manualChange)))
    throw new AppError('unavailable', `someone else is changing project ${release.ID}`);
  tx.put('gitSources', {
    KnownRelease: decidingRelease(tx, source)?.Time ?? 0,
    ...withGitCommit(source, newest, { State: 'releasing', Reason: '', OperationID: release.operationId }),
    KnownEnvNames: source.EnvNames ?? [],
  });
}
