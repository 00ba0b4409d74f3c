// SPDX-License-Identifier: MPL-2.0
// Compares URLs that may refer to this machine by different names: `localhost`, `127.0.0.1`, its host name or
// addresses.

import { hostname, networkInterfaces } from 'node:os';

/** Returns this machine's names and addresses in URL host form. */
function ownHosts(): ReadonlySet<string> {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const hosts = addresses.map(({ address, family }) => (family === 'IPv6' ? `[${address}]` : address));
  return new Set(['localhost', hostname().toLowerCase(), ...hosts]);
}

/** Whether two URLs refer to the same protocol and port on this machine. */
export function isSameLocalEndpoint(
  a: string,
  b: string,
  own: () => ReadonlySet<string> = ownHosts,
): boolean {
  if (!URL.canParse(a) || !URL.canParse(b)) return false;
  const first = new URL(a);
  const second = new URL(b);
  if (first.protocol !== second.protocol || first.port !== second.port) return false;
  const hosts = own();
  return [first, second].every(({ hostname: host }) => hosts.has(host));
}

/** Whether a URL names a loopback address, which means a different machine wherever it is used. */
export const isLoopbackUrl = (url: string): boolean =>
  URL.canParse(url) && /^(127\.[\d.]+|\[::1\]|localhost)$/.test(new URL(url).hostname);

/** Whether a URL names this machine, by loopback or by one of its own names and addresses. */
export const isLocalUrl = (url: string): boolean =>
  isLoopbackUrl(url) || (URL.canParse(url) && ownHosts().has(new URL(url).hostname));
