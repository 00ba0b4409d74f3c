// SPDX-License-Identifier: MPL-2.0
// The sign-in form: a CLI command, OIDC providers, or a token's secret ID.

import { type ACLAuthMethodStub, ApiError, routes } from '@serai/api';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button, CopyButton, Field, Notice } from '../design/index.ts';
import { frameStrings, signInStrings as strings } from '../strings/frame.ts';
import { useTitle } from './context.ts';
import { EnvironmentLabel } from './environment-label.tsx';
import { problemMessage } from './problem.tsx';
import { type CurrentUser, client, signIn, startOidcSignIn } from './session/session.ts';

const command = 'serai ui -authenticate';

interface SignInProps {
  readonly onDone: (user: CurrentUser) => void;
  /** Why a sign-in is required. */
  readonly reason?: string | undefined;
}

/** Form to sign in with a CLI command, an OIDC provider or a token's secret ID. */
export function SignInForm({ onDone, reason }: SignInProps): JSX.Element {
  const [secret, setSecret] = useState('');
  const [failure, setFailure] = useState('');
  const [busy, setBusy] = useState(false);
  const enter = async (event: Event): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    try {
      onDone(await signIn(secret));
    } catch (error) {
      const isWrong = error instanceof ApiError && (error.status === 403 || error.status === 401);
      setFailure(isWrong ? strings.invalidSecret : problemMessage(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <div class="sign-in">
      {reason !== undefined && reason !== '' && <Notice tone="warn" title={reason} />}
      <p>{strings.byCommand}</p>
      <p class="command">
        <code>{command}</code>
        <CopyButton text={command} />
      </p>
      {/* The reason changes when the agent responds again, and the list may have failed to load before. */}
      <Providers key={reason} />
      <p class="or">
        <span>{strings.or}</span>
      </p>
      <form onSubmit={(event) => void enter(event)}>
        <Field
          label={strings.byToken}
          type="password"
          value={secret}
          onChange={setSecret}
          error={failure === '' ? undefined : failure}
          required
        />
        <Button type="submit" kind="main" busy={busy}>
          {strings.submit}
        </Button>
      </form>
    </div>
  );
}

/** One sign-in button for each OIDC auth method of the region. */
function Providers(): JSX.Element | null {
  const [methods, setMethods] = useState<readonly ACLAuthMethodStub[]>([]);
  const [failure, setFailure] = useState('');
  const [asked, setAsked] = useState('');
  const start = async (method: string): Promise<void> => {
    setFailure('');
    setAsked(method);
    await startOidcSignIn(method).catch((error) =>
      setFailure(strings.providerFailed(method, problemMessage(error))),
    );
    setAsked('');
  };
  useEffect(() => {
    client()
      .value(routes.aclAuthMethods.list, {})
      .then(
        (found) => setMethods((found ?? []).filter(({ Type }) => Type === 'OIDC')),
        () => {},
      );
  }, []);
  if (methods.length === 0) return null;
  return (
    <>
      <p class="or">
        <span>{strings.or}</span>
      </p>
      {methods.map(({ Name, Default }) => (
        <Button
          key={Name}
          kind={Default ? 'main' : 'plain'}
          busy={asked === Name}
          onClick={() => void start(Name)}
        >
          {strings.with(Name)}
        </Button>
      ))}
      {failure !== '' && <Notice tone="bad" title={failure} />}
    </>
  );
}

/** Full-page sign-in form, shown when a session has ended, or anonymous users can't read anything. */
export function SignInPage({
  children,
  ...props
}: SignInProps & { readonly children?: ComponentChildren }): JSX.Element {
  useTitle(frameStrings.signIn);
  return (
    <main class="sign-in-page">
      <div class="card">
        <h1>{strings.title}</h1>
        <EnvironmentLabel />
        {children}
        <SignInForm {...props} />
      </div>
    </main>
  );
}
