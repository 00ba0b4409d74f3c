// SPDX-License-Identifier: MPL-2.0
// State operations of the cluster network: leases of address blocks to nodes, and of addresses to allocations and names.

import type { Allocation, Job, NetworkPath, Node, TaskGroup } from '@serai/api';
import { zeroTime } from '@serai/api';
import { AppError, splitHostPort } from '#base';
import {
  addressBlockSize,
  addressSpan,
  allocAddressesOf,
  clusterNamesOf,
  findTaskGroup,
  hostAddressesOf,
  ipv4Text,
  isClientTerminal,
  isClusterName,
  isFinishingAfterFailure,
  literalAliasesOf,
  namedNetworksOf,
  overlappingNetwork,
  rangeLayout,
  usesClusterNetwork,
} from '#model';
import type { StateReader } from '../reader.ts';
import {
  type NetworkAddressRow,
  type NetworkMemberRow,
  type NetworkNameRow,
  type NetworkSettingsRow,
  networkNameKey,
  networkSettingsKey,
} from '../tables/network-rows.ts';
import type { Tx } from '../tx.ts';

/** The first that contains no machine and no route of the first node is used. They avoid the defaults of Docker, Kubernetes and Tailscale. */
const defaultRanges = ['10.56.0.0/13', '10.208.0.0/13', '198.18.0.0/15'];
const privateRanges = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '198.18.0.0/15'];
/** Maximum number of service names and aliases of one namespace in the cluster network, counted per named network. */
const maxNamesPerNamespace = 4_096;
/** Maximum number of paths to peers that are stored for a node of the cluster network. Faulty ones come first. */
const maxStoredPaths = 64;
/** Milliseconds after an allocation's end during which no other namespace gets its address. */
const addressQuarantineMs = 600_000;

const unused: NetworkSettingsRow = {
  Range: '',
  KeyGeneration: 0,
  LeasedBlocks: 0,
  LeasedServiceAddresses: 0,
};
const setRange = 'stop the jobs in cluster mode, and run "serai network configure -range=<network>"';

/** Returns the cluster network's settings. The range is '' until it is set or first used. */
export const networkSettings = (state: StateReader): NetworkSettingsRow =>
  state.get('networkSettings', networkSettingsKey) ?? unused;

/** Whether a node that has joined the cluster network still belongs to it: it is neither removed nor revoked. */
export function isNetworkMember(state: StateReader, { ID, Relay }: NetworkMemberRow): boolean {
  const node = state.node(ID);
  if (!node || (state.get('pkiHolders', `client/${ID}`)?.Revoked ?? zeroTime) !== zeroTime) return false;
  if (!Relay) return true;
  const own = [...state.list('pkiHolders', { prefix: 'server/' })].filter(
    ({ NodeName }) => NodeName === node.Name,
  );
  return own.length === 0 || own.some(({ Revoked }) => Revoked === zeroTime);
}

/** Whether an allocation may still use its address. One on a node without heartbeats is lost, but may be running. */
export function isAddressInUse(state: StateReader, { AllocID, NodeID }: NetworkAddressRow): boolean {
  const alloc = state.alloc(AllocID);
  if (!alloc) return false;
  if (!isClientTerminal(alloc)) return true;
  const status = state.node(NodeID)?.Status ?? '';
  if (alloc.ClientStatus === 'lost') return ['down', 'disconnected'].includes(status);
  return isFinishingAfterFailure(alloc) && !['', 'down'].includes(status);
}

/** Whether any allocation has an address in the cluster network. */
export const isNetworkInUse = (state: StateReader): boolean =>
  state.list('networkAddresses').some((row) => isAddressInUse(state, row));

const literalNames = (group: TaskGroup): string[] => {
  const { services, aliases } = clusterNamesOf(group);
  return [...services, ...aliases].filter(isClusterName).map((name) => name.toLowerCase());
};

const declaringGroups = (job: Job | null | undefined): TaskGroup[] =>
  job && !job.Stop ? (job.TaskGroups ?? []).filter(usesClusterNetwork) : [];

