// SPDX-License-Identifier: MPL-2.0
// The job list. Its filter, sort order and page are in the URL, so that a view can be shared.

import { type JobOverview, type JobOverviewPage, jobStates, routes } from '@serai/api';
import type { JSX } from 'preact';
import { IfPermitted, linkTo, type PageProps, ProblemNotice, setQuery, to } from '../../../app/index.ts';
import {
  Badge,
  Button,
  type Column,
  EmptyState,
  formatCount,
  LinkButton,
  Loading,
  nanosecondsToMs,
  PageHeader,
  Pager,
  SearchField,
  Select,
  StackedBar,
  StatusIcon,
  Table,
  Time,
  truncateMiddle,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { imageName, jobSegments, jobState } from '../../../objects/index.ts';
import { jobStrings as strings } from '../../../strings/jobs.ts';
import { pageTitles } from '../../../strings/pages.ts';

const rowsPerPage = 50;

const columns: readonly Column<JobOverview>[] = [
  {
    key: 'name',
    title: strings.columns.name,
    sort: 'name',
    cell: ({ Name, ID }) => truncateMiddle(Name || ID, 60),
  },
  {
    key: 'state',
    title: strings.columns.state,
    sort: 'state',
    cell: ({ State }) => <Badge plain {...jobState(State)} />,
  },
  {
    key: 'allocations',
    title: strings.columns.allocations,
    sort: 'allocations',
    cell: (job) => (
      <span class="counted-bar">
        <StackedBar words={false} parts={jobSegments(job)} />
        {!job.Type.endsWith('batch') && job.Wanted > 0 && (
          <span class="muted">{`${job.Running}/${job.Wanted}`}</span>
        )}
      </span>
    ),
    wide: true,
  },
  {
    key: 'runs',
    title: strings.columns.runs,
    cell: ({ Runs }) => {
      const names = (Runs ?? []).map(imageName).join(', ');
      return <span title={names}>{truncateMiddle(names, 32)}</span>;
    },
    wide: true,
  },
  { key: 'type', title: strings.columns.type, sort: 'type', cell: ({ Type }) => Type, wide: true },
  {
    key: 'namespace',
    title: strings.columns.namespace,
    sort: 'namespace',
    cell: ({ Namespace }) => Namespace,
    wide: true,
  },
  {
    key: 'changed',
    title: strings.columns.modified,
    sort: 'changed',
    cell: ({ SubmitTime }) => <Time at={nanosecondsToMs(SubmitTime)} />,
    end: true,
  },
];

/** Changes the filter or sort order and returns to the first page. */
const choose = (changes: Readonly<Record<string, string>>): void => setQuery({ ...changes, after: '' });

/** The page that lists all jobs with their health. */
export function Page({ query }: PageProps): JSX.Element {
  const requested = (name: string): string => query.get(name) ?? '';
  const [search, state, type, namespace, after] = ['search', 'state', 'type', 'namespace', 'after'].map(
    requested,
  ) as [string, string, string, string, string];
  const by = requested('sort') || 'state';
  const reverse = requested('reverse') !== '';
  const { value, error, retry, nextToken } = useLive(routes.overview.jobs, {
    query: { search, sort: by, ...(state === '' ? {} : { state: [state] }) },
    options: {
      namespace: namespace || '*',
      perPage: rowsPerPage,
      nextToken: after,
      reverse,
      filter: type === '' ? '' : `Type == ${JSON.stringify(type)}`,
    },
  });
  const isFiltered = [search, state, type, namespace].some((text) => text !== '');
  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          <>
            <LinkButton icon="calendar" href={to('jobs/calendar')}>
              {strings.calendar}
            </LinkButton>
            <IfPermitted anyOf={['submit-job on any namespace', 'register-job on any namespace']}>
              <LinkButton href={to('deploy')}>{pageTitles.newApp}</LinkButton>
              <LinkButton kind="main" icon="play" href={to('jobs/run')}>
                {strings.run}
              </LinkButton>
            </IfPermitted>
          </>
        }
      />
      <div class="filters">
        <SearchField label={strings.filter} value={search} onChange={(text) => choose({ search: text })} />
        <Namespaces value={namespace} />
        <Select
          label={strings.columns.type}
          bare
          value={type}
          onChange={(text) => choose({ type: text })}
          options={[
            { value: '', text: strings.anyType },
            ...['service', 'batch', 'system', 'sysbatch'].map((each) => ({ value: each, text: each })),
          ]}
        />
      </div>
      {value && <States page={value} current={state} />}
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value && (
        <Table
          label={strings.title}
          columns={columns}
          rows={value.Jobs ?? []}
          keyOf={({ Namespace, ID }) => `${Namespace}/${ID}`}
          href={(job) => linkTo.job(job)}
          namespaceOf={({ Namespace }) => Namespace}
          sort={{ by, reverse }}
          onSort={(sort) => choose({ sort: sort.by, reverse: sort.reverse ? 'yes' : '' })}
          list={`${search} ${state} ${type} ${namespace} ${after} ${by} ${reverse}`}
          empty={<NoJobs isFiltered={isFiltered} />}
        />
      )}
      {value && value.Total > 0 && (
        <Pager
          first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
          previous={after === '' ? undefined : () => history.back()}
          next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
        >
          {strings.count(value.Total)}
        </Pager>
      )}
    </>
  );
}

function Namespaces({ value }: { readonly value: string }): JSX.Element | null {
  const names = (useLive(routes.namespaces.list, {}).value ?? []).map(({ Name }) => Name);
  if (names.length < 2 && value === '') return null;
  const all = names.includes(value) || value === '' ? names : [...names, value];
  return (
    <Select
      label={strings.columns.namespace}
      bare
      value={value}
      onChange={(text) => choose({ namespace: text })}
      options={[
        { value: '', text: strings.anyNamespace },
        ...all.map((name) => ({ value: name, text: name })),
      ]}
    />
  );
}

function States({
  page,
  current,
}: {
  readonly page: JobOverviewPage;
  readonly current: string;
}): JSX.Element {
  const counts = page.States ?? {};
  const all = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const shown = jobStates.filter((state) => (counts[state] ?? 0) > 0 || state === current);
  return (
    <fieldset class="state-filter">
      <legend class="unseen">{strings.states}</legend>
      <Button small kind="quiet" pressed={current === ''} onClick={() => choose({ state: '' })}>
        {strings.all} <b>{formatCount(all)}</b>
      </Button>
      {shown.map((state) => {
        const { tone, label } = jobState(state);
        const isCurrent = state === current;
        return (
          <Button
            key={state}
            small
            kind="quiet"
            pressed={isCurrent}
            onClick={() => choose({ state: isCurrent ? '' : state })}
          >
            <StatusIcon tone={tone} />
            {label} <b>{formatCount(counts[state] ?? 0)}</b>
          </Button>
        );
      })}
    </fieldset>
  );
}

function NoJobs({ isFiltered }: { readonly isFiltered: boolean }): JSX.Element {
  if (isFiltered)
    return (
      <EmptyState
        title={strings.noMatch}
        actions={
          <Button onClick={() => choose({ search: '', state: '', type: '', namespace: '' })}>
            {strings.clear}
          </Button>
        }
      />
    );
  return (
    <EmptyState
      title={strings.none}
      actions={
        <IfPermitted anyOf={['submit-job on any namespace', 'register-job on any namespace']}>
          <LinkButton kind="main" href={to('jobs/run')}>
            {strings.run}
          </LinkButton>
        </IfPermitted>
      }
    >
      {strings.noneHint}
    </EmptyState>
  );
}
