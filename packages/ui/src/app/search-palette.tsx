// SPDX-License-Identifier: MPL-2.0
// The global search dialog for pages, names, IDs and node addresses.

import { type ApiClient, ApiError, type HostVolumeStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Icon } from '../design/index.ts';
import { frameStrings as strings } from '../strings/frame.ts';
import { linkTo, to } from './location.ts';
import type { PageEntry } from './page.ts';
import {
  findPages,
  fromFuzzyMatch,
  fromPrefixMatch,
  looksLikeId,
  looksLikeIpAddress,
  type SearchResult,
  type SearchTarget,
  sortResults,
} from './search-results.ts';
import { client } from './session/session.ts';

/** Delay between the last keystroke and the search request, in milliseconds. */
const debounceMs = 120;
/** Maximum number of results of each kind. */
const maxPerKind = 6;

interface Found {
  readonly text: string;
  readonly results: readonly SearchResult[];
  readonly cut: boolean;
  readonly failed?: boolean;
}

/** The global search dialog, opened with Ctrl+K. */
export function SearchPalette(props: {
  readonly pages: readonly PageEntry[];
  readonly onClose: () => void;
}): JSX.Element {
  const [text, setText] = useState('');
  const container = useRef<HTMLDialogElement>(null);
  const found = useFound(text.trim());
  const results = sortResults([...findPages(props.pages, text.trim()), ...found.results]).filter(isSomewhere);
  const isAnswered = found.text === text.trim();
  // If Enter is pressed before the response arrives, the first result opens when it does.
  const isWanted = useRef(false);
  const openFirst = (): void => {
    isWanted.current = !isAnswered && results[0]?.kind !== 'pages';
    if (!isWanted.current) container.current?.querySelector('a')?.click();
  };
  useLayoutEffect(() => {
    if (isWanted.current && isAnswered) openFirst();
  }, [isAnswered]);
  // Open synchronously, so that keys typed right after Ctrl+K reach the field.
  useLayoutEffect(() => {
    container.current?.showModal();
  }, []);
  return (
    <dialog
      ref={container}
      class="palette"
      aria-label={strings.search}
      closedby="any"
      onClose={props.onClose}
      onKeyDown={(event) => container.current && walk(event, container.current, openFirst)}
    >
      <div class="palette-field">
        <Icon name="search" />
        <input
          type="text"
          aria-label={strings.searchHint}
          placeholder={strings.searchHint}
          value={text}
          spellcheck={false}
          autocomplete="off"
          onInput={(event) => {
            isWanted.current = false;
            setText(event.currentTarget.value);
          }}
        />
      </div>
      <SearchResults results={results} onClose={props.onClose} />
      <div role="status">
        {results.length === 0 && isAnswered && text !== '' && (
          <p class="muted palette-note">{strings.noResults(text)}</p>
        )}
        {text === '' && <p class="muted palette-note">{strings.searchStart}</p>}
        {found.failed && <p class="muted palette-note">{strings.searchFailed}</p>}
        {found.cut && <p class="muted palette-note">{strings.moreResults}</p>}
      </div>
    </dialog>
  );
}

type LinkedResult = SearchResult & { readonly target: SearchTarget };
const isSomewhere = (result: SearchResult): result is LinkedResult => result.target !== undefined;

/** Arrow keys move through the results, Enter in the field opens the first, and letters return to the field. */
function walk(event: KeyboardEvent, container: HTMLElement, openFirst: () => void): void {
  const links = [...container.querySelectorAll('a')];
  const field = container.querySelector('input');
  const at = links.indexOf(event.target as HTMLAnchorElement);
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step !== undefined) {
    event.preventDefault();
    (at + step < 0 ? field : links[Math.min(at + step, links.length - 1)])?.focus();
  } else if (event.key === 'Enter' && at < 0) {
    event.preventDefault();
    openFirst();
  } else if (event.key.length === 1 && at >= 0 && !event.ctrlKey && !event.metaKey) field?.focus();
}

function SearchResults(props: {
  readonly results: readonly LinkedResult[];
  readonly onClose: () => void;
}): JSX.Element {
  return (
    <ul>
      {props.results.map((result, at) => (
        <li key={`${result.kind} ${result.scope} ${result.title} ${at}`}>
          <a href={hrefOf(result.target)} onClick={() => setTimeout(props.onClose)}>
            <span class="find-title">{result.title}</span>
            <span class="muted find-scope">{result.scope}</span>
            <span class="muted">{strings.searchKinds[result.kind] ?? result.kind}</span>
          </a>
        </li>
      ))}
    </ul>
  );
}

