// SPDX-License-Identifier: MPL-2.0
// What is wrong with an app: the servers' issues about it, and its failing requests.

import { type AttentionItem, type Project, routes, usageRanges } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../app/index.ts';
import { CopyButton, capitalize, Notice, parseTimestamp, Time, type Tone } from '../../design/index.ts';
import { type LiveResult, useLive } from '../../live/index.ts';
import { statusBadge } from '../../objects/index.ts';
import { activityStrings, appStrings as strings } from '../../strings/apps.ts';
import { useAppUsage } from './charts.tsx';
import { LogsButton } from './logs-button.tsx';
import { type FailingRequests, failingRequests } from './traffic.ts';
import type { AppName, AppProps } from './view.ts';

/** How long after the start of a release new errors are attributed to it, in milliseconds. */
const afterReleaseMs = 600_000;
/** The length of an interval of the last hour's history, in milliseconds. */
const stepMs = usageRanges.hour.stepSeconds * 1000;

/** What is wrong with an app. */
export interface Problems {
  readonly issues: readonly AttentionItem[];
  readonly failing: readonly FailingRequests[];
}

/** Returns the issues that are about an app. */
export const issuesOf = (app: AppName, items: readonly AttentionItem[] | null | undefined): AttentionItem[] =>
  (items ?? []).filter(
    (item) => item.Object === 'job' && item.ID === app.ID && item.Namespace === app.Namespace,
  );

/** Follows an app's issues and failing requests. */
export function useProblems(
  app: AppName | undefined,
  changedMs: number | undefined,
): Problems & Pick<LiveResult<unknown>, 'first' | 'error' | 'retry'> {
  const attention = useLive(
    routes.overview.attention,
    app && { options: { namespace: app.Namespace } },
    app && { about: app.ID },
  );
  const usage = useAppUsage(app, 'hour');
  return {
    issues: app ? issuesOf(app, attention.value?.Items) : [],
    failing: usage.value ? failingRequests(usage.value, changedMs) : [],
    first: attention.first || usage.first,
    error: attention.error,
    retry: attention.retry,
  };
}

/** The badge of an app, a service or a release whose requests fail. */
export const errorsBadge = { tone: 'bad', label: strings.returnsErrors } as const;

/** Returns the badge of an app's or a service's status. Checks can pass while something else is wrong. */
export function badgeWithProblems(
  status: string,
  { issues, failing }: Problems,
): ReturnType<typeof statusBadge> {
  if (status !== 'healthy') return statusBadge(status);
  if (failing.length > 0) return errorsBadge;
  const needsAttention = issues.some(({ Severity }) => Severity !== 'low');
  return needsAttention ? { tone: 'warn', label: strings.needsAttention } : statusBadge(status);
}

/** Lists an app's problems, each with its cause and age. */
export function ProblemList({
  app,
  problems: { issues, failing, error, retry },
}: AppProps & { readonly problems: ReturnType<typeof useProblems> }): JSX.Element {
  return (
    <>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {issues.map((item) => (
        <Issue key={`${item.Kind} ${item.What}`} app={app} item={item} />
      ))}
      {failing.map((each) => (
        <Failing key={each.group} app={app} failing={each} />
      ))}
    </>
  );
}

const tones: Readonly<Record<string, Tone>> = { high: 'bad', medium: 'warn', low: 'busy' };

function Title({
  text,
  sinceMs,
}: {
  readonly text: string;
  readonly sinceMs: number | undefined;
}): JSX.Element {
  return (
    <>
      {text}{' '}
      {sinceMs !== undefined && (
        <span class="age">
          {strings.duration} <Time at={sinceMs} bare />
        </span>
      )}
    </>
  );
}

function Issue({ app, item }: AppProps & { readonly item: AttentionItem }): JSX.Element {
  return (
    <Notice
      tone={tones[item.Severity] ?? 'warn'}
      title={<Title text={item.What} sinceMs={parseTimestamp(item.Since)} />}
      actions={
        <>
          {item.Service !== '' && <LogsButton app={app} service={item.Service} />}
          {item.Command !== '' && <CopyButton text={item.Command} label={strings.copyCommand} />}
        </>
      }
    >
      <p>{capitalize(item.Why)}</p>
      {item.Next !== '' && (
        <p>
          {strings.next} {item.Next}
        </p>
      )}
    </Notice>
  );
}

/** Returns the number of the release that began shortly before some errors, if one did. */
function releaseBefore({ Releases }: Project, sinceMs: number): number | undefined {
  const release = Releases?.find(({ Time }) => Time / 1e6 < sinceMs + stepMs);
  return release && sinceMs - release.Time / 1e6 < afterReleaseMs ? release.Number : undefined;
}

function Failing({ app, failing }: AppProps & { readonly failing: FailingRequests }): JSX.Element {
  const { group, errors, requests, sinceMs } = failing;
  const release = releaseBefore(app, sinceMs);
  return (
    <Notice
      tone="bad"
      title={<Title text={activityStrings.failing(group || app.ID)} sinceMs={sinceMs} />}
      actions={<LogsButton app={app} service={group} />}
    >
      {activityStrings.failed(errors, requests)}{' '}
      {release !== undefined && activityStrings.afterRelease(release)}
    </Notice>
  );
}
