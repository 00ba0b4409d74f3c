// SPDX-License-Identifier: MPL-2.0
// Shows and follows the commits of a Git source that releases a Compose project.

import { ApiError, type GitCommit, type GitSource, isGitCommitOpen, routes } from '@serai/api';
import { AppError, retry } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { failedOutput } from '../../monitor/failed-output.ts';
import { formatAge } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

/** Milliseconds between two requests for the state of a commit. */
const followEveryMs = 500;
/** Milliseconds for which a commit is followed through errors, such as those of a leader change. */
const outageMs = 120_000;

/** Returns the rows of a source's status that say how its project is released. */
export function composeRows({ Project, Compose }: GitSource): (readonly [string, string])[] {
  const rows = [
    ['Project', Project ?? ''],
    ['Compose Files', Compose?.Files?.join(', ') ?? ''],
    ['Env Files', Compose?.EnvFiles?.join(', ') ?? ''],
    ['Profiles', Compose?.Profiles?.join(', ') ?? ''],
    ['Build Node', Compose?.BuildNode ?? ''],
  ] as const;
  return rows.filter(([, value]) => value !== '');
}

/** Formats a source's history. */
export const commitTable = (commits: readonly GitCommit[], nowMs: number): string =>
  formatList([
    ['Commit', 'Fetched', 'Status', 'Release', 'Subject'],
    ...commits.map(({ Commit, Fetched, State, Release, Subject }) => [
      Commit.slice(0, 12),
      formatAge(Date.parse(Fetched), nowMs),
      State,
      Release === 0 ? '-' : String(Release),
      Subject,
    ]),
  ]);

/** Prints the last output of the tasks that have made a commit's release fail, while their allocations exist. */
async function printFailedTasks(
  { ui, signal }: CommandContext,
  client: Api['client'],
  { Namespace: namespace, Project: id = '' }: GitSource,
  { State, OperationID, Started, Ended }: GitCommit,
): Promise<void> {
  const wasSubmitted = OperationID !== '';
  if (State !== 'failed' || !wasSubmitted) return;
  const all = await client.with({ namespace }).value(routes.jobs.allocations, { params: { id }, signal });
  const ofThisRelease = (all ?? []).filter(
    ({ CreateTime }) => CreateTime / 1e6 >= Date.parse(Started) && CreateTime / 1e6 <= Date.parse(Ended),
  );
  for (const { title, lines } of await failedOutput({ client }, ofThisRelease, signal))
    ui.output([`    ${title}`, ...lines].join('\n      '));
}

/** Prints the log and the result of the latest attempt to release a commit. */
export async function printCommitLog(
  context: CommandContext,
  client: Api['client'],
  source: GitSource,
  wanted: string,
): Promise<number> {
  const { ui } = context;
  const { Name, Commits } = source;
  const found = Commits?.find(({ Commit }) => wanted === 'latest' || Commit.startsWith(wanted));
  if (!found) throw new AppError('not-found', `the history of Git source "${Name}" has no commit ${wanted}`);
  if (found.Log === '') ui.warn('No log: the commit has not been built, or your token lacks read-logs.');
  else ui.output(found.Log.trimEnd());
  await printFailedTasks(context, client, source, found);
  ui.output(`==> Commit ${found.Commit.slice(0, 12)}: ${found.State}${found.Reason && `: ${found.Reason}`}`);
  return 0;
}

/** Returns the new part of a log. The servers drop a long log's start, so it may have to search for the last printed text. */
function unprinted(log: string, printed: string): string {
  if (log.startsWith(printed)) return log.slice(printed.length);
  const overlapLength = 200;
  const end = printed.slice(-overlapLength);
  return log.includes(end) ? log.slice(log.lastIndexOf(end) + end.length) : log;
}

/** Prints the log of a source's newest commit while the servers work on it, and returns the source as it is then. */
export async function followCommit(
  context: CommandContext,
  client: Api['client'],
  synced: GitSource,
): Promise<GitSource> {
  const when = (error: unknown): boolean => !(error instanceof ApiError) || error.status >= 500;
  const input = { params: { name: synced.Name } };
  let source = synced;
  let printed = '';
  for (let isFirst = true; ; isFirst = false) {
    const [newest] = source.Commits ?? [];
    if (!newest || (isFirst && !isGitCommitOpen(newest))) return source;
    const text = unprinted(newest.Log, printed);
    if (text !== '') context.ui.output(text.trimEnd());
    printed = newest.Log;
    await printFailedTasks(context, client, source, newest);

    // A queued commit with a reason waits for a retry. On the first pass, the reason may be left from an earlier attempt.
    const isWaiting = newest.State === 'queued' && newest.Reason !== '' && !isFirst;
    if (!isGitCommitOpen(newest) || isWaiting || source.Paused) return source;
    await context.clock.sleep(followEveryMs, context.signal);
    source = await retry(context, { everyMs: followEveryMs, forMs: outageMs, when }, () =>
      client.value(routes.gitSources.get, input),
    );
  }
}
