// SPDX-License-Identifier: MPL-2.0
// Pki.Rotate and Pki.Revoke.

import { Pki_Revoke, Pki_Rotate } from '@serai/api';
import { AppError, Secret } from '#base';
import {
  certificatesOf,
  findCertSubject,
  revokeCertSubject,
  revokeSerial,
  revokeUnknownHolder,
  type Tx,
} from '#state';
import type { ClusterContext } from '../../cluster/context.ts';
import { nodeOfServer, serverIdOf } from '../../cluster/node-server.ts';
import { maintenanceUnderWay, quorumObstacle } from '../../cluster/sparing.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import { type Stamp, stampFor } from '../../core/stamp.ts';
import { nodeDescriptions } from '../../nodes/node-descriptions.ts';
import { changeNodeStatus } from '../../nodes/node-status.ts';
import type { PkiContext } from '../context.ts';
import { requirePki } from './require-pki.ts';

/** Maximum stored length of a revocation reason, in characters. */
const maxReason = 512;
const machineId = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Returns the RPC endpoints that rotate the CA and revoke certificates. */
export function caEndpoints(context: PkiContext & ClusterContext): readonly Endpoint[] {
  return [
    endpoint(Pki_Rotate, async (args, { signal }) => {
      if (!args.Request && !args.Force) await requireRestartableServers(context, signal);
      return await rotate(context, args);
    }),
    endpoint(Pki_Revoke, (args) => revokeCertificates(context, args)),
  ];
}

/** @throws AppError `conflict` during maintenance or if quorum would be lost, since a change of CAs restarts each etcd */
async function requireRestartableServers(context: ClusterContext, signal: AbortSignal): Promise<void> {
  const others = context.servers.members.map(({ id }) => id);
  if (!context.stateMembers || others.length === 0) return;
  const obstacle =
    maintenanceUnderWay(context.store.snapshot()) ||
    (await quorumObstacle(context, [context.options.serverId, ...others], signal));
  if (obstacle)
    throw new AppError(
      'conflict',
      `nothing was changed, because each server's etcd would restart, and ${obstacle}`,
    );
}

async function rotate(context: PkiContext, args: Args<typeof Pki_Rotate>): Promise<Reply<typeof Pki_Rotate>> {
  const { rotation } = requirePki(context);
  const { CertificatePEM: certificate, KeyPEM: key } = args;
  const modes = [args.Finish, args.Request, certificate !== ''].filter(Boolean).length;
  if (modes > 1) throw new AppError('invalid', 'specify only one of: finish, a request, a certificate');
  if (key !== '' && certificate === '') throw new AppError('invalid', 'a key requires its certificate');
  if (args.Request) {
    const RequestPEM = await rotation.request();
    return { ActiveRootID: '', RequestPEM, Index: context.store.index };
  }
  const done = args.Finish
    ? rotation.finish(args.Force)
    : certificate === ''
      ? rotation.begin()
      : key === ''
        ? rotation.complete(certificate)
        : rotation.importCa(certificate, new Secret(key));
  const { rootId, index } = await done;
  return { ActiveRootID: rootId, RequestPEM: '', Index: index };
}

/** Revokes a certificate, or all of a node or holder, and expels that machine. */
export async function revokeCertificates(
  context: PkiContext,
  args: Pick<Args<typeof Pki_Revoke>, 'Serial' | 'NodeID' | 'Holder' | 'Reason'>,
): Promise<Reply<typeof Pki_Revoke>> {
  const pki = requirePki(context);
  const { Serial, NodeID, Holder } = args;
  if ([Serial, NodeID, Holder].filter((each) => each !== '').length !== 1) {
    throw new AppError('invalid', 'specify exactly one of: a serial, a node, a holder as <role>/<name>');
  }
  const [role = '', name = ''] = NodeID === '' ? splitHolder(Holder) : ['client', NodeID];
  if (role === 'server' && name === context.options.serverId) {
    throw new AppError('invalid', 'a server cannot revoke its own certificate');
  }
  if (NodeID !== '') rejectServerNode(context, NodeID);
  const revokedServer = serverOf(context, { holder: `${role}/${name}`, serial: normalSerial(Serial) });
  const stamp = stampFor(context);
  const reason = args.Reason.slice(0, maxReason) || 'revoked by an operator';
  const { index, result: serials } = await context.writes.write('revoke certificates', (tx) => {
    const at = stamp();
    const why = { at: at.nowIso, reason };
    if (revokedServer !== undefined) expelNodeOfServer(tx, revokedServer, at);
    if (Serial !== '') return revokeSerial(tx, normalSerial(Serial), why);
    if (!findCertSubject(tx, role, name) && certificatesOf(tx, role, name).length === 0) {
      if (role === 'cli' || !machineId.test(name)) throw unknownHolder(tx, role, name);
      revokeUnknownHolder(tx, { Role: role, Holder: name, Region: context.options.region }, why);
    }
    const revoked = revokeCertSubject(tx, role, name, why);
    if (role === 'client') expelNode(tx, name, at);
    return revoked;
  });
  context.metrics.incr('nomad.pki.revoked', serials.length);
  context.log.warn('certificates revoked', {
    holder: role === '' ? '' : `${role}/${name}`,
    serials: serials.join(','),
    reason,
    cluster_id: pki.clusterId,
  });
  // Its etcd peer certificate is valid for years, so remove the member too.
  if (revokedServer !== undefined) await context.stateMembers?.remove(revokedServer);
  return { Serials: serials, Index: index };
}

