// SPDX-License-Identifier: MPL-2.0
// A region-wide list. Its sort order, filter and page are in the URL, and the server applies them.

import type { ComponentChildren, JSX } from 'preact';
import { ProblemNotice, setQuery } from '../../app/index.ts';
import {
  Button,
  type Column,
  EmptyState,
  Loading,
  PageHeader,
  Pager,
  SearchField,
  Select,
  Table,
} from '../../design/index.ts';
import type { LiveResult } from '../../live/index.ts';
import { listStrings as strings } from '../../strings/lists.ts';

const rowsPerPage = 50;

/** The filter, sort order and page that the user chose on a web UI list page, with the matching API request options. */
export interface ListQuery {
  readonly job: string;
  readonly state: string;
  readonly sort: { readonly by: string; readonly reverse: boolean };
  readonly options: {
    readonly namespace: string;
    readonly perPage: number;
    readonly nextToken: string;
    readonly reverse: boolean;
    readonly filter: string;
  };
}

/** Changes the filter or sort order and returns to the first page. */
const choose = (changes: Readonly<Record<string, string>>): void => setQuery({ ...changes, after: '' });

/**
 * Reads a web UI list page's filter, sort order and page from the URL. `state` is the API field that the state filter
 * compares.
 */
export function parseListQuery(query: URLSearchParams, state: string): ListQuery {
  const requested = (name: string): string => query.get(name) ?? '';
  const reverse = query.get('reverse') !== 'no';
  const filters = [
    requested('job') === '' ? '' : `JobID contains ${JSON.stringify(requested('job'))}`,
    requested('state') === '' ? '' : `${state} == ${JSON.stringify(requested('state'))}`,
  ];
  return {
    job: requested('job'),
    state: requested('state'),
    sort: { by: requested('sort') || 'changed', reverse },
    options: {
      namespace: '*',
      perPage: rowsPerPage,
      nextToken: requested('after'),
      reverse,
      filter: filters.filter((text) => text !== '').join(' and '),
    },
  };
}

interface ListPageProps<T> {
  readonly title: string;
  /** Replaces the heading with the title. */
  readonly header?: JSX.Element;
  readonly chosen: ListQuery;
  readonly answer: LiveResult<readonly T[] | null>;
  readonly states: Readonly<Record<string, string>>;
  readonly columns: readonly Column<T>[];
  readonly keyOf: (row: T) => string;
  readonly href: (row: T) => string;
  /** False if the route doesn't support sorting. */
  readonly sortable?: boolean;
  readonly none: { readonly title: string; readonly hint: string };
  /** Rendered above the list. */
  readonly children?: ComponentChildren;
}

/** A list page with a job filter, a state filter, a sortable table and pagination. */
export function ListPage<T extends { readonly Namespace: string }>(props: ListPageProps<T>): JSX.Element {
  const { title, chosen, answer, columns, none, children } = props;
  const { value, error, retry, nextToken } = answer;
  const { job, state, sort, options } = chosen;
  const isFiltered = job !== '' || state !== '';
  const empty = isFiltered ? (
    <EmptyState
      title={strings.noMatch}
      actions={<Button onClick={() => choose({ job: '', state: '' })}>{strings.clear}</Button>}
    />
  ) : (
    <EmptyState title={none.title}>{none.hint}</EmptyState>
  );
  return (
    <>
      {props.header ?? <PageHeader title={title} />}
      {children}
      <div class="filters">
        <SearchField label={strings.search} value={job} onChange={(text) => choose({ job: text })} />
        <Select
          bare
          label={strings.state}
          value={state}
          onChange={(text) => choose({ state: text })}
          options={[
            { value: '', text: strings.anyState },
            ...Object.entries(props.states).map(([key, text]) => ({ value: key, text })),
          ]}
        />
      </div>
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value !== undefined && (
        <Table
          label={title}
          columns={columns}
          rows={value ?? []}
          keyOf={props.keyOf}
          href={props.href}
          namespaceOf={({ Namespace }) => Namespace}
          {...(props.sortable === false
            ? {}
            : { sort, onSort: ({ by, reverse }) => choose({ sort: by, reverse: reverse ? '' : 'no' }) })}
          list={JSON.stringify([options, sort])}
          empty={empty}
        />
      )}
      <Pager
        first={options.nextToken === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        previous={options.nextToken === '' ? undefined : () => history.back()}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
