// SPDX-License-Identifier: MPL-2.0
// The etcd peer port. Servers on the same machine each need their own.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { AppError } from '#base';

/** Checks that the etcd peer port in `https://ip:port` is free. @throws AppError `conflict` if it is in use */
export async function checkPeerPort(listenUrl: string): Promise<void> {
  const { hostname, port } = new URL(listenUrl);
  const server = createServer();
  try {
    server.listen({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port), exclusive: true });
    await once(server, 'listening');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === 'EADDRINUSE' ? 'is taken' : `cannot be opened (${message})`;
    throw new AppError(
      'conflict',
      `port ${port} of ${hostname}, for etcd on the other servers, ${reason}: ${peerPortAdvice}`,
    );
  } finally {
    server.close();
  }
}

/** Advice for the error when two servers on one machine use the same etcd peer port. */
export const peerPortAdvice =
  'give each server on a machine its own, as server { state { peer_port = 4651 } }';
