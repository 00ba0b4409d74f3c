// SPDX-License-Identifier: MPL-2.0
// The template data source for `service`, `key` and Consul's other functions. It queries the region's catalog with the
// agent's catalog token, as Nomad's agents query Consul with theirs.

import {
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_NodeServices,
  Catalog_ServiceInstances,
  KVS_Read,
  make,
  type QueryOptions,
  Region_List,
} from '@serai/api';
import { AppError, type Clock } from '#base';
import type { RpcCaller } from '#rpc';
import type { Dependency, SourceReading, TemplateSource } from '#template';
import type { ClientDependencies, ClientOptions } from '../../options.ts';
import type { TaskSources } from '../task-sources.ts';
import {
  instancesView,
  keysView,
  keyView,
  nodeServicesView,
  nodeView,
  readServiceQuery,
  servicesView,
  withDatacenter,
} from './catalog-views.ts';

/** Time in milliseconds beyond a blocking query's wait after which the call is treated as lost. */
const callMarginMs = 30_000;
const nsPerMs = 1_000_000;
/** Polling interval in milliseconds for the list of regions, which has no blocking query. */
const regionsMs = 60_000;

/** The node's location and the wait time for catalog queries. */
export interface CatalogSourceOptions {
  readonly region: string;
  /** This node's datacenter, which also serves as a name for the region. */
  readonly datacenter: string;
  readonly node: () => string;
  readonly blockQueryWaitMs: number;
}

/** The dependencies of `CatalogSource`. */
export interface CatalogSourceDependencies {
  readonly clock: Clock;
  readonly rpc: RpcCaller;
  /** Returns '' for anonymous access. */
  readonly token: () => string;
}

/**
 * Creates the catalog data source for templates. If an external Consul is configured, the services are there instead.
 */
export function catalogSource(
  { region, datacenter, templates }: Pick<ClientOptions, 'region' | 'datacenter' | 'templates'>,
  { clock, rpc, consul, catalogToken }: Pick<ClientDependencies, 'clock' | 'rpc' | 'consul' | 'catalogToken'>,
  node: () => string,
): TaskSources {
  if (consul) return {};
  const { blockQueryWaitMs } = templates;
  const source = new CatalogSource(
    { region, datacenter, node, blockQueryWaitMs },
    { clock, rpc, token: catalogToken ?? (() => '') },
  );
  return { consul: () => source };
}

type Query = Pick<QueryOptions, 'Region' | 'AuthToken' | 'MinQueryIndex' | 'MaxQueryTime'>;

/** Watches catalog services, nodes and keys for templates. */
export class CatalogSource implements TemplateSource {
  readonly #options: CatalogSourceOptions;
  readonly #deps: CatalogSourceDependencies;

  constructor(options: CatalogSourceOptions, dependencies: CatalogSourceDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  async *watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    for (let known = 0; !signal.aborted; ) {
      const { value, ...result } = await this.#ask(dependency, known, signal);
      const index = Math.max(1, result.index);
      // The servers reverted to an earlier state, so the caller must restart the watch.
      if (index < known) return;
      if (index > known) yield { index, value };
      known = index;
      if (dependency.kind === 'consul.datacenters') await this.#deps.clock.sleep(regionsMs, signal);
    }
  }

  async #ask(of: Dependency, index: number, signal: AbortSignal): Promise<SourceReading> {
    if (!('query' in of)) throw new AppError('invalid', `the catalog source does not support "${of.kind}"`);
    try {
      return await this.#result(of.kind, of.query, { index, signal });
    } catch (error) {
      const cause = AppError.from(error);
      if (cause.code !== 'denied') throw error;
      const hint =
        'give this agent a token with read access: `serai consul acl set-agent-token default <SecretID>`';
      throw new AppError('denied', `the catalog denied access: ${hint}`, { cause });
    }
  }

  async #result(
    kind: string,
    query: string,
    { index, signal }: { readonly index: number; readonly signal: AbortSignal },
  ): Promise<SourceReading> {
    const { rpc } = this.#deps;
    const options = { signal, timeoutMs: this.#options.blockQueryWaitMs + callMarginMs };
    const about = (datacenter: string): Query => this.#queryOptions(datacenter, index);
    switch (kind) {
      case 'consul.service':
      case 'consul.connect': {
        const wanted = readServiceQuery(query);
        const own = { ServiceName: wanted.name, Connect: kind === 'consul.connect' };
        const args = make(Catalog_ServiceInstances.request, { ...about(wanted.datacenter), ...own });
        const { Index, Instances } = await rpc.call(Catalog_ServiceInstances, args, options);
        return { index: Index, value: instancesView(Instances ?? [], wanted) };
      }
      case 'consul.services': {
        const args = make(Catalog_ListServices.request, about(query.replace(/^@/, '')));
        const { Index, Services } = await rpc.call(Catalog_ListServices, args, options);
        return { index: Index, value: servicesView(Services ?? {}) };
      }
      case 'consul.nodes': {
        const args = make(Catalog_ListNodes.request, about(query.replace(/^@/, '')));
        const { Index, Nodes } = await rpc.call(Catalog_ListNodes, args, options);
        return { index: Index, value: (Nodes ?? []).map(nodeView) };
      }
      case 'consul.node': {
        const { path, datacenter } = withDatacenter(query);
        const Node = path || this.#options.node();
        const args = make(Catalog_NodeServices.request, { ...about(datacenter), Node });
        const reply = await rpc.call(Catalog_NodeServices, args, options);
        const value = reply.Node && nodeServicesView(reply.Node, reply.Services ?? []);
        return { index: reply.Index, value };
      }
      case 'consul.key':
      case 'consul.keys': {
        const { path, datacenter } = withDatacenter(query);
        const Recurse = kind === 'consul.keys';
        const args = make(KVS_Read.request, { ...about(datacenter), Key: path, Recurse });
        const { Index, Pairs } = await rpc.call(KVS_Read, args, options);
        return { index: Index, value: Recurse ? keysView(Pairs ?? [], path) : keyView(Pairs ?? []) };
      }
      case 'consul.datacenters': {
        const { region, datacenter } = this.#options;
        const regions = await rpc.call(Region_List, make(Region_List.request, about('')), options);
        const others = (regions ?? []).filter((name) => name !== region && name !== datacenter);
        return { index: index + 1, value: [datacenter, ...others] };
      }
      default:
        throw new AppError('unsupported', `the catalog of this region does not support "${kind}"`);
    }
  }

  #queryOptions(datacenter: string, index: number): Query {
    const { region, datacenter: own, blockQueryWaitMs } = this.#options;
    return {
      Region: datacenter === '' || datacenter === own ? region : datacenter,
      AuthToken: this.#deps.token(),
      MinQueryIndex: index,
      MaxQueryTime: blockQueryWaitMs * nsPerMs,
    };
  }
}
