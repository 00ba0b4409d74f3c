// SPDX-License-Identifier: MPL-2.0
// Sign-in, sign-out and the current user. The session is an HttpOnly cookie, so scripts hold no secret.

import { ApiClient, ApiError, routes, uiHeader } from '@serai/api';
import { signInStrings as strings } from '../../strings/frame.ts';
import { apiRoot, region } from './address.ts';
import { clearPrefetched } from './early.ts';
import { fetchTransport } from './fetch-transport.ts';

/** The user of this browser. Kind `open` means ACLs are disabled; `nobody` means no session, so the anonymous policy applies. */
export interface CurrentUser {
  readonly kind: 'user' | 'open' | 'nobody';
  readonly name: string;
  /** The token's accessor ID, or '' without a token. */
  readonly id: string;
  readonly management: boolean;
  /** Token expiration in Unix milliseconds, or undefined if it never expires. */
  readonly expiresAt: number | undefined;
}

const nobody: CurrentUser = { kind: 'nobody', name: '', id: '', management: false, expiresAt: undefined };
const denials = new EventTarget();

/** The channel on which a tab tells the others that it has signed out. */
const signOutChannel = 'serai.sign-out';

/** Whether this tab's session has ended, and no sign-in has replaced it yet. */
let hasEnded = false;

const transport = fetchTransport(apiRoot, (status) => {
  if (status === 401 || status === 403) denials.dispatchEvent(new Event('refused'));
});

/**
 * Returns the web UI's HTTP API client, which targets the region selected in the URL and authenticates with the session
 * cookie.
 */
export function client(): ApiClient {
  const inRegion = region();
  const headers = { [uiHeader]: '1' };
  return new ApiClient({ headers, ...(inRegion === '' ? {} : { region: inRegion }) }, { transport });
}

/** Returns a client for the agent's own region, which holds the session whichever region the page shows. */
const sessionClient = (): ApiClient => client().with({ region: '' });

/** Fetches the user of the current session. @throws on a network or server error, or a rate limit */
export async function fetchCurrentUser(): Promise<CurrentUser> {
  try {
    const token = await sessionClient().value(routes.aclTokens.self, {});
    const ends = Date.parse(token.ExpirationTime ?? '');
    if (token.AccessorID === '' || token.AccessorID === 'anonymous') return nobody;
    hasEnded = false;
    return {
      kind: 'user',
      name: token.Name || token.AccessorID,
      id: token.AccessorID,
      management: token.Type === 'management',
      expiresAt: ends > 0 ? ends : undefined,
    };
  } catch (error) {
    if (!(error instanceof ApiError) || error.status >= 500 || error.status === 429) throw error;
    if (error.status === 400) return { ...nobody, kind: 'open', management: true };
    return nobody;
  }
}

async function createSession(credentials: {
  readonly SecretID?: string;
  readonly OneTimeSecretID?: string;
  readonly OIDC?: OidcCallback;
}): Promise<void> {
  clearPrefetched();
  await sessionClient().value(routes.sessions.create, {
    body: { SecretID: '', OneTimeSecretID: '', JWT: null, OIDC: null, ...credentials, Root: apiRoot },
  });
  // The browser drops the agent's secure cookie behind a proxy that serves plain HTTP.
  if (!isSecureContext && (await fetchCurrentUser()).kind === 'nobody') throw new Error(strings.needsHttps);
}

/**
 * Signs the web UI's user in by exchanging an ACL token's secret ID for a session cookie.
 * @throws ApiError if the agent rejects it
 */
export async function signIn(secret: string): Promise<CurrentUser> {
  await createSession({ SecretID: secret.trim() });
  return await fetchCurrentUser();
}

/** Ends the current browser session. */
export async function signOut(): Promise<void> {
  await sessionClient().value(routes.sessions.leave, {});
  // Other tabs may be hidden, or go on with anonymous access, and so get no denial.
  const channel = new BroadcastChannel(signOutChannel);
  channel.postMessage('');
  channel.close();
}

