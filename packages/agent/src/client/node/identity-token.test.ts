// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Node_UpdateStatus, NodeIdentity_Get, NodeIdentity_Renew } from '@serai/api';
import { ClientHarness } from '#testing';

test('a client requests an identity on demand, shows its claims, and keeps authenticating with its secret', async (t) => {
  const bench = await ClientHarness.create(t);
  await bench.until(() => bench.server.heartbeats > 0);
  await assert.rejects(bench.call(NodeIdentity_Get, {}), /has no identity yet/);
  const Claims = { iat: 1, exp: 2 };
  const SignedIdentity = [{ kid: 'k' }, Claims, {}]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const seen: unknown[] = [];
  bench.server.rpc.on(Node_UpdateStatus, ({ HeldIdentity, AuthToken }) => {
    seen.push([HeldIdentity?.KeyID, AuthToken]);
    return make(Node_UpdateStatus.reply, { HeartbeatTTL: 3_600e9, SignedIdentity });
  });
  await bench.call(NodeIdentity_Renew, {});
  await bench.until(() => bench.client.status.heartbeatTtlMs === 3_600_000);
  assert.deepEqual(await bench.call(NodeIdentity_Get, {}), { Claims });
  bench.client.announce();
  await bench.until(() => seen.length === 2);
  await bench.call(NodeIdentity_Renew, {});
  await bench.until(() => seen.length === 3);
  assert.deepEqual(
    seen,
    ['', 'k', ''].map((key) => [key, bench.client.node.SecretID]),
  );
});
