// SPDX-License-Identifier: MPL-2.0

import type { StateReader } from '#state';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** Returns the problems of Git sources: a failing sync, or objects that are left different from their files. */
export function gitSourceIssues(state: StateReader): readonly Issue[] {
  return [...state.list('gitSources')].flatMap((source): Issue[] => {
    const { Name, Namespace, Held, Paused } = source;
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
          why: source.Error.split('\n').slice(0, 3).join(' ').slice(0, 400),
          next: "push a fix, or correct the source's settings",
          sinceMs: Date.parse(source.FailingSince),
        },
      ];
    // Low, because a rollback itself is announced, and a restriction that stays does no harm.
    return (Held ?? []).slice(0, 1).map((why) => ({
      ...subject,
      ...ofKind('git-source-held'),
      what: `The cluster differs from Git source ${Name}`,
      why,
      next: 'push a fix',
      sinceMs: Date.parse(source.AppliedAt),
    }));
  });
}
