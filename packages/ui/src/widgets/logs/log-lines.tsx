// SPDX-License-Identifier: MPL-2.0
// The virtualized list of log lines.

import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useReducer, useRef, useState } from 'preact/hooks';
import { Button, formatDateTime, type Zone } from '../../design/index.ts';
import { logStrings as strings } from '../../strings/logs.ts';
import { parseAnsi, plainText, splitAtMatches } from './ansi.ts';
import type { LogBuffer, LogLine } from './log-buffer.ts';
import { WrappedRows } from './rows.ts';

/** Row height in pixels. Must match the style sheet. */
const rowPx = 18;
/** Extra rows rendered above and below the viewport. */
const marginRows = 20;
/** Width of the timestamp column, in characters: the month, day and time, and a space. */
const timeColumns = 15;

interface LinesProps {
  readonly label: string;
  readonly buffer: LogBuffer;
  readonly pattern: RegExp | undefined;
  readonly wrap: boolean;
  readonly times: Zone | undefined;
  /** The label shown before a source's lines, or ''. */
  readonly nameOf: (source: number) => string;
  /** The row to scroll to. */
  readonly target: { readonly row: number } | undefined;
}

/** Renders only the visible log lines, and follows new output while scrolled to the end. */
export function LogLines(props: LinesProps): JSX.Element {
  const { buffer, wrap, target, label } = props;
  const container = useRef<HTMLDivElement>(null);
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const redraw = (): void => draw(undefined as never);
  const atEnd = useRef(true);
  const seen = useRef(0);
  const names = nameColumns(props);
  const columns = useColumns(container, redraw) - names - (props.times ? timeColumns : 0) - 1;
  const rows = useRows(buffer, wrap ? Math.max(20, columns) : 0);
  const height = container.current?.clientHeight ?? 600;
  const top = atEnd.current ? Math.max(0, rows.total * rowPx - height) : (container.current?.scrollTop ?? 0);
  const first = rows.lineAt(Math.max(0, Math.floor(top / rowPx) - marginRows));
  const last = rows.lineAt(Math.ceil((top + height) / rowPx) + marginRows);
  useLayoutEffect(() => {
    if (!atEnd.current || !container.current) return;
    container.current.scrollTop = container.current.scrollHeight;
    seen.current = buffer.shown.length;
  });
  useEffect(() => {
    if (!target || !container.current) return;
    atEnd.current = false;
    container.current.scrollTop = Math.max(0, rows.before(target.row) * rowPx - height / 2);
    redraw();
  }, [target]);
  const scroll = (): void => {
    const { scrollTop = 0, scrollHeight = 0, clientHeight = 0 } = container.current ?? {};
    atEnd.current = scrollHeight - scrollTop - clientHeight < rowPx * 2;
    redraw();
  };
  const toEnd = (): void => {
    atEnd.current = true;
    redraw();
  };
  return (
    <div class="log-room">
      <div
        class={wrap ? 'log wrapped' : 'log'}
        ref={container}
        role="log"
        aria-label={label}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it has to be scrolled with the keyboard
        tabIndex={0}
        onScroll={scroll}
      >
        <div class="log-length" style={{ height: `${rows.total * rowPx}px` }}>
          <div class="log-part" style={{ top: `${rows.before(first) * rowPx}px` }}>
            {buffer.shown.slice(first, last + 1).map((at, i) => {
              const line = buffer.line(at);
              const number = first + i;
              return (
                line && (
                  <Line
                    key={at}
                    line={line}
                    rows={rows.before(number + 1) - rows.before(number)}
                    names={names}
                    aimed={target?.row === number}
                    {...props}
                  />
                )
              );
            })}
          </div>
        </div>
      </div>
      {!atEnd.current && (
        <div class="log-end">
          <Button small icon="down" onClick={toEnd}>
            {strings.toEnd(Math.max(0, buffer.shown.length - seen.current))}
          </Button>
        </div>
      )}
    </div>
  );
}

interface LineProps extends Pick<LinesProps, 'pattern' | 'times' | 'nameOf'> {
  readonly line: LogLine;
  readonly rows: number;
  readonly names: number;
  readonly aimed: boolean;
}

function Line({ line, rows, names, aimed, pattern, times, nameOf }: LineProps): JSX.Element {
  const spans = parseAnsi(line.text);
  const parts = pattern ? splitAtMatches(spans, pattern) : spans.map((span) => ({ ...span, hit: false }));
  return (
    <div class={aimed ? 'log-line aimed' : 'log-line'} style={{ height: `${rows * rowPx}px` }}>
      {times && (
        <span class="log-time">
          {line.at === undefined ? '' : formatDateTime(line.at, times).slice(5, 19)}
        </span>
      )}
      {names > 0 && (
        <span class={`log-name source-${line.source % 6}`} style={{ width: `${names}ch` }}>
          {nameOf(line.source)}
        </span>
      )}
      <span class="log-text">
        {parts.map(({ text, style, hit }, i) =>
          hit ? (
            <mark key={i} class={style}>
              {text}
            </mark>
          ) : style === '' ? (
            text
          ) : (
            <span key={i} class={style}>
              {text}
            </span>
          ),
        )}
      </span>
    </div>
  );
}

/** Width of the longest source label among the recent lines, in characters. */
function nameColumns({ buffer, nameOf }: LinesProps): number {
  const sources = new Set(buffer.shown.slice(-2000).map((at) => buffer.line(at)?.source ?? 0));
  return Math.min(28, Math.max(0, ...[...sources].map((source) => nameOf(source).length + 1)) || 0);
}

/** Returns how many characters fit in one row. */
function useColumns(container: { readonly current: HTMLDivElement | null }, redraw: () => void): number {
  const [columns, setColumns] = useState(120);
  useEffect(() => {
    const element = container.current;
    if (!element) return;
    const canvas = document.createElement('canvas').getContext('2d');
    const style = getComputedStyle(element);
    if (canvas) canvas.font = `${style.fontSize} ${style.fontFamily}`;
    const wide = canvas?.measureText('0'.repeat(100)).width ?? 750;
    const measure = new ResizeObserver(() => {
      setColumns(Math.floor((element.clientWidth - 24) / (wide / 100)));
      redraw();
    });
    measure.observe(element);
    return () => measure.disconnect();
  }, []);
  return columns;
}

/** Computes the wrapped rows of each line, incrementally while the list is unchanged. `columns` of 0 disables wrapping. */
function useRows(buffer: LogBuffer, columns: number): WrappedRows {
  const rows = useRef(new WrappedRows()).current;
  const known = useRef<{ list: readonly number[]; columns: number }>({ list: [], columns: -1 });
  const { shown } = buffer;
  if (known.current.list !== shown || known.current.columns !== columns) rows.clear();
  known.current = { list: shown, columns };
  for (let i = rows.lines; i < shown.length; i++) {
    const text = columns === 0 ? '' : plainText(buffer.line(shown[i] ?? 0)?.text ?? '');
    rows.push(columns === 0 ? 1 : Math.ceil(text.length / columns));
  }
  return rows;
}
