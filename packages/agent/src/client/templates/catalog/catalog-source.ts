// SPDX-License-Identifier: MPL-2.0
// The template data source for `service`, `key` and Consul's other functions. It queries the region's catalog with the
// task's workload identity and the agent's default token, and the servers decide what the two may read.

import { createHash } from 'node:crypto';
import {
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_NodeServices,
  Catalog_ServiceInstances,
  type CatalogTask,
  KVS_Read,
  type MeshTrust,
  make,
  type QueryOptions,
  Region_List,
} from '@serai/api';
import { AppError, type Clock } from '#base';
import { consulLeafView, type MeshCredential, meshKey, type NativeMeshQuery, splitMeshKey } from '#mesh';
import { hasReason, type RpcCaller } from '#rpc';
import type { Dependency, SourceReading, TemplateSource } from '#template';
import type { ConsulDependency } from '../../consul/build-consul.ts';
import type { IdentitySigner } from '../../identity/identity-signer.ts';
import type { NodeMesh } from '../../mesh/node-mesh.ts';
import { readTemplateLeaf, readTemplateRoots, templateRoots } from '../../mesh/task-certificates.ts';
import type { ClientDependencies, ClientOptions } from '../../options.ts';
import { type IdentityToken, identityToken } from '../identity-token.ts';
import type { TaskSources } from '../task-sources.ts';
import {
  instancesView,
  keysView,
  keyView,
  nodeServicesView,
  nodeView,
  readServiceQuery,
  readServicesQuery,
  servicesView,
  withDatacenter,
} from './catalog-views.ts';
import { ExternalConsulSource } from './external-source.ts';

/** Time in milliseconds beyond a blocking query's wait after which the call is treated as lost. */
const callMarginMs = 30_000;
const nsPerMs = 1_000_000;
/** Polling interval in milliseconds for the list of regions, which has no blocking query. */
const regionsMs = 60_000;

/**
 * The task's namespace, the node's location and the blocking query wait time for a template's Consul functions, such as
 * `service` and `key`.
 */
export interface CatalogSourceOptions {
  readonly namespace: string;
  readonly region: string;
  /** This node's datacenter, which also serves as a name for the region. */
  readonly datacenter: string;
  readonly node: () => string;
  readonly blockQueryWaitMs: number;
}

/**
 * The clock, RPC client and tokens with which a template's Consul functions, such as `service` and `key`, query the
 * built-in catalog.
 */
export interface CatalogSourceDependencies {
  readonly clock: Clock;
  readonly rpc: RpcCaller;
  readonly identity: IdentityToken;
  /** Returns the agent's default catalog token, or '' if it has none. */
  readonly token: () => string;
  /** Reads the certificate that the node keeps for one of the allocation's mesh services, if it has one. */
  readonly nodeCertificate?: (
    identity: string,
    query: NativeMeshQuery,
  ) => Promise<MeshCredential | undefined>;
  /** Follows the roots that the node keeps for the allocation's mesh services. It ends if there are none. */
  readonly nodeTrust?: (signal: AbortSignal) => AsyncIterable<MeshTrust>;
}

/**
 * Creates the data source for the Consul functions of task templates, such as `service` and `key`, which queries
 * Serai's built-in catalog. If an external Consul is configured, they query that instead.
 */
export function catalogSource(
  { region, datacenter, templates }: Pick<ClientOptions, 'region' | 'datacenter' | 'templates'>,
  {
    clock,
    rpc,
    consul,
    catalogToken,
  }: Pick<ClientDependencies, 'clock' | 'rpc' | 'catalogToken'> & ConsulDependency,
  {
    identities,
    node,
    mesh,
  }: { readonly identities: IdentitySigner; readonly node: () => string; readonly mesh: NodeMesh },
): TaskSources {
  const { blockQueryWaitMs } = templates;
  if (consul)
    return {
      consul: ({ alloc, task }) =>
        new ExternalConsulSource(
          {
            namespace: alloc.Namespace,
            blockQueryWaitMs,
            token: () => consul.logins.templateToken(alloc.ID, task),
          },
          { reader: consul.reader, clock },
        ),
    };
  const token = catalogToken ?? (() => '');
  return {
    consul: ({ alloc, task }) =>
      new CatalogSource(
        { namespace: alloc.Namespace, region, datacenter, node, blockQueryWaitMs },
        {
          clock,
          rpc,
          token,
          identity: identityToken(identities, { alloc, taskName: task.Name }),
          nodeTrust: (signal) => mesh.natives.watchTrust(alloc.ID, signal),
          nodeCertificate: (identity, query) =>
            mesh.natives.certificate({ allocId: alloc.ID, identity }, query),
        },
      ),
  };
}

