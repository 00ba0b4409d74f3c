// SPDX-License-Identifier: MPL-2.0
// The RPCs with which a client feeds its mesh proxy. A node gets certificates, rules and endpoints only for its own
// allocations.

import {
  Mesh_GetNodeView,
  Mesh_SignAlloc,
  type MeshNodeView,
  qualifiedServiceName,
  type Service,
} from '@serai/api';
import { AppError } from '#base';
import { meshVirtualAddress } from '#consul';
import {
  compileSources,
  type MeshSources,
  meshInstanceKey,
  meshKey,
  parseMeshIdentity,
  splitMeshKey,
  transparentProxyOf,
  upstreamIdentity,
  upstreamsOf,
} from '#mesh';
import { isClientTerminal } from '#model';
import type { StateReader, WatchSet } from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { digestOf, digestQuery } from '../core/query.ts';
import { issueMeshLeaf, meshTrust } from './authority.ts';
import type { MeshContext } from './context.ts';
import { intentionsFor, meshInstances } from './lookups.ts';
import { meshAllowsByDefault } from './permissions.ts';
import { meshVersionsOfAlloc, virtualServiceNames } from './versions.ts';

/** Returns the RPC endpoints that clients call for their mesh proxies. */
export function meshNodeEndpoints(context: MeshContext): readonly Endpoint[] {
  return [
    endpoint(Mesh_SignAlloc, async ({ NodeID, AllocID, Name, RequestPEM: requestPem }) => {
      const state = context.store.snapshot();
      const alloc = state.alloc(AllocID);
      const node = state.node(NodeID);
      const own = meshVersionsOfAlloc(alloc).find(({ service }) => service.Name === Name);
      if (alloc?.NodeID !== NodeID || isClientTerminal(alloc) || !node || !own)
        throw new AppError(
          'denied',
          `Permission denied: this node runs no allocation "${AllocID}" with the mesh service "${Name}"`,
        );
      const identity = parseMeshIdentity(`${alloc.Namespace}/${Name}`, '');
      const request = { identity, datacenter: node.Datacenter, requestPem };
      // A node uses one certificate for all its instances of a service, so any of them may need the alias.
      const alias = qualifiedServiceName(identity.name, identity.namespace);
      return { Leaf: await issueMeshLeaf(context, { ...request, alias }), Index: state.index };
    }),
    endpoint(Mesh_GetNodeView, (args, rpc) =>
      digestQuery(context, { args, rpc }, (state, watch) => {
        const View = nodeView(context, args, { state, watch });
        const Digest = digestOf(View);
        return { value: { View, Digest }, isKnown: Digest === args.Digest };
      }),
    ),
  ];
}

function nodeView(
  context: MeshContext,
  { NodeID, AllocIDs }: Args<typeof Mesh_GetNodeView>,
  { state, watch }: { readonly state: StateReader; readonly watch: WatchSet },
): MeshNodeView {
  const defaultAllow = meshAllowsByDefault(context);
  const sources = new Map<string, MeshSources>();
  /** Allocations of one job version share their service's table. */
  const tables = new Map<Service, MeshSources>();
  const called = new Set<string>();
  const virtual = new Set<string>();
  const transparentNamespaces = new Set<string>();
  for (const allocId of new Set(AllocIDs)) {
    const alloc = state.alloc(allocId);
    if (alloc?.NodeID !== NodeID) continue;
    // An in-place update changes the version that it runs.
    watch.row('allocs', allocId);
    const { Namespace: namespace } = alloc;
    for (const version of meshVersionsOfAlloc(alloc)) {
      const { service } = version;
      // A node answers a native task only while it has its rules, and an allocation that has ended has no identity.
      if (!service.Connect?.SidecarService && (!service.Connect?.Native || isClientTerminal(alloc))) continue;
      const identity = { namespace, name: service.Name };
      const table =
        tables.get(service) ??
        compileSources(intentionsFor(state, identity, { watch, version }), defaultAllow);
      tables.set(service, table);
      sources.set(meshInstanceKey({ allocId, identity: meshKey(identity) }), table);
      for (const upstream of upstreamsOf(service))
        (transparentProxyOf(service) ? virtual : called).add(meshKey(upstreamIdentity(upstream, namespace)));
      if (transparentProxyOf(service)) transparentNamespaces.add(namespace);
    }
  }
  for (const namespace of transparentNamespaces)
    for (const name of virtualServiceNames(state, namespace, watch))
      virtual.add(meshKey({ namespace, name }));
  const addresses = Map.groupBy(virtual, (key) => meshVirtualAddress(splitMeshKey(key)).join('.'));
  return {
    Trust: meshTrust(state, context.clock.nowMs(), watch),
    Sources: Object.fromEntries(sources),
    Endpoints: Object.fromEntries(
      [...called.union(virtual)].map((key) => [key, meshInstances(state, splitMeshKey(key), watch).healthy]),
    ),
    ...(addresses.size > 0 && { VirtualAddresses: Object.fromEntries(addresses) }),
  };
}
