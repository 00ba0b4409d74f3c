// SPDX-License-Identifier: MPL-2.0
// Hooks for reading live data from the API.

import type { ResponseOf, Route, RouteInput } from '@serai/api';
import { createContext } from 'preact';
import { useContext, useEffect, useMemo, useReducer, useRef } from 'preact/hooks';
import type { LiveCache } from './live-cache.ts';
import type { QueryState } from './live-query.ts';
import type { StreamState } from './stream.ts';

/** Preact context that carries the web UI's cache of automatically refreshed API responses. */
export const LiveContext = createContext<LiveCache | undefined>(undefined);

/** Returns the web UI's cache of automatically refreshed API responses. Throws outside its provider. */
export function useLiveCache(): LiveCache {
  const live = useContext(LiveContext);
  if (!live) throw new Error('live queries require a LiveContext provider');
  return live;
}

/**
 * An automatically refreshed API response as a web UI component sees it: the latest value and error, and a function to
 * refetch it.
 */
export interface LiveResult<T> extends QueryState<T> {
  /** True while the previous page or filter of the same list is shown, until the new response arrives. */
  readonly old: boolean;
  readonly retry: () => void;
}

/**
 * Options of the `useLive` hook, which keeps an API response current: a polling interval, and the object whose events
 * trigger a refetch.
 */
export interface LiveOptions {
  /** Polling interval in milliseconds, for data that has no events, such as memory usage. It grows while the tab is idle. */
  readonly everyMs?: number;
  /** ID of the object that a list is limited to. Events about other objects are ignored. */
  readonly about?: string;
}

const nothing = { first: true } as const;

/**
 * Web UI hook that fetches an API route and refetches it within a second of a matching event stream event. Pauses while
 * the tab is hidden. Components with the same request share one fetch. Nothing is fetched while `input` is undefined.
 */
export function useLive<R extends Route>(
  route: R,
  input: RouteInput<R> | undefined,
  { everyMs, about }: LiveOptions = {},
): LiveResult<ResponseOf<R>> {
  const live = useLiveCache();
  const [, render] = useReducer((count: number) => count + 1, 0);
  const key = input === undefined ? '' : `${route.name} ${JSON.stringify(input)}`;
  const subject = `${route.name} ${JSON.stringify((input as { params?: unknown } | undefined)?.params)}`;
  const before = useRef<{ subject: string; reading: QueryState<ResponseOf<R>> } | undefined>(undefined);
  const followed = useMemo(
    () =>
      input === undefined
        ? undefined
        : live.follow(key, { route, input, everyMs, about }, render as () => void),
    [live, key, everyMs, about],
  );
  useEffect(() => followed?.leave, [followed]);
  const reading = followed?.state() ?? nothing;
  const retry = (): void => followed?.retry();
  const last = before.current;
  if (reading.first && last?.subject === subject && last.reading.value !== undefined)
    return { ...last.reading, old: true, retry };
  if (!reading.first) before.current = { subject, reading };
  return { ...reading, old: false, retry };
}

/** Returns the event stream's connection state and re-renders when it changes. */
export function useStreamState(): StreamState {
  const live = useLiveCache();
  const [, render] = useReducer((count: number) => count + 1, 0);
  useEffect(() => live.watch(render as () => void), [live]);
  return live.state;
}
