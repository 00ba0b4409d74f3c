// SPDX-License-Identifier: MPL-2.0
// The application frame around every page: navigation, search, settings and toasts.

import { routes } from '@serai/api';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { Icon, Notice, Select, StatusIcon, Time, Toasts, type Tone, useNow } from '../design/index.ts';
import { useLive, useStreamState } from '../live/index.ts';
import { frameStrings as strings } from '../strings/frame.ts';
import { EnvironmentLabel } from './environment-label.tsx';
import { focusAdjacentRow, type Shortcuts, useFocusAfterNavigation, useShortcuts } from './keyboard.ts';
import { navigate, region, to, useLocation } from './location.ts';
import { Navigation } from './navigation.tsx';
import type { PageEntry } from './page.ts';
import { usePermissions } from './permissions.ts';
import { SearchPalette } from './search-palette.tsx';
import type { CurrentUser } from './session/session.ts';
import { SettingsDialog } from './settings.tsx';
import { ShortcutsDialog } from './shortcuts-dialog.tsx';

interface FrameProps {
  readonly pages: readonly PageEntry[];
  readonly current: PageEntry | undefined;
  readonly user: CurrentUser;
  readonly onSignIn: () => void;
  readonly onSignOut: () => void;
  readonly children: ComponentChildren;
}

type Open = 'search' | 'keys' | 'settings' | undefined;

/** The web UI's outer layout, which renders the navigation, search, settings and toasts around the current page. */
export function AppFrame(props: FrameProps): JSX.Element {
  const { current, children } = props;
  const pages = useUsablePages(props.pages);
  const [open, setOpen] = useState<Open>();
  const [menu, setMenu] = useState(false);
  const { path } = useLocation();
  useEffect(() => setMenu(false), [path]);
  useFocusAfterNavigation(path);
  useShortcuts(useMemo(() => shortcutsOf(pages, setOpen), [pages]));
  const close = (): void => setOpen(undefined);
  return (
    <div class={menu ? 'frame menu-open' : 'frame'}>
      <a class="skip" href="#content">
        {strings.skip}
      </a>
      <header class="top-bar">
        <button type="button" aria-label={strings.menu} aria-expanded={menu} onClick={() => setMenu(!menu)}>
          <Icon name={menu ? 'close' : 'menu'} />
        </button>
        <Brand />
        <button type="button" aria-label={strings.search} onClick={() => setOpen('search')}>
          <Icon name="search" />
        </button>
      </header>
      <aside class="side">
        <Brand />
        <button type="button" class="search-button" onClick={() => setOpen('search')}>
          <Icon name="search" />
          <span>{strings.search}</span>
          <kbd>Ctrl K</kbd>
        </button>
        <Regions />
        <Navigation pages={pages} current={current} />
        <Person {...props} onSettings={() => setOpen('settings')} />
      </aside>
      <main id="content" tabIndex={-1}>
        <Connection />
        {children}
      </main>
      {open === 'search' && <SearchPalette pages={pages} onClose={close} />}
      {open === 'keys' && <ShortcutsDialog pages={pages} onClose={close} />}
      {open === 'settings' && <SettingsDialog onClose={close} onKeys={() => setOpen('keys')} />}
      <Toasts path={path} />
    </div>
  );
}

/** Returns the pages that the navigation, the search and the shortcuts offer to this user. */
function useUsablePages(all: readonly PageEntry[]): readonly PageEntry[] {
  const { deniedReason } = usePermissions([...new Set(all.flatMap(({ menu }) => menu?.needs ?? []))]);
  const usable = all.filter(({ menu }) => menu?.needs?.some((action) => !deniedReason(action)) ?? true);
  return useMemo(() => usable, [usable.map(({ path }) => path).join()]);
}