/** A client in a server's agent has no certificate of its own, so revoking its node would reject nothing. */
function rejectServerNode({ store, gossip, options }: PkiContext, nodeId: string): void {
  const state = store.snapshot();
  const node = state.node(nodeId);
  if (!node || certificatesOf(state, 'client', nodeId).length > 0) return;
  const member = gossip?.membership.members().find(({ name }) => name === `${node.Name}.${options.region}`);
  const id =
    serverIdOf(state, node) ??
    member?.tags['id'] ??
    state.list('pkiHolders').find(({ Role, NodeName }) => Role === 'server' && NodeName === node.Name)
      ?.Holder;
  if (id === undefined) return;
  throw new AppError(
    'invalid',
    `node ${node.Name} is also a server and uses that server's certificate. Nothing was revoked. To revoke the server and remove it from the cluster, run "serai cert revoke server/${id}" while another server is the leader, or add -stolen`,
  );
}

/** Returns the ID of another server whose current certificate this revocation covers. */
function serverOf(
  { store, options }: PkiContext,
  { holder, serial }: { readonly holder: string; readonly serial: string },
): string | undefined {
  const row = store
    .snapshot()
    .list('pkiHolders')
    .find(
      ({ ID, Role, Serial }) => Role === 'server' && (ID === holder || (serial !== '' && Serial === serial)),
    );
  const id = row?.ID.slice('server/'.length);
  return id === options.serverId ? undefined : id;
}

function splitHolder(holder: string): readonly string[] {
  if (holder === '') return [];
  const at = holder.indexOf('/');
  const role = holder.slice(0, at);
  if (at > 0 && ['server', 'client', 'cli'].includes(role)) return [role, holder.slice(at + 1)];
  throw new AppError(
    'invalid',
    `invalid holder "${holder}": use server/<id>, client/<node id> or cli/<label>`,
  );
}

/** Normalizes a serial number to OpenSSL's and Node's format: uppercase, without leading zeros or colons. */
const normalSerial = (serial: string): string =>
  serial
    .replaceAll(':', '')
    .toUpperCase()
    .replace(/^0+(?=.)/, '');

/** The holder of an invited user's certificate has a suffix after the user's name, so the error suggests it. */
function unknownHolder(tx: Tx, role: string, name: string): AppError {
  const similar = tx
    .list('pkiCertificates')
    .find((row) => row.Role === role && row.Holder.startsWith(`${name}.`));
  const advice = similar ? `did you mean ${role}/${similar.Holder}? See` : 'see';
  return new AppError(
    'not-found',
    `${role}/${name} is not the holder of a certificate of this cluster's CA: ${advice} "serai cert list"`,
  );
}

/** Marks a revoked node as down, so that its allocations are rescheduled. */
function expelNode(tx: Tx, nodeId: string, at: Stamp): void {
  const node = tx.node(nodeId);
  if (!node || node.StatusDescription === nodeDescriptions.revoked) return;
  const event = { message: 'Node revoked', subsystem: 'Cluster', timestamp: at.nowIso };
  changeNodeStatus(tx, { nodeId, status: 'down', description: nodeDescriptions.revoked, event }, at);
}

/** The node in a server's agent reaches the cluster only with that server's certificate. */
function expelNodeOfServer(tx: Tx, id: string, at: Stamp): void {
  const node = nodeOfServer(tx, { id, name: findCertSubject(tx, 'server', id)?.NodeName ?? '' });
  if (node) expelNode(tx, node.ID, at);
}
