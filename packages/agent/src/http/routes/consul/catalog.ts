// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/catalog routes.

import {
  any,
  bool,
  Catalog_Deregister,
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_NodeServices,
  Catalog_Register,
  Catalog_ServiceInstances,
  type CatalogCheck,
  type CatalogInstance,
  CatalogNode,
  type CatalogService,
  int,
  list,
  make,
  map,
  ptr,
  Region_List,
  type Static,
  str,
  struct,
  uint,
} from '@serai/api';
import { AppError } from '#base';
import { normalizeProxy, serviceMetaProblem } from '#consul';
import { proxyProblem } from '#model';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody } from './body.ts';
import { get, put, requiredParam } from './entry.ts';
import { agentOf, json, read, readResponse, writeArgs } from './rpc-call.ts';
import { filtered, filterOf, hasMeta, nodeMetaOf, serviceSelectors, sorted } from './select.ts';

/** Fields of later or Enterprise versions, which are accepted with their default values. */
const beyond = { Namespace: str, Partition: str, PeerName: str, Locality: any } as const;
const address = struct('ServiceAddress', { Address: str, Port: int });

/** The JSON schema of a health check in a Consul catalog registration or transaction request. */
export const checkBody = struct('Check', {
  Node: str,
  CheckID: str,
  ID: str,
  Name: str,
  Status: str,
  Notes: str,
  Output: str,
  ServiceID: str,
  ServiceName: str,
  ServiceTags: list(str),
  Type: str,
  Interval: str,
  Timeout: str,
  ExposedPort: int,
  Definition: any,
  CreateIndex: uint,
  ModifyIndex: uint,
  RaftIndex: any,
  ...beyond,
});

/** The JSON schema of a service in a Consul catalog registration or transaction request. */
export const serviceBody = struct('Service', {
  Kind: str,
  ID: str,
  Service: str,
  Tags: list(str),
  Address: str,
  TaggedAddresses: map(address),
  Meta: map(str),
  Port: int,
  SocketPath: str,
  Weights: ptr(struct('Weights', { Passing: int, Warning: int })),
  EnableTagOverride: bool,
  Proxy: any,
  Connect: any,
  CreateIndex: uint,
  ModifyIndex: uint,
  ContentHash: str,
  Datacenter: str,
  RaftIndex: any,
  ...beyond,
});

const registerBody = struct('Registration', {
  ID: str,
  Node: str,
  Address: str,
  Datacenter: str,
  TaggedAddresses: map(str),
  NodeMeta: map(str),
  Service: ptr(serviceBody),
  Check: ptr(checkBody),
  Checks: list(checkBody),
  SkipNodeUpdate: bool,
  WriteRequest: any,
  ...beyond,
});

const deregisterBody = struct('Deregistration', {
  Node: str,
  Address: str,
  Datacenter: str,
  ServiceID: str,
  CheckID: str,
  WriteRequest: any,
  Namespace: str,
  Partition: str,
});

/** Converts a service in a Consul API request body into its entry in the Consul catalog, with defaults. */
export function serviceFrom(body: Static<typeof serviceBody>): CatalogService {
  const { Weights: weights, Kind, SocketPath, TaggedAddresses: tagged } = body;
  const isWeighted = weights !== null && weights.Passing + weights.Warning > 0;
  return {
    ...(Kind === '' ? {} : { Kind }),
    ID: body.ID === '' ? body.Service : body.ID,
    Service: body.Service,
    Tags: body.Tags,
    Address: body.Address,
    ...(tagged ? { TaggedAddresses: tagged } : {}),
    Meta: body.Meta,
    Port: body.Port,
    ...(SocketPath === '' ? {} : { SocketPath }),
    Weights: isWeighted ? weights : { Passing: 1, Warning: 1 },
    EnableTagOverride: body.EnableTagOverride,
    Proxy: normalizeProxy(body.Proxy),
    Connect: body.Connect ?? {},
    ...(body.Locality ? { Locality: body.Locality } : {}),
    CreateIndex: 0,
    ModifyIndex: body.ModifyIndex,
  };
}

/**
 * Converts a health check in a Consul API request body into its entry in the Consul catalog. `node` is its default
 * node.
 */
export function checkFrom(body: Static<typeof checkBody>, node: string): CatalogCheck {
  const { Interval, Timeout, ExposedPort } = body;
  return {
    Node: body.Node === '' ? node : body.Node,
    CheckID: body.CheckID || body.ID || body.Name,
    Name: body.Name,
    Status: body.Status,
    Notes: body.Notes,
    Output: body.Output,
    ServiceID: body.ServiceID,
    ServiceName: '',
    ServiceTags: body.ServiceTags,
    Type: body.Type || typeOf(body.Definition),
    ...(Interval === '' ? {} : { Interval }),
    ...(Timeout === '' ? {} : { Timeout }),
    ...(ExposedPort === 0 ? {} : { ExposedPort }),
    Definition: body.Definition ?? {},
    CreateIndex: 0,
    ModifyIndex: body.ModifyIndex,
  };
}

