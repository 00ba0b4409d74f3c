// SPDX-License-Identifier: MPL-2.0
// Catalog.List*, Catalog.NodeServices, Catalog.ServiceInstances.

import {
  Catalog_ListChecks,
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_NodeServices,
  Catalog_ServiceInstances,
  type CatalogCheck,
  type CatalogNode,
  type CatalogService,
} from '@serai/api';
import { type Authorizer, allows } from '#consul';
import { catalogNodeKey, type StateReader, serviceIndexOf, type WatchSet } from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogContext } from './context.ts';
import { instancesInMesh, instancesOf } from './instances.ts';
import { authorizerOf, catalogQuery, visible, visibleCached } from './permissions.ts';
import { TaskAccess } from './task-access.ts';

/** Returns the endpoints that list the catalog's nodes, services, instances and checks. */
export function catalogReadEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [nodes(context), nodeServices(context), services(context), instances(context), checks(context)];
}

/** Made once for each change of its table. */
const nodeLists = new WeakMap<object, readonly CatalogNode[]>();

function nodes(context: CatalogContext): Endpoint {
  return endpoint(Catalog_ListNodes, (args, rpc) => {
    return catalogQuery(context, { args, rpc }, (snapshot, watch, access) => {
      watch.table('catalogNodes');
      const { rows } = snapshot.tables.catalogNodes;
      let all = nodeLists.get(rows);
      if (!all) {
        all = [...rows.values()].map(({ Node }) => Node);
        nodeLists.set(rows, all);
      }
      const Nodes =
        access instanceof TaskAccess
          ? access.nodes(all)
          : visibleCached(access, all, ({ Node }) => allows(access.node(Node), 'read'));
      return { index: snapshot.tableIndex('catalogNodes'), value: { Nodes } };
    });
  });
}

function nodeServices(context: CatalogContext): Endpoint {
  return endpoint(Catalog_NodeServices, (args, rpc) => {
    return catalogQuery(context, { args, rpc }, (snapshot, watch, access) => {
      const byId = snapshot.byIndex('catalogNodes', 'id', args.Node.toLowerCase())[0];
      const row = snapshot.get('catalogNodes', catalogNodeKey(args.Node)) ?? byId;
      const key = catalogNodeKey(row?.Node.Node ?? args.Node);
      watch.row('catalogNodes', key).index('catalogServices', 'node', key);
      if (access instanceof TaskAccess) access.require('node', row?.Node.Node ?? args.Node);
      const isSeen =
        row !== undefined && (access instanceof TaskAccess || allows(access.node(row.Node.Node), 'read'));
      const Services = isSeen
        ? snapshot
            .byIndex('catalogServices', 'node', key)
            .filter(({ Node, Service }) => seesService(access, Node, Service))
            .map(({ Service }) => Service)
        : null;
      const index = row ? snapshot.tableIndex('catalogNodes', 'catalogServices') : 1;
      return { index, value: { Node: isSeen ? row.Node : null, Services } };
    });
  });
}

function seesService(access: Authorizer | TaskAccess, node: string, service: CatalogService): boolean {
  return access instanceof TaskAccess
    ? access.seesService(node, service)
    : allows(access.service(service.Service), 'read');
}

function services(context: CatalogContext): Endpoint {
  return endpoint(Catalog_ListServices, (args, rpc) => {
    return catalogQuery(context, { args, rpc }, (snapshot, watch, access) => {
      if (access instanceof TaskAccess) access.requireList();
      watch.table('catalogServices');
      const wanted = Object.entries(args.NodeMeta ?? {});
      if (wanted.length > 0) watch.table('catalogNodes');
      return {
        index: snapshot.tableIndex('catalogServices'),
        get value() {
          return { Services: serviceTags(snapshot, { wanted, access }) };
        },
      };
    });
  });
}

function serviceTags(
  state: StateReader,
  {
    wanted,
    access,
  }: { readonly wanted: readonly [string, string][]; readonly access: Authorizer | TaskAccess },
): Readonly<Record<string, readonly string[]>> {
  const tags = new Map<string, Set<string>>();
  const isOn = (node: string): boolean => {
    const meta = state.get('catalogNodes', catalogNodeKey(node))?.Node.Meta ?? {};
    return wanted.every(([key, value]) => meta[key] === value);
  };
  for (const { Node, Service } of state.tables.catalogServices.rows.values()) {
    if (wanted.length > 0 && !isOn(Node)) continue;
    const known = tags.get(Service.Service);
    // A token's permission covers all instances of a name, but a task's does not.
    if ((!known || access instanceof TaskAccess) && !seesService(access, Node, Service)) continue;
    const all = known ?? new Set<string>();
    if (!known) tags.set(Service.Service, all);
    for (const tag of Service.Tags ?? []) all.add(tag);
  }
  return Object.fromEntries(
    [...tags].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, all]) => [name, [...all]]),
  );
}

function instances(context: CatalogContext): Endpoint {
  return endpoint(Catalog_ServiceInstances, (args, rpc) => {
    const selection = { tags: args.Tags ?? [], passing: args.Passing };
    const name = args.ServiceName;
    return catalogQuery(context, { args, rpc }, (snapshot, watch, access) => {
      if (args.Connect) watch.table('catalogServices', 'catalogChecks', 'catalogNodes');
      else watch.row('serviceIndexes', name.toLowerCase());
      const index = args.Connect
        ? snapshot.tableIndex('catalogServices', 'catalogChecks', 'catalogNodes')
        : serviceIndexOf(snapshot, name);
      const all = args.Connect
        ? instancesInMesh(snapshot, name, selection)
        : instancesOf(snapshot, name, selection);
      if (access instanceof TaskAccess) return { index, value: { Instances: access.instances(name, all) } };
      const Instances = visibleCached(
        access,
        all,
        ({ Node, Service }) =>
          allows(access.node(Node.Node), 'read') && allows(access.service(Service.Service), 'read'),
      );
      return { index, value: { Instances } };
    });
  });
}

function checks(context: CatalogContext): Endpoint {
  return endpoint(Catalog_ListChecks, (args, rpc) => {
    const authorizer = authorizerOf(context, args);
    const maySee = ({ Node, ServiceName }: CatalogCheck): boolean =>
      allows(authorizer.node(Node), 'read') &&
      (ServiceName === '' || allows(authorizer.service(ServiceName), 'read'));
    return query(context, { args, rpc }, (snapshot, watch) => {
      const found = checksOf(snapshot, watch, args);
      return { index: snapshot.tableIndex('catalogChecks'), value: { Checks: visible(found, maySee) } };
    });
  });
}

function checksOf(
  state: StateReader,
  watch: WatchSet,
  { Node, ServiceName, State }: Args<typeof Catalog_ListChecks>,
): readonly CatalogCheck[] {
  if (State === 'any') {
    watch.table('catalogChecks');
    return state.tables.catalogChecks.rows.values() as readonly CatalogCheck[];
  }
  const [index, value] =
    Node !== ''
      ? (['node', catalogNodeKey(Node)] as const)
      : ServiceName !== ''
        ? (['service', ServiceName.toLowerCase()] as const)
        : (['status', State] as const);
  watch.index('catalogChecks', index, value);
  return state.byIndex('catalogChecks', index, value);
}
