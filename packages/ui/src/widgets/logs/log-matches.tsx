// SPDX-License-Identifier: MPL-2.0
// The result of a search in a job's current and retained logs, which the nodes run.

import { type JobLogLine, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { ProblemNotice, setQuery, useLocation } from '../../app/index.ts';
import { Button, EmptyState, Loading, Notice, usePreference } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { logSearchStrings as strings } from '../../strings/logs.ts';
import { LogBuffer, literalPattern } from './log-buffer.ts';
import { LogLines } from './log-lines.tsx';

/** What a search in task logs looks for. Empty strings match everything. */
type LogSearch = Readonly<
  Record<'job' | 'namespace' | 'alloc' | 'group' | 'task' | 'text' | 'since' | 'until', string>
>;

interface MatchesProps {
  readonly search: LogSearch;
  /** A higher number repeats the search. */
  readonly attempt?: number;
}

/** Shows the newest lines that match a search, and offers older ones. The page is in the query parameter `cursor`. */
export function LogMatches({
  search: { job, namespace, alloc, ...filter },
  attempt = 0,
}: MatchesProps): JSX.Element {
  const cursor = useLocation().query.get('cursor') ?? '';
  const input = {
    params: { id: job },
    query: { ...filter, alloc: alloc === '' ? [] : [alloc], cursor },
    options: { namespace },
  };
  const { value: result, error, retry, old } = useLive(routes.overview.searchLogs, input);
  useEffect(() => {
    if (attempt > 0) retry();
  }, [attempt]);
  if (error !== undefined) return <ProblemNotice error={error} retry={retry} whole={false} />;
  // Results of the previous search may be from another namespace.
  if (old || !result) return <Loading lines={8} />;
  const { Lines, MissingNodes, Truncated, Unfinished } = result;
  const showOlder = (): void =>
    setQuery({ cursor: (Unfinished ?? Lines?.[0])?.Cursor ?? '' }, { replace: false });
  return (
    <>
      {cursor !== '' && (
        <Notice
          tone="off"
          title={strings.olderPage}
          actions={<Button onClick={() => setQuery({ cursor: '' })}>{strings.newest}</Button>}
        />
      )}
      {MissingNodes > 0 && <Notice tone="warn" title={strings.missing(MissingNodes)} />}
      {(Unfinished || Truncated) && (
        <Notice
          tone="off"
          title={Unfinished ? strings.unfinished : strings.truncated}
          actions={<Button onClick={showOlder}>{strings.older}</Button>}
        />
      )}
      {(!Unfinished || Boolean(Lines?.length)) && <MatchingLines lines={Lines} text={filter.text} />}
    </>
  );
}

function MatchingLines({
  lines,
  text,
}: {
  readonly lines: readonly JobLogLine[] | null;
  readonly text: string;
}): JSX.Element {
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
      pattern={text === '' ? undefined : literalPattern(text)}
      wrap
      times={zone}
      nameOf={(source) => names[source] ?? ''}
      target={undefined}
    />
  );
}
