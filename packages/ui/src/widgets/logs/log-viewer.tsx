// SPDX-License-Identifier: MPL-2.0
// The log viewer. Its search, filter and range are in the URL, so that a view can be shared.

import { allLogBytes } from '@serai/api';
import type { ComponentProps, JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { setQuery, useLocation } from '../../app/index.ts';
import {
  Badge,
  Button,
  Checkbox,
  EmptyState,
  Field,
  Notice,
  Select,
  usePreference,
} from '../../design/index.ts';
import { logStrings as strings } from '../../strings/logs.ts';
import { type LogBuffer, type LogFilter, parseSearchPattern } from './log-buffer.ts';
import type { LogRequest, LogSource } from './log-feed.ts';
import { LogLines } from './log-lines.tsx';
import { LogMatches } from './log-matches.tsx';
import { type LogsState, useLogs } from './use-logs.ts';

/** Milliseconds without typing after which the nodes are asked for matches. */
const typingMs = 400;
/** Number of bytes that are loaded from the end of each log, unless the query parameter `back` is set. */
const defaultBackBytes = '65536';

interface ViewerProps {
  readonly request: Omit<LogRequest, 'back'>;
  /** Returns the display name of an allocation. */
  readonly nameOf: (allocation: string) => string;
  /** The retained logs that a search covers. Default: those of all the job's allocations. */
  readonly searched?: { readonly job: string; readonly alloc: string };
}

const modes = Object.entries(strings.modes).map(([value, text]) => ({ value, text }));
const backs = Object.entries(strings.ranges).map(([value, text]) => ({ value, text }));

/** Streams a job's or allocation's logs, with search, filtering, line wrapping and download. */
export function LogViewer({
  request,
  nameOf,
  searched = { job: request.job, alloc: '' },
}: ViewerProps): JSX.Element {
  const { query } = useLocation();
  const back = query.get('back') ?? defaultBackBytes;
  const logs = useLogs({ ...request, back: back === 'all' ? allLogBytes : Number(back) || 65_536 });
  const { buffer, feed } = logs;
  const sources = feed?.sources ?? [];
  const wanted = useLogFilter(query, sources);
  useMemo(() => buffer.setFilter(wanted), [wanted, buffer]);
  const [target, setTarget] = useState<{ readonly row: number } | undefined>(undefined);
  const [times, setTimes] = useState(false);
  const [wrap, setWrap] = useState(true);
  const zone = usePreference('zone');
  const names = sources.map((source) => sourceName(source, sources, nameOf));
  const { namespace, group, task } = request;
  const text = useSettled(wanted.isSearch ? (query.get('find') ?? '') : '');
  const search = { ...searched, namespace, group, task, text, since: '', until: '' };
  const [attempt, setAttempt] = useState(0);
  const navigate = (step: 1 | -1): void =>
    wanted.isSearch
      ? setAttempt(attempt + (text === query.get('find') ? 1 : 0))
      : setTarget({ row: buffer.find(target?.row ?? -1, step) });
  useEffect(() => setTarget(undefined), [wanted]);
  return (
    <div class="logs">
      <div class="log-tools">
        <Finder
          text={query.get('find') ?? ''}
          mode={wanted.isSearch ? 'all' : wanted.mode}
          onMove={navigate}
        />
        {text === '' && (
          <StreamTools {...{ logs, names, back, wrap, times, setWrap, setTimes }} job={request.job} />
        )}
      </div>
      {text === '' ? (
        <LoadedLines
          logs={logs}
          names={names}
          wanted={wanted}
          view={{ wrap, times: times ? zone : undefined, target }}
        />
      ) : (
        <LogMatches search={search} attempt={attempt} />
      )}
    </div>
  );
}

interface ToolsProps {
  readonly logs: LogsState;
  readonly names: readonly string[];
  readonly job: string;
  readonly back: string;
  readonly wrap: boolean;
  readonly times: boolean;
  readonly setWrap: (wrap: boolean) => void;
  readonly setTimes: (times: boolean) => void;
}

/** The controls and the state of the streamed lines. */
function StreamTools({
  logs: { buffer, state },
  names,
  job,
  back,
  wrap,
  times,
  setWrap,
  setTimes,
}: ToolsProps): JSX.Element {
  return (
    <>
      <Select
        bare
        label={strings.range}
        value={back}
        options={backs}
        onChange={(value) => setQuery({ back: value === defaultBackBytes ? '' : value })}
      />
      <Checkbox label={strings.wrap} checked={wrap} onChange={setWrap} />
      <Checkbox label={strings.timestamps} checked={times} onChange={setTimes} />
      <Button
        kind="quiet"
        icon="download"
        label={strings.download}
        onClick={() => save(buffer, `${job || 'task'}.log`, (at) => (names[at] ? `${names[at]} ` : ''))}
      />
      <span class="log-state">
        <Badge
          plain
          tone={state === 'open' ? 'good' : state === 'ended' ? 'off' : 'busy'}
          label={state === 'open' ? strings.live : state === 'ended' ? strings.closed : strings.connecting}
        />
      </span>
    </>
  );
}

interface LoadedProps {
  readonly logs: LogsState;
  readonly names: readonly string[];
  readonly wanted: LogFilter;
  readonly view: Pick<ComponentProps<typeof LogLines>, 'wrap' | 'times' | 'target'>;
}

/** Shows the lines that were streamed so far, and what is missing from them. */
function LoadedLines({ logs, names, wanted, view }: LoadedProps): JSX.Element {
  const { buffer, feed, state, problem } = logs;
  const sources = feed?.sources ?? [];
  return (
    <>
      <div class="log-tools">
        {sources.length > 1 && <Sources sources={sources} names={names} hidden={wanted.hidden} />}
        {feed?.isCut && (
          <span class="log-state muted">
            {strings.cut}{' '}
            <Button small onClick={() => setQuery({ back: 'all' })}>
              {strings.loadAll}
            </Button>
          </span>
        )}
      </div>
      {view.target?.row === -1 && <p class="muted">{strings.noMatches}</p>}
      {(problem !== '' || state === 'ended') && (
        <Notice
          tone={problem === '' ? 'off' : 'warn'}
          title={problem === '' ? strings.closed : problem}
          actions={
            <Button small onClick={logs.retry}>
              {strings.reconnect}
            </Button>
          }
        >
          {strings.closedHint}
        </Notice>
      )}
      {(feed?.failures.length ?? 0) > 0 && (
        <Notice tone="warn" title={strings.unreadable}>
          {[...new Set(feed?.failures)].join(' · ')}
        </Notice>
      )}
      {buffer.shown.length === 0 && state !== 'connecting' ? (
        <EmptyState title={buffer.length === 0 ? strings.empty : strings.noMatch}>
          {buffer.length === 0 && state === 'open' && !feed?.failures.length ? strings.emptyHint : undefined}
        </EmptyState>
      ) : (
        <LogLines
          label={strings.title}
          buffer={buffer}
          pattern={wanted.pattern}
          nameOf={(source) => (sources.length > 1 ? (names[source] ?? '') : '')}
          {...view}
        />
      )}
      <p class="muted log-count">
        {[
          strings.lines(buffer.shown.length, buffer.length),
          buffer.dropped > 0 ? strings.dropped(buffer.dropped) : '',
        ]
          .filter(Boolean)
          .join(' · ')}
      </p>
    </>
  );
}

/** Returns a text once it has stopped changing. */
function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), text === '' ? 0 : typingMs);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