type Query = Pick<QueryOptions, 'Region' | 'AuthToken' | 'MinQueryIndex' | 'MaxQueryTime'> & {
  readonly Task: CatalogTask;
};

/** One attempt to read a dependency. */
interface Attempt {
  readonly index: number;
  readonly identity: string;
  readonly signal: AbortSignal;
}

const defaultTokenHint =
  'give this agent a token with read access (`serai consul acl set-agent-token default <SecretID>`)';

/** Watches catalog services, nodes and keys for one task's templates. */
export class CatalogSource implements TemplateSource {
  readonly #options: CatalogSourceOptions;
  readonly #deps: CatalogSourceDependencies;

  constructor(options: CatalogSourceOptions, dependencies: CatalogSourceDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  async *watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    // The node's roots are available while the servers are not.
    if (dependency.kind === 'consul.ca-roots')
      for await (const trust of this.#deps.nodeTrust?.(signal) ?? [])
        yield { index: 1, value: templateRoots(trust) };
    for (let known = 0, knownDigest = ''; !signal.aborted; ) {
      const { value, ...result } = await this.#read(dependency, known, signal);
      const index = Math.max(1, result.index);
      // The servers reverted to an earlier state, so the caller must restart the watch.
      if (index < known) return;
      // Namespaces share a service's index, and changes in another one must not extend a template's quiet period.
      const digest = createHash('sha256').update(JSON.stringify(value)).digest('base64');
      if (digest !== knownDigest) yield { index, value };
      [known, knownDigest] = [index, digest];
      if (dependency.kind === 'consul.datacenters') await this.#deps.clock.sleep(regionsMs, signal);
    }
  }

  async #read(of: Dependency, index: number, signal: AbortSignal): Promise<SourceReading> {
    if (!('query' in of)) throw new AppError('invalid', `the catalog source does not support "${of.kind}"`);
    if (of.kind === 'consul.ca-leaf') {
      // The node's certificate outlives the agent, whose restart would otherwise render a new key and restart the task.
      const { namespace, blockQueryWaitMs: waitMs } = this.#options;
      const identity = meshKey(splitMeshKey(of.query, namespace));
      const known = await this.#deps.nodeCertificate?.(identity, { index, waitMs, signal });
      if (known) return { index: known.leaf.IssuedMs, value: consulLeafView(identity, known) };
    }
    try {
      return await this.#withIdentity(signal, (identity) =>
        this.#result(of.kind, of.query, { index, identity, signal }),
      );
    } catch (error) {
      // These denials name no fix. They come from a server that has only the default token to go by.
      if (!hasReason(error, 'consul-token-denied', 'consul-acl-not-found')) throw error;
      const cause = AppError.from(error);
      throw new AppError('denied', `the catalog denied this agent's default token: ${defaultTokenHint}`, {
        cause,
      });
    }
  }

  /**
   * Reads with the task's identity, and once more with a new one if the servers reject it. A task that can't get a valid
   * one, such as a poststop task of a failed allocation, is left with what the agent's default token allows.
   */
  async #withIdentity(
    signal: AbortSignal,
    read: (identity: string) => Promise<SourceReading>,
  ): Promise<SourceReading> {
    for (const refresh of [false, true]) {
      const identity = await this.#deps.identity(signal, refresh).catch((error: unknown) => {
        if (AppError.from(error).code !== 'denied') throw error;
      });
      if (identity === undefined) break;
      try {
        return await read(identity);
      } catch (error) {
        if (!hasReason(error, 'token-not-found', 'token-expired')) throw error;
      }
    }
    return await read('').catch((error: unknown) => {
      const cause = AppError.from(error);
      if (cause.code !== 'denied') throw error;
      const why =
        "the task's workload identity is not valid, because its allocation has stopped or its audience was changed";
      throw new AppError('denied', `${why}. ${cause.message}`, { cause });
    });
  }

  async #result(kind: string, query: string, attempt: Attempt): Promise<SourceReading> {
    const { rpc } = this.#deps;
    const { index, signal } = attempt;
    const options = { signal, timeoutMs: this.#options.blockQueryWaitMs + callMarginMs };
    switch (kind) {
      case 'consul.service':
      case 'consul.connect': {
        const wanted = readServiceQuery(query);
        const own = { ServiceName: wanted.name, Connect: kind === 'consul.connect' };
        const args = make(Catalog_ServiceInstances.request, { ...this.#query(wanted, attempt), ...own });
        const { Index, Instances } = await rpc.call(Catalog_ServiceInstances, args, options);
        return { index: Index, value: instancesView(Instances ?? [], wanted) };
      }
      case 'consul.services': {
        const args = make(Catalog_ListServices.request, this.#query(readServicesQuery(query), attempt));
        const { Index, Services } = await rpc.call(Catalog_ListServices, args, options);
        return { index: Index, value: servicesView(Services ?? {}) };
      }
      case 'consul.nodes': {
        const datacenter = query.replace(/^@/, '');
        const args = make(Catalog_ListNodes.request, this.#query({ datacenter }, attempt));
        const { Index, Nodes } = await rpc.call(Catalog_ListNodes, args, options);
        return { index: Index, value: (Nodes ?? []).map(nodeView) };
      }
      case 'consul.node': {
        const { path, datacenter } = withDatacenter(query);
        const Node = path || this.#options.node();
        const args = make(Catalog_NodeServices.request, { ...this.#query({ datacenter }, attempt), Node });
        const reply = await rpc.call(Catalog_NodeServices, args, options);
        const value = reply.Node && nodeServicesView(reply.Node, reply.Services ?? []);
        return { index: reply.Index, value };
      }
      case 'consul.key':
      case 'consul.keys': {
        const { path: Key, datacenter } = withDatacenter(query);
        const Recurse = kind === 'consul.keys';
        const args = make(KVS_Read.request, { ...this.#query({ datacenter }, attempt), Key, Recurse });
        const { Index, Pairs } = await rpc.call(KVS_Read, args, options);
        return { index: Index, value: Recurse ? keysView(Pairs ?? [], Key) : keyView(Pairs ?? []) };
      }
      case 'consul.ca-roots':
      case 'consul.ca-leaf': {
        const { blockQueryWaitMs: waitMs } = this.#options;
        const read = {
          ...this.#options,
          ...this.#deps,
          token: attempt.identity,
          index,
          waitMs,
          call: options,
        };
        return await (kind === 'consul.ca-leaf' ? readTemplateLeaf(read, query) : readTemplateRoots(read));
      }
      case 'consul.datacenters': {
        const { region, datacenter } = this.#options;
        const { Task: _, ...args } = this.#query({ datacenter }, attempt);
        const regions = await rpc.call(Region_List, make(Region_List.request, args), options);
        const others = (regions ?? []).filter((name) => name !== region && name !== datacenter);
        return { index: index + 1, value: [datacenter, ...others] };
      }
      default:
        throw new AppError('unsupported', `the catalog of this region does not support "${kind}"`);
    }
  }

  #query(
    { datacenter, namespace = '' }: { readonly datacenter: string; readonly namespace?: string },
    { index, identity }: Attempt,
  ): Query {
    const { region, datacenter: own, blockQueryWaitMs } = this.#options;
    const Region = datacenter === '' || datacenter === own ? region : datacenter;
    return {
      Region,
      AuthToken: this.#deps.token(),
      Task: {
        // The server removes it from a request for another region. Only the server knows the region's datacenters.
        Identity: identity,
        Namespace: this.#options.namespace,
        ServiceNamespace: namespace,
      },
      MinQueryIndex: index,
      MaxQueryTime: blockQueryWaitMs * nsPerMs,
    };
  }
}