/** Returns the service names and aliases that a job's groups declare in each named network, unless it is stopped. */
export const declaredClusterNames = (job: Job): { network: string; name: string; group: TaskGroup }[] =>
  declaringGroups(job).flatMap((group) =>
    namedNetworksOf(group).flatMap((network) =>
      literalNames(group).map((name) => ({ network, name, group })),
    ),
  );

/** Returns the cluster network's range or, before it is set, the default that contains no node. */
export const plannedNetworkRange = (state: StateReader): string =>
  networkSettings(state).Range || (defaultRanges.find((range) => !machineIn(state, range, [])) ?? '');

/** Returns the groups that declare a name of the cluster network, unless their job is stopped. */
export const groupsDeclaringName = (state: StateReader, row: NetworkNameRow): TaskGroup[] =>
  declaringGroups(state.job(row.Namespace, row.JobID)).filter(
    (group) => namedNetworksOf(group).includes(row.Network) && literalNames(group).includes(row.Name),
  );

/** Whether a job that is not stopped declares a name of the cluster network. */
export const isNameDeclared = (state: StateReader, row: NetworkNameRow): boolean =>
  groupsDeclaringName(state, row).length > 0;

/** Returns the addresses at which a node's machine is reached, including where its packets come from behind NAT. */
export function machineAddresses(state: StateReader, node: Node): string[] {
  const { Endpoints = [], Observed = '' } = state.get('networkMembers', node.ID) ?? {};
  const hosts = [...Endpoints, Observed].flatMap((each) => splitHostPort(each)?.host ?? []);
  return [...hostAddressesOf(node), ...hosts];
}

/** Describes a machine's address in a range. Members drop the range's packets outside the tunnel, and would cut it off. */
function machineIn(state: StateReader, range: string, servers: readonly string[]): string | undefined {
  const ofServer = overlappingNetwork(range, servers);
  if (ofServer !== undefined) return `${ofServer}, an address of a server`;
  for (const node of state.nodes()) {
    const address = overlappingNetwork(range, machineAddresses(state, node));
    if (address !== undefined) return `${address}, an address of node ${node.Name}`;
  }
  return undefined;
}

/**
 * Throws while an allocation needs its address. One that was given up on a cut-off node does not: that node is no longer
 * a member after the change, so no peer accepts its packets, and it releases the old range when it returns.
 */
function requireUnused(state: StateReader): void {
  for (const { AllocID, NodeID } of state.list('networkAddresses')) {
    const alloc = state.alloc(AllocID);
    const node = state.node(NodeID);
    if (!alloc || !node || isClientTerminal(alloc)) continue;
    if (alloc.DesiredStatus === 'run' || node.Status === 'ready')
      throw new AppError(
        'conflict',
        `allocation ${AllocID.slice(0, 8)} on node ${node.Name} has an address in the current range: stop the jobs in cluster mode with "serai job stop", and try again once their allocations have stopped`,
      );
  }
}

/**
 * Replaces the cluster network's range and drops all leases. `servers` are the servers' IP addresses.
 * @throws AppError if it is invalid or contains a machine, or if the current one is in use
 */
export function setNetworkRange(tx: Tx, Range: string, servers: readonly string[]): void {
  const { first, end } = addressSpan(Range);
  const isPrivate = privateRanges.map(addressSpan).some((each) => each.first <= first && end <= each.end);
  if (!isPrivate || end - first < 256 || !Range.startsWith(`${ipv4Text(first)}/`))
    throw new AppError(
      'invalid',
      `invalid range ${JSON.stringify(Range)}: use a private IPv4 network of at least 256 addresses, such as ${defaultRanges[1]}`,
    );
  if (Range === networkSettings(tx).Range) return;
  const machine = machineIn(tx, Range, servers);
  if (machine !== undefined)
    throw new AppError(
      'conflict',
      `the range ${Range} contains ${machine}: choose one that no machine uses with "serai network configure -range=<network>"`,
    );
  requireUnused(tx);
  for (const { ID } of [...tx.list('networkMembers')]) tx.delete('networkMembers', ID);
  for (const { Address } of [...tx.list('networkAddresses')]) tx.delete('networkAddresses', Address);
  for (const row of [...tx.list('networkNames')]) tx.delete('networkNames', networkNameKey(row));
  tx.put('networkSettings', { ...unused, KeyGeneration: networkSettings(tx).KeyGeneration, Range });
}

