// SPDX-License-Identifier: MPL-2.0
// Protection against DNS rebinding, in which a foreign page's name resolves to this machine and so shares the agent's
// origin. The Host header gives it away.

import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { AppError } from '#base';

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
