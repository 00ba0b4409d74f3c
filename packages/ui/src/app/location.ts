// SPDX-License-Identifier: MPL-2.0
// Builds and parses all URLs of the UI.

import { useEffect, useState } from 'preact/hooks';
import { apiRoot, region, rootPath } from './session/address.ts';

export { region };

/** URL query parameters. Empty and undefined values are omitted. */
export type UrlQuery = Readonly<Record<string, string | undefined>>;

/** Builds a link to a UI page, such as `to('jobs', { status: 'running' })`. Encode IDs with `encodePathSegment`. */
export function to(path: string, query: UrlQuery = {}): string {
  return rootPath + path + queryText({ region: region(), ...query });
}

/** Encodes an ID for use in a URL path. Slashes are kept, because proxies decode `%2F` anyway. */
export const encodePathSegment = (id: string): string => id.split('/').map(encodeURIComponent).join('/');

function queryText(query: UrlQuery): string {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined && value !== '');
  const text = new URLSearchParams(pairs as [string, string][]).toString();
  return text === '' ? '' : `?${text}`;
}

/** Builds the URL of an API route that the browser opens or downloads directly, using its session cookie. */
export const apiUrl = (path: string, query: UrlQuery = {}): string =>
  apiRoot + path + queryText({ region: region(), ...query });

/** Builds the WebSocket URL of an API route. */
export function apiSocketUrl(path: string, query: UrlQuery = {}): string {
  const url = new URL(apiUrl(path, query), location.href);
  url.protocol = url.protocol === 'https:' ? 'wss:' : 'ws:';
  return url.href;
}

/** Builds links to the detail page of an object, such as a job or a node. */
export const linkTo = {
  job: (
    job: { readonly ID: string; readonly Namespace?: string | undefined },
    view = '',
    query?: UrlQuery,
  ): string =>
    to(
      `jobs/${encodePathSegment(job.ID)}@${job.Namespace || 'default'}${view === '' ? '' : `/${view}`}`,
      query,
    ),
  allocation: (id: string, view = '', query?: UrlQuery): string =>
    to(`allocations/${encodePathSegment(id)}${view === '' ? '' : `/${view}`}`, query),
  node: (id: string, view = '', query?: UrlQuery): string =>
    to(`clients/${encodePathSegment(id)}${view === '' ? '' : `/${view}`}`, query),
  /** `namespace` is '' for a service that is registered outside jobs. */
  service: (name: string, namespace: string): string =>
    to('services', namespace === '' ? { name, source: 'catalog' } : { name, namespace }),
  volume: (type: string, { ID, Namespace }: { readonly ID: string; readonly Namespace: string }): string =>
    to(`storage/volumes/${type}/${encodePathSegment(ID)}@${Namespace}`),
  app: (
    { ID, Namespace }: { readonly ID: string; readonly Namespace: string },
    view = '',
    query?: UrlQuery,
  ): string => to(`apps/${encodePathSegment(ID)}@${Namespace}${view === '' ? '' : `/${view}`}`, query),
  operation: ({ ID, Namespace }: { readonly ID: string; readonly Namespace: string }): string =>
    to(`operations/${encodePathSegment(ID)}`, { namespace: Namespace }),
  /** The lines that a task wrote before it crashed. */
  lastLines: (
    { ID, Namespace }: { readonly ID: string; readonly Namespace: string },
    { Alloc, Task, Until }: Readonly<Record<'Alloc' | 'Task' | 'Until', string>>,
  ): string =>
    to('logs/search', { job: ID, namespace: Namespace, alloc: Alloc.slice(0, 8), task: Task, until: Until }),
  evaluation: (id: string): string => to('evaluations', { id }),
} as const;

/** The browser's location, relative to the UI's base path. */
export interface UiLocation {
  /** URL-encoded path, such as `jobs/web@default`. */
  readonly path: string;
  readonly query: URLSearchParams;
}

const moved = new EventTarget();

/** Returns the browser's location, relative to the UI's base path. */
export function currentLocation(): UiLocation {
  const { pathname, search } = location;
  const path = pathname.startsWith(rootPath) ? pathname.slice(rootPath.length) : '';
  return { path: path.replace(/\/$/, ''), query: new URLSearchParams(search) };
}

/** Returns the current location and re-renders on navigation. */
export function useLocation(): UiLocation {
  const [now, set] = useState(currentLocation);
  useEffect(() => {
    const look = (): void => set(currentLocation());
    moved.addEventListener('move', look);
    // Navigation may have happened before the listener was added.
    if (currentLocation().path !== now.path) look();
    return () => moved.removeEventListener('move', look);
  }, []);
  return now;
}

/** The page that asks before it is left, if any. */
let guard: { readonly question: string; readonly url: URL } | undefined;

/** Whether the page's work may be interrupted. Asks the user if `guardLeaving` is in effect. */
export const confirmLeaving = (): boolean => guard === undefined || confirm(guard.question);

const mayOpen = (href: string): boolean =>
  new URL(href, location.href).pathname === guard?.url.pathname || confirmLeaving();

/** Asks `question` before any navigation to another page, including Back and Forward. Returns a cleanup function. */
export function guardLeaving(question: string): () => void {
  guard = { question, url: new URL(location.href) };
  return () => {
    guard = undefined;
  };
}

/** Navigates without a page load. With `replace`, no history entry is added. */
export function navigate(href: string, { replace = false, state = null as unknown } = {}): void {
  if (!mayOpen(href)) return;
  if (replace) history.replaceState(state, '', href);
  else {
    history.pushState(state, '', href);
    // Scroll to the top, as a regular page load would.
    scrollTo(0, 0);
  }
  moved.dispatchEvent(new Event('move'));
}

/** Updates query parameters of the current URL. '' or undefined removes a parameter. */
export function setQuery(
  changes: UrlQuery,
  options: { readonly replace?: boolean; readonly state?: unknown } = {},
): void {
  const query = new URLSearchParams(location.search);
  for (const [name, value] of Object.entries(changes)) {
    if (value === undefined || value === '') query.delete(name);
    else query.set(name, value);
  }
  const text = query.toString();
  navigate(location.pathname + (text === '' ? '' : `?${text}`), { replace: true, ...options });
}

/** Handles Back, Forward and clicks on links within the UI without a page load. */
export function interceptLinks(): void {
  addEventListener('popstate', () => {
    // Back and Forward can't be canceled, so they are undone.
    if (mayOpen(location.href)) moved.dispatchEvent(new Event('move'));
    else history.pushState(null, '', guard?.url);
  });
  document.addEventListener('click', (event) => {
    if (event.defaultPrevented || event.button !== 0) return;
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    const link = (event.target as Element | null)?.closest?.('a');
    if (link?.target !== '' || link.hasAttribute('download')) return;
    if (link.origin !== location.origin || !link.pathname.startsWith(rootPath)) return;
    event.preventDefault();
    if (link.href !== location.href) navigate(link.href);
  });
}
