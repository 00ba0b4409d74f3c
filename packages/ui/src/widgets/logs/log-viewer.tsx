// SPDX-License-Identifier: MPL-2.0
// The log viewer. Its search, filter and range are in the URL, so that a view can be shared.

import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { setQuery, useAddress } from '../../app/index.ts';
import { Badge, Button, Check, Empty, Field, Notice, Select, usePreference } from '../../design/index.ts';
import { logTexts as texts } from '../../strings/logs.ts';
import { type LogBook, patternOf, type Wanted } from './log-book.ts';
import type { LogQuestion, LogSource } from './log-feed.ts';
import { LogLines } from './log-lines.tsx';
import { useLogs } from './use-logs.ts';

/** A byte count larger than any log, used to read from the start. */
const allBytes = 2 ** 40;

interface ViewerProps {
  readonly question: Omit<LogQuestion, 'back'>;
  /** Returns the display name of an allocation. */
  readonly nameOf: (allocation: string) => string;
}

const modes = Object.entries(texts.modes).map(([value, text]) => ({ value, text }));
const backs = Object.entries(texts.backs).map(([value, text]) => ({ value, text }));

/** Streams a job's or allocation's logs, with search, filtering, line wrapping and download. */
export function LogViewer({ question, nameOf }: ViewerProps): JSX.Element {
  const { query } = useAddress();
  const back = query.get('back') ?? '65536';
  const logs = useLogs({ ...question, back: back === 'all' ? allBytes : Number(back) || 65_536 });
  const { book, feed, state, problem } = logs;
  const sources = feed?.sources ?? [];
  const wanted = useWanted(query, sources.length);
  useMemo(() => book.want(wanted), [wanted, book]);
  const [target, setTarget] = useState<{ readonly row: number } | undefined>(undefined);
  const [times, setTimes] = useState(false);
  const [wrap, setWrap] = useState(true);
  const zone = usePreference('zone');
  const names = sources.map((source) => sourceName(source, sources, nameOf));
  const go = (step: 1 | -1): void => setTarget({ row: book.find(target?.row ?? -1, step) });
  useEffect(() => setTarget(undefined), [wanted]);
  return (
    <div class="logs">
      <div class="log-tools">
        <Finder text={query.get('find') ?? ''} mode={wanted.mode} onMove={go} />
        <Select
          bare
          label={texts.back}
          value={back}
          options={backs}
          onChange={(value) => setQuery({ back: value === '65536' ? '' : value })}
        />
        <Check label={texts.wrap} checked={wrap} onChange={setWrap} />
        <span title={texts.timesHint}>
          <Check label={texts.times} checked={times} onChange={setTimes} />
        </span>
        <Button
          kind="quiet"
          icon="download"
          label={texts.download}
          onClick={() =>
            save(book, `${question.job || 'task'}.log`, (at) => (names[at] ? `${names[at]} ` : ''))
          }
        />
        <span class="log-state">
          <Badge
            plain
            tone={state === 'open' ? 'good' : state === 'ended' ? 'off' : 'busy'}
            word={state === 'open' ? texts.live : state === 'ended' ? texts.ended : texts.connecting}
          />
        </span>
      </div>
      {sources.length > 1 && <Sources names={names} hidden={wanted.hidden} />}
      {target?.row === -1 && <p class="muted">{texts.nothingFound}</p>}
      {(problem !== '' || state === 'ended') && (
        <Notice
          tone={problem === '' ? 'off' : 'warn'}
          title={problem === '' ? texts.ended : problem}
          actions={
            <Button small onClick={logs.again}>
              {texts.again}
            </Button>
          }
        >
          {texts.endedHint}
        </Notice>
      )}
      {(feed?.failures.length ?? 0) > 0 && (
        <Notice tone="warn" title={texts.unreadable}>
          {[...new Set(feed?.failures)].slice(0, 3).join(' · ')}
        </Notice>
      )}
      {book.shown.length === 0 && state !== 'connecting' ? (
        <Empty title={book.length === 0 ? texts.empty : texts.noMatch}>
          {book.length === 0 && state === 'open' ? texts.emptyHint : undefined}
        </Empty>
      ) : (
        <LogLines
          label={texts.title}
          book={book}
          pattern={wanted.pattern}
          wrap={wrap}
          times={times ? zone : undefined}
          nameOf={(source) => (sources.length > 1 ? (names[source] ?? '') : '')}
          target={target}
        />
      )}
      <p class="muted log-count">
        {[texts.lines(book.shown.length, book.length), book.dropped > 0 ? texts.dropped(book.dropped) : '']
          .filter(Boolean)
          .join(' · ')}
      </p>
    </div>
  );
}

/** Reads the log filter from the query parameters `find`, `lines` and `hide`. */
function useWanted(query: URLSearchParams, sources: number): Wanted {
  const text = query.get('find') ?? '';
  const mode = query.get('lines') ?? 'mark';
  const hide = query.get('hide') ?? '';
  return useMemo(() => {
    const numbers = hide === '' ? [] : hide.split('.').map(Number);
    return {
      pattern: patternOf(text),
      mode: mode === 'with' || mode === 'without' ? mode : 'mark',
      hidden: new Set(numbers.filter((at) => at < sources)),
    };
  }, [text, mode, hide, sources]);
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
        label={texts.find}
        placeholder={`${texts.find}: ${texts.findHint}`}
        value={text}
        onChange={(find) => setQuery({ find })}
      />
      {text !== '' && (
        <>
          <Select
            bare
            label={texts.mode}
            value={mode}
            options={modes}
            onChange={(lines) => setQuery({ lines: lines === 'mark' ? '' : lines })}
          />
          <Button kind="quiet" icon="up" label={texts.previous} onClick={() => onMove(-1)} />
          <Button kind="quiet" icon="down" label={texts.next} onClick={() => onMove(1)} />
        </>
      )}
    </form>
  );
}

function Sources({
  names,
  hidden,
}: {
  readonly names: readonly string[];
  readonly hidden: ReadonlySet<number>;
}): JSX.Element {
  const toggle = (at: number): void => {
    const next = hidden.has(at) ? [...hidden].filter((each) => each !== at) : [...hidden, at];
    setQuery({ hide: next.join('.') });
  };
  return (
    <fieldset class="log-sources">
      <legend class="unseen">{texts.sources}</legend>
      {names.map((name, at) => (
        <Check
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
    differ('type') && (type === 'stderr' ? texts.stderr : texts.stdout),
  ]
    .filter(Boolean)
    .join(' ');
}

function save(book: LogBook, name: string, nameOf: (source: number) => string): void {
  const url = URL.createObjectURL(new Blob([...book.texts(nameOf)], { type: 'text/plain' }));
  const link = document.createElement('a');
  link.href = url;
  link.download = name.replaceAll(/[^\w.-]+/g, '-');
  link.click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
