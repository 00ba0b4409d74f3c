// SPDX-License-Identifier: MPL-2.0
// The global search dialog for pages, names, IDs and node addresses.

import { type ApiClient, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Icon } from '../../design/index.ts';
import { frameTexts as texts } from '../../strings/frame.ts';
import { pageOf, to } from '../address.ts';
import type { PageEntry } from '../page.ts';
import { client } from '../session/session.ts';
import { type Find, findPages, inOrder, isId, isIpAddress, ofFuzzy, ofPrefix, type Place } from './finds.ts';

/** Delay between the last keystroke and the search request, in milliseconds. */
const restMs = 120;
/** Maximum number of results of each kind. */
const mostOfKind = 6;

interface Found {
  readonly text: string;
  readonly finds: readonly Find[];
  readonly cut: boolean;
}

/** The global search dialog, opened with Ctrl+K. */
export function Palette(props: {
  readonly pages: readonly PageEntry[];
  readonly onClose: () => void;
}): JSX.Element {
  const [text, setText] = useState('');
  const room = useRef<HTMLDialogElement>(null);
  const found = useFound(text.trim());
  const finds = inOrder([...findPages(props.pages, text.trim()), ...found.finds]).filter(isSomewhere);
  const isAnswered = found.text === text.trim();
  // If Enter is pressed before the response arrives, the first result opens when it does.
  const isWanted = useRef(false);
  const openFirst = (): void => {
    isWanted.current = !isAnswered && finds[0]?.kind !== 'pages';
    if (!isWanted.current) room.current?.querySelector('a')?.click();
  };
  useLayoutEffect(() => {
    if (isWanted.current && isAnswered) openFirst();
  }, [isAnswered]);
  // Open synchronously, so that keys typed right after Ctrl+K reach the field.
  useLayoutEffect(() => {
    room.current?.showModal();
  }, []);
  return (
    <dialog
      ref={room}
      class="palette"
      aria-label={texts.search}
      closedby="any"
      onClose={props.onClose}
      onKeyDown={(event) => room.current && walk(event, room.current, openFirst)}
    >
      <div class="palette-field">
        <Icon name="search" />
        <input
          type="text"
          aria-label={texts.searchHint}
          placeholder={texts.searchHint}
          value={text}
          spellcheck={false}
          autocomplete="off"
          onInput={(event) => {
            isWanted.current = false;
            setText(event.currentTarget.value);
          }}
        />
      </div>
      <Finds finds={finds} onClose={props.onClose} />
      <div role="status">
        {finds.length === 0 && isAnswered && text !== '' && (
          <p class="muted palette-note">{texts.searchNothing(text)}</p>
        )}
        {text === '' && <p class="muted palette-note">{texts.searchStart}</p>}
        {found.cut && <p class="muted palette-note">{texts.searchMore}</p>}
      </div>
    </dialog>
  );
}

type Placed = Find & { readonly place: Place };
const isSomewhere = (find: Find): find is Placed => find.place !== undefined;

/** Arrow keys move through the results, Enter in the field opens the first, and letters return to the field. */
function walk(event: KeyboardEvent, room: HTMLElement, openFirst: () => void): void {
  const links = [...room.querySelectorAll('a')];
  const field = room.querySelector('input');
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

function Finds(props: { readonly finds: readonly Placed[]; readonly onClose: () => void }): JSX.Element {
  return (
    <ul>
      {props.finds.map((find) => (
        <li key={`${find.kind} ${find.scope} ${find.title}`}>
          <a href={hrefOf(find.place)} onClick={() => setTimeout(props.onClose)}>
            <span class="find-title">{find.title}</span>
            <span class="muted find-scope">{find.scope}</span>
            <span class="muted">{texts.searchKinds[find.kind] ?? find.kind}</span>
          </a>
        </li>
      ))}
    </ul>
  );
}

function hrefOf(place: Place): string {
  switch (place.kind) {
    case 'page':
      return to(place.path);
    case 'job':
      return pageOf.job(place);
    case 'node':
      return pageOf.node(place.id);
    case 'alloc':
      return pageOf.allocation(place.id);
    case 'eval':
      return pageOf.evaluation(place.id);
    case 'deployment':
      return to('deployments', { id: place.id });
  }
}

function useFound(text: string): Found {
  const [found, setFound] = useState<Found>({ text: '', finds: [], cut: false });
  useEffect(() => {
    const gone = new AbortController();
    const timer = setTimeout(() => {
      void search(client(), text, gone.signal).then((each) => {
        if (!gone.signal.aborted) setFound({ text, ...each });
      });
    }, restMs);
    return () => {
      clearTimeout(timer);
      gone.abort();
    };
  }, [text]);
  return found;
}

/** Runs the prefix, fuzzy and address searches. A search that is denied yields no results. */
async function search(api: ApiClient, text: string, signal: AbortSignal): Promise<Omit<Found, 'text'>> {
  if (text.length < 2) return { finds: [], cut: false };
  const options = { namespace: '*' };
  const parts = await Promise.all([
    isId(text)
      ? api
          .value(routes.search.prefix, { body: { Prefix: text, Context: 'all' }, options, signal })
          .then(({ Matches, Truncations }) => ({
            finds: Object.entries(Matches ?? {}).flatMap(([kind, ids]) =>
              (ids ?? []).slice(0, mostOfKind).map((id) => ofPrefix(kind, id)),
            ),
            cut: Object.values(Truncations ?? {}).includes(true),
          }))
      : none,
    api.value(routes.search.fuzzy, { body: { Text: text, Context: 'all' }, options, signal }).then(
      ({ Matches, Truncations }) => ({
        finds: Object.entries(Matches ?? {}).flatMap(([kind, matches]) =>
          (matches ?? []).slice(0, mostOfKind).map((match) => ofFuzzy(kind, match)),
        ),
        cut: Object.values(Truncations ?? {}).includes(true),
      }),
      () => none,
    ),
    isIpAddress(text)
      ? api
          .value(routes.nodes.list, {
            options: { filter: `Address contains "${text.split(':')[0]}"` },
            signal,
          })
          .then(
            (nodes) => ({
              finds: (nodes ?? []).slice(0, mostOfKind).map(({ ID, Name, Address }) => ({
                kind: 'nodes',
                title: Name,
                scope: Address,
                place: { kind: 'node', id: ID } as const,
              })),
              cut: false,
            }),
            () => none,
          )
      : none,
  ]).catch(() => [none]);
  return { finds: parts.flatMap(({ finds }) => finds), cut: parts.some(({ cut }) => cut) };
}

const none: Omit<Found, 'text'> = { finds: [], cut: false };
