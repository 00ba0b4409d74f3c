// SPDX-License-Identifier: MPL-2.0
// The methods with which a machine tests its connections before it joins.

import { isIP } from 'node:net';
import { Join_Advertise, Join_Check, Join_DialBack, Join_Turn } from '@serai/api';
import { AppError, cidrContains, joinHostPort, parseCidr, parseIp, unmapIpText } from '#base';
import { canJoin, etcdMismatch } from '#engine';
import { localAddressTowards, type RpcContext } from '#rpc';
import { liveCertSubjects } from '#state';
import { noLeaderError } from '../../cluster/read-index.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import type { PkiContext } from '../context.ts';
import { DialBack } from '../dial-back.ts';
import { JoinTurns } from '../join-turns.ts';
import { limited, type PresentedToken, requireJoinToken } from './join-endpoints.ts';

type CheckReply = Reply<typeof Join_Check>;

/** Returns the RPC endpoints that a machine calls with its join token before it uses that up. */
export function joinCheckEndpoints(context: PkiContext): readonly Endpoint[] {
  const dialBack = new DialBack(context);
  const turns = new JoinTurns(context);
  const authorize = (args: PresentedToken, rpc: RpcContext, roles: readonly string[]): Promise<string> =>
    limited(context, rpc, async () => {
      // The leader may have just created or deleted the token.
      await context.servers.caughtUp(rpc.signal);
      const { Role } = requireJoinToken(context, args, rpc);
      if (roles.includes(Role)) return Role;
      throw new AppError('denied', `this call needs the join token of a ${roles.join(' or ')}`);
    });
  return [
    endpoint(Join_Check, async (args, rpc) => {
      if ((await authorize(args, rpc, ['server', 'client'])) === 'server')
        return await checkForServer(context, args, rpc);
      if (args.Ingress && !requireJoinToken(context, args, rpc).Ingress) throw ingressNotGrantedError();
      const portsOf = (RPC: string): CheckReply['Self'] => ({ RPC, Gossip: '', Etcd: '' });
      return {
        Self: portsOf(context.rpcAddress()),
        Others: context.servers.livePeers.map(({ address }) => portsOf(address)),
        Obstacle: '',
        CanAdvertise: canAdvertise(context, args.Address, rpc, 'client'),
      };
    }),
    endpoint(Join_DialBack, async (args, rpc) => {
      await authorize(args, rpc, ['server']);
      const Address = unmapIpText(rpc.remoteAddress);
      const Nonce = dialBack.start(Address, { tcp: args.TCP ?? [], udp: args.UDP ?? [] });
      const own = joinHostPort(args.Own, args.TCP?.[0] ?? 1);
      return { Address, Nonce, Source: isIP(args.Own) === 0 ? '' : await localAddressTowards(own) };
    }),
    endpoint(Join_Turn, async (args, rpc) => {
      await authorize(args, rpc, ['server']);
      if (context.isLeader()) return { Leader: '', WaitFor: await turns.take(args.NodeName, rpc.signal) };
      const leader = context.servers.contact.known;
      if (!leader) throw noLeaderError();
      return { Leader: leader.address, WaitFor: '' };
    }),
    endpoint(Join_Advertise, async (args, rpc) => {
      const role = await authorize(args, rpc, ['server', 'client']);
      if (args.Address === context.options.rpcAdvertise.host) return {};
      if (!canAdvertise(context, args.Address, rpc, role))
        throw new AppError('denied', 'this server keeps its address: set "advertise" in its configuration');
      context.log.info('advertising the address that a joining machine has reached', {
        address: args.Address,
        remote: rpc.remoteAddress,
      });
      await context.stateMembers?.firstServer?.advertise(args.Address);
      return {};
    }),
  ];
}

const ingressNotGrantedError = (): AppError =>
  new AppError(
    'denied',
    'this token does not admit an ingress, which gets the keys of all sites: create one with "serai join-token create -ingress", or join without -ingress',
  );

/** Returns why a server with these etcd versions can't join servers that run another, or ''. */
export function etcdVersionObstacle(running: string, versions: readonly string[]): string {
  if (running === '' || versions.length === 0 || canJoin(versions, running)) return '';
  return etcdMismatch(versions, running);
}

/** Whether a string is an IP address, and not an unspecified, loopback, link-local or multicast one. */
function isRoutable(address: string): boolean {
  const bytes = isIP(address) === 0 ? undefined : parseIp(address);
  const special = [
    '0.0.0.0/8',
    '127.0.0.0/8',
    '169.254.0.0/16',
    '224.0.0.0/4',
    '::/127',
    'fe80::/10',
    'ff00::/8',
  ];
  const networks = special.flatMap((each) => parseCidr(each) ?? []);
  return bytes !== undefined && !networks.some((each) => cidrContains(each, bytes, { mapIpv4: true }));
}

/**
 * A client's call must itself prove that the new address is reachable. Behind NAT it can't, so only a server, which gets
 * every key anyway, is believed. The old address stays once a machine may depend on it.
 */
function canAdvertise(context: PkiContext, address: string, rpc: RpcContext, role: string): boolean {
  const { stateMembers, gossip, store, clock, options } = context;
  const isProven = rpc.localAddress !== undefined && address === unmapIpText(rpc.localAddress);
  if (!isProven && !(role === 'server' && isRoutable(address))) return false;
  const hasMachines = [...liveCertSubjects(store.snapshot(), clock.nowMs())].some(
    ({ Role, Holder }) => Role !== 'cli' && Holder !== options.serverId,
  );
  const hasPeers = (gossip?.membership.members().length ?? 1) > 1;
  return !hasMachines && !hasPeers && stateMembers?.firstServer?.canAdvertise(address) === true;
}

async function checkForServer(
  context: PkiContext,
  args: Args<typeof Join_Check>,
  rpc: RpcContext,
): Promise<CheckReply> {
  const { stateMembers, gossip, options, servers } = context;
  const versions = args.EtcdVersions ?? [];
  const inEtcd = (await stateMembers?.list()) ?? [];
  const portsOf = (id: string, RPC: string): CheckReply['Self'] => {
    const member = gossip?.membership
      .members()
      .find(({ tags, status }) => tags['id'] === id && status === 'alive');
    // A lone etcd member has no peer port.
    const listens = inEtcd.length > 1 && inEtcd.some(({ name }) => name === id);
    return {
      RPC,
      Gossip: member ? joinHostPort(member.address, member.port) : '',
      Etcd: (listens && member?.tags['etcd_addr']) || '',
    };
  };
  const self = portsOf(options.serverId, context.rpcAddress());
  const reason = stateMembers?.firstServer?.whyNoEtcd(versions);
  const port = await stateMembers?.firstServer?.openEtcdPort();
  const peers = servers.livePeers;
  const responses = await Promise.all(peers.map((peer) => context.serverReports.query(peer, rpc.signal)));
  return {
    Self: port === undefined ? self : { ...self, Etcd: joinHostPort(options.rpcAdvertise.host, port) },
    Others: peers.filter((_, at) => responses[at]).map(({ id, address }) => portsOf(id, address)),
    Obstacle: reason
      ? `the first server's state cannot migrate to etcd. On that server: ${reason}`
      : etcdVersionObstacle(stateMembers?.versions?.program.version ?? '', versions),
    CanAdvertise: canAdvertise(context, args.Address, rpc, 'server'),
  };
}
