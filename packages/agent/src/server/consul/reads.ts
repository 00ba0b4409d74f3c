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
} from '@serai/api';
import { type Authorizer, allows } from '#consul';
import { catalogNodeKey, type StateReader, serviceIndexOf, type WatchSet } from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogContext } from './context.ts';
import { instancesInMesh, instancesOf } from './instances.ts';
import { authorizerOf, visible, visibleCached } from './permissions.ts';

/** Returns the endpoints that list the catalog's nodes, services, instances and checks. */
export function catalogReadEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [nodes(context), nodeServices(context), services(context), instances(context), checks(context)];
}

/** Made once for each change of its table. */
const nodeLists = new WeakMap<object, readonly CatalogNode[]>();

function nodes(context: CatalogContext): Endpoint {
  return endpoint(Catalog_ListNodes, (args, rpc) => {
    const authorizer = authorizerOf(context, args);
    return query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('catalogNodes');
      const { rows } = snapshot.tables.catalogNodes;
      let all = nodeLists.get(rows);
      if (!all) {
        all = [...rows.values()].map(({ Node }) => Node);
        nodeLists.set(rows, all);
      }
      const Nodes = visibleCached(authorizer, all, ({ Node }) => allows(authorizer.node(Node), 'read'));
      return { index: snapshot.tableIndex('catalogNodes'), value: { Nodes } };
    });
  });
}

function nodeServices(context: CatalogContext): Endpoint {
  return endpoint(Catalog_NodeServices, (args, rpc) => {
    const authorizer = authorizerOf(context, args);
    return query(context, { args, rpc }, (snapshot, watch) => {
      const byId = snapshot.byIndex('catalogNodes', 'id', args.Node.toLowerCase())[0];
      const row = snapshot.get('catalogNodes', catalogNodeKey(args.Node)) ?? byId;
      const key = catalogNodeKey(row?.Node.Node ?? args.Node);
      watch.row('catalogNodes', key).index('catalogServices', 'node', key);
      const isSeen = row !== undefined && allows(authorizer.node(row.Node.Node), 'read');
      const Services = isSeen
        ? snapshot
            .byIndex('catalogServices', 'node', key)
            .map(({ Service }) => Service)
            .filter(({ Service }) => allows(authorizer.service(Service), 'read'))
        : null;
      const index = row ? snapshot.tableIndex('catalogNodes', 'catalogServices') : 1;
      return { index, value: { Node: isSeen ? row.Node : null, Services } };
    });
  });
}

function services(context: CatalogContext): Endpoint {
  return endpoint(Catalog_ListServices, (args, rpc) => {
    const authorizer = authorizerOf(context, args);
    return query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('catalogServices');
      const wanted = Object.entries(args.NodeMeta ?? {});
      if (wanted.length > 0) watch.table('catalogNodes');
      return {
        index: snapshot.tableIndex('catalogServices'),
        get value() {
          return { Services: serviceTags(snapshot, { wanted, authorizer }) };
        },
      };
    });
  });
}

function serviceTags(
  state: StateReader,
  { wanted, authorizer }: { readonly wanted: readonly [string, string][]; readonly authorizer: Authorizer },
): Readonly<Record<string, readonly string[]>> {
  const tags = new Map<string, Set<string>>();
  const isOn = (node: string): boolean => {
    const meta = state.get('catalogNodes', catalogNodeKey(node))?.Node.Meta ?? {};
    return wanted.every(([key, value]) => meta[key] === value);
  };
  for (const { Node, Service } of state.tables.catalogServices.rows.values()) {
    if (wanted.length > 0 && !isOn(Node)) continue;
    const known = tags.get(Service.Service);
    if (!known && !allows(authorizer.service(Service.Service), 'read')) continue;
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
    const authorizer = authorizerOf(context, args);
    const selection = { tags: args.Tags ?? [], passing: args.Passing };
    const name = args.ServiceName;
    return query(context, { args, rpc }, (snapshot, watch) => {
      if (args.Connect) watch.table('catalogServices', 'catalogChecks', 'catalogNodes');
      else watch.row('serviceIndexes', name.toLowerCase());
      const index = args.Connect
        ? snapshot.tableIndex('catalogServices', 'catalogChecks', 'catalogNodes')
        : serviceIndexOf(snapshot, name);
      const all = args.Connect
        ? instancesInMesh(snapshot, name, selection)
        : instancesOf(snapshot, name, selection);
      const Instances = visibleCached(
        authorizer,
        all,
        ({ Node, Service }) =>
          allows(authorizer.node(Node.Node), 'read') && allows(authorizer.service(Service.Service), 'read'),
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
