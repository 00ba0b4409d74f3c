// SPDX-License-Identifier: MPL-2.0
// Tests which new nodes a server admits, and what an introduction token can be used for.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Node } from '@serai/api';
import { AppError } from '#base';
import type { PeerIdentity } from '#pki';
import { signToken } from '#secrets';
import { type AclCluster, aclCluster, mockNode, TestCluster } from '#testing';
import type { ServerContext } from '../context.ts';
import { checkIntroduction, introductionDefaults, signIntroductionToken } from './node-introduction.ts';
import type { IntroductionOptions } from './options.ts';

const stranger = { origin: 'network', remoteAddress: '192.0.2.1' } as const;
const certified = { ...stranger, peer: { names: ['client.global.nomad'] } as unknown as PeerIdentity };

/** Returns the reason that the node is denied, or '' if it is admitted. */
function refusal(
  context: ServerContext,
  as: Partial<Node> & { token?: string; enforcement?: IntroductionOptions['enforcement'] },
  from: Parameters<typeof checkIntroduction>[2] = stranger,
): string {
  const { token = '', enforcement = 'auto', ...fields } = as;
  const options = { ...context.options, introduction: { ...introductionDefaults, enforcement } };
  try {
    checkIntroduction({ ...context, options }, { node: mockNode(fields), token }, from);
    return '';
  } catch (error) {
    const { code, message } = AppError.from(error);
    assert.equal(code, 'denied');
    return message;
  }
}

const create = ({ value, root }: AclCluster, body: object): Promise<{ JWT: string }> =>
  value(root, 'PUT /v1/acl/identity/client-introduction-token', body);

test('with strict enforcement, a new remote node requires an introduction token', async (t) => {
  const { context } = (await aclCluster(t)).cluster.server;
  const strict = { enforcement: 'strict' } as const;
  assert.match(refusal(context, strict), /Permission denied: new nodes need an introduction token/);
  assert.equal(refusal(context, strict, { ...stranger, origin: 'local' }), '', 'the agent does');
  assert.equal(refusal(context, {}, certified), '');
  assert.equal(refusal(context, {}), '', 'who has no TLS is warned');
  assert.match(refusal(context, strict, certified), /introduction token/);
  assert.equal(refusal(context, { enforcement: 'warn' }), '');
  assert.equal(refusal(context, { enforcement: 'none' }), '');
});

test('without ACLs, any node can register unless enforcement is strict', async (t) => {
  const { context } = (await TestCluster.start(t)).server;
  assert.equal(refusal(context, {}), '');
  assert.match(refusal(context, { enforcement: 'strict' }), /introduction token/);
});

test('an introduction token is bound to a node pool and a node name, and expires', async (t) => {
  const all = await aclCluster(t);
  const { cluster } = all;
  const { context } = cluster.server;
  const { JWT: token } = await create(all, { NodeName: 'web-1', NodePool: 'gpu', TTL: 60e9 });
  const named = { Name: 'web-1', NodePool: 'gpu', token };
  assert.equal(refusal(context, named), '');
  assert.match(refusal(context, { ...named, Name: 'web-2' }), /it is for the node "web-1"/);
  assert.match(refusal(context, { ...named, NodePool: 'default' }), /it is for node pool "gpu"/);
  // A node with a wrong token is denied even if no token is required.
  assert.match(refusal(context, { ...named, Name: 'x', enforcement: 'none' }, certified), /not accepted/);
  const { JWT: any } = await create(all, {});
  assert.equal(refusal(context, { Name: 'any', NodePool: 'default', token: any }), '');
  await cluster.clock.advance(91_000);
  assert.match(refusal(context, named), /it has expired/);
  assert.equal(
    (await all.ask(all.root, 'PUT /v1/acl/identity/client-introduction-token', { TTL: 3600e9 })).status,
    400,
  );
});

test('other tokens are not accepted as introduction tokens', async (t: TestContext) => {
  const { cluster, token, value, root, ask } = await aclCluster(t);
  const { context } = cluster.server;
  const node = { Name: 'a', NodePool: 'default' };
  const good = signIntroductionToken(context, { name: '', pool: 'default' }, 60_000);
  const elsewhere = { ...context, options: { ...context.options, region: 'other' } };
  const nowSeconds = Math.floor(cluster.clock.nowMs() / 1_000);
  // A task whose job adds the claims to its identity.
  const task = signToken(
    {
      sub: 'global:default:web:api:main:default',
      aud: ['nomadproject.io'],
      nbf: nowSeconds,
      nomad_node_pool: 'default',
      nomad_node_name: '',
      nomad_allocation_id: 'x',
    },
    context.keyring.ring.signingKey('EdDSA'),
  );
  for (const [what, text] of Object.entries({
    changed: `${good.slice(0, -4)}AAAA`,
    'other region': signIntroductionToken(elsewhere, { name: '', pool: 'default' }, 60_000),
    'identity of a task': task,
  }))
    assert.match(refusal(context, { ...node, token: text }), /not accepted/, what);
  // The token is not valid for any other request.
  assert.equal((await ask(good, 'GET /v1/nodes')).status, 403);
  await value(root, 'PUT /v1/acl/policy/reader', { Name: 'reader', Rules: 'node { policy = "read" }' });
  const { SecretID: reader } = await token('reader');
  for (const as of ['', reader])
    assert.equal((await ask(as, 'PUT /v1/acl/identity/client-introduction-token', {})).status, 403);
});
