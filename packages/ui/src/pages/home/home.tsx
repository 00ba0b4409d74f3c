// SPDX-License-Identifier: MPL-2.0
// The overview page.

import { ApiError, type Attention, type JobState, jobStates, type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { IfPermitted, type PageProps, ProblemNotice, setQuery, to, useTitle } from '../../app/index.ts';
import {
  Button,
  EmptyState,
  LinkButton,
  Loading,
  Notice,
  nowMs,
  PageHeader,
  parseTimestamp,
  Section,
  StackedBar,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { ChangeLine, changeKey, jobState } from '../../objects/index.ts';
import { homeStrings as strings } from '../../strings/home.ts';
import { AttentionRow } from './item.tsx';

const hourMs = 3_600_000;
/** Number of recent changes shown. The activity page has the rest. */
const maxChanges = 5;
/** Job states that rule out "healthy", even before they have lasted long enough to be an issue. */
const unreadyStates: readonly JobState[] = ['failing', 'degraded', 'starting', 'deploying'];

type JobCounts = ResponseOf<typeof routes.overview.jobs>;

/** The overview page: cluster health in one sentence, then the issues by severity, each with its fix. */
export function Page({ query }: PageProps): JSX.Element {
  const perPage = Number(query.get('issues'));
  const {
    value: attention,
    error,
    retry,
    first,
  } = useLive(routes.overview.attention, perPage > 0 ? { options: { perPage } } : {});
  const total = Object.values(attention?.Totals ?? {}).reduce((sum, count) => sum + count, 0);
  const soon = total > 0 && total === (attention?.Totals?.['low'] ?? 0);
  const jobs = useLive(routes.overview.jobs, { options: { namespace: '*', perPage: 1 } });
  const unready = unreadyStates.reduce((sum, state) => sum + (jobs.value?.States?.[state] ?? 0), 0);
  // The page says below if the token can't read jobs.
  const isDenied = jobs.error instanceof ApiError && jobs.error.status === 403;
  const jobsError = isDenied ? undefined : jobs.error;
  const summary = (): string => {
    if (attention === undefined || error !== undefined) return strings.title;
    if (total > 0 && !soon) return strings.issuesNeedAttention(total, false);
    if (jobs.first || jobsError !== undefined) return strings.title;
    if (total > 0) return strings.issuesNeedAttention(total, unready === 0);
    return unready > 0 ? strings.unready(unready) : strings.healthy;
  };
  const headline = summary();
  useTitle(total === 0 ? strings.title : `(${total}) ${strings.title}`);
  return (
    <>
      <PageHeader title={headline} />
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {first && <Loading lines={6} />}
      {attention && total > 0 && <Items attention={attention} total={total} />}
      {error === undefined && jobsError !== undefined && (
        <ProblemNotice error={jobsError} retry={jobs.retry} />
      )}
      {jobs.value && <Jobs value={jobs.value} />}
      {attention && <Changed />}
      {attention && <Hidden attention={attention} />}
    </>
  );
}

function Items({ attention, total }: { readonly attention: Attention; readonly total: number }): JSX.Element {
  const items = attention.Items ?? [];
  return (
    <>
      <ul class="attention">
        {items.map((item) => (
          <AttentionRow key={`${item.Kind} ${item.Namespace} ${item.ID} ${item.What}`} item={item} />
        ))}
      </ul>
      {total > items.length && (
        <p class="muted">
          {strings.more(total - items.length)}{' '}
          <Button small onClick={() => setQuery({ issues: String(2 * items.length) })}>
            {strings.showMore}
          </Button>
        </p>
      )}
    </>
  );
}

/** Job counts by state, each linking to the filtered job list. */
function Jobs({ value }: { readonly value: JobCounts }): JSX.Element {
  if (value.Total === 0)
    return (
      <EmptyState
        title={strings.noJobs}
        actions={
          <IfPermitted anyOf={['submit-job on any namespace', 'register-job on any namespace']}>
            <LinkButton kind="main" icon="play" href={to('deploy')}>
              {strings.deploy}
            </LinkButton>
            <LinkButton href={to('jobs/run')}>{strings.run}</LinkButton>
          </IfPermitted>
        }
      >
        {strings.noJobsHint}
      </EmptyState>
    );
  const parts = jobStates.toReversed().map((state) => ({
    ...jobState(state),
    count: value.States?.[state] ?? 0,
    href: to('jobs', { state }),
  }));
  return (
    <Section title={<a href={to('jobs')}>{strings.jobCount(value.Total)}</a>}>
      <StackedBar label={strings.jobs} parts={parts} />
    </Section>
  );
}

/** The changes of the last hour, which are often the cause of an issue. */
function Changed(): JSX.Element | null {
  const since = useMemo(() => (nowMs() - hourMs) * 1e6, []);
  const { value } = useLive(routes.overview.changes, { query: { since } });
  if (!value) return null;
  const newest = value
    .filter((change) => (parseTimestamp(change.Time) ?? 0) > nowMs() - hourMs)
    .slice(0, maxChanges);
  return (
    <Section
      title={newest.length === 0 ? strings.unchanged : strings.changed}
      actions={
        <LinkButton small kind="quiet" href={to('changes')}>
          {strings.allChanges}
        </LinkButton>
      }
    >
      <ul class="timeline">
        {newest.map((change) => (
          <ChangeLine key={changeKey(change)} change={change} />
        ))}
      </ul>
    </Section>
  );
}

function Hidden({ attention }: { readonly attention: Attention }): JSX.Element | null {
  const parts = (attention.Hidden ?? []).map(({ Part, Needed }) => strings.hiddenPart(Part, Needed));
  return parts.length === 0 ? null : <Notice tone="off" title={strings.hidden(parts.join(', '))} />;
}
