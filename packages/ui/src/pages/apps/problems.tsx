// SPDX-License-Identifier: MPL-2.0
// What is wrong with an app: the servers' issues about it.

import { type AttentionItem, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../app/index.ts';
import { CopyButton, Notice, parseTimestamp, Time } from '../../design/index.ts';
import { type LiveResult, useLive } from '../../live/index.ts';
import { isEventIssue, issueTone, statusBadge } from '../../objects/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import { LogsButton } from './logs-button.tsx';
import type { AppName, AppProps } from './view.ts';

/** Returns the issues that are about an app. */
export const issuesOf = (app: AppName, items: readonly AttentionItem[] | null | undefined): AttentionItem[] =>
  (items ?? []).filter(
    (item) => item.Object === 'job' && item.ID === app.ID && item.Namespace === app.Namespace,
  );

/** Follows an app's issues. */
export function useProblems(
  app: AppName | undefined,
): { readonly issues: readonly AttentionItem[] } & Pick<LiveResult<unknown>, 'first' | 'error' | 'retry'> {
  const attention = useLive(
    routes.overview.attention,
    app && { query: { job: app.ID }, options: { namespace: app.Namespace } },
    app && { about: app.ID },
  );
  return {
    issues: app ? issuesOf(app, attention.value?.Items) : [],
    first: attention.first,
    error: attention.error,
    retry: attention.retry,
  };
}

/** Returns the badge of an app's or a service's status. Checks can pass while something else is wrong. */
export function badgeWithProblems(
  status: string,
  issues: readonly AttentionItem[],
): ReturnType<typeof statusBadge> {
  if (status !== 'healthy') return statusBadge(status);
  const needsAttention = issues.some(({ Severity }) => Severity !== 'low');
  return needsAttention ? { tone: 'warn', label: strings.needsAttention } : statusBadge(status);
}

/** Lists an app's problems, each with its cause and age. */
export function ProblemList({
  app,
  problems: { issues, error, retry },
}: AppProps & { readonly problems: ReturnType<typeof useProblems> }): JSX.Element {
  return (
    <>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {issues.map((item) => (
        <Issue key={`${item.Kind} ${item.What}`} app={app} item={item} />
      ))}
    </>
  );
}

function Title({ item }: { readonly item: AttentionItem }): JSX.Element {
  const sinceMs = parseTimestamp(item.Since);
  const lasts = !isEventIssue(item);
  return (
    <>
      {item.What}{' '}
      {sinceMs !== undefined && (
        <span class="age">
          {lasts && strings.duration} <Time at={sinceMs} bare={lasts} />
        </span>
      )}
    </>
  );
}

function Issue({ app, item }: AppProps & { readonly item: AttentionItem }): JSX.Element {
  return (
    <Notice
      tone={issueTone(item)}
      title={<Title item={item} />}
      actions={
        <>
          {item.Service !== '' && <LogsButton app={app} service={item.Service} lastLines={item.LastLines} />}
          {['deployment-failed', 'deployment-rolled-back'].includes(item.Kind) && (
            <LogsButton app={app} service="" release="failed" />
          )}
          {item.Command !== '' && (
            <CopyButton text={item.LastLines?.Command ?? item.Command} label={strings.copyCommand} />
          )}
        </>
      }
    >
      <p>{item.Why}</p>
      {item.Next !== '' && (
        <p>
          {strings.next} {item.Next}
          {item.Kind === 'connection-denied' && (
            <>
              : <code>{item.Command}</code>
            </>
          )}
        </p>
      )}
    </Notice>
  );
}
