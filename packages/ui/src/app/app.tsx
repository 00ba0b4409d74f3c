// SPDX-License-Identifier: MPL-2.0
// The root component: checks the session, then renders the page for the current URL inside the frame.

import type { ComponentType, JSX } from 'preact';
import { useEffect, useErrorBoundary, useMemo, useState } from 'preact/hooks';
import { Button, Dialog, Empty, LinkButton, Loading } from '../design/index.ts';
import { Live, LiveContext } from '../live/index.ts';
import { signInTexts, frameTexts as texts } from '../strings/frame.ts';
import { address, region, to, useAddress } from './address.ts';
import { FrameContext, useTitle } from './context.ts';
import { FrameView } from './frame.tsx';
import type { PageEntry, PageProps } from './page.ts';
import { ProblemNotice } from './problem.tsx';
import { findPage, type Match } from './router.ts';
import { client, signOut, type Who, watchEnd } from './session/session.ts';
import { SignInForm, SignInPage } from './session/sign-in.tsx';
import type { Entry } from './session/start.ts';

/** Root component: the sign-in page, or the frame with the current page. */
export function App({
  pages,
  entry,
}: {
  readonly pages: readonly PageEntry[];
  readonly entry: Entry;
}): JSX.Element {
  const [who, setWho] = useState(entry.who);
  const leave = async (): Promise<void> => {
    await signOut().catch(() => {});
    location.reload();
  };
  if (!who) return <SignInPage onDone={setWho} reason={entry.reason} />;
  return (
    <Inside
      key={`${who.kind} ${who.id}`}
      pages={pages}
      who={who}
      onWho={setWho}
      onLeave={() => void leave()}
    />
  );
}

function Inside(props: {
  readonly pages: readonly PageEntry[];
  readonly who: Who;
  readonly onWho: (who: Who) => void;
  readonly onLeave: () => void;
}): JSX.Element {
  const { pages, who } = props;
  const [asking, setAsking] = useState<'ended' | 'wanted'>();
  const { path, query } = useAddress();
  const live = useMemo(() => new Live({ client, who: () => `${who.id} ${region()}` }), [who.id]);
  useEffect(() => live.start(), [live]);
  useEffect(() => (who.kind === 'user' ? watchEnd(() => setAsking('ended')) : undefined), [who.kind]);
  const match = useMemo(() => findPage(pages, path), [pages, path]);
  return (
    <LiveContext.Provider value={live}>
      <FrameContext.Provider value={{ who, signIn: () => setAsking('wanted') }}>
        <FrameView
          pages={pages}
          current={match?.page}
          who={who}
          onSignIn={() => setAsking('wanted')}
          onSignOut={props.onLeave}
        >
          {match ? (
            <LoadedPage key={match.page.path} match={match} query={query} />
          ) : (
            <NotFound path={path} />
          )}
        </FrameView>
        {asking && (
          <Dialog title={texts.signIn} onClose={() => setAsking(undefined)}>
            <SignInForm
              reason={asking === 'ended' ? signInTexts.ended : undefined}
              onDone={(found) => {
                setAsking(undefined);
                // The same user stays on the page and keeps unsaved input.
                if (found.id === who.id) live.refresh();
                else props.onWho(found);
              }}
            />
          </Dialog>
        )}
      </FrameContext.Provider>
    </LiveContext.Provider>
  );
}

function LoadedPage({
  match,
  query,
}: {
  readonly match: Match<PageEntry>;
  readonly query: URLSearchParams;
}): JSX.Element {
  const { page, params } = match;
  const [Page, setPage] = useState<ComponentType<PageProps> | undefined>(() => loaded.get(page.path));
  const [failed, setFailed] = useState(false);
  const [error] = useErrorBoundary();
  useTitle(page.title);
  useEffect(() => {
    if (Page) return;
    page.load().then(
      ({ Page: found }) => {
        loaded.set(page.path, found);
        setPage(() => found);
      },
      () => setFailed(true),
    );
  }, [page, Page]);
  // The chunk no longer exists: the agent was upgraded while this page was open.
  if (failed)
    return (
      <Empty
        title={texts.newVersion}
        actions={
          <Button kind="main" onClick={() => location.reload()}>
            {texts.reload}
          </Button>
        }
      />
    );
  if (error)
    return (
      <>
        <h1>{texts.broken}</h1>
        <ProblemNotice error={error} again={() => location.reload()} whole />
      </>
    );
  return Page ? <Page params={params} query={query} /> : <Loading lines={6} />;
}

const loaded = new Map<string, ComponentType<PageProps>>();

/** Starts loading the current page's chunk, in parallel with the session request. */
export function loadAhead(pages: readonly PageEntry[]): void {
  const page = findPage(pages, address().path)?.page;
  page?.load().then(
    ({ Page }) => loaded.set(page.path, Page),
    // `LoadedPage` reports the failure when it renders.
    () => {},
  );
}

function NotFound({ path }: { readonly path: string }): JSX.Element {
  useTitle(texts.notFound);
  return (
    <>
      <h1 class="unseen">{texts.notFound}</h1>
      <Empty title={texts.notFound} actions={<LinkButton href={to('')}>{texts.home}</LinkButton>}>
        {texts.notFoundHint(`/${path}`)}
      </Empty>
    </>
  );
}
