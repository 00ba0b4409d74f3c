// SPDX-License-Identifier: MPL-2.0
// A real OpenID provider on loopback, with one user who is always logged in, and a simulated browser for it.

import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  request,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';

/** The parts of the library that are used here. It has no type declarations. */
interface Provider {
  callback(): RequestListener;
  interactionFinished(request: IncomingMessage, response: ServerResponse, result: object): Promise<void>;
  readonly Grant: new (of: object) => { addOIDCScope(scope: string): void; save(): Promise<string> };
}
interface GrantContext {
  readonly oidc: {
    readonly provider: Provider;
    readonly client: { readonly clientId: string };
    readonly session: { readonly accountId: string };
  };
}

export const client = { id: 'serai', secret: 'a-client-secret-of-enough-length' };

/** Starts the provider and returns its issuer. */
export async function startProvider(
  t: TestContext,
  options: {
    readonly redirectUri: string;
    readonly claims: Readonly<Record<string, unknown>>;
    /** Like Google, it takes Basic credentials literally instead of percent-decoding them. */
    readonly isLikeGoogle?: boolean;
    /** Read for each request: whether logins are refused, and the path prefix that gets no response, or ''. */
    readonly faults?: { readonly refuses: boolean; readonly hangsAt: string };
  },
): Promise<string> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const library = (await import('oidc-provider' as string)) as {
    readonly default: new (issuer: string, configuration: object) => Provider;
  };
  const provider = new library.default(issuer, {
    clients: [
      {
        client_id: client.id,
        client_secret: client.secret,
        token_endpoint_auth_method: options.isLikeGoogle ? 'client_secret_post' : 'client_secret_basic',
        redirect_uris: [options.redirectUri],
        // The library allows native applications a redirect URI without TLS, and requires web applications not to use
        // loopback.
        application_type: options.redirectUri.startsWith('http://127.0.0.1:') ? 'native' : 'web',
      },
    ],
    claims: { openid: ['sub', ...Object.keys(options.claims)] },
    pkce: { required: () => true },
    cookies: { keys: ['test'] },
    features: { devInteractions: { enabled: false } },
    interactions: { url: (_: unknown, { uid }: { readonly uid: string }) => `/interaction/${uid}` },
    findAccount: (_: unknown, accountId: string) => ({
      accountId,
      claims: () => ({ sub: accountId, ...options.claims }),
    }),
    loadExistingGrant: async ({ oidc }: GrantContext) => {
      const grant = new oidc.provider.Grant({
        clientId: oidc.client.clientId,
        accountId: oidc.session.accountId,
      });
      grant.addOIDCScope('openid');
      await grant.save();
      return grant;
    },
  });
  const serve = provider.callback();
  server.on('request', (incoming: IncomingMessage, response: ServerResponse) => {
    const { refuses, hangsAt } = options.faults ?? {};
    if (hangsAt && incoming.url?.startsWith(hangsAt)) return;
    const result = refuses
      ? { error: 'access_denied', error_description: 'Your account is disabled' }
      : { login: { accountId: 'anna' }, consent: {} };
    const basic = /^Basic (.+)/.exec(incoming.headers.authorization ?? '')?.[1];
    if (options.isLikeGoogle && basic && atob(basic) !== `${client.id}:${client.secret}`)
      response.writeHead(401, { 'content-type': 'application/json' }).end('{"error":"invalid_client"}');
    else if (!incoming.url?.startsWith('/interaction/')) serve(incoming, response);
    else void provider.interactionFinished(incoming, response, result);
  });
  return issuer;
}

/** Follows redirects with cookies, as a browser does, and returns the last page. It doesn't request a URL below `stopAt`. */
export async function browse(
  start: string,
  stopAt?: string,
): Promise<{ readonly url: string; readonly text: string }> {
  const cookies = new Map<string, string>();
  let url = start;
  for (let hops = 0; hops < 10; hops++) {
    const { location, text } = await get(url, cookies);
    if (location === undefined) return { url, text };
    url = new URL(location, url).href;
    if (stopAt && url.startsWith(stopAt)) return { url, text: '' };
  }
  throw new Error(`redirected for ever, last to ${url}`);
}

function get(
  url: string,
  cookies: Map<string, string>,
): Promise<{ location: string | undefined; text: string }> {
  const cookie = [...cookies].map((pair) => pair.join('=')).join('; ');
  return new Promise((resolve, reject) => {
    const asked = request(url, { headers: { cookie, accept: 'text/html' }, agent: false }, (response) => {
      for (const line of response.headers['set-cookie'] ?? []) {
        const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
        if (value === '') cookies.delete(name);
        else cookies.set(name, value);
      }
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
      });
      response.on('end', () => resolve({ location: response.headers.location, text }));
    });
    asked.on('error', reject);
    asked.end();
  });
}