/** Owns the leases of deleted namespaces. It is no valid name, so no later namespace inherits them. */
const nobody = '(deleted)';

/** Takes an address from its namespace. Its row stays, so that it is not reused while a cut-off node may trust it. */
export function disownAddress(tx: Tx, row: NetworkAddressRow): void {
  tx.put('networkAddresses', { ...row, Namespace: nobody, Networks: [], Services: [], Aliases: [] });
}

/** Removes a name. Its address is reused once the range has no other. */
export function disownName(tx: Tx, row: NetworkNameRow): void {
  tx.delete('networkNames', networkNameKey(row));
  tx.put('networkNames', { ...row, Namespace: nobody, Network: '', Name: row.Address, JobID: '' });
}

/** Makes all nodes of the cluster network replace their keys. */
export function requestKeyRotation(tx: Tx): void {
  const settings = networkSettings(tx);
  tx.put('networkSettings', { ...settings, KeyGeneration: settings.KeyGeneration + 1 });
}

/**
 * Adds a node to the cluster network, or updates its key and endpoints. `routes` are the node's other networks, and
 * `servers` the IP addresses of the servers, including those at which this node reaches them.
 */
export function joinNetwork(
  tx: Tx,
  member: Pick<NetworkMemberRow, 'ID' | 'PublicKey' | 'KeyMs' | 'Endpoints' | 'Relay'>,
  { routes, servers }: { readonly routes: readonly string[]; readonly servers: readonly string[] },
): void {
  const before = tx.get('networkMembers', member.ID);
  const isFree = (range: string): boolean =>
    !overlappingNetwork(range, routes) && !machineIn(tx, range, servers);
  if (networkSettings(tx).Range === '')
    setNetworkRange(tx, defaultRanges.find(isFree) ?? defaultRanges[0] ?? '', servers);
  const { Range } = networkSettings(tx);
  const server = overlappingNetwork(Range, servers);
  if (server !== undefined && !before)
    throw new AppError(
      'conflict',
      `the cluster network's range ${Range} contains ${server}, an address of a server: ${setRange}`,
    );
  const overlap = overlappingNetwork(Range, routes);
  if (overlap !== undefined && !before)
    throw new AppError(
      'conflict',
      `the cluster network's range ${Range} overlaps this node's network ${overlap}: remove that route, or ${setRange}`,
    );
  const holder =
    member.PublicKey === '' ? undefined : tx.byIndex('networkMembers', 'key', member.PublicKey)[0];
  if (holder && holder.ID !== member.ID)
    throw new AppError('conflict', `node ${holder.ID} already has this WireGuard key`);
  tx.put('networkMembers', {
    Observed: '',
    Paths: [],
    Blocks: before?.Blocks ?? [leaseBlock(tx)],
    ...before,
    ...member,
  });
}

/** Stores how a node reaches its peers. A relay also reports where their packets come from. */
export function reportNetworkPaths(tx: Tx, nodeId: string, paths: readonly NetworkPath[]): void {
  const member = tx.get('networkMembers', nodeId);
  if (!member) return;
  const isFine = ({ State, MTU }: NetworkPath): number => Number(State === 'direct' && MTU === 0);
  const Paths = paths.toSorted((a, b) => isFine(a) - isFine(b)).slice(0, maxStoredPaths);
  tx.put('networkMembers', { ...member, Paths });
  for (const { NodeID, Endpoint: Observed } of member.Relay ? paths : []) {
    const peer = tx.get('networkMembers', NodeID);
    // With several relays, a NAT may show each another port, so the first one that reports decides until it changes.
    const known = member.Paths.find((path) => path.NodeID === NodeID)?.Endpoint;
    if (peer && Observed !== '' && Observed !== peer.Observed && (Observed !== known || peer.Observed === ''))
      tx.put('networkMembers', { ...peer, Observed });
  }
}

