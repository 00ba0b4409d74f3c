// SPDX-License-Identifier: MPL-2.0
// Tests whether a TCP port can be opened or reached, before a step that would be costly to undo.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Clock } from '../time/clock.ts';
import { splitHostPort } from './ip.ts';

/** Listens on a TCP port and closes it again. Returns the error, such as `EADDRINUSE`, or undefined if the port is free. */
export async function probeListenError(
  host: string,
  port: number,
): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer();
  try {
    await once(server.listen({ host, port, exclusive: true }), 'listening');
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  } finally {
    server.close();
  }
}

/** Whether a TCP port accepts a connection before the signal aborts. Nothing is sent. */
export async function acceptsConnections(host: string, port: number, signal: AbortSignal): Promise<boolean> {
  return (await dial(host, port, signal)) === 'open';
}

/** The errors of a connection attempt to which no machine responded. */
const noHost: ReadonlySet<string> = new Set([
  'ABORT_ERR',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ETIMEDOUT',
]);

/**
 * Returns false if nothing responds to a TCP connection attempt before the signal aborts. A running kernel accepts or
 * refuses it, however busy the process behind the port is. Nothing is sent.
 */
export async function isHostUp(host: string, port: number, signal: AbortSignal): Promise<boolean> {
  return (await dial(host, port, signal)) !== 'silent';
}

/** What came of a TCP connection attempt. `silent` includes a missing route. */
export type DialOutcome = 'open' | 'refused' | 'silent';

/** Maximum number of addresses that an agent tries for one request of a server. Further ones are ignored. */
const maxDials = 8;
/** Time in milliseconds after which such an address counts as silent. It allows for one lost packet. */
const dialWaitMs = 2_500;

/** Connects to each `host:port` and hangs up. */
export async function dialAll(addresses: readonly string[], clock: Clock): Promise<DialOutcome[]> {
  const late = new AbortController();
  const timer = clock.after(dialWaitMs, () => late.abort());
  const attempts = addresses.slice(0, maxDials).map((address) => {
    const { host, port } = splitHostPort(address) ?? {};
    return host && port ? dial(host, port, late.signal) : 'silent';
  });
  return await Promise.all(attempts).finally(() => timer.cancel());
}

async function dial(host: string, port: number, signal: AbortSignal): Promise<DialOutcome> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal });
    return 'open';
  } catch (error) {
    return noHost.has((error as NodeJS.ErrnoException).code ?? '') ? 'silent' : 'refused';
  } finally {
    socket.destroy();
  }
}
