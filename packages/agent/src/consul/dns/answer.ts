// SPDX-License-Identifier: MPL-2.0
// Resolves a DNS query to its records. The catalog, settings, time and randomness are passed in.

import type { CatalogInstance, CatalogNode } from '@serai/api';
import { AppError, parseIp, type Random } from '#base';
import { hasReason } from '#rpc';
import type { CatalogSource, ReadOptions, ReadResult } from '../catalog/source.ts';
import { type Lookup, lookupOf } from './lookup.ts';
import {
  addressesOf,
  addressRecord,
  aliasRecord,
  isCritical,
  nodeName,
  type SrvWithAdditional,
  serviceName,
  srvRecordsOf,
  textRecords,
  wants,
  type Zone,
} from './records.ts';
import type { ReverseNames } from './reverse-names.ts';
import { type DnsSettings, serviceTtl } from './settings.ts';
import { meshVirtualAddress } from './virtual-address.ts';
import {
  type DnsRecord,
  type DnsReply,
  type NameRecord,
  type Question,
  recordType,
  responseCode,
} from './wire/message.ts';

/**
 * What the DNS server needs to resolve a query from the service catalog: catalog reads, DNS settings, an ACL token,
 * time and randomness.
 */
export interface ResolveDependencies {
  readonly source: Pick<CatalogSource, 'node' | 'instances' | 'execute'>;
  readonly settings: DnsSettings;
  /** The secret of the agent's `default` token, or '' for the anonymous token. */
  readonly token: string;
  /** The namespace of the task that sent the query, if a task did. */
  readonly namespace?: string | undefined;
  readonly reverse: Pick<ReverseNames, 'find'>;
  readonly random: Pick<Random, 'float'>;
  readonly nowMs: () => number;
  /** Receives the reason for a denial, which is then REFUSED. Without it, names that may not be read appear not to exist. */
  readonly onDenied?: ((message: string) => void) | undefined;
  /** Is told of a service that has no instance which the token may read. */
  readonly onMissing?: ((service: string) => void) | undefined;
  /** Resolves when this many instances may be processed without blocking the event loop. */
  readonly spend?: (instances: number) => Promise<void>;
  /** Resolves a CNAME target outside the catalog through the recursors. Returns [] if recursion is unavailable. */
  readonly resolveExternal: (question: Question) => Promise<readonly DnsRecord[]>;
}

/** Maximum number of CNAME records followed for one DNS query. Beyond it, the CNAME is returned unresolved. */
const maxAliases = 3;
/** Maximum number of host names whose addresses are added to one DNS SRV response. Clients resolve the others. */
const maxResolvedTargets = 5;
/** Maximum number of name servers returned for the catalog's DNS domain. Further servers are omitted. */
const maxNameServers = 3;

/** Resolves a DNS query from the catalog. Returns 'foreign' if the name is outside the catalog's domains. */
export async function resolveQuery(
  question: Question,
  dependencies: ResolveDependencies,
): Promise<DnsReply | 'foreign'> {
  return await new QueryResolver(question, dependencies, 0).reply();
}

interface LookupResult {
  readonly answers: readonly DnsRecord[];
  readonly additional?: readonly DnsRecord[];
  readonly authority?: readonly DnsRecord[];
}

class QueryResolver {
  readonly #question: Question;
  readonly #deps: ResolveDependencies;
  /** The number of CNAME records followed so far. */
  readonly #depth: number;
  readonly #lookup: Lookup;
  readonly #domain: string;

  constructor(question: Question, dependencies: ResolveDependencies, depth: number) {
    this.#question = question;
    this.#deps = dependencies;
    this.#depth = depth;
    const { lookup, domain } = lookupOf(question.name, question.type, dependencies.settings.domains);
    this.#lookup = lookup;
    this.#domain = domain;
  }