/** Whether no node is cut off. Such a node may still trust an address that its owner has given up. */
const areMembersCurrent = (state: StateReader): boolean =>
  state
    .list('networkMembers')
    .every((row) => !isNetworkMember(state, row) || state.node(row.ID)?.Status === 'ready');

function exhausted(state: StateReader, what: string): AppError {
  const { Range } = networkSettings(state);
  return new AppError(
    'limit',
    `the cluster network's range ${Range} has no free ${what}: purge nodes that are gone, or ${setRange} with a larger one`,
  );
}

function leaseBlock(tx: Tx): string {
  const settings = networkSettings(tx);
  const { blocks } = rangeLayout(settings.Range);
  const first = blocks.first + settings.LeasedBlocks * addressBlockSize;
  if (first + addressBlockSize <= blocks.end) {
    tx.put('networkSettings', { ...settings, LeasedBlocks: settings.LeasedBlocks + 1 });
    return `${ipv4Text(first)}/26`;
  }
  const gone = tx.list('networkMembers').find(({ ID }) => !tx.node(ID));
  const block = gone?.Blocks.at(-1);
  if (!gone || !block || !areMembersCurrent(tx)) throw exhausted(tx, 'address block');
  for (const address of allocAddressesOf(block)) tx.delete('networkAddresses', address);
  if (gone.Blocks.length > 1) tx.put('networkMembers', { ...gone, Blocks: gone.Blocks.slice(0, -1) });
  else tx.delete('networkMembers', gone.ID);
  return block;
}

/** What a node says about an allocation that needs an address in the cluster network. */
export interface NetworkAttachment {
  readonly services: readonly string[];
  readonly aliases: readonly string[];
  /** The addresses that still have an interface on the node. */
  readonly held: readonly string[];
  readonly nowMs: number;
}

const cleanNames = (names: readonly string[]): string[] => [
  ...new Set(names.filter(isClusterName).map((name) => name.toLowerCase())),
];

/** Gives an allocation that is updated in place the aliases of its new job version. */
export function updateNetworkAliases(tx: Tx, alloc: Allocation): void {
  const { Namespace, JobID } = alloc;
  const row = tx.byIndex('networkAddresses', 'alloc', alloc.ID)[0];
  if (!row || row.Namespace !== Namespace) return;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const aliases = group && literalAliasesOf(group);
  if (!aliases) return;
  const Aliases = cleanNames(aliases);
  if (Aliases.join() === row.Aliases.join()) return;
  tx.put('networkAddresses', { ...row, Aliases });
  try {
    for (const Network of row.Networks)
      for (const Name of Aliases) leaseName(tx, { Namespace, Network, Name, JobID });
  } catch (error) {
    // A plan must not fail for lack of an address. The job's next allocation leases the name, or reports the limit.
    if (!(error instanceof AppError)) throw error;
  }
}

/** Returns an allocation's address, which it leases if needed, and gives its job's names their addresses. */
export function attachToNetwork(tx: Tx, alloc: Allocation, attachment: NetworkAttachment): string {
  const { ID: AllocID, Namespace, NodeID, JobID } = alloc;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const member = tx.get('networkMembers', NodeID);
  if (isClientTerminal(alloc))
    throw new AppError('invalid', `allocation ${AllocID} is ${alloc.ClientStatus}, so it gets no address`);
  if (!group || !usesClusterNetwork(group))
    throw new AppError('invalid', `allocation ${AllocID} does not run in cluster mode`);
  if (!member) throw new AppError('conflict', 'the node has not joined the cluster network');
  const known = tx.byIndex('networkAddresses', 'alloc', AllocID)[0];
  // The node may not have seen an in-place update yet.
  const aliases = literalAliasesOf(group) ?? attachment.aliases;
  const row: NetworkAddressRow = {
    AllocID,
    Namespace,
    NodeID,
    Networks: namedNetworksOf(group),
    Services: cleanNames(attachment.services),
    Aliases: cleanNames(aliases),
    Address: known?.Address ?? freeAddress(tx, member, { ...attachment, Namespace }),
    CreateIndex: known?.CreateIndex ?? tx.index,
  };
  tx.put('networkAddresses', row);
  const lease = (networks: readonly string[], names: readonly string[]): void => {
    for (const Network of networks)
      for (const Name of names) leaseName(tx, { Namespace, Network, Name, JobID });
  };
  lease(row.Networks, [...row.Services, ...row.Aliases]);
  // The job's groups start in any order, and some programs exit if a name does not resolve.
  for (const each of declaringGroups(tx.job(Namespace, JobID)))
    lease(namedNetworksOf(each), literalNames(each));
  return row.Address;
}

