// SPDX-License-Identifier: MPL-2.0
// Parses a template's catalog queries, and shapes the results with the fields that consul-template documents.

import type { CatalogInstance, CatalogNode, CatalogService, KvPair } from '@serai/api';
import { AppError, compareText } from '#base';
import { type ConsulKeyPair, textOfBytes } from '#template';

/** `tag.name?ns=namespace@datacenter~near|passing,warning`. Only the name is required. */
const grammar =
  /^(?:([\w=:.\-/]+)\.)?([\w-]+)(?:\?ns=([a-zA-Z0-9-]+))?(?:@([\w.-]+))?(?:~([\w.-]+))?(?:\|([\w,]+))?$/;

/** The parsed argument of the `service` template function. */
export interface ServiceQuery {
  readonly name: string;
  readonly tag: string;
  /** Empty for the task's own namespace. */
  readonly namespace: string;
  /** Empty for the local datacenter. */
  readonly datacenter: string;
  /** The health states to include. `any` includes all. */
  readonly states: ReadonlySet<string>;
}

const known: ReadonlySet<string> = new Set(['any', 'passing', 'warning', 'critical', 'maintenance']);

/** Parses the argument of the `service` template function, such as `tag.name`. @throws AppError `invalid` */
export function readServiceQuery(text: string): ServiceQuery {
  const [, tag = '', name = '', namespace = '', datacenter = '', , states = 'passing'] =
    grammar.exec(text) ?? [];
  const wanted = states.split(',').filter((state) => state !== '');
  const unknownState = wanted.find((state) => !known.has(state));
  if (name === '')
    throw new AppError(
      'invalid',
      `service ${JSON.stringify(text)}: write "name", "tag.name", "name?ns=namespace" or "name@datacenter"`,
    );
  if (unknownState !== undefined)
    throw new AppError(
      'invalid',
      `service ${JSON.stringify(text)}: ${unknownState} is not one of ${[...known].join(', ')}`,
    );
  return { name, tag, namespace, datacenter, states: new Set(wanted) };
}

/**
 * Parses the argument of the `services` template function: `?ns=namespace@datacenter`, both optional.
 * @throws AppError `invalid`
 */
export function readServicesQuery(text: string): Pick<ServiceQuery, 'namespace' | 'datacenter'> {
  const match = /^(?:\?ns=([a-zA-Z0-9-]+)(?=@|$))?@?([\w.-]*)$/.exec(text);
  if (!match)
    throw new AppError('invalid', `services ${JSON.stringify(text)}: write "?ns=namespace" or "@datacenter"`);
  const [, namespace = '', datacenter = ''] = match;
  return { namespace, datacenter };
}

/**
 * Splits the `path@datacenter` argument of a template's Consul function into its parts. The datacenter is '' if there
 * is none.
 */
export function withDatacenter(text: string): { readonly path: string; readonly datacenter: string } {
  const [, path = text, datacenter = ''] = /^(.*)@([\w.-]+)$/.exec(text) ?? [];
  return { path: path.replace(/^\/+/, ''), datacenter };
}

/** Returns the worst status among an instance's checks. */
function statusOf({ Checks }: CatalogInstance): string {
  const checks = Checks ?? [];
  if (
    checks.some(
      ({ CheckID }) => CheckID === '_node_maintenance' || CheckID.startsWith('_service_maintenance'),
    )
  )
    return 'maintenance';
  const states = checks.map(({ Status }) => Status);
  return ['critical', 'warning'].find((state) => states.includes(state)) ?? 'passing';
}

const sortedTags = ({ Tags }: Pick<CatalogService, 'Tags'>): readonly string[] => [...(Tags ?? [])].sort();

/** Returns the result of the `service` template function: the matching service instances, sorted by node and ID. As in Consul, tags match in any case. */
export function instancesView(
  all: readonly CatalogInstance[],
  { states, tag }: ServiceQuery,
): readonly object[] {
  return all
    .map((instance) => ({ instance, Status: statusOf(instance) }))
    .filter(({ Status }) => states.has('any') || states.has(Status))
    .filter(
      ({ instance }) =>
        tag === '' || instance.Service.Tags?.some((each) => each.toLowerCase() === tag.toLowerCase()),
    )
    .map(({ instance: { Node, Service, Checks }, Status }) => ({
      Node: Node.Node,
      NodeID: Node.ID,
      NodeAddress: Node.Address,
      NodeDatacenter: Node.Datacenter,
      NodeTaggedAddresses: Node.TaggedAddresses ?? {},
      NodeMeta: Node.Meta ?? {},
      ServiceMeta: Service.Meta ?? {},
      ServiceTaggedAddresses: Service.TaggedAddresses ?? {},
      Address: Service.Address || Node.Address,
      ID: Service.ID,
      Name: Service.Service,
      Tags: sortedTags(Service),
      Checks: Checks ?? [],
      Status,
      Port: Service.Port,
      Weights: Service.Weights,
    }))
    .sort((a, b) => (a.Node === b.Node ? compareText(a.ID, b.ID) : compareText(a.Node, b.Node)));
}

/** Returns the result of the `services` template function: service names and tags, sorted by name. */
export function servicesView(all: Readonly<Record<string, readonly string[] | null>>): readonly object[] {
  return Object.entries(all)
    .map(([Name, Tags]) => ({ Name, Tags: sortedTags({ Tags }) }))
    .sort((a, b) => compareText(a.Name, b.Name));
}

/** Converts a Consul catalog node to the object that a task template's Consul functions return. */
export function nodeView({ ID, Node, Address, Datacenter, TaggedAddresses, Meta }: CatalogNode): object {
  return { ID, Node, Address, Datacenter, TaggedAddresses: TaggedAddresses ?? {}, Meta: Meta ?? {} };
}

/** Returns the result of the `node` template function: a catalog node and its services. */
export function nodeServicesView(node: CatalogNode, services: readonly CatalogService[]): object {
  return {
    Node: nodeView(node),
    Services: services
      .map((service) => ({
        ID: service.ID,
        Service: service.Service,
        Tags: sortedTags(service),
        Meta: service.Meta ?? {},
        Port: service.Port,
        Address: service.Address,
        EnableTagOverride: service.EnableTagOverride,
      }))
      .sort((a, b) => compareText(a.Service + a.ID, b.Service + b.ID)),
  };
}

const textOf = ({ Value }: Pick<KvPair, 'Value'>): string => textOfBytes(Buffer.from(Value ?? '', 'base64'));

/** Returns a KV key's value for a template, or null if the key does not exist. */
export function keyView([pair]: readonly KvPair[]): string | null {
  return pair ? textOf(pair) : null;
}

/** Returns KV pairs for a template, with keys relative to the prefix. */
export function keysView(pairs: readonly KvPair[], prefix: string): readonly ConsulKeyPair[] {
  return pairs.map((pair) => ({
    Path: pair.Key,
    Key: pair.Key.slice(prefix.length).replace(/^\/+/, ''),
    Value: textOf(pair),
    CreateIndex: pair.CreateIndex,
    ModifyIndex: pair.ModifyIndex,
    LockIndex: pair.LockIndex,
    Flags: pair.Flags,
    Session: pair.Session ?? '',
  }));
}

/** Returns the service name in an argument of the `service` template function, or '' if it is invalid. */
export const queriedServiceName = (text: string): string => grammar.exec(text)?.[2] ?? '';
