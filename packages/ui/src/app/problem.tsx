// SPDX-License-Identifier: MPL-2.0
// Turns failed requests into actionable error messages.

import { ApiError, hasApiReason } from '@serai/api';
import type { JSX } from 'preact';
import { Button, EmptyState, Notice } from '../design/index.ts';
import { designStrings } from '../strings/design.ts';
import { readableErrors } from '../strings/error-list.ts';
import { problemStrings as strings } from '../strings/problems.ts';

/** The title and hint with which the web UI describes a failed API request. */
export interface Problem {
  readonly title: string;
  readonly hint: string;
  /** The agent's error message, if it adds information. */
  readonly detail: string;
}

/** Returns the title and hint with which the web UI describes a failed API request, based on its HTTP status. */
export function describeProblem(error: unknown): Problem {
  if (!(error instanceof ApiError)) {
    const isNetwork = error instanceof TypeError;
    if (isNetwork) return { title: strings.offline, hint: strings.offlineHint, detail: '' };
    return {
      title: strings.failed,
      hint: '',
      detail: error instanceof Error ? error.message : String(error),
    };
  }
  const detail = readableErrors(error.text.trim());
  switch (error.status) {
    case 401:
    case 403: {
      const id = error.requestId;
      return {
        title: strings.denied,
        hint: id === '' ? strings.deniedHint : strings.deniedExplain(id),
        detail: '',
      };
    }
    case 404:
      return { title: strings.notFound, hint: strings.notFoundHint, detail: '' };
    case 429:
      return { title: strings.rateLimited, hint: strings.rateLimitedHint, detail };
    default:
      if (hasApiReason(error, 'job-changed'))
        return { title: strings.jobChanged, hint: strings.jobChangedHint, detail: '' };
      if (hasApiReason(error, 'no-leader'))
        return { title: strings.noLeader, hint: strings.noLeaderHint, detail: '' };
      return { title: strings.failed, hint: '', detail };
  }
}

/** Formats a failed API request's error as one string for the web UI's dialogs and toasts. */
export function problemMessage(error: unknown): string {
  const { title, hint, detail } = describeProblem(error);
  return detail === '' ? `${title}. ${hint}`.trim() : detail;
}

interface ProblemProps {
  readonly error: unknown;
  readonly retry?: (() => void) | undefined;
  /** Replaces the whole page or list, instead of appearing above stale content. */
  readonly whole?: boolean;
}

/** Web UI component that shows the error of a failed API request, with an optional retry button. */
export function ProblemNotice({ error, retry, whole }: ProblemProps): JSX.Element {
  const { title, hint, detail } = describeProblem(error);
  const actions = retry && (
    <Button small icon="restart" onClick={retry}>
      {designStrings.retry}
    </Button>
  );
  const retrying = retry && error instanceof TypeError ? strings.retrying : '';
  const text = [hint, detail, retrying].filter((each) => each !== '').join(' ');
  if (whole)
    return (
      <EmptyState title={title} actions={actions}>
        {text}
      </EmptyState>
    );
  return (
    <Notice tone="bad" title={title} actions={actions}>
      {text}
    </Notice>
  );
}
