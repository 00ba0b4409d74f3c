// SPDX-License-Identifier: MPL-2.0
// The hook that streams logs into a component.

import { useEffect, useReducer, useRef, useState } from 'preact/hooks';
import { client, problemMessage } from '../../app/index.ts';
import { LogBuffer } from './log-buffer.ts';
import { LogFeed, type LogRequest } from './log-feed.ts';

/** Minimum time between renders of a growing log, in milliseconds. */
const drawMs = 100;

/** The task log lines that the web UI has received so far, and the state of the connection that streams them. */
export interface LogsState {
  readonly buffer: LogBuffer;
  readonly feed: LogFeed | undefined;
  readonly state: 'connecting' | 'open' | 'ended';
  /** The error that closed the stream, or ''. */
  readonly problem: string;
  readonly retry: () => void;
  /** Forces a render after the buffer has changed. */
  readonly redraw: () => void;
}

/** Web UI hook that streams task logs into a buffer for as long as the component is mounted. */
export function useLogs(request: LogRequest): LogsState {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const [attempt, setAttempt] = useState(0);
  const [problem, setProblem] = useState('');
  const [ended, setEnded] = useState(false);
  const buffer = useRef(new LogBuffer()).current;
  const feed = useRef<LogFeed | undefined>(undefined);
  const key = JSON.stringify(request);
  useEffect(() => {
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const changed = (): void => {
      timer ??= setTimeout(() => {
        timer = undefined;
        draw(undefined as never);
      }, drawMs);
    };
    buffer.clear();
    setProblem('');
    setEnded(false);
    const reading = new LogFeed({ client: client(), buffer, signal: abort.signal, changed });
    feed.current = reading;
    reading
      .read(request)
      .catch((error: unknown) => !abort.signal.aborted && setProblem(problemMessage(error)))
      .finally(() => !abort.signal.aborted && setEnded(true));
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [key, attempt]);
  return {
    buffer,
    feed: feed.current,
    state: ended ? 'ended' : feed.current?.open ? 'open' : 'connecting',
    problem,
    retry: () => setAttempt((count) => count + 1),
    redraw: () => draw(undefined as never),
  };
}
