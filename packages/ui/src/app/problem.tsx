// SPDX-License-Identifier: MPL-2.0
// A failed request, as something that people can act on.

import { ApiError } from '@serai/api';
import type { JSX } from 'preact';
import { Button, Empty, Notice } from '../design/index.ts';
import { designTexts } from '../strings/design.ts';
import { problemTexts as texts } from '../strings/problems.ts';

export interface Problem {
  readonly title: string;
  readonly hint: string;
  /** what the agent said, when that says more */
  readonly detail: string;
}

export function problemOf(error: unknown): Problem {
  if (!(error instanceof ApiError)) {
    const isNetwork = error instanceof TypeError;
    if (isNetwork) return { title: texts.offline, hint: texts.offlineHint, detail: '' };
    return { title: texts.failed, hint: '', detail: error instanceof Error ? error.message : String(error) };
  }
  const detail = error.text.trim();
  switch (error.status) {
    case 401:
    case 403: {
      const id = error.requestId;
      return {
        title: texts.refused,
        hint: id === '' ? texts.refusedHint : texts.refusedExplain(id),
        detail: '',
      };
    }
    case 404:
      return { title: texts.missing, hint: texts.missingHint, detail: '' };
    case 429:
      return { title: texts.busy, hint: texts.busyHint, detail };
    default:
      if (/no cluster leader/i.test(detail))
        return { title: texts.noLeader, hint: texts.noLeaderHint, detail: '' };
      return { title: texts.failed, hint: '', detail };
  }
}

/** The words of a failure, for dialogs and messages. */
export function problemText(error: unknown): string {
  const { title, hint, detail } = problemOf(error);
  return detail === '' ? `${title}. ${hint}`.trim() : detail;
}

interface ProblemProps {
  readonly error: unknown;
  readonly again?: (() => void) | undefined;
  /** in place of a whole page or list, instead of above old content */
  readonly whole?: boolean;
}

export function ProblemNotice({ error, again, whole }: ProblemProps): JSX.Element {
  const { title, hint, detail } = problemOf(error);
  const actions = again && (
    <Button small icon="restart" onClick={again}>
      {designTexts.retry}
    </Button>
  );
  const text = [hint, detail].filter((each) => each !== '').join(' ');
  if (whole)
    return (
      <Empty title={title} actions={actions}>
        {text}
      </Empty>
    );
  return (
    <Notice tone="bad" title={title} actions={actions}>
      {text}
    </Notice>
  );
}
