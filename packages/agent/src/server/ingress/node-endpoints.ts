// SPDX-License-Identifier: MPL-2.0
// The RPCs with which ingress nodes get their routes and keys, and with which clients wait for a backend to drain.

import {
  Ingress_AwaitDrained,
  Ingress_GetView,
  Ingress_Report,
  Ingress_SignMesh,
  type IngressKeyPair,
  IngressRoute,
  make,
  type Node,
} from '@serai/api';
import { AppError, must } from '#base';
import {
  allIngressBackends,
  filterIngressBackends,
  ingressBackendKey,
  isLoopbackBackend,
  wildcardOfHost,
} from '#ingress';
import { ingressMeshIdentity } from '#mesh';
import { type IngressCertificateRow, ingressSettingsRow, type StateReader, type WatchSet } from '#state';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { digestOf, digestQuery, maxBlockMs, queryMetaAt } from '../core/query.ts';
import { ingressPurpose } from '../keyring/sealed-fields.ts';
import { issueMeshLeaf, meshTrust } from '../mesh/authority.ts';
import { secureHosts, servedCertificate, withStoppedHosts } from './certificates.ts';
import type { IngressContext } from './context.ts';
import { withRouteSecrets } from './passwords.ts';
import { noteClosedRoutes } from './route-health.ts';
import { ingressRoutes } from './routes.ts';

function ingressNode(state: StateReader, nodeId: string): Node {
  const node = state.node(nodeId);
  const denial = ingressNodeDenial(state, node);
  if (denial) throw new AppError('denied', `Permission denied: ${denial.text}`, { reason: denial.reason });
  return must(node, 'ingress node');
}

/** Returns the RPC endpoints that clients call for the ingress. */
export function ingressNodeEndpoints(context: IngressContext): readonly Endpoint[] {
  const { store, ingressNodes } = context;
  return [
    endpoint(Ingress_GetView, async (args, rpc) => {
      await context.keyring.settled();
      const { certificates, ...reply } = await digestQuery(context, { args, rpc }, (state, watch) => {
        const value = nodeView(context, args, { state, watch });
        return { value, isKnown: value.Digest === args.Digest && value.KeysDigest === args.KeysDigest };
      });
      await context.keyring.settled();
      return {
        ...reply,
        KeyPairs: reply.KeysDigest === args.KeysDigest ? null : { Items: keyPairsOf(context, certificates) },
      };
    }),
    endpoint(Ingress_Report, (args) => {
      ingressNode(store.snapshot(), args.NodeID);
      ingressNodes.record(args);
      return { Index: store.index };
    }),
    endpoint(Ingress_AwaitDrained, async ({ NodeID, AllocID, Ports, MaxQueryTime }, rpc) => {
      if (store.snapshot().alloc(AllocID)?.NodeID !== NodeID)
        throw new AppError('denied', `Permission denied: allocation "${AllocID}" is not on this node`);
      const keys = (Ports ?? []).map((Port) => ingressBackendKey({ AllocID, Port }));
      const behind = await ingressNodes.until((inUse) => !keys.some((key) => inUse.has(key)), {
        state: () => store.snapshot(),
        timeoutMs: Math.min(maxBlockMs, MaxQueryTime / 1e6),
        signal: AbortSignal.any([rpc.signal, context.stopping]),
      });
      return { ...queryMetaAt(store.index), Drained: behind.length === 0 };
    }),
    endpoint(Ingress_SignMesh, async ({ NodeID, RequestPEM: requestPem }) => {
      const { Datacenter: datacenter } = ingressNode(store.snapshot(), NodeID);
      const Leaf = await issueMeshLeaf(context, { identity: ingressMeshIdentity, datacenter, requestPem });
      return { Leaf, Index: store.index };
    }),
  ];
}

