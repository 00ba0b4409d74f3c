// SPDX-License-Identifier: MPL-2.0
// Lets a browser on this machine reach an agent that requires a client certificate. It relays connections from a loopback
// port over mutual TLS and adds no token, so every request still needs one, as on the agent's own web UI port.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type ConnectionOptions, connect } from 'node:tls';

/** Maximum number of concurrent connections through the web UI proxy of `serai ui`. Further ones are closed. */
const maxProxyConnections = 64;

/** A running proxy from a loopback port to an agent's HTTP API, for the web UI. */
export interface BrowserProxy {
  readonly url: string;
  close(): void;
}

/** Where a proxy for the web UI connects, and with which certificate. */
export interface BrowserProxyTarget {
  /** Called for each connection, so that it goes to a server that is reachable then. */
  readonly address: () => Promise<string>;
  /** Called for each connection, so that a renewed certificate is used. */
  readonly tls: () => Promise<ConnectionOptions>;
  readonly onError: (error: Error) => void;
}

/** Starts a proxy for the web UI on a free loopback port. */
export async function startBrowserProxy({
  address,
  tls,
  onError,
}: BrowserProxyTarget): Promise<BrowserProxy> {
  const sockets = new Set<Socket>();
  const relay = async (browser: Socket): Promise<void> => {
    const { hostname, port } = new URL(await address());
    const options = await tls();
    if (browser.destroyed) return;
    const agent = connect({ ...options, host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 443) });
    agent.on('error', (error) => {
      onError(error);
      browser.destroy();
    });
    browser.on('close', () => agent.destroy());
    agent.once('secureConnect', () => browser.pipe(agent).pipe(browser));
  };
  const server = createServer({ noDelay: true }, (browser) => {
    sockets.add(browser);
    browser.on('error', () => browser.destroy()).on('close', () => sockets.delete(browser));
    relay(browser).catch((error: Error) => {
      onError(error);
      browser.destroy();
    });
  });
  server.maxConnections = maxProxyConnections;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
