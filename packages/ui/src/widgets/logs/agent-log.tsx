// SPDX-License-Identifier: MPL-2.0
// The log of an agent.

import { ApiError, type RouteInput, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useMemo, useReducer, useRef, useState } from 'preact/hooks';
import { client, ProblemNotice } from '../../app/index.ts';
import { EmptyState } from '../../design/index.ts';
import { logStrings as strings } from '../../strings/logs.ts';
import { LogBuffer, noFilter, parseSearchPattern } from './log-buffer.ts';
import { LogLines } from './log-lines.tsx';

/** Minimum time between renders, and the delay before a broken stream is opened again, in milliseconds. */
const drawMs = 100;
const reconnectMs = 3_000;

type MonitorQuery = NonNullable<RouteInput<typeof routes.agent.monitor>['query']>;

/** Streams an agent's own log from now on, and shows the lines that match `find`. It reconnects after a restart. */
export function AgentLog({
  query,
  find,
}: {
  readonly query: MonitorQuery;
  readonly find: string;
}): JSX.Element {
  const buffer = useRef(new LogBuffer()).current;
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const [error, setError] = useState<unknown>();
  const [attempt, setAttempt] = useState(0);
  const retry = (): void => setAttempt((count) => count + 1);
  const pattern = useMemo(() => parseSearchPattern(find), [find]);
  useMemo(() => buffer.setFilter({ ...noFilter, pattern, mode: 'with' }), [pattern]);
  useEffect(() => {
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const read = async (): Promise<void> => {
      const response = await client().open(routes.agent.monitor, {
        query: { ...query, plain: true },
        signal: abort.signal,
      });
      setError(undefined);
      let rest = '';
      for await (const chunk of response.textChunks()) {
        const lines = (rest + chunk).split('\n');
        rest = lines.pop() ?? '';
        for (const text of lines) buffer.add({ source: 0, text, at: undefined });
        timer ??= setTimeout(() => {
          timer = undefined;
          draw(undefined as never);
        }, drawMs);
      }
    };
    const again = (): void => void setTimeout(() => abort.signal.aborted || retry(), reconnectMs);
    read().then(again, (failure: unknown) => {
      if (abort.signal.aborted) return;
      setError(failure);
      // A node that is restarting is not found until it has reconnected.
      if (!(failure instanceof ApiError) || failure.status >= 500 || failure.status === 404) again();
    });
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [attempt]);
  return (
    <div class="logs">
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {buffer.shown.length > 0 ? (
        <LogLines
          label={strings.title}
          buffer={buffer}
          pattern={pattern}
          wrap
          times={undefined}
          nameOf={() => ''}
          target={undefined}
        />
      ) : (
        error === undefined && (
          <EmptyState title={buffer.length === 0 ? strings.empty : strings.noMatch}>
            {strings.emptyHint}
          </EmptyState>
        )
      )}
    </div>
  );
}