function nodeView(
  context: IngressContext,
  { NodeID }: Args<typeof Ingress_GetView>,
  { state, watch }: { readonly state: StateReader; readonly watch: WatchSet },
) {
  const { clock } = context;
  watch.row('nodes', NodeID).table('ingressCertificates');
  const node = ingressNode(state, NodeID);
  // A node outside the cluster network would send requests for its addresses to its default gateway, in plaintext.
  watch.row('networkMembers', NodeID);
  const isMember = state.get('networkMembers', NodeID) !== undefined;
  const complete = ingressRoutes(state, watch)
    .filter(({ Problem }) => Problem === '')
    .map(withRouteSecrets(context, state));
  const Routes = complete.map((route) =>
    filterIngressBackends(
      route,
      (each) =>
        each.Problem === '' &&
        route.Closed === undefined &&
        // Another node's loopback address would be a port of this host. An operator's own address is meant so.
        (each.NodeID === NodeID || each.AllocID === '' || !isLoopbackBackend(each)) &&
        (isMember || !state.get('networkAddresses', each.Address)),
    ),
  );
  // The nodes ask after every change, so this is when a route closes.
  noteClosedRoutes(context.ingressNodes, complete);
  const hosts = withStoppedHosts(state, secureHosts(state, Routes, clock.nowMs()), clock.nowMs());
  const certificates = [...hosts].flatMap(([name, host]) => {
    const row = servedCertificate(state, name, host);
    return row ? [[name, row] as const] : [];
  });
  const Challenges = Object.fromEntries(
    [...hosts].flatMap(([name, { directory, isPaused, coveredBy }]) => {
      const isOrdering = directory !== '' && !isPaused && coveredBy === '';
      const proof = isOrdering && state.get('ingressCertificates', name)?.Challenge;
      return proof ? [[`${name}/${proof.split('.')[0]}`, proof]] : [];
    }),
  );
  const usesMesh = Routes.some((route) => allIngressBackends(route).some(({ Mesh }) => Mesh));
  const shown = {
    View: {
      Routes: [...Routes, ...reservedUnderWildcards(state, Routes)],
      Challenges,
      ...(isDrained(state, node) && { IsDrained: true }),
    },
    MeshTrust: usesMesh ? meshTrust(state, clock.nowMs(), watch) : null,
  };
  const KeysDigest = digestOf(
    certificates.map(([name, { Serial, NotAfterMs }]) => [name, Serial, NotAfterMs]),
  );
  return { ...shown, Digest: digestOf(shown), KeysDigest, certificates, RoutesIndex: state.index };
}

/** A node that has taken work since its last drain is merely ineligible, and keeps its traffic. */
export function isDrained(
  state: StateReader,
  { ID, DrainStrategy, LastDrain, SchedulingEligibility }: Node,
): boolean {
  if (DrainStrategy) return true;
  if (SchedulingEligibility === 'eligible' || LastDrain?.Status !== 'complete') return false;
  return state
    .allocsByNode(ID)
    .every(({ CreateTime }) => CreateTime / 1e6 <= Date.parse(LastDrain.UpdatedAt));
}

/** Returns empty routes for unpublished names that are reserved for one namespace but match another one's wildcard. */
function reservedUnderWildcards(state: StateReader, routes: readonly IngressRoute[]): IngressRoute[] {
  const byHost = new Map(routes.map((route) => [route.Host, route]));
  return Object.entries(ingressSettingsRow(state).Settings.Reservations ?? {}).flatMap(
    ([Host, Namespace]) => {
      const wildcard = byHost.get(wildcardOfHost(Host));
      if (!wildcard || wildcard.Namespace === Namespace || byHost.has(Host)) return [];
      return [make(IngressRoute, { Host, Path: '/', Namespace })];
    },
  );
}

/** A supplied or wildcard certificate is sent once, with the names that it is to be served for. */
function keyPairsOf(
  { keyring }: IngressContext,
  certificates: readonly (readonly [string, IngressCertificateRow])[],
): IngressKeyPair[] {
  return [...Map.groupBy(certificates, ([, row]) => row)].map(
    ([{ ID, CertificatePEM, SealedKey }, hosts]) => ({
      Names: hosts.map(([name]) => name),
      CertificatePEM,
      KeyPEM: keyring.open(SealedKey, ingressPurpose(`certificate ${ID}`)),
    }),
  );
}
