// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/health routes.

import { Catalog_ListChecks, Catalog_ServiceInstances, CatalogCheck, CatalogInstance } from '@serai/api';
import { AppError } from '#base';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { get, requiredParam } from './entry.ts';
import { read, readResponse } from './rpc-call.ts';
import { filtered, filterOf, hasMeta, nodeMetaOf, sorted } from './select.ts';

type Of = 'Node' | 'ServiceName' | 'State';

const checksBy =
  (field: Of, missing: string) =>
  async (call: Call): Promise<Outcome> => {
    const value = requiredParam(call, missing);
    filterOf(call, CatalogCheck);
    const own = { Node: '', ServiceName: '', State: '', [field]: value };
    const found = await read(call, Catalog_ListChecks, own);
    const all = found.reply.Checks ?? [];
    const shown = await sorted(call, filtered(call, all, CatalogCheck), ({ Node }) => Node);
    return readResponse(shown, found);
  };

/** Parses `?passing`, which is true without a value. */
function passingOf(call: Call): boolean {
  const text = call.search.get('passing');
  if (text === null) return false;
  if (['', '1', 't', 'T', 'true', 'TRUE', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text)) return false;
  throw new AppError('invalid', 'Invalid value for ?passing');
}

const instancesOf =
  (Connect: boolean) =>
  async (call: Call): Promise<Outcome> => {
    const ServiceName = requiredParam(call, 'Missing service name');
    filterOf(call, CatalogInstance);
    const Tags = call.search.getAll('tag');
    const own = { ServiceName, Tags, Passing: passingOf(call), Connect };
    const found = await read(call, Catalog_ServiceInstances, own, { cacheable: true });
    const all = found.reply.Instances ?? [];
    const wanted = nodeMetaOf(call);
    const fitting = Object.keys(wanted).length === 0 ? all : all.filter(({ Node }) => hasMeta(wanted, Node));
    const shown = await sorted(call, filtered(call, fitting, CatalogInstance), ({ Node }) => Node.Node);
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
