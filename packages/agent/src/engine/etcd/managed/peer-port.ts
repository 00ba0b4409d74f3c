// SPDX-License-Identifier: MPL-2.0
// The etcd peer port. Servers on the same machine each need their own.

import { AppError, probeListenError } from '#base';

/** Checks that the etcd peer port in `https://ip:port` is free. @throws AppError `conflict` if it is in use */
export async function checkPeerPort(listenUrl: string): Promise<void> {
  const { hostname, port } = new URL(listenUrl);
  const error = await probeListenError(hostname.replace(/^\[|\]$/g, ''), Number(port));
  if (!error) return;
  const reason = error.code === 'EADDRINUSE' ? 'is taken' : `cannot be opened (${error.message})`;
  throw new AppError(
    'conflict',
    `port ${port} of ${hostname}, for etcd on the other servers, ${reason}: ${peerPortAdvice}`,
  );
}

/** Advice for the error when two servers on one machine use the same etcd peer port. */
export const peerPortAdvice =
  'give each server on a machine its own, as server { state { peer_port = 4651 } }';
