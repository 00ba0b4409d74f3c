// SPDX-License-Identifier: MPL-2.0
// The configuration that an agent gives its mesh proxy. A replaced proxy of an earlier version reads it too, so it may
// only gain optional fields. Pure.

import type { MeshEndpoint, MeshNodeView } from '@serai/api';
import { type SocketGrant, socketGrantName, type WorkerSetup } from '#supervisor';
import type { MeshCredential } from '../certificates/leaf-cache.ts';
import type { MeshSources } from '../intentions.ts';
import type { MeshAddress, SidecarPlan } from '../job/alloc-plan.ts';

/**
 * An HTTP path of a service, such as a health check, that the mesh proxy serves without mTLS. `local` names the socket,
 * provided by the agent, that reaches the application.
 */
export interface ExposedRoute {
  readonly path: string;
  readonly local: string;
}

/**
 * The configuration of one port that the mesh proxy serves for an allocation: inbound, upstream, transparent or exposed paths.
 * `socket` and `local` name sockets that the agent provides, and identities are `namespace/name`.
 */
export type ProxyListener = {
  readonly socket: string;
  readonly allocId: string;
  readonly identity: string;
} & (
  | { readonly kind: 'inbound'; readonly local: string }
  | { readonly kind: 'upstream'; readonly destination: string }
  | { readonly kind: 'transparent'; readonly destinations: readonly string[] }
  | { readonly kind: 'exposed'; readonly http2: boolean; readonly routes: readonly ExposedRoute[] }
);

/** A service's certificate and key in the mesh proxy's configuration, as PEM. */
export interface ProxyCertificate {
  readonly cert: string;
  readonly key: string;
  /** The certificate for callers that know the service by the catalog's name `<name>_ns_<namespace>`. */
  readonly alias?: { readonly name: string; readonly cert: string };
}

/** Everything that a node's mesh proxy needs to work without its agent. The records are keyed by `namespace/name`. */
export interface MeshProxyConfig {
  readonly trustDomain: string;
  readonly rootsPem: string;
  /** When it changes, all connections are closed. */
  readonly generation: number;
  readonly listeners: readonly ProxyListener[];
  readonly certificates: Readonly<Record<string, ProxyCertificate>>;
  /** Keyed by `meshInstanceKey` instead. */
  readonly sources: Readonly<Record<string, MeshSources | null>>;
  readonly endpoints: Readonly<Record<string, readonly MeshEndpoint[] | null>>;
  /** The services that transparent proxies may call, keyed by their virtual address instead. */
  readonly virtual?: Readonly<Record<string, readonly string[] | null>>;
}

/** An allocation that the node's mesh proxy serves. */
export interface MeshAlloc {
  /** The path of its network namespace. */
  readonly netns: string;
  readonly sidecars: readonly SidecarPlan[];
}

/** Builds the mesh proxy's configuration and the only sockets that it may open, from a node's allocations by ID. */
export function meshProxySetup(
  allocs: ReadonlyMap<string, MeshAlloc>,
  view: MeshNodeView,
  credentials: ReadonlyMap<string, MeshCredential>,
): WorkerSetup<MeshProxyConfig> {
  const planned = [...allocs].map(([allocId, alloc]) => listenersOf(allocId, alloc));
  // The keys of native services are of no use to the proxy.
  const served = new Set(
    [...allocs.values()].flatMap(({ sidecars }) => sidecars.map(({ identity }) => identity)),
  );
  return {
    sockets: planned.flatMap(({ sockets }) => sockets),
    config: {
      trustDomain: view.Trust.TrustDomain,
      rootsPem: (view.Trust.Roots ?? []).map(({ CertificatePEM }) => CertificatePEM).join(''),
      generation: view.Trust.Generation,
      listeners: planned.flatMap(({ listeners }) => listeners),
      certificates: Object.fromEntries(
        [...credentials]
          .filter(([identity]) => served.has(identity))
          .map(
            ([
              identity,
              {
                leaf: { CertificatePEM: cert, Alias },
                keyPem: key,
              },
            ]) => [
              identity,
              { cert, key, ...(Alias && { alias: { name: Alias.Name, cert: Alias.CertificatePEM } }) },
            ],
          ),
      ),
      sources: view.Sources ?? {},
      endpoints: view.Endpoints ?? {},
      virtual: view.VirtualAddresses ?? {},
    },
  };
}

interface AllocListeners {
  readonly sockets: SocketGrant[];
  readonly listeners: ProxyListener[];
}

/** Cached, because every change of an endpoint rebuilds the configuration. */
const known = new WeakMap<MeshAlloc, AllocListeners>();

function listenersOf(allocId: string, alloc: MeshAlloc): AllocListeners {
  const found = known.get(alloc);
  if (found) return found;
  const made: AllocListeners = { sockets: [], listeners: [] };
  const grant = (kind: SocketGrant['kind'], at: MeshAddress): string => {
    const socket = { kind, ...at, netns: alloc.netns };
    made.sockets.push(socket);
    return socketGrantName(socket);
  };
  for (const { identity, inbound, upstreams, transparent, exposed } of alloc.sidecars) {
    const on = (at: MeshAddress) => ({ socket: grant('listen', at), allocId, identity });
    if (inbound)
      made.listeners.push({ ...on(inbound.listen), kind: 'inbound', local: grant('connect', inbound.local) });
    for (const { destination, listen } of upstreams)
      made.listeners.push({ ...on(listen), kind: 'upstream', destination });
    if (transparent)
      made.listeners.push({
        ...on(transparent.listen),
        kind: 'transparent',
        destinations: transparent.destinations,
      });
    for (const [first, ...others] of Map.groupBy(exposed, ({ listen }) => listen.port).values()) {
      if (!first) continue;
      const routes = [first, ...others].map(({ path, local }) => ({ path, local: grant('connect', local) }));
      made.listeners.push({ ...on(first.listen), kind: 'exposed', http2: first.http2, routes });
    }
  }
  known.set(alloc, made);
  return made;
}