  async reply(): Promise<DnsReply | 'foreign'> {
    if (this.#lookup.kind === 'foreign') return 'foreign';
    let found: LookupResult | 'foreign' | undefined;
    try {
      found = await this.#find(this.#lookup);
    } catch (error) {
      const code = this.#failureCode(error);
      if (code !== undefined)
        return { code, answers: [], authority: [], additional: [], authoritative: true };
    }
    if (found === 'foreign') return found;
    const { answers = [], additional = [], authority = [] } = found ?? {};
    return {
      code: found ? responseCode.noError : responseCode.noSuchName,
      answers,
      additional,
      authority: answers.length > 0 ? authority : [this.#authorityRecord()],
      authoritative: true,
    };
  }

  /** Returns the response code for a failed read, or undefined if it means that the name does not exist. */
  #failureCode(error: unknown): number | undefined {
    const { code, message } = AppError.from(error);
    const { onDenied } = this.#deps;
    if (onDenied && (code === 'denied' || code === 'unsupported')) {
      onDenied(message);
      return responseCode.refused;
    }
    // A namespace that does not exist is `invalid`.
    const isMissing =
      ['denied', 'not-found', 'invalid'].includes(code) || hasReason(error, 'no-path-to-datacenter');
    return isMissing ? undefined : responseCode.serverFailure;
  }

  /** Returns undefined if the name does not exist. */
  async #find(lookup: Exclude<Lookup, { kind: 'foreign' }>): Promise<LookupResult | 'foreign' | undefined> {
    switch (lookup.kind) {
      case 'none':
        return undefined;
      case 'empty':
        return { answers: [] };
      case 'datacenter':
        return await this.#datacenter(lookup.datacenter);
      case 'domain':
        return await this.#ofDomain();
      case 'address':
        return this.#address(lookup.address);
      case 'virtual': {
        const { service, namespace = this.#deps.namespace ?? 'default' } = lookup;
        return this.#address(meshVirtualAddress({ namespace, name: service }));
      }
      case 'reverse':
        return await this.#reverse(lookup.address);
      case 'node':
        return await this.#node(lookup);
      case 'service':
        return (await this.#service(lookup)) ?? parentOfSrvNames(lookup.service, lookup.tag);
      case 'query':
        return lookup.query === '_tcp' ? { answers: [] } : await this.#query(lookup);
    }
  }

  #address(address: Uint8Array): LookupResult {
    const record = addressRecord(this.#question.name, address, this.#deps.settings.nodeTtl);
    return this.#wants(record.type) ? { answers: [record] } : { answers: [], additional: [record] };
  }

  /** Returns undefined if there is no such datacenter. */
  async #datacenter(datacenter: string): Promise<LookupResult | undefined> {
    const { settings, source } = this.#deps;
    try {
      if (datacenter !== settings.datacenter)
        await this.#read((options) => source.instances({ service: 'consul' }, options), datacenter);
    } catch (error) {
      if (hasReason(error, 'no-path-to-region')) return undefined;
      throw error;
    }
    return { answers: [] };
  }

  async #node(lookup: Extract<Lookup, { kind: 'node' }>): Promise<LookupResult | undefined> {
    const { settings, source } = this.#deps;
    const found = (await this.#read((options) => source.node(lookup.node, options), lookup.datacenter)).value;
    if (!found) return undefined;
    const { name, type } = this.#question;
    const ttl = settings.nodeTtl;
    const address = parseIp(found.node.Address);
    const texts =
      this.#wants(recordType.txt) || settings.nodeMetaText ? textRecords(name, found.node, ttl) : [];
    if (type === recordType.txt) return { answers: texts };
    const own = address ? [addressRecord(name, address, ttl)].filter((each) => this.#wants(each.type)) : [];
    const alias = address ? undefined : aliasRecord(name, found.node.Address, ttl);
    const followed = alias ? await this.#follow(alias) : own;
    if (type === recordType.any) return { answers: [...followed, ...texts] };
    return { answers: followed, additional: followed.length > 0 ? texts : [] };
  }

  async #service(lookup: Extract<Lookup, { kind: 'service' }>): Promise<LookupResult | undefined> {
    const { settings, source, random } = this.#deps;
    const { service, tag, datacenter, connect, namespace } = lookup;
    const query = {
      service,
      ...(tag === '' ? {} : { tags: [tag] }),
      ...(settings.onlyPassing ? { passing: true } : {}),
      ...(connect ? { connect } : {}),
      ...(namespace === undefined ? {} : { namespace }),
    };
    const { value } = await this.#read((options) => source.instances(query, options), datacenter);
    if (value.length === 0) this.#deps.onMissing?.(service);
    await this.#deps.spend?.(value.length);
    const healthy = shuffled(
      settings.onlyPassing ? value : value.filter((each) => !isCritical(each)),
      random,
    );
    return await this.#instances(healthy, serviceTtl(settings, service), datacenter);
  }

  async #query(lookup: Extract<Lookup, { kind: 'query' }>): Promise<LookupResult | undefined> {
    const { settings, source } = this.#deps;
    const { value } = await this.#read(
      (options) => source.execute({ nameOrId: lookup.query }, options),
      lookup.datacenter,
    );
    await this.#deps.spend?.(value.Nodes?.length ?? 0);
    const ttl = secondsOf(value.DNS.TTL) ?? serviceTtl(settings, value.Service);
    // Keep the prepared query's order, which may be by distance.
    return await this.#instances(value.Nodes ?? [], ttl, value.Datacenter);
  }

  async #instances(
    instances: readonly CatalogInstance[],
    ttl: number,
    datacenter: string,
  ): Promise<LookupResult | undefined> {
    if (instances.length === 0) return undefined;
    const { settings } = this.#deps;
    const { name, type } = this.#question;
    if (type === recordType.srv) {
      const zone = this.#zone(datacenter);
      const located = srvRecordsOf(instances, { name, ttl, zone, settings });
      return {
        answers: located.map(({ record }) => record),
        additional: [
          ...unique(located.flatMap(({ additional }) => additional)),
          ...(await this.#addressesOfTargets(located)),
        ],
      };
    }
    const limit = settings.addressLimit;
    const { addresses, alias } = addressesOf(instances, { name, ttl, type, limit });
    if (addresses.length > 0 || !alias) return { answers: addresses };
    return { answers: await this.#follow(alias) };
  }

  /** Resolves the SRV targets that are host names. */
  async #addressesOfTargets(located: readonly SrvWithAdditional[]): Promise<DnsRecord[]> {
    const named = located.filter(({ additional }) => !additional.some(({ kind }) => kind === 'address'));
    const targets = new Map(named.map(({ record }) => [record.target.join('.'), record.target]));
    const questions = [...targets.values()]
      .slice(0, maxResolvedTargets)
      .map((name) => ({ ...this.#question, name, type: recordType.a }));
    return (await Promise.all(questions.map((question) => this.#resolve(question)))).flat();
  }

  async #reverse(address: string): Promise<LookupResult | 'foreign'> {
    const found = await this.#read((options) => this.#deps.reverse.find(address, options), '');
    if (!found) return 'foreign';
    const zone = this.#zone('');
    const target = found.node === undefined ? serviceName(found.service, zone) : nodeName(found.node, zone);
    const { name } = this.#question;
    if (!target || !this.#wants(recordType.ptr)) return { answers: [] };
    return { answers: [{ kind: 'name', name, ttl: 0, type: recordType.ptr, target }] };
  }

  /** Returns the SOA and NS records. The name servers are the catalog's servers. */
  async #ofDomain(): Promise<LookupResult> {
    const authority = this.#wants(recordType.soa) ? [this.#authorityRecord()] : [];
    if (!this.#wants(recordType.ns) && authority.length === 0) return { answers: [] };
    const { source } = this.#deps;
    const { value } = await this.#read((options) => source.instances({ service: 'consul' }, options), '');
    const nodes: readonly CatalogNode[] = value.map(({ Node }) => Node).slice(0, maxNameServers);
    const zone = this.#zone('');
    const { name } = this.#question;
    const servers = nodes.flatMap((node) => {
      const target = nodeName(node.Node, zone);
      const address = parseIp(node.Address);
      if (!target || !address) return [];
      const server: NameRecord = { kind: 'name', name, ttl: 0, type: recordType.ns, target };
      return [{ server, address: addressRecord(target, address, 0) }];
    });
    const names = servers.map(({ server }) => server);
    const additional = servers.map(({ address }) => address);
    if (!this.#wants(recordType.ns)) return { answers: authority, authority: names, additional };
    return { answers: [...authority, ...names], additional };
  }

  /** Returns a CNAME record followed by its target's records, if they can be resolved. */
  async #follow(alias: NameRecord): Promise<DnsRecord[]> {
    if (this.#depth >= maxAliases || this.#question.type === recordType.cname) return [alias];
    return [alias, ...(await this.#resolve({ ...this.#question, name: alias.target }))];
  }

  /** Resolves a name that a record points to, in the catalog or through the recursors. */
  async #resolve(question: Question): Promise<readonly DnsRecord[]> {
    const reply = await new QueryResolver(question, this.#deps, this.#depth + 1).reply();
    return reply === 'foreign' ? await this.#deps.resolveExternal(question) : reply.answers;
  }

  async #read<T extends ReadResult<unknown> | object | undefined>(
    read: (options: ReadOptions) => Promise<T>,
    datacenter: string,
  ): Promise<T> {
    const { settings, token } = this.#deps;
    return await read({
      token,
      ...(datacenter === '' || datacenter === settings.datacenter ? {} : { datacenter }),
      ...(settings.allowStale ? { stale: true, maxStaleMs: settings.maxStaleMs } : {}),
      ...(settings.maxAgeMs > 0 ? { maxAgeMs: settings.maxAgeMs } : {}),
    });
  }

  #wants(type: number): boolean {
    return wants(this.#question.type, type);
  }

  #zone(datacenter: string): Zone {
    return { datacenter: datacenter || this.#deps.settings.datacenter, domain: this.#domain };
  }

  #authorityRecord(): DnsRecord {
    const { authority } = this.#deps.settings;
    const { refresh, retry, expire, minTtl } = authority;
    const name = this.#domain.split('.');
    return {
      kind: 'authority',
      type: recordType.soa,
      name,
      ttl: minTtl,
      server: ['ns', ...name],
      mailbox: ['hostmaster', ...name],
      numbers: [Math.floor(this.#deps.nowMs() / 1_000), refresh, retry, expire, minTtl],
    };
  }
}

/** `_tcp.service.consul` and `_<tag>.service.consul` have SRV names below them, so they must not get NXDOMAIN. */
function parentOfSrvNames(service: string, tag: string): LookupResult | undefined {
  return tag === '' && service.startsWith('_') ? { answers: [] } : undefined;
}

function shuffled<T>(items: readonly T[], random: Pick<Random, 'float'>): T[] {
  const mixed = [...items];
  for (let i = mixed.length - 1; i > 0; i--) {
    const other = Math.floor(random.float() * (i + 1));
    const a = mixed[i] as T;
    const b = mixed[other] as T;
    mixed[i] = b;
    mixed[other] = a;
  }
  return mixed;
}

/** Removes duplicates, which occur when several instances share a node. */
function unique(records: readonly DnsRecord[]): DnsRecord[] {
  const seen = new Set<string>();
  return records.filter((record) => {
    const data = record.kind === 'text' ? record.texts.join() : record.kind;
    const key = `${record.name.join('.')}\0${data}`;
    return !seen.has(key) && seen.add(key);
  });
}

/** Parses a prepared query's TTL, such as `10s`, into seconds. */
function secondsOf(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text);
  if (!match) return undefined;
  const unit = { ms: 0.001, s: 1, m: 60, h: 3_600 }[match[2] as 'ms' | 's' | 'm' | 'h'];
  return Math.floor(Number(match[1]) * unit);
}
