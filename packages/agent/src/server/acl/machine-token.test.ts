// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ServerJoin_OperatorToken, zeroTime } from '@serai/api';
import { systemRandom } from '#base';
import {
  findCertSubject,
  machineSecretAgeMs,
  machineTokenId,
  operatorToken,
  revokeCertSubject,
  revokeUnknownHolder,
  secretHash,
} from '#state';
import { aclCluster, memoryServerOptions } from '#testing';

const { serverId: ServerID } = memoryServerOptions;
const why = { at: '2026-01-01T00:00:00Z', reason: '' };

async function scene(t: TestContext) {
  const { cluster, ask } = await aclCluster(t, { bootstrap: false });
  const { writes } = cluster.server.context;
  await writes.write('setup', (tx) => {
    revokeUnknownHolder(tx, { Role: 'server', Holder: ServerID, Region: 'global' }, why);
    const row = findCertSubject(tx, 'server', ServerID) ?? assert.fail('no holder');
    tx.put('pkiHolders', { ...row, Revoked: zeroTime });
  });
  const register = async (): Promise<string> => {
    const secret = systemRandom.uuid();
    await cluster.call(ServerJoin_OperatorToken, { ServerID, Name: 'm1', SecretHash: secretHash(secret) });
    return secret;
  };
  const status = async (secret: string): Promise<number> => (await ask(secret, 'GET /v1/acl/tokens')).status;
  return { cluster, writes, ask, register, status };
}

test('only a machine token can bootstrap a cluster that has one, and only once', async (t) => {
  const { cluster, ask, register } = await scene(t);
  const machine = await register();
  const created = await ask(machine, 'PUT /v1/acl/token', { Type: 'management' });
  const { SecretID: ofPerson } = JSON.parse(created.text);
  for (const secret of ['', systemRandom.uuid(), ofPerson])
    assert.equal((await ask(secret, 'PUT /v1/acl/bootstrap')).status, 403);

  assert.equal((await ask(machine, 'PUT /v1/acl/bootstrap')).status, 200);
  await register();
  for (const secret of ['', machine])
    assert.match((await ask(secret, 'PUT /v1/acl/bootstrap')).text, /already done/);
  const holder = findCertSubject(cluster.state, 'server', ServerID) ?? assert.fail('no holder');
  assert.equal(operatorToken(cluster.state, holder), undefined, 'no disk has had the bootstrap token');
});

test('a replaced secret works for a while, and then no more', async (t) => {
  const { cluster, register, status } = await scene(t);
  const old = await register();
  const next = await register();
  assert.deepEqual([await status(old), await status(next)], [200, 200]);
  await cluster.advance(machineSecretAgeMs + 1_000, machineSecretAgeMs / 4);
  assert.deepEqual([await status(old), await status(next)], [403, 200]);
});

test('a revoked server loses its machine token, and gets no other', async (t) => {
  const { writes, register, status } = await scene(t);
  const secret = await register();
  await writes.write('setup', (tx) => revokeCertSubject(tx, 'server', ServerID, why));
  assert.equal(await status(secret), 403);
  await assert.rejects(register(), /revoked/);
});

test('nobody can rotate or change a machine token', async (t) => {
  const { ask, register } = await scene(t);
  const secret = await register();
  const AccessorID = machineTokenId(ServerID);
  for (const path of [`/v1/acl/token/${AccessorID}/rotate`, `/v1/acl/token/${AccessorID}`]) {
    const { text } = await ask(secret, `PUT ${path}`, { AccessorID, Type: 'client', Policies: ['none'] });
    assert.match(text, /belongs to its server/);
  }
});
