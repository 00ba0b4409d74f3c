// SPDX-License-Identifier: MPL-2.0
// The root component: checks the session, then renders the page for the current URL inside the frame.

import { routes } from '@serai/api';
import type { ComponentType, JSX } from 'preact';
import { useEffect, useErrorBoundary, useMemo, useState } from 'preact/hooks';
import {
  Button,
  CopyButton,
  Dialog,
  EmptyState,
  LinkButton,
  Loading,
  Notice,
  RefetchContext,
  showToast,
} from '../design/index.ts';
import { LiveCache, LiveContext } from '../live/index.ts';
import { signInStrings, frameStrings as strings } from '../strings/frame.ts';
import { FrameContext, useTitle } from './context.ts';
import { discardDrafts, draftDocuments, hasDrafts } from './drafts.ts';
import { AppFrame } from './frame.tsx';
import { type InitialSession, loadInitialSession } from './initial-session.ts';
import { currentLocation, region, to, useLocation } from './location.ts';
import type { PageEntry, PageProps } from './page.ts';
import { ProblemNotice, problemMessage } from './problem.tsx';
import { findPage, type RouteMatch } from './router.ts';
import { type CurrentUser, client, fetchCurrentUser, onSessionExpired, signOut } from './session/session.ts';
import { SignInForm, SignInPage } from './sign-in.tsx';

/** Delay before the session is requested again from an agent that did not respond, in milliseconds. */
const retryMs = 2_000;

/** Returns the session and its setter. While the agent doesn't say who the user is, it asks again. */
function useSession(entry: InitialSession): [InitialSession, (user: CurrentUser) => void] {
  const [session, setSession] = useState(entry);
  useEffect(() => {
    if (!session.isUnknown) return undefined;
    const timer = setTimeout(async () => {
      const next = await loadInitialSession();
      setSession((latest) => (latest.isUnknown ? next : latest));
    }, retryMs);
    return () => clearTimeout(timer);
  }, [session]);
  return [session, (user) => setSession({ user, reason: '' })];
}

/** The web UI's root component: the sign-in page, or the navigation layout with the current page. */
export function App({
  pages,
  entry,
}: {
  readonly pages: readonly PageEntry[];
  readonly entry: InitialSession;
}): JSX.Element {
  const [{ user, reason }, setUser] = useSession(entry);
  const [hasEnded, setHasEnded] = useState(false);
  useEffect(
    () => (user?.kind === 'user' ? onSessionExpired(() => setHasEnded(true)) : undefined),
    [user?.kind],
  );
  const leave = async (): Promise<void> => {
    try {
      await signOut();
    } catch (error) {
      return showToast('bad', strings.signOutFailed(problemMessage(error)));
    }
    discardDrafts();
    location.reload();
  };
  const changeUser = (next: CurrentUser): void => {
    // Drafts belong to the token that typed them and may hold values that only it can read. Token names are not unique.
    if (user?.kind === 'user' && next.id !== user.id) discardDrafts();
    setUser(next);
    setHasEnded(false);
  };
  if (!user) return <SignInPage onDone={setUser} reason={reason} />;
  // Removing the page also removes the secrets that it shows, and ends its requests.
  if (hasEnded) return <SessionEndedPage onDone={changeUser} />;
  return (
    <SignedInApp
      key={`${user.kind} ${user.id}`}
      pages={pages}
      user={user}
      onUserChange={changeUser}
      onLeave={() => void leave()}
    />
  );
}

function SignedInApp(props: {
  readonly pages: readonly PageEntry[];
  readonly user: CurrentUser;
  readonly onUserChange: (user: CurrentUser) => void;
  readonly onLeave: () => void;
}): JSX.Element {
  const { pages, user } = props;
  const [asking, setAsking] = useState(false);
  const { path, query } = useLocation();
  const live = useMemo(
    () =>
      new LiveCache({ client, sessionKey: () => `${user.id} ${region()}`, isManagement: user.management }),
    [user.id],
  );
  useEffect(() => live.start(), [live]);
  const match = useMemo(() => findPage(pages, path), [pages, path]);
  return (
    <LiveContext.Provider value={live}>
      <FrameContext.Provider value={{ user, signIn: () => setAsking(true) }}>
        <AppFrame
          pages={pages}
          current={match?.page}
          user={user}
          onSignIn={() => setAsking(true)}
          onSignOut={props.onLeave}
        >
          {match ? (
            <RefetchContext.Provider value={live.refetched}>
              <LoadedPage key={match.page.path} match={match} query={query} />
            </RefetchContext.Provider>
          ) : (
            <NotFound path={path} />
          )}
        </AppFrame>
        {asking && (
          <SignInDialog
            onClose={() => setAsking(false)}
            onDone={(found) => {
              setAsking(false);
              if (found.id === user.id) live.refresh();
              else props.onUserChange(found);
            }}
          />
        )}
      </FrameContext.Provider>
    </LiveContext.Provider>
  );
}

