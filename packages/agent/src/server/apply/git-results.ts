// SPDX-License-Identifier: MPL-2.0
// What keeps a Git source from releasing its Compose project, and what becomes of a commit whose release has ended.

import { isOperationOpen } from '@serai/api';
import { projectVariablePath } from '#model';
import {
  currentRelease,
  findProject,
  type GitSourceRow,
  type StateReader,
  type Tx,
  withGitCommit,
} from '#state';
import { openGitSecrets, sealGitSecrets } from '../keyring/git-secrets.ts';
import type { ApplyContext } from './context.ts';

/** Maximum length in characters of the log that a Git source keeps for each commit. Its start is dropped. */
const maxGitLogLength = 16_384;
/** Maximum length in characters of the reason why a commit was not released. The rest is dropped. */
const maxGitReasonLength = 2_000;

/** The capabilities that every release needs. Without those for volumes, an image's data would have none. */
const releaseCapabilities = ['submit-job', 'read-job', 'host-volume-read', 'host-volume-create'] as const;

/** Returns the end of a commit's log, which says so if the start is missing. */
export const logTail = (log: string): string =>
  log.length > maxGitLogLength
    ? `[earlier output dropped]\n${log.slice(-maxGitLogLength).toWellFormed()}`
    : log;

/** Shortens the reason why a commit was not released. */
export const boundedReason = (text: string): string =>
  text.length > maxGitReasonLength ? `${text.slice(0, maxGitReasonLength).toWellFormed()}…` : text;

/** Says why a commit may not turn a source to another project, which would run beside the old one with empty volumes. */
export function renameObstacle(
  { Name, Project, KnownRelease, Compose }: GitSourceRow,
  wanted: string,
): string | undefined {
  if (!KnownRelease || Project === wanted || Compose?.ProjectName) return undefined;
  return `its files name project ${wanted}, but the source releases ${Project}: choose one with "serai git update -project-name=NAME ${Name}"`;
}

/** Says why a source can't release its project, whatever the commit, or returns undefined. */
export function releaseObstacle(
  { authorizer, keyring }: ApplyContext,
  state: StateReader,
  source: GitSourceRow & { readonly Project: string },
): string | undefined {
  const { Name, Namespace: namespace, Project } = source;
  const rival = state
    .list('gitSources')
    .find(
      (each) =>
        each.Name !== Name && !each.Paused && each.Namespace === namespace && each.Project === Project,
    );
  if (rival)
    return `Git source ${rival.Name} already releases project ${Project}: pause or delete it, or run "serai git update -project-name=NAME ${Name}"`;

  const { acl } = authorizer.resolve(openGitSecrets(keyring, source).Token);
  const path = projectVariablePath(Project);
  // A built image is read from the files of its build's allocation.
  const needed = [...releaseCapabilities, ...(source.Compose?.BuildNode ? ['read-fs' as const] : [])];
  const lacking = [
    ...needed.filter((capability) => !acl.allows({ on: 'namespace', namespace, capability })),
    ...(acl.allows({ on: 'variable', namespace, path, capability: 'read' })
      ? []
      : [`read on the variable ${path}`]),
  ];
  if (lacking.length === 0) return undefined;
  return `the source's token lacks ${lacking.join(', ')} in namespace "${namespace}": add that to the policy ${source.Policies?.join(' or ')}, or run "serai git update -policy=NAME ${Name}"`;
}

/** Records the result of a source's release, if its operation has ended. */
export function settleGitRelease({ keyring, clock }: ApplyContext, tx: Tx, name: string): void {
  const source = tx.get('gitSources', name);
  const commit = source?.Commits?.find(({ State }) => State === 'releasing');
  if (!source || !commit) return;
  const operation = tx.get('operations', commit.OperationID);
  if (operation && isOperationOpen(operation)) return;

  const project = findProject(tx, source.Namespace, source.Project ?? '');
  const own = project?.Releases.find(({ OperationID }) => OperationID === commit.OperationID);
  // With `others-unhealthy`, the release is in effect, and only services that it did not change are unhealthy.
  const isReleased = operation?.Status === 'succeeded' || operation?.Data.Cause === 'others-unhealthy';
  const { Error: error = 'its operation no longer exists', UndoError = '' } = operation ?? {};
  const lines = (operation?.Log ?? []).map(({ Text }) => `    ${Text}\n`);
  const settled = withGitCommit(source, commit, {
    State: isReleased ? 'released' : 'failed',
    Reason: boundedReason(UndoError ? `${error}. It could not be undone: ${UndoError}` : error),
    Release: own?.Number ?? (isReleased ? (project?.Current ?? 0) : 0),
    Log: logTail(commit.Log + lines.join('')),
    Ended: clock.nowIso(),
  });
  if (!isReleased) return void tx.put('gitSources', settled);

  const secrets = openGitSecrets(keyring, source);
  const stored = new Map(currentRelease(project)?.Inputs.Values);
  // The source holds values for its first release. Drop those that the project now stores itself.
  const Values = Object.fromEntries(
    Object.entries(secrets.Values ?? {}).filter(([each]) => !stored.has(each)),
  );
  // A rollback that has waited for this release may have begun already.
  const known =
    own ??
    project?.Releases.findLast(({ Kind, Status }) => Kind !== 'environment' && Status === 'successful');
  tx.put('gitSources', {
    ...settled,
    AppliedCommit: commit.Commit,
    AppliedAt: clock.nowIso(),
    KnownRelease: known?.Time ?? 0,
    ...(secrets.Values && { Sealed: sealGitSecrets(keyring, name, { ...secrets, Values }) }),
  });
}