/** Infers the type of an external check from its definition. */
function typeOf(definition: unknown): string {
  const given = (definition ?? {}) as Readonly<Record<string, unknown>>;
  return ['HTTP', 'TCP', 'UDP', 'GRPC'].find((kind) => given[kind])?.toLowerCase() ?? '';
}

function registrationProblem(
  node: string,
  service: CatalogService | null,
  checks: readonly CatalogCheck[],
): string | undefined {
  const foreign = checks.find(({ Node }) => Node.toLowerCase() !== node.toLowerCase());
  if (foreign)
    return `check node ${JSON.stringify(foreign.Node)} does not match node ${JSON.stringify(node)}`;
  if (!service) return undefined;
  if (['0.0.0.0', '::', '[::]'].includes(service.Address)) return 'Invalid service address';
  const ofProxy = proxyProblem(service);
  if (ofProxy) return ofProxy;
  const problem = serviceMetaProblem(service.Meta);
  return (
    problem &&
    `failed inserting service: Invalid Service Meta for node ${node} and serviceID ${service.ID}: ${problem}`
  );
}

async function register(call: Call): Promise<Outcome> {
  const body = await jsonBody(call, registerBody);
  const { ID, Node: name, Address, TaggedAddresses, NodeMeta, SkipNodeUpdate } = body;
  const { datacenter } = agentOf(call).local.options;
  const Node = make(CatalogNode, {
    ID,
    Node: name,
    Address,
    TaggedAddresses,
    Datacenter: body.Datacenter || datacenter,
    Meta: NodeMeta,
  });
  const Checks = [...(body.Check ? [body.Check] : []), ...(body.Checks ?? [])].map((check) =>
    checkFrom(check, name),
  );
  const Service = body.Service && serviceFrom(body.Service);
  const problem = registrationProblem(name, Service, Checks);
  if (problem) throw new AppError('invalid', problem, { status: 500 });
  const args = { ...writeArgs(call, body.Datacenter), Node, SkipNodeUpdate, Service, Checks };
  await call.services.rpc.call(Catalog_Register, args, call);
  return json(true);
}

async function deregister(call: Call): Promise<Outcome> {
  const { Node, ServiceID, CheckID, Datacenter } = await jsonBody(call, deregisterBody);
  const args = { ...writeArgs(call, Datacenter), Node, ServiceID, CheckID };
  await call.services.rpc.call(Catalog_Deregister, args, call);
  return json(true);
}

/** Other regions are other datacenters; the nearest, this one, comes first. */
async function datacenters(call: Call): Promise<Outcome> {
  const { datacenter, region } = agentOf(call).local.options;
  const regions = await call.services.rpc.call(Region_List, { ...writeArgs(call) } as never, call);
  return json([datacenter, ...(regions ?? []).filter((name) => name !== region && name !== datacenter)]);
}

async function nodes(call: Call): Promise<Outcome> {
  filterOf(call, CatalogNode);
  const found = await read(call, Catalog_ListNodes, {});
  const all = found.reply.Nodes ?? [];
  const wanted = nodeMetaOf(call);
  const fitting = Object.keys(wanted).length === 0 ? all : all.filter((node) => hasMeta(wanted, node));
  const shown = await sorted(call, filtered(call, fitting, CatalogNode), ({ Node }) => Node);
  return readResponse(shown, found, shown === all);
}

async function services(call: Call): Promise<Outcome> {
  const matches = filterOf(call, flat);
  const NodeMeta = nodeMetaOf(call);
  const query = matches ? { NodeMeta, Instances: true } : { NodeMeta };
  const found = await read(call, Catalog_ListServices, query, { cacheable: true });
  const { Services, Instances } = found.reply;
  if (!matches) return readResponse(Services ?? {}, found);
  const selected = (Instances ?? []).filter((each) => hasMeta(NodeMeta, each.Node) && matches(flatOf(each)));
  const tags = [...Map.groupBy(selected, ({ Service }) => Service.Service)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, all]) => [name, [...new Set(all.flatMap(({ Service }) => Service.Tags ?? []))]]);
  return readResponse(Object.fromEntries(tags), found);
}

/** An instance as `/v1/catalog/service/…` shows it. */
const flat = struct('ServiceNode', {
  ID: str,
  Node: str,
  Address: str,
  Datacenter: str,
  TaggedAddresses: map(str),
  NodeMeta: map(str),
  ServiceKind: str,
  ServiceID: str,
  ServiceName: str,
  ServiceTags: list(str),
  ServiceAddress: str,
  ServiceTaggedAddresses: map(address),
  ServiceWeights: struct('Weights', { Passing: int, Warning: int }),
  ServiceMeta: map(str),
  ServicePort: int,
  ServiceSocketPath: str,
  ServiceEnableTagOverride: bool,
  ServiceProxy: serviceSelectors.fields.Proxy,
  ServiceConnect: serviceSelectors.fields.Connect,
  CreateIndex: uint,
  ModifyIndex: uint,
});