/** Calls `ended` when the session expires, but not for a mere permission error. Returns a function that stops watching. */
export function onSessionExpired(ended: () => void): () => void {
  let isAsking = false;
  let hasNewDenial = false;
  const look = async (): Promise<void> => {
    hasNewDenial = true;
    if (isAsking) return;
    isAsking = true;
    try {
      // A response can predate a denial that arrives meanwhile. The end is reported once.
      while (hasNewDenial && !hasEnded) {
        hasNewDenial = false;
        hasEnded = (await fetchCurrentUser()).kind === 'nobody';
        if (hasEnded) ended();
      }
    } catch {
      // No response: the next denied request checks again.
    } finally {
      isAsking = false;
    }
  };
  const onDenial = (): void => void look();
  denials.addEventListener('refused', onDenial);
  const channel = new BroadcastChannel(signOutChannel);
  channel.onmessage = onDenial;
  return () => {
    denials.removeEventListener('refused', onDenial);
    channel.close();
  };
}

/**
 * Completes a sign-in from the URL: a one-time token (`?ott=`) or an OIDC callback (`?code=`, `?error=`). The
 * parameters are removed from the URL and the history.
 * @throws Error with the reason if the sign-in fails
 */
export async function signInFromUrl(): Promise<void> {
  const address = new URL(location.href);
  const { searchParams } = address;
  const oneTime = searchParams.get('ott');
  const answer = { Code: searchParams.get('code') ?? '', State: searchParams.get('state') ?? '' };
  const providerError = searchParams.get('error_description') ?? searchParams.get('error') ?? '';
  if (oneTime !== null) {
    searchParams.delete('ott');
    history.replaceState(history.state, '', address);
    await createSession({ OneTimeSecretID: oneTime }).catch((cause: unknown) => {
      throw new Error(strings.linkUsed, { cause });
    });
  } else if (answer.State !== '' && (answer.Code !== '' || providerError !== ''))
    await completeOidcSignIn({ ...answer, Iss: searchParams.get('iss') ?? '' }, providerError);
}

interface OidcCallback {
  readonly AuthMethodName: string;
  readonly ClientNonce: string;
  readonly State: string;
  readonly Code: string;
  readonly RedirectURI: string;
  readonly Iss: string;
}

interface OidcRequest {
  readonly method: string;
  readonly nonce: string;
  /** The URL to return to after the sign-in. */
  readonly from: string;
}

/** Session storage key of the pending OIDC request of this tab. */
const oidcKey = 'serai.oidc';
/** The same redirect URI as Nomad's UI, so that existing provider and auth method allowlists keep working. */
const redirectUri = (): string => new URL('settings/tokens', new URL(`${apiRoot}/ui/`, location.origin)).href;

/** Starts an OIDC sign-in by redirecting to the identity provider of the auth method. */
export async function startOidcSignIn(method: string): Promise<void> {
  const nonce = Array.from(crypto.getRandomValues(new Uint8Array(20)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');
  const { AuthURL } = await sessionClient().value(routes.login.oidcAuthUrl, {
    body: { AuthMethodName: method, RedirectURI: redirectUri(), ClientNonce: nonce },
  });
  if (!/^https?:\/\//i.test(AuthURL)) throw new Error(AuthURL);
  const request: OidcRequest = { method, nonce, from: location.pathname + location.search };
  sessionStorage.setItem(oidcKey, JSON.stringify(request));
  location.assign(AuthURL);
}

/** Completes an OIDC sign-in. `providerError` is the error that the provider returned instead of a code. */
async function completeOidcSignIn(
  answer: Pick<OidcCallback, 'Code' | 'State' | 'Iss'>,
  providerError: string,
): Promise<void> {
  const kept = sessionStorage.getItem(oidcKey);
  sessionStorage.removeItem(oidcKey);
  const request = kept === null ? undefined : (JSON.parse(kept) as OidcRequest);
  history.replaceState(null, '', request?.from ?? `${apiRoot}/ui/`);
  if (!request) throw new Error(strings.notStartedHere);
  const { method, nonce } = request;
  try {
    if (providerError !== '') throw new Error(providerError);
    const OIDC = { ...answer, AuthMethodName: method, ClientNonce: nonce, RedirectURI: redirectUri() };
    await createSession({ OIDC });
  } catch (error) {
    const why = error instanceof ApiError ? error.text.trim() : String((error as Error).message);
    throw new Error(strings.providerFailed(method, why), { cause: error });
  }
}
