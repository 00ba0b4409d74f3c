// SPDX-License-Identifier: MPL-2.0
// Mesh.*: the service mesh.

import {
  Mesh_Explain,
  Mesh_GetCA,
  Mesh_GetGraph,
  Mesh_GetTrust,
  Mesh_InitializeCA,
  Mesh_Report,
  Mesh_SignService,
  Mesh_UpdateCA,
  type MeshProxyStatus,
} from '@serai/api';
import { AppError } from '#base';
import { meshKey, parseMeshIdentity, splitMeshKey } from '#mesh';
import type { AccessGuard } from '../authz/guard.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf, query } from '../core/query.ts';
import {
  ensureMeshAuthority,
  issueMeshLeaf,
  meshTrust,
  recordOutsideHolder,
  requireMeshEnabled,
  updateMeshAuthority,
} from './authority.ts';
import type { MeshContext } from './context.ts';
import { explainMeshEdge, type MeshGraphInput, meshEdges, meshServices } from './graph.ts';
import { meshIntentionEndpoints } from './intention-endpoints.ts';
import { meshNodeEndpoints } from './node-endpoints.ts';
import { MeshPermissions, meshAllowsByDefault } from './permissions.ts';
import type { MeshReports } from './reports.ts';

/** Returns all RPC endpoints of the service mesh. */
export function meshEndpoints(context: MeshContext): readonly Endpoint[] {
  return [
    ...authorityEndpoints(context),
    ...meshNodeEndpoints(context),
    ...meshIntentionEndpoints(context),
    ...graphEndpoints(context),
  ];
}

function authorityEndpoints(context: MeshContext): readonly Endpoint[] {
  const { clock } = context;
  const identityOf = (args: { readonly AuthToken: string; readonly Namespace: string }, name: string) => {
    const permissions = new MeshPermissions(context, args);
    const identity = parseMeshIdentity(name, permissions.home);
    permissions.requireIdentity(identity);
    if (!context.store.snapshot().namespace(identity.namespace))
      throw new AppError('invalid', `namespace "${identity.namespace}" does not exist`);
    return identity;
  };
  return [
    endpoint(Mesh_GetTrust, (args, rpc) => {
      requireMeshEnabled(context);
      return query(context, { args, rpc }, (snapshot, watch) => ({
        index: snapshot.tableIndex('meshAuthority'),
        value: {
          Trust: meshTrust(snapshot, clock.nowMs(), watch),
          Identity: args.Service === '' ? '' : meshKey(identityOf(args, args.Service)),
        },
      }));
    }),
    endpoint(Mesh_GetCA, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => ({
        index: snapshot.tableIndex('meshAuthority'),
        value: { Trust: meshTrust(snapshot, clock.nowMs(), watch) },
      })),
    ),
    endpoint(Mesh_InitializeCA, async (args) => {
      const { store } = context;
      if (new MeshPermissions(context, args).isAnonymous)
        return { Trust: meshTrust(store.snapshot(), clock.nowMs()), Index: store.index };
      const { Trust, ModifyIndex } = await ensureMeshAuthority(context);
      return { Trust, Index: ModifyIndex };
    }),
    endpoint(Mesh_UpdateCA, async (args) => {
      const { Trust, ModifyIndex } = await updateMeshAuthority(context, args);
      return { Trust, Index: ModifyIndex };
    }),
    endpoint(Mesh_SignService, async (args) => {
      const datacenter = args.Datacenter.slice(0, 128) || context.options.datacenter;
      const Leaf = await issueMeshLeaf(context, {
        identity: identityOf(args, args.Name),
        datacenter,
        requestPem: args.RequestPEM,
      });
      await recordOutsideHolder(context, Leaf.RootID);
      return { Leaf, Index: context.store.index };
    }),
  ];
}

function graphEndpoints(context: MeshContext): readonly Endpoint[] {
  const reports = context.meshReports;
  const input = (sees: MeshGraphInput['sees']): MeshGraphInput => ({
    state: context.store.snapshot(),
    traffic: reports.list().flatMap(({ Traffic }) => Traffic),
    defaultAllow: meshAllowsByDefault(context),
    sees,
  });
  return [
    endpoint(Mesh_Report, (args) => {
      reports.add(args);
      return { Index: context.store.index };
    }),
    endpoint(Mesh_GetGraph, (args, rpc) =>
      query(context, { args: { ...args, MinQueryIndex: 0 }, rpc }, ({ index }) => {
        const includes = rpc.guard.listFilter();
        const of = input((Namespace) => includes({ Namespace }));
        const Proxies = proxyStatuses(context, reports, rpc.guard);
        return {
          index,
          value: {
            Graph: {
              DefaultAllow: of.defaultAllow,
              Services: meshServices(of),
              Edges: meshEdges(of),
              Proxies,
            },
          },
        };
      }),
    ),
    endpoint(Mesh_Explain, (args, rpc) =>
      query(context, { args: { ...args, MinQueryIndex: 0 }, rpc }, ({ index }) => {
        const home = args.Namespace === '*' ? 'default' : namespaceOf(args);
        const sees = (namespace: string): boolean => rpc.guard.has('read-job', namespace);
        if (!sees(splitMeshKey(args.Source, home).namespace))
          rpc.guard.require('read-job', splitMeshKey(args.Destination, home).namespace);
        const source = parseMeshIdentity(args.Source, namespaceOf(args));
        const destination = parseMeshIdentity(args.Destination, namespaceOf(args));
        return { index, value: { Explanation: explainMeshEdge(input(sees), source, destination) } };
      }),
    ),
  ];
}

function proxyStatuses(
  { store, clock }: MeshContext,
  reports: MeshReports,
  guard: AccessGuard,
): MeshProxyStatus[] {
  if (!guard.has('node:read')) return [];
  const state = store.snapshot();
  const { ActiveRootID } = meshTrust(state, clock.nowMs());
  return reports.list().map(({ NodeID, Allocations, StateAge, RootIDs, Problem, receivedMs }) => ({
    NodeID,
    NodeName: state.node(NodeID)?.Name ?? '',
    Allocations,
    StateAge: StateAge + Math.round(clock.monotonicMs() - receivedMs) * 1e6,
    OldCertificates: (RootIDs ?? []).filter((id) => id !== ActiveRootID).length,
    Problem,
  }));
}
