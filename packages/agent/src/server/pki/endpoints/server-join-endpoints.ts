// SPDX-License-Identifier: MPL-2.0
// ServerJoin.*: methods for other servers of this region, authenticated by their certificates.

import {
  ACLToken,
  Join_Claim,
  Join_Rejoin,
  make,
  Pki_Renew,
  type RpcMethod,
  ServerJoin_Claim,
  ServerJoin_Etcd,
  ServerJoin_Hosts,
  ServerJoin_OperatorToken,
  ServerJoin_Rejoin,
  ServerJoin_Renew,
  ServerJoin_Reset,
  ServerJoin_SealingKeys,
  ServerJoin_State,
  ServerJoin_Welcome,
} from '@serai/api';
import { AppError } from '#base';
import { hasRole } from '#pki';
import type { RpcContext } from '#rpc';
import {
  clusterMetadata,
  findCertSubject,
  isHolderRevoked,
  machineTokenId,
  putMachineToken,
  replicationSource,
  reserveAclBootstrap,
  updateMachineContact,
} from '#state';
import { admitToken } from '../../acl/token.ts';
import { ownEtcd } from '../../cluster/etcd-upgrade.ts';
import { withOriginalCaller } from '../../cluster/forwarding.ts';
import { type Args, type Endpoint, endpoint, type Reply, type ServerCall } from '../../core/endpoint.ts';
import type { PkiContext } from '../context.ts';
import { certificateEndpoints } from './certificate-endpoints.ts';
import { etcdVersionObstacle } from './join-check-endpoints.ts';
import { joinEndpoints } from './join-endpoints.ts';

/** Returns the RPC endpoints that give a joining server its keys and etcd membership, and that accept forwarded joins. */
export function serverJoinEndpoints(context: PkiContext): readonly Endpoint[] {
  const inner = [...certificateEndpoints(context), ...joinEndpoints(context)];
  const unpack = async (
    method: RpcMethod,
    args: Args<typeof ServerJoin_Renew | typeof ServerJoin_Claim | typeof ServerJoin_Rejoin>,
    rpc: ServerCall,
  ): Promise<never> => {
    mustBeServer(context, rpc);
    const found = inner.find((each) => each.method === method);
    if (!found || !args.Request) throw new AppError('invalid', 'the forwarded envelope contains no request');
    return (await found.handler(args.Request as never, withOriginalCaller(rpc, args.Caller))) as never;
  };
  return [
    endpoint(ServerJoin_SealingKeys, (_args, rpc) => {
      mustBeServer(context, rpc);
      context.log.info('sealing key sent to a server', { remote: rpc.remoteAddress });
      return { Keys: context.keyring.exportKeys() ?? '' };
    }),
    endpoint(ServerJoin_Welcome, async (_args, rpc) => {
      mustBeServer(context, rpc);
      const { gossip } = context;
      if (!gossip) throw new AppError('unsupported', 'gossip is disabled on this server');
      const alive = gossip.membership.members().filter(({ status }) => status === 'alive');
      return {
        GossipKeys: gossip.keys().map((key) => key.reveal()),
        Gossip: alive.map(
          ({ address, port }) => `${address.includes(':') ? `[${address}]` : address}:${port}`,
        ),
        State: await etcdMembers(context),
      };
    }),
    endpoint(ServerJoin_State, (args, rpc) => joinState(context, args, rpc)),
    endpoint(ServerJoin_Etcd, ({ Version }, rpc) => {
      mustBeServer(context, rpc);
      return ownEtcd(context, Version);
    }),
    endpoint(ServerJoin_OperatorToken, (args, rpc) => registerMachineToken(context, args, rpc)),
    endpoint(ServerJoin_Hosts, (args, rpc) => recordHosts(context, args, rpc)),
    endpoint(ServerJoin_Reset, (args, rpc) => recordReset(context, args, rpc)),
    endpoint(ServerJoin_Renew, (args, rpc) => unpack(Pki_Renew, args, rpc)),
    endpoint(ServerJoin_Claim, (args, rpc) => unpack(Join_Claim, args, rpc)),
    endpoint(ServerJoin_Rejoin, (args, rpc) => unpack(Join_Rejoin, args, rpc)),
  ];
}

/** Lists the etcd members, or returns null if there is no quorum. */
async function etcdMembers({
  stateMembers,
  log,
}: PkiContext): Promise<Reply<typeof ServerJoin_Welcome>['State']> {
  try {
    const members = (await stateMembers?.list()) ?? [];
    return members.length === 0
      ? null
      : members.map(({ name, peerUrl }) => ({ Name: name, PeerURL: peerUrl }));
  } catch (error) {
    log.debug('failed to list the etcd members', { error: AppError.from(error) });
    return null;
  }
}