function flatOf({ Node: node, Service: service }: CatalogInstance): object {
  const { TaggedAddresses: tagged, SocketPath } = service;
  return {
    ID: node.ID,
    Node: node.Node,
    Address: node.Address,
    Datacenter: node.Datacenter,
    TaggedAddresses: node.TaggedAddresses,
    NodeMeta: node.Meta,
    ServiceKind: service.Kind ?? '',
    ServiceID: service.ID,
    ServiceName: service.Service,
    ServiceTags: service.Tags ?? [],
    ServiceAddress: service.Address,
    ...(tagged ? { ServiceTaggedAddresses: tagged } : {}),
    ServiceWeights: service.Weights,
    ServiceMeta: service.Meta ?? {},
    ServicePort: service.Port,
    ...(SocketPath ? { ServiceSocketPath: SocketPath } : {}),
    ServiceEnableTagOverride: service.EnableTagOverride,
    ServiceProxy: service.Proxy,
    ServiceConnect: service.Connect,
    ...(service.Locality ? { ServiceLocality: service.Locality } : {}),
    CreateIndex: service.CreateIndex,
    ModifyIndex: service.ModifyIndex,
  };
}

/** Of lists that the servers share: built once for each change. */
const flatLists = new WeakMap<object, readonly object[]>();

function flatList(instances: readonly CatalogInstance[]): readonly object[] {
  let known = flatLists.get(instances);
  if (!known) {
    known = instances.map(flatOf);
    flatLists.set(instances, known);
  }
  return known;
}

const instancesOf =
  (Connect: boolean) =>
  async (call: Call): Promise<Outcome> => {
    const ServiceName = requiredParam(call, 'Missing service name');
    filterOf(call, flat);
    const Tags = call.search.getAll('tag');
    const own = { ServiceName, Tags, Passing: false, Connect };
    const found = await read(call, Catalog_ServiceInstances, own, { cacheable: true });
    const all = found.reply.Instances ?? [];
    const wanted = nodeMetaOf(call);
    const fitting = Object.keys(wanted).length === 0 ? all : all.filter(({ Node }) => hasMeta(wanted, Node));
    const near = await sorted(call, fitting, ({ Node }) => Node.Node);
    const list = flatList(near);
    const shown = filtered(call, list, flat);
    return readResponse(shown, found, near === all && shown === list);
  };

/** Returns a Consul service with [] for missing tags, as the catalog and health routes show it. */
export const withTags = (service: CatalogService): CatalogService =>
  service.Tags ? service : { ...service, Tags: [] };

async function node(call: Call): Promise<Outcome> {
  const Node = requiredParam(call, 'Missing node name');
  filterOf(call, serviceSelectors);
  const found = await read(call, Catalog_NodeServices, { Node });
  if (!found.reply.Node) return readResponse(null, found);
  const all = filtered(call, found.reply.Services ?? [], serviceSelectors).map(withTags);
  const Services = Object.fromEntries(all.map((service) => [service.ID, service]));
  return readResponse({ Node: found.reply.Node, Services }, found);
}

async function nodeServices(call: Call): Promise<Outcome> {
  const Node = requiredParam(call, 'Missing node name');
  filterOf(call, serviceSelectors);
  const found = await read(call, Catalog_NodeServices, { Node });
  const Services = filtered(call, found.reply.Services ?? [], serviceSelectors).map(withTags);
  return readResponse({ Node: found.reply.Node, Services: Services.length > 0 ? Services : null }, found);
}

async function gatewayServices(call: Call): Promise<Outcome> {
  requiredParam(call, 'Missing gateway name');
  return readResponse([], await read(call, Catalog_ListNodes, { MinQueryIndex: 0 }));
}

/** The routes under Consul's /v1/catalog. */
export const catalogEntries: readonly Entry[] = [
  ...put('/v1/catalog/register', register),
  ...put('/v1/catalog/deregister', deregister),
  ...get('/v1/catalog/datacenters', datacenters),
  ...get('/v1/catalog/nodes', nodes),
  ...get('/v1/catalog/services', services),
  ...get('/v1/catalog/service/:name', instancesOf(false)),
  ...get('/v1/catalog/connect/:name', instancesOf(true)),
  ...get('/v1/catalog/node/:name', node),
  ...get('/v1/catalog/node-services/:name', nodeServices),
  ...get('/v1/catalog/gateway-services/:name', gatewayServices),
];