/** Prefers an address that was never used, then the namespace's own oldest, then another namespace's, then a new block. */
function freeAddress(
  tx: Tx,
  member: NetworkMemberRow,
  { held, nowMs, Namespace }: NetworkAttachment & { readonly Namespace: string },
): string {
  const all = member.Blocks.flatMap(allocAddressesOf).filter((address) => !held.includes(address));
  const fresh = all.find((address) => !tx.get('networkAddresses', address));
  if (fresh) return fresh;
  const released = all
    .flatMap((address) => tx.get('networkAddresses', address) ?? [])
    .filter((row) => !isAddressInUse(tx, row))
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
  const own = released.find((row) => row.Namespace === Namespace);
  if (own) return own.Address;
  const old = released.find(
    ({ AllocID }) => (tx.alloc(AllocID)?.ModifyTime ?? 0) / 1e6 + addressQuarantineMs < nowMs,
  );
  if (old && areMembersCurrent(tx)) return old.Address;
  const block = leaseBlock(tx);
  tx.put('networkMembers', { ...member, Blocks: [...member.Blocks, block] });
  return allocAddressesOf(block)[0] ?? '';
}

function leaseName(tx: Tx, name: Omit<NetworkNameRow, 'Address' | 'ModifyIndex'>): void {
  const before = tx.get('networkNames', networkNameKey(name));
  if (before && (before.JobID === name.JobID || isNameDeclared(tx, before))) return;
  const Address = before?.Address ?? freeServiceAddress(tx, name.Namespace);
  tx.put('networkNames', { ...name, Address, ModifyIndex: tx.index });
}

function freeServiceAddress(tx: Tx, namespace: string): string {
  const settings = networkSettings(tx);
  const { services } = rangeLayout(settings.Range);
  const isFull = tx.countByIndex('networkNames', 'namespace', namespace) >= maxNamesPerNamespace;
  let next = services.first + settings.LeasedServiceAddresses;
  // Some programs reject addresses that end in 0 or 255.
  while (next % 256 === 0 || next % 256 === 255) next += 1;
  if (!isFull && next < services.end) {
    tx.put('networkSettings', { ...settings, LeasedServiceAddresses: next + 1 - services.first });
    return ipv4Text(next);
  }
  const hasInstance = ({ Namespace, Name }: NetworkNameRow): boolean =>
    tx
      .byIndex('networkAddresses', 'namespace', Namespace)
      .some((row) => [...row.Services, ...row.Aliases].includes(Name) && isAddressInUse(tx, row));
  const oldest = [...(isFull ? tx.byIndex('networkNames', 'namespace', namespace) : tx.list('networkNames'))]
    .sort((a, b) => a.ModifyIndex - b.ModifyIndex)
    .find((row) => !isNameDeclared(tx, row) && !hasInstance(row));
  if (!oldest && !isFull) throw exhausted(tx, 'service address');
  if (!oldest)
    throw new AppError(
      'limit',
      `namespace "${namespace}" already has ${maxNamesPerNamespace} names in the cluster network: remove services, aliases or networks`,
    );
  tx.delete('networkNames', networkNameKey(oldest));
  return oldest.Address;
}
