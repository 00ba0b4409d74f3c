// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Job_GetJob,
  Job_Register,
  make,
  Node_Register,
  Node_UpdateStatus,
  ServerJoin_State,
  Status_Leader,
} from '@serai/api';
import { type CertifiedIdentity, type PeerIdentity, type Role, roleName } from '#pki';
import { memoryServer, mockNode } from '#testing';
import { serverEndpoints, serverStreams } from '../register.ts';
import { type PeerCall, peerCertificateError } from './peer-access.ts';

const region = 'global';

function peer(role: Role | undefined, options: { region?: string; holder?: string } = {}): PeerIdentity {
  const name = role === undefined ? 'host.example' : roleName({ role, region: options.region ?? region });
  const certified: CertifiedIdentity | undefined =
    role !== undefined && options.holder !== undefined
      ? { clusterId: 'c', region, role, holder: options.holder }
      : undefined;
  return {
    names: [name],
    roles: role === undefined ? [] : [{ role, region: options.region ?? region }],
    certified,
    serial: '01',
    keyId: 'k',
    issuer: 'CN=ca',
    notBeforeMs: 0,
    notAfterMs: 1,
  };
}

const secrets = new Map([
  ['n1', 's1'],
  ['n2', 's2'],
]);
const rules = { region, nodeSecret: (id: string) => secrets.get(id), nodeOf: () => undefined };

function refusal(call: Partial<PeerCall> & Pick<PeerCall, 'method' | 'peer'>): string | undefined {
  return peerCertificateError({ args: {}, boundNode: undefined, ...call }, rules)?.message;
}

const status = (NodeID: string, AuthToken = '') => make(Node_UpdateStatus.request, { NodeID, AuthToken });

test('servers of the region may call every method, and servers of other regions only user methods', () => {
  for (const method of [ServerJoin_State, Node_UpdateStatus, Job_GetJob, Status_Leader]) {
    assert.equal(refusal({ method, peer: peer('server') }), undefined);
  }
  const other = peer('server', { region: 'eu' });
  assert.equal(refusal({ method: Job_GetJob, peer: other }), undefined);
  assert.equal(
    refusal({ method: ServerJoin_State, peer: other }),
    'invalid certificate: server.eu.nomad not in expected server.global.nomad',
  );
  assert.match(
    refusal({ method: Node_UpdateStatus, args: status('n1', 's1'), peer: other }) ?? '',
    /not in expected client\.global\.nomad, server\.global\.nomad/,
  );
});

test('clients may call user and client methods, but not server methods', () => {
  assert.equal(refusal({ method: Job_Register, peer: peer('client') }), undefined);
  assert.match(refusal({ method: ServerJoin_State, peer: peer('client') }) ?? '', /not in expected server/);
  assert.match(
    refusal({
      method: Node_UpdateStatus,
      args: status('n1', 's1'),
      peer: peer('client', { region: 'eu' }),
    }) ?? '',
    /not in expected/,
  );
});

test('certificates with other names may call only public methods', () => {
  for (const stranger of [peer('cli'), peer(undefined)]) {
    assert.equal(refusal({ method: Status_Leader, peer: stranger }), undefined);
    assert.match(
      refusal({ method: Node_UpdateStatus, args: status('n1', 's1'), peer: stranger }) ?? '',
      /not in expected/,
    );
  }
});

test("a node's certificate acts only for that node, whatever secret is presented", () => {
  const mine = peer('client', { holder: 'n1' });
  assert.equal(refusal({ method: Node_UpdateStatus, args: status('n1'), peer: mine }), undefined);
  assert.equal(
    refusal({ method: Node_UpdateStatus, args: status('n2', 's2'), peer: mine }),
    'the certificate of node n1 may not act for node n2',
  );
  const args = make(Node_Register.request, { Node: mockNode({ ID: 'new', SecretID: 's' }) });
  assert.match(refusal({ method: Node_Register, args, peer: mine }) ?? '', /may not act for node new/);
});

test("a shared certificate requires the node's secret, or a connection that has already presented it", () => {
  const shared = peer('client');
  assert.equal(refusal({ method: Node_UpdateStatus, args: status('n1', 's1'), peer: shared }), undefined);
  assert.equal(
    refusal({ method: Node_UpdateStatus, args: status('n1', 's2'), peer: shared }),
    'node secret ID does not match',
  );
  assert.equal(
    refusal({ method: Node_UpdateStatus, args: status('n1'), peer: shared }),
    'node secret ID does not match',
  );
  assert.equal(
    refusal({ method: Node_UpdateStatus, args: status('n1'), peer: shared, boundNode: 'n1' }),
    undefined,
  );
  assert.equal(
    refusal({ method: Node_UpdateStatus, args: status('n2'), peer: shared, boundNode: 'n1' }),
    'node secret ID does not match',
  );
  assert.equal(refusal({ method: Node_UpdateStatus, args: status('unknown', 'x'), peer: shared }), undefined);
});

/** A node can unpublish its own volumes. Users can detach those of any node, subject to their permissions. */
const byNodesAndUsers = ['CSIVolume.Unpublish'];
/** The node in a server's agent calls these with the server's certificate. */
const byServersNodes = ['Network.JoinAsRelay'];

test('every client-only method declares its node, and no internal method is open to other peers', () => {
  const { context } = memoryServer();
  for (const { method } of [...serverEndpoints(context), ...serverStreams(context)]) {
    const { access } = method;
    const clientsOwn = access.callers.includes('client') && !access.callers.includes('user');
    assert.equal(
      'actsFor' in method,
      clientsOwn || [...byNodesAndUsers, ...byServersNodes].includes(method.name),
      method.name,
    );
    const anonymous = access.callers.includes('anyone');
    const stranger = { method, peer: peer('cli'), args: make(method.request, {}) };
    if (!anonymous && !access.callers.includes('user')) assert.ok(refusal(stranger), method.name);
  }
});
