// SPDX-License-Identifier: MPL-2.0
// A Git source as the API and `attention` show it. Pure.

import { type GitCommit, type GitSource, gitHookPath } from '@serai/api';
import type { StateReader } from '../reader.ts';
import type { GitSourceRow } from '../tables/apply-rows.ts';
import { awaitsGitRelease, gitOverride } from './git-commits.ts';
import { ingressSettingsRow } from './ingress.ts';

/** Whether a commit's last attempt has met an outage. Another may be under way. */
export const isWaitingOutOutage = (commit: GitCommit): boolean =>
  awaitsGitRelease(commit) && commit.Reason !== '';

/** Whether a commit has failed, is blocked, or waits for an outage to end. */
const hasProblem = (commit: GitCommit): boolean =>
  commit.State === 'failed' || commit.State === 'blocked' || isWaitingOutOutage(commit);

/** Returns a source's newest commit with a problem, unless a later one has been released. */
export function troubledCommit({ Commits }: GitSourceRow): GitCommit | undefined {
  const newest = Commits?.find((commit) => commit.State === 'released' || hasProblem(commit));
  return newest?.State === 'released' ? undefined : newest;
}

/** Returns the command that releases a source's commit despite its losses. */
export const acceptCommand = ({ Name }: GitSourceRow, { Commit }: GitCommit): string =>
  `serai git accept ${Name} ${Commit.slice(0, 12)}`;

/** Returns the command that lets a blocked commit continue, or undefined if it is not blocked. */
export function unblockCommand(source: GitSourceRow, commit: GitCommit): string | undefined {
  if (commit.State !== 'blocked') return undefined;
  const pairs = (commit.MissingValues ?? []).map((name) => `${name}=VALUE`);
  return pairs.length > 0
    ? `serai compose env set -namespace=${source.Namespace} -project-name=${source.Project} ${pairs.join(' ')}`
    : acceptCommand(source, commit);
}

/** Returns the URL of a source's webhook, or '' if the ingress has no host for webhooks. */
export function gitWebhookUrl(state: StateReader, name: string): string {
  const { WebhookHost } = ingressSettingsRow(state).Settings;
  return WebhookHost ? `https://${WebhookHost}${gitHookPath}/${name}` : '';
}

/** Describes a commit's problem, with the command that resolves it, if there is one. */
function problemOf(source: GitSourceRow, commit: GitCommit): Pick<GitSource, 'Error' | 'FailingSince'> {
  const command = unblockCommand(source, commit);
  const advice = command ? `\nTo continue: ${command}` : '';
  return {
    Error: `commit ${commit.Commit.slice(0, 12)}: ${commit.Reason}${advice}`,
    // After a temporary failure, such as a server error or no free node, the commit is retried, so it has not ended.
    FailingSince: isWaitingOutOutage(commit) ? commit.Fetched : commit.Ended,
  };
}

/** Returns a source without its credentials. For a Compose project, `Error` and `Held` come from its commits. */
export function gitSourceView(state: StateReader, row: GitSourceRow, withLogs = false): GitSource {
  const {
    Sealed: _sealed,
    KnownRelease: _known,
    Override: _override,
    EnvNames: _names,
    KnownEnvNames: _knownNames,
    ...stored
  } = row;
  const source = row.Webhook ? { ...stored, WebhookURL: gitWebhookUrl(state, row.Name) } : stored;
  const [newest] = row.Commits ?? [];
  if (!newest) return source;

  // What someone has done to the project by hand, and the next release would undo.
  const manualChange = newest.State === 'released' ? gitOverride(state, row) : undefined;
  // An error of the source itself, such as a failed fetch, takes precedence over those of its commits.
  const troubled = row.Error === '' ? troubledCommit(row) : undefined;
  return {
    ...source,
    Commits: (row.Commits ?? []).map((each) => ({
      ...each,
      Reason: each.State === 'building' ? '' : (each.State === 'queued' && row.Error) || each.Reason,
      Log: withLogs ? each.Log : '',
    })),
    Held: manualChange ? [`${manualChange}. To release the commit again: ${acceptCommand(row, newest)}`] : [],
    ...(troubled && problemOf(row, troubled)),
  };
}
