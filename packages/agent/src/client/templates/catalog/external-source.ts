// SPDX-License-Identifier: MPL-2.0
// The template data source for `service`, `key` and Consul's other functions on a client with a `consul` block.

import { createHash } from 'node:crypto';
import {
  CatalogInstance,
  CatalogNode,
  CatalogService,
  decode,
  KvPair,
  list,
  map,
  ptr,
  str,
  struct,
} from '@serai/api';
import { AppError, type Clock } from '#base';
import type { Dependency, SourceReading, TemplateSource } from '#template';
import { type ConsulReader, consulDenial } from '../../consul/consul-reader.ts';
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

/** Minimum time in milliseconds between two queries of one template lookup to an external Consul. */
const minQueryIntervalMs = 100;
/** Polling interval in milliseconds for the list of datacenters, which has no blocking query. */
const datacentersMs = 60_000;

interface SourceOptions {
  readonly namespace: string;
  readonly blockQueryWaitMs: number;
  /** Returns the current token of the task's lookups. */
  readonly token: () => Promise<string | undefined>;
}

interface Request {
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly view: (json: unknown) => unknown;
}

const NodeServices = ptr(struct('ConsulNodeServices', { Node: CatalogNode, Services: map(CatalogService) }));
/** Flags are left out: they can have 64 bits, and no template function returns them. */
const pairsOf = (json: unknown): readonly KvPair[] =>
  ((json ?? []) as readonly KvPair[]).map(({ Flags, ...pair }) => ({
    ...decode(KvPair, pair),
    Flags: Number(Flags ?? 0),
  }));

/** Watches the services, nodes and keys of an external Consul for one task's templates. */
export class ExternalConsulSource implements TemplateSource {
  readonly #options: SourceOptions;
  readonly #reader: Pick<ConsulReader, 'read'>;
  readonly #clock: Clock;

  constructor(
    options: SourceOptions,
    { reader, clock }: { readonly reader: Pick<ConsulReader, 'read'>; readonly clock: Clock },
  ) {
    this.#options = options;
    this.#reader = reader;
    this.#clock = clock;
  }

  async *watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    if (!('query' in dependency))
      throw new AppError('invalid', `Consul does not support "${dependency.kind}"`);
    const { namespace, blockQueryWaitMs: waitMs } = this.#options;
    const { path, query, view } = await this.#request(dependency, signal);
    // Readings are counted here, because Consul's index goes back when it is restored or restarted in dev mode.
    for (let known = 0, count = 0, knownDigest = ''; !signal.aborted; ) {
      const token = await this.#options.token();
      const { index, json, isFiltered } = await this.#reader.read(
        { namespace, path, query, index: known, waitMs, token },
        signal,
      );
      if (isFiltered && Object.keys(json ?? {}).length === 0)
        throw consulDenial("Consul's ACLs hide all results", token);
      const value = view(json);
      const digest = createHash('sha256').update(JSON.stringify(value)).digest('base64');
      if (digest !== knownDigest) yield { index: ++count, value };
      [known, knownDigest] = [index < known ? 0 : index, digest];
      await this.#clock.sleep(index === 0 ? datacentersMs : minQueryIntervalMs, signal);
    }
  }

  async #request(
    { kind, query: text }: Extract<Dependency, { query: string }>,
    signal: AbortSignal,
  ): Promise<Request> {
    const { path: name, datacenter: dc } = withDatacenter(text);
    switch (kind) {
      case 'consul.service':
      case 'consul.connect': {
        const wanted = readServiceQuery(text);
        return {
          path: `health/${kind === 'consul.connect' ? 'connect' : 'service'}/${escaped(wanted.name)}`,
          query: { dc: wanted.datacenter, ns: wanted.namespace },
          view: (json) => instancesView(decode(list(CatalogInstance), json) ?? [], wanted),
        };
      }
      case 'consul.services': {
        const { datacenter, namespace: ns } = readServicesQuery(text);
        const view = (json: unknown): unknown => servicesView(decode(map(list(str)), json) ?? {});
        return { path: 'catalog/services', query: { dc: datacenter, ns }, view };
      }
      case 'consul.nodes': {
        const view = (json: unknown): unknown => (decode(list(CatalogNode), json) ?? []).map(nodeView);
        return { path: 'catalog/nodes', query: { dc: text.replace(/^@/, '') }, view };
      }
      case 'consul.node':
        return {
          path: `catalog/node/${escaped(name || (await this.#ownNode(signal)))}`,
          query: { dc },
          view: oneNodeView,
        };
      case 'consul.key':
        return { path: `kv/${escaped(name)}`, query: { dc }, view: (json) => keyView(pairsOf(json)) };
      case 'consul.keys':
        return {
          path: `kv/${escaped(name)}`,
          query: { dc, recurse: 'true' },
          view: (json) => keysView(pairsOf(json), name),
        };
      case 'consul.datacenters':
        return {
          path: 'catalog/datacenters',
          query: {},
          view: (json) => [...(decode(list(str), json) ?? [])].sort(),
        };
      default:
        // With the agent's token, any job could get the certificate of any service.
        throw new AppError('unsupported', `templates cannot read "${kind}" from an external Consul`);
    }
  }

  async #ownNode(signal: AbortSignal): Promise<string> {
    const lookup = { namespace: this.#options.namespace, path: 'agent/self', query: {}, index: 0, waitMs: 0 };
    const { json } = await this.#reader.read(lookup, signal);
    return decode(struct('ConsulSelf', { Config: struct('ConsulSelfConfig', { NodeName: str }) }), json)
      .Config.NodeName;
  }
}

function oneNodeView(json: unknown): object | null {
  const found = decode(NodeServices, json);
  return found && nodeServicesView(found.Node, Object.values(found.Services ?? {}));
}

/** Escapes a name from a template for a URL path. The request may carry the agent's token, so it must stay on its route. */
function escaped(name: string): string {
  const parts = name.split('/');
  if (parts.some((part) => part === '.' || part === '..'))
    throw new AppError(
      'invalid',
      'a Consul key or name in a template cannot have "." or ".." as a path segment',
    );
  return parts.map(encodeURIComponent).join('/');
}