function shortcutsOf(pages: readonly PageEntry[], open: (what: Open) => void): Shortcuts {
  const goes = pages.flatMap(({ path, menu }) =>
    menu?.key === undefined ? [] : [[`g ${menu.key}`, () => navigate(to(path))] as const],
  );
  const search = (): void => open('search');
  return {
    ...Object.fromEntries(goes),
    'ctrl+k': search,
    '/': search,
    '?': () => open('keys'),
    j: () => focusAdjacentRow(1),
    k: () => focusAdjacentRow(-1),
  };
}

function Brand(): JSX.Element {
  return (
    <a class="brand" href={to('')}>
      <svg width="20" height="20" viewBox="0 0 20 20" aria-hidden="true">
        <path d="M2 18V9a8 8 0 0 1 16 0v9h-4.5V9.5a3.5 3.5 0 0 0-7 0V18Z" />
      </svg>
      <strong>{strings.product}</strong>
      <EnvironmentLabel />
    </a>
  );
}

/** Region selector. Switching regions reloads the page, because each region is a separate cluster. */
function Regions(): JSX.Element | null {
  const { value } = useLive(routes.status.regions, {});
  const names = value ?? [];
  if (names.length < 2) return null;
  const choose = (name: string): void => {
    const address = new URL(location.href);
    address.searchParams.set('region', name);
    location.assign(address);
  };
  const options = names.map((name) => ({ value: name, text: name }));
  const current = region() === '' ? [{ value: '', text: strings.thisRegion }] : [];
  return (
    <Select
      label={strings.region}
      bare
      value={region()}
      options={[...current, ...options]}
      onChange={choose}
    />
  );
}

/** The token's expiration is shown once it is this close, in milliseconds. */
const soonMs = 3_600_000;

function Person(props: FrameProps & { readonly onSettings: () => void }): JSX.Element {
  const { user, onSignIn, onSignOut } = props;
  const name =
    user.kind === 'user' ? user.name : user.kind === 'open' ? strings.aclsDisabled : strings.anonymous;
  return (
    <div class="person">
      <Liveness />
      <div class="person-line">
        <Icon name="user" />
        <span class="person-name" title={name}>
          {user.kind === 'user' ? <a href={to('access-control/sessions')}>{name}</a> : name}
        </span>
        <button
          type="button"
          aria-label={strings.settings}
          title={strings.settings}
          onClick={props.onSettings}
        >
          <Icon name="settings" />
        </button>
      </div>
      {user.expiresAt !== undefined && <TokenExpiry at={user.expiresAt} />}
      {user.kind === 'user' && (
        <button type="button" class="text-button" onClick={onSignOut}>
          {strings.signOut}
        </button>
      )}
      {user.kind === 'nobody' && (
        <button type="button" class="text-button" onClick={onSignIn}>
          {strings.signIn}
        </button>
      )}
    </div>
  );
}

function TokenExpiry({ at }: { readonly at: number }): JSX.Element | null {
  const leftMs = at - useNow();
  if (leftMs >= soonMs) return null;
  return (
    <span>
      {leftMs > 0 ? strings.tokenExpires : strings.tokenExpired} <Time at={at} />
    </span>
  );
}

const tones = { open: 'good', connecting: 'busy', polling: 'good', hidden: 'off' } as const satisfies Record<
  string,
  Tone
>;

function Liveness(): JSX.Element {
  const state = useStreamState();
  const label = {
    open: strings.live.on,
    connecting: strings.live.connecting,
    polling: strings.live.polling,
    hidden: strings.live.hidden,
  }[state];
  return (
    <span class="liveness" role="status">
      <StatusIcon tone={tones[state]} />
      {label}
    </span>
  );
}

/** Delay before a lost connection is reported, in milliseconds. An agent restart takes less. */
const lostMs = 8000;

function Connection(): JSX.Element | null {
  const isCut = useStreamState() === 'connecting';
  const [lost, setLost] = useState(false);
  useEffect(() => {
    if (!isCut) return;
    const timer = setTimeout(() => setLost(true), lostMs);
    return () => {
      clearTimeout(timer);
      setLost(false);
    };
  }, [isCut]);
  return lost ? <Notice tone="warn" title={strings.disconnected} /> : null;
}