type OnSignIn = (user: CurrentUser) => void;

/** Picks up a sign-in in another tab when this one gets the focus. */
function useSignInElsewhere(onDone: OnSignIn): void {
  useEffect(() => {
    const look = (): void => {
      fetchCurrentUser().then(
        (found) => found.kind === 'user' && onDone(found),
        () => {},
      );
    };
    addEventListener('focus', look);
    return () => removeEventListener('focus', look);
  }, [onDone]);
}

/** The sign-in form over the current page. */
function SignInDialog({
  onClose,
  onDone,
}: {
  readonly onClose: () => void;
  readonly onDone: OnSignIn;
}): JSX.Element {
  useSignInElsewhere(onDone);
  return (
    <Dialog title={strings.signIn} onClose={onClose}>
      <SignInForm onDone={onDone} />
    </Dialog>
  );
}

function SessionEndedPage({ onDone }: { readonly onDone: OnSignIn }): JSX.Element {
  useSignInElsewhere(onDone);
  const documents = draftDocuments();
  const copy = documents !== '' && <CopyButton text={documents} label={signInStrings.copyUnsaved} />;
  return (
    <SignInPage onDone={onDone} reason={signInStrings.expired}>
      {hasDrafts() && (
        <Notice tone="warn" title={signInStrings.unsaved} actions={copy}>
          {signInStrings.unsavedHint}
        </Notice>
      )}
    </SignInPage>
  );
}

function LoadedPage({
  match,
  query,
}: {
  readonly match: RouteMatch<PageEntry>;
  readonly query: URLSearchParams;
}): JSX.Element {
  const { page, params } = match;
  const [Page, setPage] = useState<ComponentType<PageProps> | undefined>(() => loaded.get(page.path));
  const [failed, setFailed] = useState<'updated' | 'offline'>();
  const [error] = useErrorBoundary();
  useTitle(page.title);
  useEffect(() => {
    if (Page) return;
    page.load().then(
      ({ Page: found }) => {
        loaded.set(page.path, found);
        setPage(() => found);
      },
      // If the agent responds, it was upgraded while this page was open, or the download was interrupted.
      () =>
        client()
          .value(routes.status.regions, {})
          .then(
            () => (mayReload() ? location.reload() : setFailed('updated')),
            () => setFailed('offline'),
          ),
    );
  }, [page, Page]);
  if (failed)
    return (
      <EmptyState
        title={failed === 'updated' ? strings.newVersion : strings.offline}
        actions={
          <Button kind="main" onClick={() => location.reload()}>
            {strings.reload}
          </Button>
        }
      >
        {failed === 'offline' ? strings.offlineHint : undefined}
      </EmptyState>
    );
  if (error)
    return (
      <>
        <h1>{strings.loadFailed}</h1>
        <ProblemNotice error={error} retry={() => location.reload()} whole />
      </>
    );
  return Page ? <Page params={params} query={query} /> : <Loading lines={6} />;
}

/** Whether a reload would lose no input and start no loop. Browsers don't retry a failed import without one. */
function mayReload(): boolean {
  const [navigation] = performance.getEntriesByType('navigation');
  return !hasDrafts() && navigation !== undefined && new URL(navigation.name).pathname !== location.pathname;
}

const loaded = new Map<string, ComponentType<PageProps>>();

/** Starts loading the JavaScript of the web UI page that the URL names, in parallel with the session request. */
export function preloadPage(pages: readonly PageEntry[]): void {
  const page = findPage(pages, currentLocation().path)?.page;
  page?.load().then(
    ({ Page }) => loaded.set(page.path, Page),
    // `LoadedPage` reports the failure when it renders.
    () => {},
  );
}

function NotFound({ path }: { readonly path: string }): JSX.Element {
  useTitle(strings.notFound);
  return (
    <>
      <h1 class="unseen">{strings.notFound}</h1>
      <EmptyState title={strings.notFound} actions={<LinkButton href={to('')}>{strings.home}</LinkButton>}>
        {strings.notFoundHint(`/${path}`)}
      </EmptyState>
    </>
  );
}
