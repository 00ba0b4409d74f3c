// SPDX-License-Identifier: MPL-2.0
// The job list. Its filter, sort order and page are in the URL, so that a view can be shared.

import { type JobOverview, type JobOverviewPage, jobStates, routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, ProblemNotice, pageOf, setQuery, to } from '../../../app/index.ts';
import {
  Badge,
  Button,
  type Column,
  countText,
  Empty,
  Field,
  LinkButton,
  Loading,
  middleText,
  nanosecondsOf,
  PageHead,
  Pager,
  PartsBar,
  Select,
  Shape,
  Table,
  Time,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobParts, jobState } from '../../../objects/index.ts';
import { jobTexts as texts } from '../../../strings/jobs.ts';

const rowsPerPage = 50;

const columns: readonly Column<JobOverview>[] = [
  {
    key: 'name',
    title: texts.columns.name,
    sort: 'name',
    cell: ({ Name, ID }) => middleText(Name || ID, 60),
  },
  {
    key: 'state',
    title: texts.columns.state,
    sort: 'state',
    cell: ({ State }) => <Badge plain {...jobState(State)} />,
  },
  {
    key: 'allocations',
    title: texts.columns.allocations,
    sort: 'allocations',
    cell: (job) => <PartsBar words={false} parts={jobParts(job)} />,
    wide: true,
  },
  {
    key: 'runs',
    title: texts.columns.runs,
    cell: ({ Runs }) => <span title={Runs?.join(', ')}>{middleText(Runs?.join(', ') ?? '', 32)}</span>,
    wide: true,
  },
  { key: 'type', title: texts.columns.type, sort: 'type', cell: ({ Type }) => Type, wide: true },
  {
    key: 'namespace',
    title: texts.columns.namespace,
    sort: 'namespace',
    cell: ({ Namespace }) => Namespace,
    wide: true,
  },
  {
    key: 'changed',
    title: texts.columns.changed,
    sort: 'changed',
    cell: ({ SubmitTime }) => <Time at={nanosecondsOf(SubmitTime)} />,
    end: true,
  },
];

/** Changes the filter or sort order and returns to the first page. */
const choose = (changes: Readonly<Record<string, string>>): void => setQuery({ ...changes, after: '' });

/** The page that lists all jobs with their health. */
export function Page({ query }: PageProps): JSX.Element {
  const asked = (name: string): string => query.get(name) ?? '';
  const [search, state, type, namespace, after] = ['search', 'state', 'type', 'namespace', 'after'].map(
    asked,
  ) as [string, string, string, string, string];
  const by = asked('sort') || 'state';
  const reverse = asked('reverse') !== '';
  const { value, error, again, nextToken } = useLive(routes.overview.jobs, {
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
      <PageHead
        title={texts.title}
        actions={
          <>
            <LinkButton icon="calendar" href={to('jobs/calendar')}>
              {texts.calendar}
            </LinkButton>
            <LinkButton kind="main" icon="play" href={to('jobs/run')}>
              {texts.run}
            </LinkButton>
          </>
        }
      />
      <div class="filters">
        <Field
          label={texts.filter}
          bare
          type="search"
          placeholder={texts.filter}
          value={search}
          onChange={(text) => choose({ search: text })}
        />
        <Namespaces value={namespace} />
        <Select
          label={texts.columns.type}
          bare
          value={type}
          onChange={(text) => choose({ type: text })}
          options={[
            { value: '', text: texts.anyType },
            ...['service', 'batch', 'system', 'sysbatch'].map((each) => ({ value: each, text: each })),
          ]}
        />
      </div>
      {value && <States page={value} current={state} />}
      {error !== undefined && <ProblemNotice error={error} again={again} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value && (
        <Table
          label={texts.title}
          columns={columns}
          rows={value.Jobs ?? []}
          keyOf={({ Namespace, ID }) => `${Namespace}/${ID}`}
          href={(job) => pageOf.job(job)}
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
          {texts.count(value.Total)}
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
      label={texts.columns.namespace}
      bare
      value={value}
      onChange={(text) => choose({ namespace: text })}
      options={[{ value: '', text: texts.anyNamespace }, ...all.map((name) => ({ value: name, text: name }))]}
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
      <legend class="unseen">{texts.states}</legend>
      <Button small kind="quiet" pressed={current === ''} onClick={() => choose({ state: '' })}>
        {texts.all} <b>{countText(all)}</b>
      </Button>
      {shown.map((state) => {
        const { tone, word } = jobState(state);
        const isCurrent = state === current;
        return (
          <Button
            key={state}
            small
            kind="quiet"
            pressed={isCurrent}
            onClick={() => choose({ state: isCurrent ? '' : state })}
          >
            <Shape tone={tone} />
            {word} <b>{countText(counts[state] ?? 0)}</b>
          </Button>
        );
      })}
    </fieldset>
  );
}

function NoJobs({ isFiltered }: { readonly isFiltered: boolean }): JSX.Element {
  if (isFiltered)
    return (
      <Empty
        title={texts.noMatch}
        actions={
          <Button onClick={() => choose({ search: '', state: '', type: '', namespace: '' })}>
            {texts.clear}
          </Button>
        }
      />
    );
  return (
    <Empty
      title={texts.none}
      actions={
        <LinkButton kind="main" href={to('jobs/run')}>
          {texts.run}
        </LinkButton>
      }
    >
      {texts.noneHint}
    </Empty>
  );
}
