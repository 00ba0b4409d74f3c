// SPDX-License-Identifier: MPL-2.0
// A region-wide list. Its sort order, filter and page are in the URL, and the server applies them.

import type { ComponentChildren, JSX } from 'preact';
import { ProblemNotice, setQuery } from '../../app/index.ts';
import {
  Button,
  type Column,
  Empty,
  Field,
  Loading,
  PageHead,
  Pager,
  Select,
  Table,
} from '../../design/index.ts';
import type { LiveAnswer } from '../../live/index.ts';
import { listTexts as texts } from '../../strings/lists.ts';

const rowsPerPage = 50;

/** The filter, sort order and page of a list, with the matching API request options. */
export interface Chosen {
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

/** Reads a list's filter, sort order and page from the URL. `state` is the API field that the state filter compares. */
export function chosenOf(query: URLSearchParams, state: string): Chosen {
  const asked = (name: string): string => query.get(name) ?? '';
  const reverse = query.get('reverse') !== 'no';
  const filters = [
    asked('job') === '' ? '' : `JobID contains ${JSON.stringify(asked('job'))}`,
    asked('state') === '' ? '' : `${state} == ${JSON.stringify(asked('state'))}`,
  ];
  return {
    job: asked('job'),
    state: asked('state'),
    sort: { by: asked('sort') || 'changed', reverse },
    options: {
      namespace: '*',
      perPage: rowsPerPage,
      nextToken: asked('after'),
      reverse,
      filter: filters.filter((text) => text !== '').join(' and '),
    },
  };
}

interface ListPageProps<T> {
  readonly title: string;
  readonly chosen: Chosen;
  readonly answer: LiveAnswer<readonly T[] | null>;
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
export function ListPage<T>(props: ListPageProps<T>): JSX.Element {
  const { title, chosen, answer, columns, none, children } = props;
  const { value, error, again, nextToken } = answer;
  const { job, state, sort, options } = chosen;
  const isFiltered = job !== '' || state !== '';
  const empty = isFiltered ? (
    <Empty
      title={texts.noMatch}
      actions={<Button onClick={() => choose({ job: '', state: '' })}>{texts.clear}</Button>}
    />
  ) : (
    <Empty title={none.title}>{none.hint}</Empty>
  );
  return (
    <>
      <PageHead title={title} />
      {children}
      <div class="filters">
        <Field
          bare
          type="search"
          label={texts.search}
          placeholder={texts.search}
          value={job}
          onChange={(text) => choose({ job: text })}
        />
        <Select
          bare
          label={texts.state}
          value={state}
          onChange={(text) => choose({ state: text })}
          options={[
            { value: '', text: texts.anyState },
            ...Object.entries(props.states).map(([key, text]) => ({ value: key, text })),
          ]}
        />
      </div>
      {error !== undefined && <ProblemNotice error={error} again={again} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value !== undefined && (
        <Table
          label={title}
          columns={columns}
          rows={value ?? []}
          keyOf={props.keyOf}
          href={props.href}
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
