// SPDX-License-Identifier: MPL-2.0
// Mirrors the region's own nodes, servers and job services into the catalog.

import {
  type CatalogCheck,
  type CatalogNode,
  type CatalogService,
  consulVersion,
  type Node,
  type ServiceRegistration,
} from '@serai/api';
import { AppError } from '#base';
import type { CatalogNodeRow } from '../../tables/consul-rows.ts';
import { catalogKey, catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { removeCheck, removeNode, removeService } from './deregister.ts';
import { putCheck, putNode, putService } from './register.ts';

/** A Serai server or client agent, described for its automatic registration as a node in the Consul catalog. */
export interface CatalogMember {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly datacenter: string;
  readonly isAlive: boolean;
  readonly meta?: Readonly<Record<string, string>> | null;
  /** The RPC port of a server; undefined for a client. */
  readonly serverPort?: number | undefined;
  /** The ports of a server that is listed as the service `nomad`, by tag. */
  readonly agentPorts?: Readonly<Record<(typeof serverTags)[number], number>> | undefined;
}

/** The ID of the built-in check that reflects whether a node's agent is alive. */
export const serfHealth = 'serfHealth';
/** The catalog service name under which the servers are registered. */
export const serverService = 'consul';

/**
 * Whether a service name is `consul`, `nomad` or `nomad-client`, under which the agents are registered in the Consul
 * catalog and which no job may register. Case is ignored.
 */
export const isReservedService = (name: string): boolean =>
  [serverService, 'nomad', 'nomad-client'].includes(name.toLowerCase());

const serverTags = ['http', 'rpc', 'serf'] as const;

const noCheck = {
  Notes: '',
  ServiceID: '',
  ServiceName: '',
  ServiceTags: [],
  Type: '',
  Definition: {},
  CreateIndex: 0,
  ModifyIndex: 0,
};

const entryOf = (tx: Tx, id: string): CatalogNodeRow | undefined =>
  tx.byIndex('catalogNodes', 'id', id.toLowerCase())[0];

/** Whether a client node counts as alive in the Consul catalog: it is neither down nor disconnected. */
export const isNodeAlive = ({ Status }: Node): boolean => Status !== 'down' && Status !== 'disconnected';

function isDead(tx: Tx, { ID, Node: name }: CatalogNode): boolean {
  const client = tx.node(ID);
  if (client) return !isNodeAlive(client);
  return tx.get('catalogChecks', catalogKey(name, serfHealth))?.Status === 'critical';
}

/**
 * Returns a member's catalog name, and the dead node that must give it up, if any. Node names may repeat, but catalog
 * names can't, so a member whose name is in use gets a suffix.
 */
function chooseName(
  tx: Tx,
  { id, name, isAlive }: CatalogMember,
): { readonly name: string; readonly displaced?: CatalogNode } {
  const holder = tx.get('catalogNodes', catalogNodeKey(name));
  if (!holder || holder.Node.ID === '' || holder.Node.ID.toLowerCase() === id.toLowerCase()) return { name };
  if (isAlive && isDead(tx, holder.Node)) return { name, displaced: holder.Node };
  // A server whose client registers only now.
  const isServer = holder.Own && !tx.node(holder.Node.ID);
  return { name: isServer && !entryOf(tx, id) ? name : `${name}-${id.slice(0, 8)}` };
}

/**
 * Rejects the registration of a Consul catalog node whose name belongs to a client with a different ID or to a dead
 * cluster member. Its services would be listed with that node's address and health.
 * @throws AppError `conflict`
 */
export function checkAgentOwnsName(tx: Tx, { ID, Node: name }: CatalogNode): void {
  const row = tx.get('catalogNodes', catalogNodeKey(name));
  if (!row?.Own || ID === '' || row.Node.ID.toLowerCase() === ID.toLowerCase()) return;
  const holder = row.Node;
  if (!tx.node(holder.ID) && !isDead(tx, holder)) return;
  throw new AppError(
    'conflict',
    `Node name ${name} is reserved by node ${holder.ID} with name ${holder.Node} (${holder.Address}): give each agent its own name, or wait until that node is down`,
    { status: 500 },
  );
}

/** Registers a server or client in the catalog with its `serfHealth` check, and a server's `consul` service. */
export function putMember(tx: Tx, member: CatalogMember, nowMs: number): void {
  const { name, displaced } = chooseName(tx, member);
  // What was registered at the dead node's agent must not become healthy again under the new one.
  if (displaced) removeNode(tx, name, nowMs);
  const before = entryOf(tx, member.id)?.Node.Node;
  putEntry(tx, { ...member, name }, nowMs);
  if (before !== name)
    for (const { ID: id } of tx.servicesByNode(member.id))
      followService(tx, { id, nodeId: member.id }, nowMs);
  if (displaced) followNode(tx, displaced.ID, nowMs);
}

function putEntry(tx: Tx, member: CatalogMember, nowMs: number): void {
  const { id, name, datacenter, isAlive, serverPort } = member;
  // A server that runs a client, too, has one address here: that of its tasks.
  const client = tx.node(id);
  const address = client ? addressOf(client) : member.address;
  const family = address.includes(':') ? 'ipv6' : 'ipv4';
  const tagged = { lan: address, [`lan_${family}`]: address, wan: address, [`wan_${family}`]: address };
  // A server says itself what is to stand here.
  const known = tx.get('catalogNodes', catalogNodeKey(name))?.Node.Meta;
  const node: CatalogNode = {
    ID: id,
    Node: name,
    Address: address,
    Datacenter: datacenter,
    TaggedAddresses: tagged,
    Meta: { ...(member.meta ?? known), 'consul-network-segment': '', 'consul-version': consulVersion },
    CreateIndex: 0,
    ModifyIndex: 0,
  };
  const stamp = { nowMs, own: true };
  putNode(tx, node, stamp);
  const health: CatalogCheck = {
    ...noCheck,
    Node: name,
    CheckID: serfHealth,
    Name: 'Serf Health Status',
    Status: isAlive ? 'passing' : 'critical',
    Output: isAlive ? 'Agent alive and reachable' : 'Agent not live or unreachable',
  };
  putCheck(tx, health, stamp);
  if (client) {
    const at = {
      address: hostOf(client.HTTPAddr),
      port: runsJobsWithCatalog(client) ? portOf(client.HTTPAddr) : undefined,
    };
    putAgentService(
      tx,
      { node: name, id: '_nomad-client-http', name: 'nomad-client', tag: 'http', ...at },
      nowMs,
    );
  }
  if (serverPort === undefined) return;
  for (const tag of serverTags)
    putAgentService(
      tx,
      {
        node: name,
        id: `_nomad-server-${tag}`,
        name: 'nomad',
        tag,
        address: member.address,
        port: member.agentPorts?.[tag],
      },
      nowMs,
    );
  putService(
    tx,
    name,
    serviceOf({ id: serverService, name: serverService, port: serverPort, meta: serverMeta }),
    stamp,
  );
}

/** The metadata of a Consul server's `consul` service. */
const serverMeta = {
  version: consulVersion,
  raft_version: '3',
  serf_protocol_current: '2',
  serf_protocol_min: '1',
  serf_protocol_max: '5',
};

/** Whether a client uses the built-in catalog and has a task driver, which a `consul agent` does not. */
const runsJobsWithCatalog = ({ Attributes, Drivers }: Node): boolean =>
  Attributes?.['consul.builtin'] === 'true' &&
  Object.values(Drivers ?? {}).some((driver) => driver?.Detected);

const portOf = (address: string): number | undefined => Number(/:(\d+)$/.exec(address)?.[1]) || undefined;

/** Registers one port of an agent as a service, or removes the service if there is no port. */
function putAgentService(
  tx: Tx,
  {
    node,
    tag,
    port,
    ...of
  }: Readonly<Record<'node' | 'id' | 'name' | 'tag' | 'address', string>> & {
    readonly port: number | undefined;
  },
  nowMs: number,
): void {
  const meta = { 'external-source': 'nomad' };
  if (port) putService(tx, node, serviceOf({ ...of, port, tags: [tag], meta }), { nowMs, own: true });
  else if (tx.get('catalogServices', catalogKey(node, of.id))?.Own)
    removeService(tx, { node, id: of.id }, nowMs);
}

function serviceOf(of: {
  readonly id: string;
  readonly name: string;
  readonly port: number;
  readonly address?: string;
  readonly tags?: readonly string[];
  readonly meta?: Readonly<Record<string, string>>;
}): CatalogService {
  return {
    ID: of.id,
    Service: of.name,
    Tags: of.tags ?? [],
    Address: of.address ?? '',
    Meta: of.meta ?? {},
    Port: of.port,
    Weights: { Passing: 1, Warning: 1 },
    EnableTagOverride: false,
    Proxy: { MeshGateway: {}, Expose: {} },
    Connect: {},
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

/**
 * Updates the Consul catalog's nodes to match the cluster's client nodes. The name of a client that died or was removed
 * passes to a live client with the same name.
 */
export function followNodes(tx: Tx, ids: readonly string[], nowMs: number): void {
  const released = new Set<string>();
  for (const id of ids) {
    const before = entryOf(tx, id)?.Node.Node;
    followNode(tx, id, nowMs);
    const after = entryOf(tx, id)?.Node;
    if (before !== undefined && (after?.Node !== before || isDead(tx, after)))
      released.add(catalogNodeKey(before));
  }
  if (released.size === 0) return;
  for (const node of [...tx.nodes()])
    if (released.has(catalogNodeKey(node.Name)) && isNodeAlive(node)) followNode(tx, node.ID, nowMs);
}

/** Syncs a client node to the catalog, or cleans up its catalog entry if the node no longer exists. */
function followNode(tx: Tx, id: string, nowMs: number): void {
  const node = tx.node(id);
  if (node) {
    putMember(tx, memberOf(node), nowMs);
    return;
  }
  const known = entryOf(tx, id);
  if (known?.Own) removeNode(tx, known.Node.Node, nowMs);
}

const addressOf = (node: Node): string =>
  node.Attributes?.['unique.network.ip-address'] ?? hostOf(node.HTTPAddr);

function memberOf(node: Node): CatalogMember {
  const address = addressOf(node);
  const isAlive = isNodeAlive(node);
  // Nomad's own settings for its proxies are no matter of the catalog.
  const own = Object.entries(node.Meta ?? {}).filter(([key]) => !key.startsWith('connect.'));
  const meta = Object.fromEntries(own);
  return { id: node.ID, name: node.Name, address, datacenter: node.Datacenter, isAlive, meta };
}

/** `10.0.0.1:4646` → `10.0.0.1` */
function hostOf(address: string): string {
  return address.replace(/:\d*$/, '').replace(/^\[|\]$/g, '');
}

/** The registration ID and node ID of a job's service, which the servers copy automatically into the Consul catalog. */
export interface OwnService {
  readonly id: string;
  readonly nodeId: string;
}

/**
 * Copies a job's service registration into the Consul catalog, or removes the copy if the registration no longer
 * exists.
 */
export function followService(tx: Tx, { id, nodeId }: OwnService, nowMs: number): void {
  const node = entryOf(tx, nodeId)?.Node.Node;
  if (node === undefined) return;
  const registration = tx.serviceRegistration(id);
  // Checked here, not only at admission: a service name can be interpolated on the client.
  if (registration && !isReservedService(registration.ServiceName)) {
    putService(tx, node, ofJob(registration), { nowMs, own: true });
    followChecks(tx, { node, id }, nowMs);
  } else if (tx.get('catalogServices', catalogKey(node, id))?.Own) removeService(tx, { node, id }, nowMs);
}

function followChecks(
  tx: Tx,
  { node, id }: { readonly node: string; readonly id: string },
  nowMs: number,
): void {
  const wanted = tx.get('serviceChecks', id)?.Checks ?? [];
  const ids = new Set(wanted.map((check) => check.ID.toLowerCase()));
  for (const { CheckID } of [...tx.byIndex('catalogChecks', 'instance', catalogKey(node, id))])
    if (!ids.has(CheckID.toLowerCase())) removeCheck(tx, { node, check: CheckID }, nowMs);
  for (const { ID: CheckID, Name, Type, Status, Output } of wanted)
    putCheck(tx, { ...noCheck, Node: node, CheckID, Name, Type, Status, Output, ServiceID: id }, { nowMs });
}

function ofJob(registration: ServiceRegistration): CatalogService {
  const { ID, ServiceName, Address, Port, Tags, Meta, Weights, TaggedAddresses } = registration;
  const meta = { ...Meta, 'external-source': 'nomad' };
  return {
    ...serviceOf({ id: ID, name: ServiceName, port: Port, address: Address, tags: Tags ?? [], meta }),
    ...(Weights ? { Weights } : {}),
    ...(TaggedAddresses ? { TaggedAddresses } : {}),
    ...meshFieldsOf(registration),
  };
}

function meshFieldsOf({ Mesh: mesh }: ServiceRegistration): Partial<CatalogService> {
  if (!mesh) return {};
  if (mesh.Native) return { Connect: { Native: true } };
  const destination = { DestinationServiceName: mesh.Service, DestinationServiceID: mesh.ServiceID };
  return { Kind: 'connect-proxy', Proxy: { ...destination, MeshGateway: {}, Expose: {} } };
}
