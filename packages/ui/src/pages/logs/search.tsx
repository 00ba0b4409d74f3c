// SPDX-License-Identifier: MPL-2.0
// The page that searches a job's logs.

import type { JSX } from 'preact';
import { useReducer, useState } from 'preact/hooks';
import { type PageProps, setQuery, useTitle } from '../../app/index.ts';
import { Button, Field, PageHeader } from '../../design/index.ts';
import { logSearchStrings as strings } from '../../strings/logs.ts';
import { LogMatches } from '../../widgets/logs/index.ts';

const fields = ['job', 'namespace', 'alloc', 'task', 'text', 'since', 'until'] as const;
type Search = Readonly<Record<(typeof fields)[number], string>>;

/** The page that searches a job's current and retained task logs by time and text. The job need not exist anymore. */
export function Page({ query }: PageProps): JSX.Element {
  const get = (name: string): string => query.get(name) ?? '';
  const job = get('job');
  const namespace = get('namespace') || 'default';
  const search = {
    job,
    namespace,
    alloc: get('alloc'),
    task: get('task'),
    text: get('text'),
    since: get('since'),
    until: get('until'),
  };
  const [attempt, repeat] = useReducer((count: number) => count + 1, 0);
  useTitle(job, strings.title);
  return (
    <>
      <PageHeader title={strings.title} />
      <div class="logs">
        <SearchForm
          key={JSON.stringify(search)}
          search={search}
          repeat={() => (get('cursor') === '' ? repeat(undefined as never) : setQuery({ cursor: '' }))}
        />
        {job !== '' && <LogMatches search={{ ...search, group: '' }} attempt={attempt} />}
      </div>
    </>
  );
}

function SearchForm({
  search,
  repeat,
}: {
  readonly search: Search;
  readonly repeat: () => void;
}): JSX.Element {
  const [draft, setDraft] = useState(search);
  return (
    <form
      class="log-tools"
      onSubmit={(event) => {
        event.preventDefault();
        if (fields.every((name) => draft[name] === search[name])) repeat();
        else setQuery({ ...draft, cursor: '' });
      }}
    >
      {fields.map((name) => (
        <Field
          key={name}
          label={strings.fields[name]}
          placeholder={name === 'since' || name === 'until' ? strings.timeHint : ''}
          value={draft[name]}
          onChange={(value) => setDraft((before) => ({ ...before, [name]: value }))}
        />
      ))}
      <Button type="submit">{strings.search}</Button>
    </form>
  );
}
