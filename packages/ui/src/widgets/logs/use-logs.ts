// SPDX-License-Identifier: MPL-2.0
// The hook that streams logs into a component.

import { useEffect, useReducer, useRef, useState } from 'preact/hooks';
import { client, problemText } from '../../app/index.ts';
import { LogBook } from './log-book.ts';
import { LogFeed, type LogQuestion } from './log-feed.ts';

/** Minimum time between renders of a growing log, in milliseconds. */
const drawMs = 100;

/** What `useLogs` returns: the buffered lines and the connection's state. */
export interface Logs {
  readonly book: LogBook;
  readonly feed: LogFeed | undefined;
  readonly state: 'connecting' | 'open' | 'ended';
  /** The error that closed the stream, or ''. */
  readonly problem: string;
  readonly again: () => void;
  /** Forces a render after the buffer has changed. */
  readonly redraw: () => void;
}

/** Streams logs into a buffer for as long as the component is mounted. */
export function useLogs(question: LogQuestion): Logs {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const [attempt, setAttempt] = useState(0);
  const [problem, setProblem] = useState('');
  const [ended, setEnded] = useState(false);
  const book = useRef(new LogBook()).current;
  const feed = useRef<LogFeed | undefined>(undefined);
  const key = JSON.stringify(question);
  useEffect(() => {
    const gone = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const changed = (): void => {
      timer ??= setTimeout(() => {
        timer = undefined;
        draw(undefined as never);
      }, drawMs);
    };
    book.clear();
    setProblem('');
    setEnded(false);
    const reading = new LogFeed({ client: client(), book, signal: gone.signal, changed });
    feed.current = reading;
    reading
      .read(question)
      .catch((error: unknown) => !gone.signal.aborted && setProblem(problemText(error)))
      .finally(() => !gone.signal.aborted && setEnded(true));
    return () => {
      gone.abort();
      clearTimeout(timer);
    };
  }, [key, attempt]);
  return {
    book,
    feed: feed.current,
    state: ended ? 'ended' : feed.current?.open ? 'open' : 'connecting',
    problem,
    again: () => setAttempt((count) => count + 1),
    redraw: () => draw(undefined as never),
  };
}
