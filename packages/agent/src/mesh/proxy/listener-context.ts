// SPDX-License-Identifier: MPL-2.0
// What the mesh proxy's kinds of listener share.

import { type Server, Socket } from 'node:net';
import { AppError, type Clock } from '#base';
import type { MeshProxyConfig } from './config.ts';
import type { ConnectionTable } from './connections.ts';

/** Timeout in milliseconds for the mesh proxy's connection to a local application. Then the caller tries another instance. */
const localConnectTimeoutMs = 5_000;

/**
 * What the service mesh proxy shares with each of its listeners: the clock, the connection table, the current
 * configuration and a way to open allocations' sockets.
 */
export interface ListenerContext {
  readonly clock: Clock;
  readonly connections: ConnectionTable;
  /** Returns the current configuration. */
  readonly config: () => MeshProxyConfig;
  /** Returns the descriptor of a granted socket. */
  readonly openSocket: (name: string) => number;
}

/** The server for one port of the service mesh proxy, before it listens, with a callback for configuration changes. */
export interface ListenerServer {
  readonly server: Server;
  /** Called after each change of the configuration. */
  readonly update?: () => void;
}

/**
 * Connects the mesh proxy to an application inside its allocation's network namespace, through the named socket that
 * the agent provides.
 */
export function connectLocal({ openSocket, clock }: ListenerContext, name: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = new Socket({ fd: openSocket(name), readable: true, writable: true, allowHalfOpen: true });
    const timer = clock.after(localConnectTimeoutMs, () =>
      socket.destroy(new AppError('timeout', 'connection timed out')),
    );
    socket
      .setNoDelay(true)
      .on('error', reject)
      .once('close', () => timer.cancel());
    // The keeper's connect does not block. An empty write completes when it has succeeded.
    socket.write(Buffer.alloc(0), (error) => {
      timer.cancel();
      if (error) reject(error);
      else resolve(socket);
    });
  });
}
