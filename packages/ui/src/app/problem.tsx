// SPDX-License-Identifier: MPL-2.0
// Turns failed requests into actionable error messages.

import { ApiError } from '@serai/api';
import type { JSX } from 'preact';
import { Button, Empty, Notice } from '../design/index.ts';
import { designTexts } from '../strings/design.ts';
import { problemTexts as texts } from '../strings/problems.ts';

/** A user-facing description of a failed request. */
export interface Problem {
  readonly title: string;
  readonly hint: string;
  /** The agent's error message, if it adds information. */
  readonly detail: string;
}

/** Describes an error with a title and a hint, based on its HTTP status. */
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

/** Formats an error as one string, for dialogs and toasts. */
export function problemText(error: unknown): string {
  const { title, hint, detail } = problemOf(error);
  return detail === '' ? `${title}. ${hint}`.trim() : detail;
}

interface ProblemProps {
  readonly error: unknown;
  readonly again?: (() => void) | undefined;
  /** Replaces the whole page or list, instead of appearing above stale content. */
  readonly whole?: boolean;
}

/** Shows a failed request, with an optional retry button. */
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
