// SPDX-License-Identifier: MPL-2.0
// The hook that streams logs into a component.

import { ApiError } from '@serai/api';
import { useEffect, useReducer, useRef, useState } from 'preact/hooks';
import { client, problemMessage } from '../../app/index.ts';
import { useStreamState } from '../../live/index.ts';
import { LogBuffer } from './log-buffer.ts';
import { LogFeed, type LogRequest } from './log-feed.ts';

/** Minimum time between renders of a growing log, in milliseconds. */
const drawMs = 100;
/** Delay before a broken log stream is opened again, in milliseconds. */
const reconnectMs = 3_000;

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
  // Starting over would lose the lines of a node that has failed.
  const key = JSON.stringify(request.after ? { ...request, allocations: [], after: 1 } : request);
  const retry = (): void => setAttempt((count) => count + 1);
  useEffect(() => buffer.clear(), [key]);
  // An agent that shuts down ends the stream without an error.
  const wasCut = useRef(false);
  const isCut = useStreamState() === 'connecting';
  useEffect(() => {
    if (!isCut && wasCut.current && ended && request.follow !== false) retry();
    wasCut.current = isCut;
  }, [isCut]);
  useEffect(() => {
    let reconnect: ReturnType<typeof setTimeout> | undefined;
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let wasEmpty = true;
    const changed = (): void => {
      // The first lines are drawn without delay.
      if (wasEmpty && buffer.length > 0) draw(undefined as never);
      wasEmpty = buffer.length === 0;
      timer ??= setTimeout(() => {
        timer = undefined;
        draw(undefined as never);
      }, drawMs);
    };
    setProblem('');
    setEnded(false);
    const reading = new LogFeed({ client: client(), buffer, signal: abort.signal, changed });
    feed.current = reading;
    reading
      .read(request)
      .catch((error: unknown) => {
        if (abort.signal.aborted) return;
        setProblem(problemMessage(error));
        if (!(error instanceof ApiError) || error.status >= 500) reconnect = setTimeout(retry, reconnectMs);
      })
      .finally(() => !abort.signal.aborted && setEnded(true));
    return () => {
      abort.abort();
      clearTimeout(timer);
      clearTimeout(reconnect);
    };
  }, [key, attempt]);
  return {
    buffer,
    feed: feed.current,
    state: ended ? 'ended' : feed.current?.open ? 'open' : 'connecting',
    problem,
    retry,
    redraw: () => draw(undefined as never),
  };
}