/** Names a log stream in the URL. Its position would differ the next time. */
const keyOf = ({ allocation, task, type }: LogSource): string => `${allocation.slice(0, 8)}-${task}-${type}`;

/**
 * Reads the log filter from the query parameters `find`, `lines` and `hide`. With `isSearch`, the nodes search all
 * retained logs for the text as it is, since `/cart/` may be a path.
 */
function useLogFilter(
  query: URLSearchParams,
  sources: readonly LogSource[],
): LogFilter & { readonly isSearch: boolean } {
  const text = query.get('find') ?? '';
  const mode = query.get('lines') ?? 'all';
  const hide = query.get('hide') ?? '';
  return useMemo(() => {
    const keys = hide.split('/');
    const pattern = parseSearchPattern(text);
    return {
      pattern,
      mode: mode === 'with' || mode === 'without' ? mode : 'mark',
      hidden: new Set(sources.flatMap((source, at) => (keys.includes(keyOf(source)) ? [at] : []))),
      isSearch: mode === 'all' && text.trim() !== '',
    };
  }, [text, mode, hide, sources.length, sources[0]]);
}

function Finder(props: {
  readonly text: string;
  readonly mode: string;
  readonly onMove: (step: 1 | -1) => void;
}): JSX.Element {
  const { text, mode, onMove } = props;
  return (
    <form
      class="log-finder"
      onSubmit={(event) => {
        event.preventDefault();
        onMove(1);
      }}
    >
      <Field
        bare
        type="search"
        label={strings.find}
        placeholder={`${strings.find}: ${strings.findHint}`}
        value={text}
        onChange={(find) => setQuery({ find, cursor: '' })}
      />
      {text !== '' && (
        <Select
          bare
          label={strings.mode}
          value={mode}
          options={modes}
          onChange={(lines) => setQuery({ lines: lines === 'all' ? '' : lines, cursor: '' })}
        />
      )}
      {text !== '' && mode !== 'all' && (
        <>
          <Button kind="quiet" repeatable icon="up" label={strings.previous} onClick={() => onMove(-1)} />
          <Button kind="quiet" repeatable icon="down" label={strings.next} onClick={() => onMove(1)} />
        </>
      )}
    </form>
  );
}

function Sources({
  sources,
  names,
  hidden,
}: {
  readonly sources: readonly LogSource[];
  readonly names: readonly string[];
  readonly hidden: ReadonlySet<number>;
}): JSX.Element {
  const toggle = (at: number): void => {
    const next = sources.filter((_, each) => hidden.has(each) !== (each === at));
    setQuery({ hide: next.map(keyOf).join('/') });
  };
  return (
    <fieldset class="log-sources">
      <legend class="unseen">{strings.sources}</legend>
      {names.map((name, at) => (
        <Checkbox
          key={name}
          label={<span class={`source-${at % 6}`}>{name}</span>}
          checked={!hidden.has(at)}
          onChange={() => toggle(at)}
        />
      ))}
    </fieldset>
  );
}

/** Labels a log source with only the parts that differ between sources: allocation, task and stream. */
function sourceName(
  { allocation, task, type }: LogSource,
  all: readonly LogSource[],
  nameOf: (allocation: string) => string,
): string {
  const differ = (key: keyof LogSource): boolean => new Set(all.map((source) => source[key])).size > 1;
  return [
    differ('allocation') && nameOf(allocation),
    differ('task') && task,
    differ('type') && (type === 'stderr' ? strings.stderr : strings.stdout),
  ]
    .filter(Boolean)
    .join(' ');
}

function save(buffer: LogBuffer, name: string, nameOf: (source: number) => string): void {
  const url = URL.createObjectURL(new Blob([...buffer.plainLines(nameOf)], { type: 'text/plain' }));
  const link = document.createElement('a');
  link.href = url;
  link.download = name.replaceAll(/[^\w.-]+/g, '-');
  link.click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
