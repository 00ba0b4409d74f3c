// SPDX-License-Identifier: MPL-2.0
// The OpenID Connect authorization code flow with PKCE. Servers store nothing between its two steps: the `state`
// parameter carries the login, encrypted with the root key, so any server can complete it.

import type { ACLAuthMethod, ACLAuthMethodConfig } from '@serai/api';
import type {
  AuthorizationServer,
  allowInsecureRequests,
  Client,
  ClientAuth,
  customFetch,
} from 'oauth4webapi';
import { AppError, type Clock, must, OutboundError, type Random } from '#base';
import type { Sealer } from '#secrets';
import { secretHash } from '#state';
import type { Claims } from './claims.ts';
import { type FetchInit, providerFetch } from './provider-fetch.ts';

/** Time allowed to complete an OIDC login at the provider, in milliseconds. */
const oidcLoginTimeoutMs = 600_000;
/** Length of the nonce and the PKCE verifier, in bytes. */
const nonceBytes = 32;
/** Minimum length of a client nonce, in characters. */
const minClientNonceLength = 16;

const purpose = 'OIDC login';

/** Services that the OIDC login flow needs. */
interface OidcDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly sealer: Sealer;
}

/** A login in progress, as encrypted into the `state` parameter. */
interface PendingLogin {
  readonly method: string;
  readonly redirectUri: string;
  /** Hash of the client nonce. */
  readonly client: string;
  readonly nonce: string;
  readonly verifier: string;
  readonly expiresMs: number;
}

/** Request options for oauth4webapi. `providerFetch` decides which URLs may use plain HTTP. */
interface Requests {
  readonly [customFetch]: (url: string, init: FetchInit) => Promise<Response>;
  readonly [allowInsecureRequests]: true;
}

async function requestOptions(config: ACLAuthMethodConfig, clock: Clock): Promise<Requests> {
  const oauth = await import('oauth4webapi');
  const send = providerFetch(config.DiscoveryCaPem ?? [], clock);
  return { [oauth.customFetch]: send, [oauth.allowInsecureRequests]: true };
}

/** Fetches an OIDC provider's discovery document. */
export async function discoverOidcProvider(
  config: ACLAuthMethodConfig,
  { clock }: { readonly clock: Clock },
): Promise<AuthorizationServer> {
  const { discoveryRequest, processDiscoveryResponse } = await import('oauth4webapi');
  const issuer = new URL(config.OIDCDiscoveryURL);
  const answer = await discoveryRequest(issuer, await requestOptions(config, clock));
  return await processDiscoveryResponse(issuer, answer).catch((error: unknown) => {
    const message = `the discovery document of ${issuer.href} can't be used: ${AppError.from(error).message}`;
    throw new AppError('unavailable', message, { context: { isProviderFailure: true } });
  });
}

/** The client's parameters for starting an OIDC login. */
interface OidcLoginStart {
  readonly redirectUri: string;
  readonly clientNonce: string;
}

/** Returns an auth method's configuration. @throws AppError `invalid` if it was stored without one */
export function requireAuthMethodConfig({ Name, Config }: ACLAuthMethod): ACLAuthMethodConfig {
  if (Config) return Config;
  throw new AppError(
    'invalid',
    `auth method ${JSON.stringify(Name)} has no Config: add one before logging in`,
  );
}

/** Starts an OIDC login and returns the provider's authorization URL for the browser. */
export async function oidcAuthUrl(
  method: ACLAuthMethod,
  { redirectUri, clientNonce }: OidcLoginStart,
  dependencies: OidcDependencies,
): Promise<string> {
  const config = requireAuthMethodConfig(method);
  if (!(config.AllowedRedirectURIs ?? []).includes(redirectUri)) {
    throw new AppError('invalid', `unauthorized redirect URI: ${redirectUri}`);
  }
  if (clientNonce.length < minClientNonceLength) {
    throw new AppError('invalid', `the client nonce must have at least ${minClientNonceLength} characters`);
  }
  const { clock, random, sealer } = dependencies;
  const provider = await discoverOidcProvider(config, dependencies);
  if (provider.authorization_endpoint === undefined) {
    throw new AppError('unavailable', `${config.OIDCDiscoveryURL} names no authorization endpoint`);
  }
  const secret = (): string => Buffer.from(random.bytes(nonceBytes)).toString('base64url');
  const begun: PendingLogin = {
    method: method.Name,
    redirectUri,
    client: secretHash(clientNonce),
    nonce: secret(),
    verifier: secret(),
    expiresMs: clock.nowMs() + oidcLoginTimeoutMs,
  };
  const { calculatePKCECodeChallenge } = await import('oauth4webapi');
  const url = new URL(provider.authorization_endpoint);
  const scopes = new Set(['openid', ...(config.OIDCScopes ?? [])]);
  for (const [name, value] of Object.entries({
    client_id: config.OIDCClientID,
    response_type: 'code',
    redirect_uri: redirectUri,
    scope: [...scopes].join(' '),
    state: sealer.seal(JSON.stringify(begun), purpose),
    nonce: begun.nonce,
    code_challenge: await calculatePKCECodeChallenge(begun.verifier),
    code_challenge_method: 'S256',
  }))
    url.searchParams.set(name, value);
  return url.href;
}

/** The parameters of the provider's redirect that completes an OIDC login. */
export interface OidcCallback extends OidcLoginStart {
  readonly state: string;
  readonly code: string;
  /** Empty if the client doesn't forward `iss`. */
  readonly issuer: string;
}

