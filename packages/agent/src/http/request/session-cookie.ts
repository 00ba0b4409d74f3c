// SPDX-License-Identifier: MPL-2.0
// The session cookie of the web UI. It is honored only in requests from the UI's own pages, because a browser sends it
// with requests that any page triggers.

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { isSessionSecret, uiHeader } from '@serai/api';
import type { SessionChange } from '../response/outcome.ts';
import { isOwnOrigin } from './origin.ts';

/** The API below one path: pages and files of the UI need no cookie. */
const apiPath = '/v1';
/** Includes the port in the name, since cookies ignore ports and agents on one host would sign each other out. */
function nameOf({ host = '' }: IncomingHttpHeaders, isSecure: boolean): string {
  const port = /:(\d{1,5})$/.exec(host)?.[1] ?? '';
  return `${isSecure ? '__Secure-' : ''}serai-session${port === '' ? '' : `-${port}`}`;
}

/** Trusts X-Forwarded-Proto from a TLS-terminating proxy. A client that fakes it only affects its own cookie. */
function isSecure(request: IncomingMessage): boolean {
  return 'encrypted' in request.socket || request.headers['x-forwarded-proto'] === 'https';
}

/** Returns the secret of the web UI session from an HTTP request's cookie, or '' if there is none. */
export function readSession(headers: IncomingHttpHeaders): string {
  const { cookie = '' } = headers;
  if (cookie === '') return '';
  const names = [nameOf(headers, true), nameOf(headers, false)];
  for (const pair of cookie.split(';')) {
    const [name = '', value = ''] = pair.trim().split('=', 2);
    if (names.includes(name) && isSessionSecret(value)) return isOwnPage(headers) ? value : '';
  }
  return '';
}

/**
 * Whether a request comes from a same-origin page. Browsers omit `Sec-Fetch-Site` over plain HTTP to other hosts. It
 * then takes an Origin, sent with WebSockets and writes, or a custom header that only a same-origin page can set.
 */
function isOwnPage(headers: IncomingHttpHeaders): boolean {
  const { origin = '', 'sec-fetch-site': site } = headers;
  if (site !== undefined && site !== 'same-origin') return false;
  if (origin !== '') return isOwnOrigin(headers);
  return site === 'same-origin' || headers[uiHeader] !== undefined;
}

/** Builds the `Set-Cookie` header value that starts or ends a web UI session. */
export function sessionCookie(request: IncomingMessage, change: SessionChange): string {
  const secure = isSecure(request);
  return [
    `${nameOf(request.headers, secure)}=${change.secret}`,
    `Path=${change.root}${apiPath}`,
    `Max-Age=${change.seconds}`,
    'HttpOnly',
    'SameSite=Strict',
    ...(secure ? ['Secure'] : []),
  ].join('; ');
}
