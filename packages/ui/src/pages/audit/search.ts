// SPDX-License-Identifier: MPL-2.0
// Reads the pages of a search of the audit log.

import { type AuditEvent, type AuditPage, type RouteInput, routes } from '@serai/api';
import { useEffect, useState } from 'preact/hooks';
import { client } from '../../app/index.ts';

/** The filters of a search, as the server takes them. */
export type AuditQuery = NonNullable<RouteInput<typeof routes.audit.search>['query']>;

/** Number of events that the page shows at first, and adds on request. */
const shownEvents = 100;
/** Number of events in each request of an export. */
const exportedEvents = 5_000;
/** Delay between the last change of the filters and the request, in milliseconds. */
const debounceMs = 200;

/** The events that a search has found so far, newest first. */
export interface AuditSearch {
  /** Undefined until the first page has arrived. `NextToken` is that of the last page. */
  readonly found: AuditPage | undefined;
  readonly error: unknown;
  readonly isLoading: boolean;
  readonly loadOlder: () => void;
}

/** Searches the audit log whenever the filters change, and keeps going until it has a page of events or the end. */
export function useAuditSearch(query: AuditQuery): AuditSearch {
  const [state, setState] = useState<{
    query: AuditQuery;
    wanted: number;
    found?: AuditPage;
    error?: unknown;
  }>();
  const { wanted = shownEvents, found, error } = state?.query === query ? state : {};
  const events = found?.Calls ?? [];
  const isLoading = error === undefined && (!found || (found.NextToken !== '' && events.length < wanted));

  useEffect(() => {
    if (!isLoading) return;
    const abort = new AbortController();
    const options = { perPage: wanted - events.length, nextToken: found?.NextToken ?? '' };
    const load = (): Promise<void> =>
      client()
        .value(routes.audit.search, { query, options, signal: abort.signal })
        .then(
          (page) => ({ found: { ...page, Calls: [...events, ...(page.Calls ?? [])] } }),
          (failure: unknown) => ({ ...(found && { found }), error: failure }),
        )
        .then((result) => {
          if (!abort.signal.aborted) setState({ query, wanted, ...result });
        });
    const timer = setTimeout(() => void load(), found ? 0 : debounceMs);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [query, wanted, found, isLoading]);

  const loadOlder = (): void =>
    setState({ query, wanted: events.length + shownEvents, ...(found && { found }) });
  return { found, error, isLoading, loadOlder };
}

/** Downloads every event of a search as JSON Lines, oldest first. Returns whether the log has the whole period. */
export async function exportEvents(query: AuditQuery, onProgress: (count: number) => void): Promise<boolean> {
  const lines = (events: readonly AuditEvent[]): Blob =>
    new Blob(events.map((event) => `${JSON.stringify(event)}\n`));
  const parts: Blob[] = [];
  let count = 0;
  let isComplete = true;
  let nextToken = '';
  do {
    const options = { perPage: exportedEvents, reverse: true, nextToken };
    const page = await client().value(routes.audit.search, { query, options });
    parts.push(lines(page.Calls ?? []));
    count += page.Calls?.length ?? 0;
    onProgress(count);
    isComplete &&= !page.Coverage.Gaps?.length;
    nextToken = page.NextToken;
  } while (nextToken !== '');

  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts));
  link.download = isComplete ? 'audit.jsonl' : 'audit-incomplete.jsonl';
  link.click();
  URL.revokeObjectURL(link.href);
  return isComplete;
}
