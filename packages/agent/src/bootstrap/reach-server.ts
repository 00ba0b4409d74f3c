// SPDX-License-Identifier: MPL-2.0
// The path to a server to join: this machine's address on it, and early advice if it can't be reached.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, isIPv6 } from 'node:net';
import { type Clock, splitHostPort } from '#base';

/** Time in milliseconds after which a connection attempt counts as unanswered. */
const connectTimeoutMs = 5_000;

/** Returns advice if no connection to `host:port` can be made. The agent keeps trying for minutes before it reports that. */
export async function unansweredServerAdvice(server: string, clock: Clock): Promise<string | undefined> {
  const { host = '', port = 0 } = splitHostPort(server) ?? {};
  const socket = connect({ host, port });
  const late = new AbortController();
  const timer = clock.after(connectTimeoutMs, () => late.abort());
  const connected = await once(socket, 'connect', { signal: late.signal }).catch(() => undefined);
  timer.cancel();
  socket.destroy();
  if (connected) return undefined;
  return `${server} does not respond. Check that a server runs at that address. If it has a firewall, "sudo serai up" there prints the rule to add. Still trying...`;
}

/** Returns the address from which this machine connects to `host:port`, or '' if it has no route. It sends nothing. */
export async function localAddressTowards(server: string): Promise<string> {
  const { host = '', port = 0 } = splitHostPort(server) ?? {};
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  try {
    socket.connect(port, host);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return '';
  } finally {
    socket.close();
  }
}
