// SPDX-License-Identifier: MPL-2.0
// Filters and sorts lists by a request's `filter`, `node-meta` and `near` parameters.

import {
  any,
  bool,
  CatalogInstance,
  type CatalogNode,
  CatalogService,
  Coordinate_List,
  int,
  list,
  make,
  type Schema,
  str,
  struct,
} from '@serai/api';
import { AppError } from '#base';
import { byDistance } from '#consul';
import { compileFilter } from '#model';
import type { Call } from '../../request/call.ts';
import { agentOf, readArgs } from './rpc-call.ts';

const meshGateway = struct('MeshGateway', { Mode: str });
const upstream = struct('Upstream', {
  DestinationType: str,
  DestinationNamespace: str,
  DestinationName: str,
  Datacenter: str,
  LocalBindAddress: str,
  LocalBindPort: int,
  MeshGateway: meshGateway,
  Config: any,
});

/** The fields of a Consul service that a filter can select. The stored `Proxy` and `Connect` omit zero values. */
export const serviceSelectors = struct('CatalogService', {
  ...CatalogService.fields,
  Proxy: struct('Proxy', {
    DestinationServiceName: str,
    DestinationServiceID: str,
    LocalServiceAddress: str,
    LocalServicePort: int,
    Mode: str,
    MeshGateway: meshGateway,
    Upstreams: list(upstream),
    Config: any,
    Expose: any,
    TransparentProxy: any,
  }),
  Connect: struct('Connect', { Native: bool }),
});

/** The fields that a filter can select in the results of Consul's /v1/health/service. */
export const instanceSelectors = struct('CatalogInstance', {
  ...CatalogInstance.fields,
  Service: serviceSelectors,
});

/** Applies a Consul API request's `filter` expression to a list. Without a filter, returns the same array. */
export function filtered<T extends object>(call: Call, items: readonly T[], schema: Schema): readonly T[] {
  const matches = filterOf(call, schema);
  return matches ? items.filter(matches) : items;
}

/**
 * Compiles a Consul API request's `filter` expression, or returns undefined if it has none. Call it before reading, so
 * that an invalid filter fails regardless of the data.
 */
export function filterOf(call: Call, schema: Schema): ((item: object) => boolean) | undefined {
  const text = call.search.get('filter') ?? '';
  if (text === '') return undefined;
  const invalid = (error: unknown): AppError => {
    const { message } = AppError.from(error);
    const unknown = /: \/([^:]*) at part \d+: couldn't find/.exec(message)?.[1];
    const reason =
      unknown === undefined ? message : `Selector "${unknown.replaceAll('/', '.')}" is not valid`;
    return new AppError('invalid', `Failed to create boolean expression evaluator: ${reason}`);
  };
  try {
    const matches = compileFilter(text, schema);
    // A wrong name is wrong whatever there is.
    matches(make(schema, {}) as object);
    return (item) => {
      try {
        return matches(item);
      } catch (error) {
        throw invalid(error);
      }
    };
  } catch (error) {
    throw invalid(error);
  }
}

/** Parses a Consul API request's `node-meta=key:value` query parameters into a map. */
export function nodeMetaOf(call: Call): Readonly<Record<string, string>> {
  const pairs = call.search.getAll('node-meta').map((text) => {
    const at = text.indexOf(':');
    return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
  });
  return Object.fromEntries(pairs) as Readonly<Record<string, string>>;
}

/** Whether a Consul catalog node has all of the metadata values that a request filters by. */
export function hasMeta(
  wanted: Readonly<Record<string, string>>,
  { Meta }: Pick<CatalogNode, 'Meta'>,
): boolean {
  return Object.entries(wanted).every(([key, value]) => Meta?.[key] === value);
}

/** Sorts a Consul API request's results by network distance from the node in its `near` parameter, if it has one. */
export async function sorted<T>(
  call: Call,
  items: readonly T[],
  nodeOf: (item: T) => string,
): Promise<readonly T[]> {
  const near = call.search.get('near') ?? '';
  if (near === '' || items.length < 2) return items;
  const from = near === '_agent' ? agentOf(call).local.options.node : near;
  const args = { ...readArgs(call), MinQueryIndex: 0, Node: '' };
  const { Coordinates } = await call.services.rpc.call(Coordinate_List, args, call);
  return byDistance(items, from, { coordinates: Coordinates ?? [], nodeOf });
}
