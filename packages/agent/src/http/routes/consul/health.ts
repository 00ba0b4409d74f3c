// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/health routes.

import {
  Catalog_ListChecks,
  Catalog_ListNodes,
  Catalog_ServiceInstances,
  CatalogCheck,
  type CatalogInstance,
} from '@serai/api';
import { AppError, parseGoBool } from '#base';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { withTags } from './catalog.ts';
import { get, requiredParam } from './entry.ts';
import { read, readResponse } from './rpc-call.ts';
import { filtered, filterOf, hasMeta, instanceSelectors, nodeMetaOf, sorted } from './select.ts';

type Of = 'Node' | 'ServiceName' | 'State';

const withTagList = (check: CatalogCheck): CatalogCheck =>
  check.ServiceTags ? check : { ...check, ServiceTags: [] };

/** The results of `withTagLists` for lists that the servers share, so that each is built once per change. */
const withTagListsCache = new WeakMap<object, readonly CatalogInstance[]>();

/** The health routes return [] for missing tags, and clients iterate over it without a check. */
function withTagLists(instances: readonly CatalogInstance[]): readonly CatalogInstance[] {
  let known = withTagListsCache.get(instances);
  if (!known) {
    known = instances.map(({ Node, Service, Checks }) => ({
      Node,
      Service: withTags(Service),
      Checks: (Checks ?? []).map(withTagList),
    }));
    withTagListsCache.set(instances, known);
  }
  return known;
}

/** Keeps the checks whose node has the request's `node-meta`. */
async function onWantedNodes(call: Call, checks: readonly CatalogCheck[]): Promise<readonly CatalogCheck[]> {
  const wanted = nodeMetaOf(call);
  if (Object.keys(wanted).length === 0) return checks;
  const { reply } = await read(call, Catalog_ListNodes, { MinQueryIndex: 0 });
  const names = new Set(reply.Nodes?.filter((node) => hasMeta(wanted, node)).map(({ Node }) => Node));
  return checks.filter(({ Node }) => names.has(Node));
}

const checksBy =
  (field: Of, missing: string) =>
  async (call: Call): Promise<Outcome> => {
    const value = requiredParam(call, missing);
    filterOf(call, CatalogCheck);
    const own = { Node: '', ServiceName: '', State: '', [field]: value };
    const found = await read(call, Catalog_ListChecks, own);
    const stored = found.reply.Checks ?? [];
    const all = (field === 'Node' ? stored : await onWantedNodes(call, stored)).map(withTagList);
    const shown = await sorted(call, filtered(call, all, CatalogCheck), ({ Node }) => Node);
    return readResponse(shown, found);
  };

/** Parses `?passing`, which is true without a value. */
function passingOf(call: Call): boolean {
  const text = call.search.get('passing');
  if (text === null) return false;
  const value = parseGoBool(text || 'true');
  if (value === undefined) throw new AppError('invalid', 'Invalid value for ?passing');
  return value;
}

const instancesOf =
  (Connect: boolean) =>
  async (call: Call): Promise<Outcome> => {
    const ServiceName = requiredParam(call, 'Missing service name');
    filterOf(call, instanceSelectors);
    const Tags = call.search.getAll('tag');
    const own = { ServiceName, Tags, Passing: passingOf(call), Connect };
    const found = await read(call, Catalog_ServiceInstances, own, { cacheable: true });
    const all = withTagLists(found.reply.Instances ?? []);
    const wanted = nodeMetaOf(call);
    const fitting = Object.keys(wanted).length === 0 ? all : all.filter(({ Node }) => hasMeta(wanted, Node));
    const shown = await sorted(call, filtered(call, fitting, instanceSelectors), ({ Node }) => Node.Node);
    return readResponse(shown, found, shown === all);
  };

/** The routes under Consul's /v1/health. */
export const healthEntries: readonly Entry[] = [
  ...get('/v1/health/node/:name', checksBy('Node', 'Missing node name')),
  ...get('/v1/health/checks/:name', checksBy('ServiceName', 'Missing service name')),
  ...get('/v1/health/state/:name', checksBy('State', 'Missing check state')),
  ...get('/v1/health/service/:name', instancesOf(false)),
  ...get('/v1/health/connect/:name', instancesOf(true)),
  ...get('/v1/health/ingress/:name', instancesOf(true)),
];
