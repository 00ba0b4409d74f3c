// SPDX-License-Identifier: MPL-2.0
// /v1/operator/usage: how much is in the catalog.

import {
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_ServiceInstances,
  type CatalogService,
} from '@serai/api';
import type { Call } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { agentOf, json, readArgs } from './rpc-call.ts';

const meshKinds = ['api-gateway', 'connect-proxy', 'ingress-gateway', 'mesh-gateway', 'terminating-gateway'];

const isNative = ({ Connect }: CatalogService): boolean =>
  (Connect as { readonly Native?: boolean } | null)?.Native === true;

/** Handles Consul's /v1/operator/usage, which counts nodes, services and instances. */
export async function usage(call: Call): Promise<Outcome> {
  const { rpc } = call.services;
  const args = readArgs(call);
  const { Nodes } = await rpc.call(Catalog_ListNodes, args, call);
  const { Services } = await rpc.call(Catalog_ListServices, { ...args, NodeMeta: null }, call);
  const names = Object.keys(Services ?? {});
  const all: CatalogService[] = [];
  for (const ServiceName of names) {
    const own = { ...args, ServiceName, Tags: null, Passing: false, Connect: false };
    const { Instances } = await rpc.call(Catalog_ServiceInstances, own, call);
    for (const { Service } of Instances ?? []) all.push(Service);
  }
  const ofKind = (kind: string): number => all.filter(({ Kind }) => Kind === kind).length;
  const found = {
    Nodes: Nodes?.length ?? 0,
    Services: names.length,
    ServiceInstances: all.length,
    ConnectServiceInstances: {
      ...Object.fromEntries(meshKinds.map((kind) => [kind, ofKind(kind)])),
      'connect-native': all.filter(isNative).length,
    },
    BillableServiceInstances: all.filter(({ Kind, Service }) => !Kind && Service !== 'consul').length,
  };
  return json({ Usage: { [agentOf(call).local.options.datacenter]: found }, Index: 1, KnownLeader: true });
}
