// SPDX-License-Identifier: MPL-2.0
// Access rules of the browser port, which requires no client certificate and so requires a token instead. A caller
// without one gets only the UI's files, the login routes, signed webhooks and the public keys of workload identities, not even what the
// anonymous policy allows.

import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { AppError } from '#base';

/** The login routes, which authenticate the caller themselves. The ACL bootstrap is not among them. */
const loginRoutes: ReadonlySet<string> = new Set([
  'acl-tokens.exchange',
  'acl-sessions.create',
  'acl-auth-methods.list',
  'login.jwt',
  'login.oidc-auth-url',
  'login.oidc-complete-auth',
]);

/** Routes for Vault, Consul and cloud providers, which verify workload identities and have no client certificate. */
const publicKeys: ReadonlySet<string> = new Set(['well-known.keys', 'well-known.discovery']);

/**
 * Denies an ACL bootstrap request on HTTP ports that ask for no client certificate, such as the browser port. The
 * bootstrap may need no token, so there anyone could win the race for it, also during a reset. A management token has
 * nothing to win.
 * @throws AppError `denied`
 */
export function denyBootstrap(route: { readonly name: string }): void {
  if (route.name !== 'acl-tokens.bootstrap') return;
  throw new AppError(
    'denied',
    "Permission denied: ACLs can be bootstrapped only on the agent's HTTP API port",
  );
}

/**
 * Denies an HTTP request without an ACL token on the browser port, which requires no client certificate. Login,
 * webhook and public key routes are exempt.
 * @throws AppError `denied`
 */
export function requireToken(token: string, route: { readonly name: string }): void {
  if (token !== '' || loginRoutes.has(route.name) || publicKeys.has(route.name)) return;
  // A forge proves the secret of the source's webhook instead.
  if (route.name === 'git-source.hook') return;
  throw new AppError(
    'denied',
    'Permission denied: this port requires a token; sign in with "serai ui -authenticate"',
  );
}

// Protection against DNS rebinding, in which a foreign page's name resolves to this machine and so shares the agent's
// origin. The Host header gives it away.

/**
 * Rejects a browser request unless its Host is an IP address, localhost, or the agent's own or advertised name. Other
 * clients are not checked, since no web page acts through them. Over TLS, the certificate gives the same protection.
 */
export function checkHost(headers: IncomingHttpHeaders, names: readonly string[]): void {
  if (!isBrowser(headers)) return;
  const name = hostName(headers.host ?? '');
  if (name === 'localhost' || name.endsWith('.localhost') || isIP(name) !== 0) return;
  if (names.some((known) => known.toLowerCase() === name)) return;
  throw new AppError(
    'denied',
    `this agent is not known as ${JSON.stringify(name.slice(0, 100))}: use its address, or set advertise.http to that name`,
  );
}

/**
 * Detects browsers by headers that a page can't all suppress. Over plain HTTP, Firefox lets a page set User-Agent, and a
 * same-origin GET has neither Origin nor Sec-Fetch-Mode. A page can change Accept-Language, but not remove it.
 */
function isBrowser(headers: IncomingHttpHeaders): boolean {
  return (
    headers.origin !== undefined ||
    headers['sec-fetch-mode'] !== undefined ||
    headers['accept-language'] !== undefined ||
    /^(Mozilla|Opera)\//.test(headers['user-agent'] ?? '')
  );
}

/** `nomad.example:4646` → `nomad.example`, `[::1]:4646` → `::1` */
function hostName(host: string): string {
  const bracketed = /^\[([^\]]*)\]/.exec(host);
  const name = bracketed ? (bracketed[1] ?? '') : host.replace(/:\d*$/, '');
  return name.toLowerCase().replace(/\.$/, '');
}
