// SPDX-License-Identifier: MPL-2.0
// The mesh proxy's listener for one `upstreams` or `transparent_proxy` block, inside the calling allocation's network namespace.

import { createServer, type Socket } from 'node:net';
import { AppError } from '#base';
import { splitMeshKey } from '../identity.ts';
import type { MeshProxyConfig, ProxyListener } from './config.ts';
import { resetConnection } from './connections.ts';
import { MeshDialer, type MeshDialSettings } from './dial.ts';
import type { ListenerContext, ListenerServer } from './listener-context.ts';

type Outbound = ProxyListener & { readonly kind: 'upstream' | 'transparent' };

/**
 * Returns the service whose virtual address a connection was made to. Only the caller's own namespace and its upstreams
 * count, so another tenant can't attract connections by choosing a name with the same address.
 * @throws AppError `not-found`
 */
function virtualDestination(
  { virtual }: MeshProxyConfig,
  listener: Outbound & { readonly kind: 'transparent' },
  plain: Socket,
): string {
  const { localAddress = '', remoteAddress = '' } = plain;
  if (!remoteAddress.startsWith('127.'))
    throw new AppError('not-found', 'the connection is not from the loopback of the allocation');
  const { namespace } = splitMeshKey(listener.identity);
  const [found, other] = (virtual?.[localAddress] ?? []).filter(
    (key) => splitMeshKey(key).namespace === namespace || listener.destinations.includes(key),
  );
  if (found !== undefined && other === undefined) return found;
  throw new AppError(
    'not-found',
    found === undefined
      ? `no mesh service of this namespace and no upstream has the virtual address ${localAddress}`
      : `${found} and ${other} have the same virtual address: call them through a local_bind_port`,
  );
}

/** Creates the server that forwards an allocation's plain connections to mesh services. */
export function upstreamServer(
  context: ListenerContext,
  listener: Outbound,
  tlsContext: () => MeshDialSettings['context'],
): ListenerServer {
  const { connections, clock } = context;
  const dialers = new Map<string, MeshDialer>();
  const dialerFor = (peer: string): MeshDialer => {
    const settings = (): MeshDialSettings => {
      const { trustDomain, endpoints } = context.config();
      return { context: tlsContext(), trustDomain, endpoints: endpoints[peer] ?? [] };
    };
    const dialer = dialers.get(peer) ?? new MeshDialer(peer, settings, clock);
    dialers.set(peer, dialer);
    return dialer;
  };
  const serve = async (plain: Socket): Promise<void> => {
    let peer =
      listener.kind === 'upstream' ? listener.destination : `${splitMeshKey(listener.identity).namespace}/*`;
    plain.on('error', () => {});
    try {
      if (listener.kind === 'transparent') peer = virtualDestination(context.config(), listener, plain);
      const limit = connections.admit(listener, plain);
      if (limit !== undefined) throw new AppError('limit', limit);
      const sockets = await dialerFor(peer).dial(() => !plain.destroyed);
      connections.join({ listener, peer, plain, ...sockets });
    } catch (error) {
      const { code, message: reason } = AppError.from(error);
      connections.refuse({ listener, peer }, { kind: code === 'denied' ? 'Denied' : 'Failed', reason });
      resetConnection(plain);
    }
  };
  return {
    update: () => {
      for (const peer of dialers.keys()) if (!context.config().endpoints[peer]) dialers.delete(peer);
    },
    server: createServer(
      { allowHalfOpen: true, pauseOnConnect: true, noDelay: true },
      (plain) => void serve(plain),
    ),
  };
}
