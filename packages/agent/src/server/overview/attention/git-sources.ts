// SPDX-License-Identifier: MPL-2.0

import type { GitCommit } from '@serai/api';
import {
  acceptCommand,
  type GitSourceRow,
  gitSourceView,
  isWaitingOutOutage,
  type StateReader,
  troubledCommit,
  unblockCommand,
} from '#state';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** Milliseconds for which a commit may wait out an outage before that is announced. */
const quietOutageMs = 300_000;

const summaryOf = (text: string): string => text.split('\n').slice(0, 3).join(' ').slice(0, 400);

/** Describes a Compose project's commit that has failed, needs a person, or waits for an outage to end. */
function commitIssue(source: GitSourceRow, commit: GitCommit) {
  const { Reason, MissingValues, Fetched, Ended } = commit;
  const named = `Commit ${commit.Commit.slice(0, 12)} of Git source ${source.Name}`;
  const command = unblockCommand(source, commit);
  const common = { why: summaryOf(Reason), part: commit.Commit, sinceMs: Date.parse(Ended) };
  if (isWaitingOutOutage(commit))
    return {
      ...common,
      ...ofKind('git-commit-waiting'),
      what: `${named} is waiting`,
      next: 'fix the cause; the commit is then released by itself',
      sinceMs: Date.parse(Fetched),
      notifyFromMs: Date.parse(Fetched) + quietOutageMs,
    };
  if (!command)
    return {
      ...common,
      ...ofKind('git-commit-failed'),
      what: `${named} has failed`,
      next: 'read its log, and push a fix',
      command: `serai git status -log=${commit.Commit.slice(0, 12)} ${source.Name}`,
    };
  return {
    ...common,
    ...ofKind('git-commit-blocked'),
    what: `${named} needs ${MissingValues?.length ? 'values' : 'your consent'}`,
    next: MissingValues?.length
      ? 'set them; the commit is then released by itself'
      : 'accept that, or push a fix',
    command,
  };
}

/** Returns the problems of Git sources: a failing sync or commit, or objects that are left different from their files. */
export function gitSourceIssues(state: StateReader): readonly Issue[] {
  return [...state.list('gitSources')].flatMap((source): Issue[] => {
    const { Name, Namespace, Held, Paused, Commits } = gitSourceView(state, source);
    const subject = {
      object: 'git-source',
      namespace: Namespace,
      id: Name,
      name: Name,
      command: `serai git status ${Name}`,
    } as const;
    if (Paused) return [];
    if (source.Error !== '')
      return [
        {
          ...subject,
          ...ofKind('git-source-failing'),
          what: `Git source ${Name} cannot be applied`,
          why: summaryOf(source.Error),
          next: "push a fix, or correct the source's settings",
          sinceMs: Date.parse(source.FailingSince),
        },
      ];
    const troubled = troubledCommit(source);
    if (troubled) return [{ ...subject, ...commitIssue(source, troubled) }];
    // Low, because a rollback itself is announced, and a restriction that stays does no harm.
    return (Held ?? []).slice(0, 1).map((why) => ({
      ...subject,
      ...ofKind('git-source-held'),
      what: `The cluster differs from Git source ${Name}`,
      why,
      next: Commits?.[0] ? 'release the commit again, or push a fix and accept that' : 'push a fix',
      ...(Commits?.[0] && { command: acceptCommand(source, Commits[0]) }),
      sinceMs: Date.parse(source.AppliedAt),
    }));
  });
}