/** Exchanges an OIDC authorization code and returns the user's verified claims. `clientSecret` is plaintext. */
export async function oidcClaims(
  method: ACLAuthMethod,
  back: OidcCallback & { readonly clientSecret: string },
  dependencies: OidcDependencies,
): Promise<Claims> {
  const config = requireAuthMethodConfig(method);
  const begun = openState(method, back, dependencies);
  const oauth = await import('oauth4webapi');
  const options = await requestOptions(config, dependencies.clock);
  const found = await discoverOidcProvider(config, dependencies);
  const provider = back.issuer === '' ? withoutIssuerParameter(found) : found;
  const client: Client = {
    client_id: config.OIDCClientID,
    [oauth.clockTolerance]: Math.max(0, config.ClockSkewLeeway || 60e9) / 1e9,
    [oauth.clockSkew]: 0,
  };
  const parameters = new URLSearchParams({ code: back.code, state: back.state });
  if (back.issuer !== '') parameters.set('iss', back.issuer);
  const callback = oauth.validateAuthResponse(provider, client, parameters, back.state);
  const answer = await redeemCode(authentications(oauth, provider, back.clientSecret), (how) =>
    oauth.authorizationCodeGrantRequest(
      provider,
      client,
      how,
      callback,
      back.redirectUri,
      begun.verifier,
      options,
    ),
  );
  const tokens = await oauth.processAuthorizationCodeResponse(provider, client, answer, {
    expectedNonce: begun.nonce,
    requireIdToken: true,
  });
  await oauth.validateApplicationLevelSignature(provider, answer, options);
  const identity = must(oauth.getValidatedIdTokenClaims(tokens), 'ID token');
  checkAudience(identity.aud, config);
  await checkAlgorithm(tokens.id_token ?? '', config);
  if (config.OIDCDisableUserInfo || provider.userinfo_endpoint === undefined) return identity;
  const asked = await oauth.userInfoRequest(provider, client, tokens.access_token, options);
  const more = await oauth.processUserInfoResponse(provider, client, identity.sub, asked);
  // The signed ID token decides the issuer and subject.
  return { ...identity, ...more, iss: identity.iss, sub: identity.sub };
}

function openState(
  method: ACLAuthMethod,
  back: OidcCallback,
  { sealer, clock }: OidcDependencies,
): PendingLogin {
  let begun: PendingLogin;
  try {
    begun = JSON.parse(sealer.open(back.state, purpose)) as PendingLogin;
  } catch {
    throw new Error('the state parameter was not issued by this cluster');
  }
  if (begun.expiresMs <= clock.nowMs()) throw new Error('the login timed out: log in again');
  const same =
    begun.method === method.Name &&
    begun.redirectUri === back.redirectUri &&
    begun.client === secretHash(back.clientNonce);
  if (!same) throw new Error('the login was started by a different client');
  return begun;
}

/** Makes `iss` optional, since not all clients forward it. The state already identifies the provider. */
function withoutIssuerParameter(provider: AuthorizationServer): AuthorizationServer {
  return { ...provider, authorization_response_iss_parameter_supported: false };
}

/**
 * Returns the ways to send the client's secret, in the order in which they are tried. A provider's list doesn't tell which
 * one works: Google offers both, but rejects Basic credentials that are percent-encoded as RFC 6749 demands.
 */
function authentications(
  oauth: typeof import('oauth4webapi'),
  provider: AuthorizationServer,
  secret: string,
): readonly ClientAuth[] {
  if (secret === '') return [oauth.None()];
  const methods = provider.token_endpoint_auth_methods_supported ?? ['client_secret_basic'];
  const inBody = oauth.ClientSecretPost(secret);
  return methods.includes('client_secret_basic') ? [oauth.ClientSecretBasic(secret), inBody] : [inBody];
}

/** Whether a token endpoint's error response names one of these OAuth errors. */
const hasOAuthError = ({ response }: OutboundError, ...errors: readonly string[]): boolean =>
  errors.some((error) => response?.body.includes(error));

/** Sends the token request. A provider that rejects the client has not used up the code, so it can be sent again. */
async function redeemCode(
  ways: readonly ClientAuth[],
  request: (how: ClientAuth) => Promise<Response>,
): Promise<Response> {
  const rejections: OutboundError[] = [];
  for (const how of ways) {
    try {
      return await request(how);
    } catch (error) {
      if (!(error instanceof OutboundError) || ![400, 401, 403].includes(error.httpStatus)) throw error;
      rejections.unshift(error);
      if (hasOAuthError(error, 'invalid_grant')) break;
    }
  }
  // Unless every way was rejected for the client's credentials, the user's code may be at fault.
  const other = rejections.find((each) => !hasOAuthError(each, 'invalid_client', 'unauthorized_client'));
  const { message } = must(other ?? rejections[0], 'rejection');
  throw new AppError('unauthenticated', message, { context: { isProviderFailure: !other } });
}

function checkAudience(aud: string | readonly string[], config: ACLAuthMethodConfig): void {
  const bound = config.BoundAudiences ?? [];
  const audiences = typeof aud === 'string' ? [aud] : aud;
  if (bound.length > 0 && !bound.some((each) => audiences.includes(each))) {
    throw new Error('its audience ("aud") is not allowed');
  }
}

async function checkAlgorithm(token: string, { SigningAlgs: allowed }: ACLAuthMethodConfig): Promise<void> {
  const { decodeProtectedHeader } = await import('jose');
  const { alg = '' } = decodeProtectedHeader(token);
  if ((allowed ?? []).length > 0 && !allowed?.includes(alg)) {
    throw new Error(`its algorithm ${JSON.stringify(alg)} is not allowed`);
  }
}