function hrefOf(target: SearchTarget): string {
  switch (target.kind) {
    case 'page':
      return to(target.path, target.query);
    case 'job':
      return linkTo.job(target);
    case 'node':
      return linkTo.node(target.id);
    case 'alloc':
      return linkTo.allocation(target.id);
    case 'eval':
      return linkTo.evaluation(target.id);
    case 'deployment':
      return to('deployments', { id: target.id });
  }
}

function useFound(text: string): Found {
  const [found, setFound] = useState<Found>({ text: '', results: [], cut: false });
  useEffect(() => {
    const abort = new AbortController();
    const timer = setTimeout(() => {
      void search(client(), text, abort.signal).then((each) => {
        if (!abort.signal.aborted) setFound({ text, ...each });
      });
    }, debounceMs);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [text]);
  return found;
}

/** Runs the prefix, fuzzy and address searches. A search that is denied yields no results. */
async function search(api: ApiClient, text: string, signal: AbortSignal): Promise<Omit<Found, 'text'>> {
  if (text.length < 2) return { results: [], cut: false };
  const options = { namespace: '*' };
  const parts = await Promise.all([
    looksLikeId(text)
      ? api
          .value(routes.search.prefix, { body: { Prefix: text, Context: 'all' }, options, signal })
          .then(({ Matches, Truncations }) => ({
            results: Object.entries(Matches ?? {}).flatMap(([kind, ids]) =>
              (ids ?? []).slice(0, maxPerKind).map((id) => fromPrefixMatch(kind, id)),
            ),
            cut: isCut(Matches, Truncations),
          }))
      : none,
    api.value(routes.search.fuzzy, { body: { Text: text, Context: 'all' }, options, signal }).then(
      ({ Matches, Truncations }) => ({
        results: Object.entries(Matches ?? {}).flatMap(([kind, matches]) =>
          (matches ?? []).slice(0, maxPerKind).map((match) => fromFuzzyMatch(kind, match)),
        ),
        cut: isCut(Matches, Truncations),
      }),
      skipped,
    ),
    ...['host', 'csi'].map((type) => findVolumes(api, { type, text, signal }).catch(skipped)),
    looksLikeIpAddress(text)
      ? api
          .value(routes.nodes.list, {
            options: { filter: `HTTPAddr contains "${text.split(':')[0]}"` },
            signal,
          })
          .then(
            (nodes) => ({
              results: (nodes ?? []).slice(0, maxPerKind).map(({ ID, Name, Address }) => ({
                kind: 'nodes',
                title: Name,
                scope: Address,
                target: { kind: 'node', id: ID } as const,
              })),
              cut: (nodes ?? []).length > maxPerKind,
            }),
            skipped,
          )
      : none,
  ]).catch((error: unknown) => [skipped(error)]);
  return {
    results: parts.flatMap(({ results }) => results),
    cut: parts.some(({ cut }) => cut),
    failed: parts.some((part) => 'failed' in part && part.failed === true),
  };
}

/** Whether the server or the palette has left out matches. */
const isCut = (
  matches: Readonly<Record<string, readonly unknown[] | null>> | null,
  truncations: Readonly<Record<string, boolean>> | null,
): boolean =>
  Object.values(truncations ?? {}).includes(true) ||
  Object.values(matches ?? {}).some((found) => (found ?? []).length > maxPerKind);

const none: Omit<Found, 'text'> = { results: [], cut: false };

const skipped = (error: unknown): Omit<Found, 'text'> => ({
  ...none,
  failed: !(error instanceof ApiError && error.status === 403),
});

/** The search API does not cover volumes, so their lists are searched instead. */
async function findVolumes(
  api: ApiClient,
  { type, text, signal }: { readonly type: string; readonly text: string; readonly signal: AbortSignal },
): Promise<Omit<Found, 'text'>> {
  const all = await api.value(routes.volumes.list, { query: { type }, options: { namespace: '*' }, signal });
  const found = ((all ?? []) as readonly Pick<HostVolumeStub, 'ID' | 'Name' | 'Namespace'>[]).filter(
    ({ ID, Name }) => Name.toLowerCase().includes(text.toLowerCase()) || ID.startsWith(text),
  );
  return {
    results: found.slice(0, maxPerKind).map(({ ID, Name, Namespace }) => ({
      kind: 'volumes',
      title: Name || ID,
      scope: Namespace,
      target: { kind: 'page', path: `storage/volumes/${type}/${encodeURIComponent(ID)}@${Namespace}` },
    })),
    cut: found.length > maxPerKind,
  };
}