async function joinState(
  context: PkiContext,
  { Member: member, EtcdVersions: versions }: Args<typeof ServerJoin_State>,
  rpc: ServerCall,
): Promise<Reply<typeof ServerJoin_State>> {
  mustBeServer(context, rpc);
  if (!/^[\w-]{1,128}$/.test(member.Name) || !peerAddress.test(member.PeerURL)) {
    throw new AppError('invalid', 'a joining server must send a valid ID and etcd peer URL');
  }
  const { stateMembers } = context;
  if (!stateMembers) {
    throw new AppError(
      'unsupported',
      'this region stores its state on a single server or in an external etcd: no server can join its state',
      { status: 400 },
    );
  }
  const running = stateMembers.versions?.program.version ?? '';
  const obstacle = etcdVersionObstacle(running, versions ?? []);
  if (obstacle !== '') throw new AppError('denied', obstacle);
  const members = await stateMembers.add({ name: member.Name, peerUrl: member.PeerURL }, versions ?? []);
  context.log.info('added a server to etcd', { id: member.Name, peer_url: member.PeerURL });
  return {
    Members: members.map(({ name, peerUrl }) => ({ Name: name, PeerURL: peerUrl })),
    EtcdVersion: running,
    Index: context.store.index,
  };
}

/**
 * Stores a server's machine token, or its next secret. A server holds every key of the cluster, so the token gives its
 * machine nothing new.
 */
async function registerMachineToken(
  context: PkiContext,
  { ServerID, Name, SecretHash }: Args<typeof ServerJoin_OperatorToken>,
  rpc: ServerCall,
): Promise<Reply<typeof ServerJoin_OperatorToken>> {
  mustComeFrom(context, ServerID, rpc);
  if (!context.options.acl.enabled) throw new AppError('invalid', 'ACL support disabled');
  if (SecretHash === '') throw new AppError('invalid', 'missing hash of the secret');
  const { region, acl } = context.options;
  const state = context.store.snapshot();
  // Only the authoritative region has global tokens.
  const Global = (acl.authoritativeRegion || replicationSource(state)?.Region || region) === region;
  const token = make(ACLToken, { Name: `Machine ${Name}`, Type: 'management', Global });
  const { SealedSecret: _, ...row } = admitToken(token, { at: 0, state }, context).row;
  const nowMs = context.clock.nowMs();
  const { index } = await context.writes.write('register machine token', (tx) => {
    if (isHolderRevoked(tx, 'server', ServerID))
      throw new AppError('denied', 'the certificate of this server is revoked');
    reserveAclBootstrap(tx);
    putMachineToken(tx, { ...row, AccessorID: machineTokenId(ServerID), ServerID, SecretHash }, nowMs);
  });
  return { Index: index };
}

async function recordHosts(
  context: PkiContext,
  { ServerID, Hosts }: Args<typeof ServerJoin_Hosts>,
  rpc: ServerCall,
): Promise<Reply<typeof ServerJoin_Hosts>> {
  mustComeFrom(context, ServerID, rpc);
  const { index } = await context.writes.write('store machine contacts', (tx) =>
    updateMachineContact(tx, ServerID, { ServerID, Hosts: Hosts ?? [] }),
  );
  return { Index: index };
}

async function recordReset(
  context: PkiContext,
  { ServerID, IsResetting }: Args<typeof ServerJoin_Reset>,
  rpc: ServerCall,
): Promise<Reply<typeof ServerJoin_Reset>> {
  mustComeFrom(context, ServerID, rpc);
  const { index } = await context.writes.write('announce server reset', (tx) => {
    const holder = findCertSubject(tx, 'server', ServerID);
    if (holder) tx.put('pkiHolders', { ...holder, IsResetting, ModifyIndex: tx.index });
  });
  return { Index: index };
}

/** Requires that the caller is the server with this ID. */
function mustComeFrom(context: PkiContext, serverId: string, rpc: ServerCall): void {
  if (rpc.origin === 'local' && serverId === context.options.serverId) return;
  mustBeServer(context, rpc);
  if (rpc.peer?.certified?.holder !== serverId)
    throw new AppError('denied', 'a server may make this call only for its own machine');
}

/** The peer URL of an etcd that listens itself or is reached through its agent. */
const peerAddress = /^(https:\/\/[^\s,=]{1,255}|unix:\/\/[^\s,=/]{1,255}:[1-9]\d{0,4})$/;

/** Requires a verified server certificate, even where other methods are open because names are not verified. */
export function mustBeServer(context: PkiContext, { peer }: RpcContext): void {
  const { options, store } = context;
  const clusterId = clusterMetadata(store.snapshot())?.ClusterID;
  // Two clusters may have been given the same CA.
  const isOurs = !peer?.certified || clusterId === undefined || peer.certified.clusterId === clusterId;
  if (peer && isOurs && context.verifyNames() && hasRole(peer, 'server', options.region)) return;
  throw new AppError(
    'denied',
    'this call requires a verified server certificate: set tls { rpc = true, verify_server_hostname = true } on all servers, or copy the sealing key file by hand',
  );
}
