// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  HeldNodeIdentity,
  make,
  Node_Register,
  Node_UpdateStatus,
  NodeIdentity_Get,
  NodeIdentity_Renew,
} from '@serai/api';
import { decodeMsgpack, encodeMsgpack, must } from '#base';
import { readUnverifiedJwt } from '#secrets';
import { aclCluster, FakeRpc, mockNode } from '#testing';
import { nodeOfIdentity } from '../migrate/node-identity.ts';
import { checkIntroduction } from './node-introduction.ts';

async function setUp(t: TestContext) {
  const all = await aclCluster(t);
  const { cluster } = all;
  const node = mockNode({ NodePool: 'edge', NodeClass: '' });
  await cluster.call(Node_Register, { Node: node });
  const request = { NodeID: node.ID, Status: 'ready', AuthToken: node.SecretID };
  let HeldIdentity = make(HeldNodeIdentity, {});
  /** Returns the new identity, if the heartbeat got one. */
  const heartbeat = async (AuthToken = node.SecretID) => {
    const { SignedIdentity: token } = await cluster.call(Node_UpdateStatus, {
      ...request,
      AuthToken,
      HeldIdentity,
    });
    if (!token) return undefined;
    const { keyId, claims } = must(readUnverifiedJwt(token), 'JWT');
    HeldIdentity = { KeyID: keyId, IssuedAt: Number(claims['iat']), ExpiresAt: Number(claims['exp']) };
    return { token, claims, ttl: HeldIdentity.ExpiresAt - HeldIdentity.IssuedAt };
  };
  return { ...all, context: cluster.server.context, node, request, heartbeat };
}

test("an identity lasts for its pool's TTL, and is replaced after two thirds of it or a key rotation", async (t) => {
  const { cluster, context, node, heartbeat, ask, root } = await setUp(t);
  const first = await heartbeat();
  assert.equal(first?.claims['sub'], `node:global:edge:${node.ID}:default`);
  assert.equal(first.ttl, 86_400);
  assert.equal(await heartbeat(), undefined);
  const setTtl = (NodeIdentityTTL: string) =>
    ask(root, 'PUT /v1/node/pools', { Name: 'edge', NodeIdentityTTL });
  assert.equal((await setTtl('-1s')).status, 400);
  await setTtl('9s');
  assert.equal((await heartbeat())?.ttl, 9);
  await cluster.clock.advance(5_000);
  assert.equal(await heartbeat(), undefined);
  await cluster.clock.advance(1_000);
  assert.ok(await heartbeat());
  await context.keyring.rotate({ full: false });
  assert.ok(await heartbeat());
});

test("only the node's secret gets its identity, which is no credential for the cluster", async (t) => {
  const { cluster, context, request, heartbeat, ask, root } = await setUp(t);
  const other = mockNode({ NodePool: 'edge' });
  await cluster.call(Node_Register, { Node: other });
  for (const secret of ['', root, other.SecretID]) assert.equal(await heartbeat(secret), undefined);
  assert.equal(
    (await cluster.call(Node_UpdateStatus, request)).SignedIdentity,
    undefined,
    "Nomad's heartbeat",
  );
  const { token } = must(await heartbeat(), 'identity');
  assert.equal(nodeOfIdentity(context, { AuthToken: token }), undefined);
  assert.equal((await ask(token, `GET /v1/node/${request.NodeID}`)).status, 403);
  const from = { origin: 'network', remoteAddress: '192.0.2.1' } as const;
  assert.throws(() => checkIntroduction(context, { node: other, token }, from), /not an introduction token/);
});

test('reading an identity requires node:read, and renewing it node:write', async (t) => {
  const { context, node, ask, value, token, root } = await setUp(t);
  const client = new FakeRpc();
  client.on(NodeIdentity_Get, () => ({ Claims: {} }));
  client.on(NodeIdentity_Renew, () => ({}));
  t.after(context.nodes.bind(node.ID, client));
  for (const [Name, expected] of Object.entries({ deny: [403, 403], read: [200, 403], write: [200, 200] })) {
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules: `node { policy = "${Name}" }` });
    const { SecretID } = await token(Name);
    const read = await ask(SecretID, `GET /v1/client/identity?node_id=${node.ID}`);
    const renewed = await ask(SecretID, 'POST /v1/client/identity/renew', { NodeID: node.ID });
    assert.deepEqual([read.status, renewed.status], expected, Name);
  }
});

test('the request for a first identity, which has only empty values, survives the wire', () => {
  const { request } = Node_UpdateStatus;
  const sent = make(request, { HeldIdentity: make(HeldNodeIdentity, {}) });
  assert.deepEqual(decodeMsgpack(request, encodeMsgpack(request, sent)).HeldIdentity, sent.HeldIdentity);
});
