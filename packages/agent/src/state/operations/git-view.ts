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

/** Returns the commit whose problem a source has. An earlier failure or outage counts until a later attempt has a result. */
export function troubledCommit({ Commits }: GitSourceRow): GitCommit | undefined {
  const decided = Commits?.find(
    (commit) => isWaitingOutOutage(commit) || ['released', 'failed', 'blocked'].includes(commit.State),
  );
  return decided?.State === 'released' ? undefined : decided;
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

/** Returns a source without its credentials. For a Compose project, `Error` and `Held` come from its commits. */
export function gitSourceView(state: StateReader, row: GitSourceRow, withLogs = false): GitSource {
  const {
    Sealed: _sealed,
    KnownRelease: _known,
    Override: _override,
    KnownEnvFiles: _files,
    ...stored
  } = row;
  const source = row.Webhook ? { ...stored, WebhookURL: gitWebhookUrl(state, row.Name) } : stored;
  const [newest] = row.Commits ?? [];
  if (!newest) return source;

  const override = newest.State === 'released' ? gitOverride(state, row) : undefined;
  const troubled = row.Error === '' ? troubledCommit(row) : undefined;
  const command = troubled && unblockCommand(row, troubled);
  return {
    ...source,
    Commits: (row.Commits ?? []).map((each) => ({
      ...each,
      Reason: each.State === 'building' ? '' : (each.State === 'queued' && row.Error) || each.Reason,
      Log: withLogs ? each.Log : '',
    })),
    Held: override ? [`${override}. To release the commit again: ${acceptCommand(row, newest)}`] : [],
    ...(troubled && {
      Error: `commit ${troubled.Commit.slice(0, 12)}: ${troubled.Reason}${command ? `\nTo continue: ${command}` : ''}`,
      FailingSince: isWaitingOutOutage(troubled) ? troubled.Fetched : troubled.Ended,
    }),
  };
}
