// SPDX-License-Identifier: MPL-2.0
// The page that searches a job's logs.

import { type JobLogLine, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, useTitle } from '../../app/index.ts';
import { Button, EmptyState, Field, Loading, Notice, PageHeader, usePreference } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { logSearchStrings as strings } from '../../strings/logs.ts';
import { LogBuffer, LogLines } from '../../widgets/logs/index.ts';

const fields = ['job', 'namespace', 'text', 'since', 'until'] as const;
type Search = Readonly<Record<(typeof fields)[number], string>>;

/** The page that searches a job's current and retained task logs by time and text. The job need not exist anymore. */
export function Page({ query }: PageProps): JSX.Element {
  const get = (name: string): string => query.get(name) ?? '';
  const job = get('job');
  const namespace = get('namespace') || 'default';
  const filter = { text: get('text'), since: get('since'), until: get('until') };
  const cursor = get('cursor');
  const search = { job, namespace, ...filter };
  const input = { params: { id: job }, query: { ...filter, cursor }, options: { namespace } };
  const { value, error, retry, old } = useLive(routes.overview.searchLogs, job === '' ? undefined : input);
  // Results of the previous search may be from another namespace.
  const result = old || error !== undefined ? undefined : value;
  useTitle(job, strings.title);
  return (
    <>
      <PageHeader title={strings.title} />
      <div class="logs">
        <SearchForm
          key={JSON.stringify(search)}
          search={search}
          repeat={cursor === '' ? retry : () => setQuery({ cursor: '' })}
        />
        {error !== undefined && <ProblemNotice error={error} retry={retry} whole={false} />}
        {job !== '' && !result && error === undefined && <Loading lines={8} />}
        {result && result.MissingNodes > 0 && (
          <Notice tone="warn" title={strings.missing(result.MissingNodes)} />
        )}
        {(result?.Unfinished || result?.Truncated) && (
          <Notice
            tone="off"
            title={result.Unfinished ? strings.unfinished : strings.truncated}
            actions={
              <Button
                onClick={() =>
                  setQuery(
                    { cursor: (result.Unfinished ?? result.Lines?.[0])?.Cursor ?? '' },
                    { replace: false },
                  )
                }
              >
                {strings.older}
              </Button>
            }
          />
        )}
        {result && (!result.Unfinished || Boolean(result.Lines?.length)) && <Matches lines={result.Lines} />}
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

function Matches({ lines }: { readonly lines: readonly JobLogLine[] | null }): JSX.Element {
  const zone = usePreference('zone');
  const { buffer, names } = useMemo(() => {
    const found = { buffer: new LogBuffer(), names: [] as string[] };
    for (const { Alloc, Task, Time, Text } of lines ?? []) {
      const name = `${Alloc.slice(0, 8)} ${Task}`;
      if (!found.names.includes(name)) found.names.push(name);
      found.buffer.add({ source: found.names.indexOf(name), text: Text, at: Date.parse(Time) });
    }
    return found;
  }, [lines]);
  if (buffer.length === 0) return <EmptyState title={strings.noMatch} />;
  return (
    <LogLines
      label={strings.title}
      buffer={buffer}
      pattern={undefined}
      wrap
      times={zone}
      nameOf={(source) => names[source] ?? ''}
      target={undefined}
    />
  );
}
