// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { make, Notify_Put, NotifyTargetSpec } from '@serai/api';
import { TestCluster } from '#testing';

// maxNotifyTargets
test('a region has at most 64 notification targets, which can still be replaced', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.server.context.keyring.settled();
  const receiver = createServer((_, response) => response.end());
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => receiver.close());
  const URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const Target = make(NotifyTargetSpec, { URL, Namespaces: ['default'], Replace: true });
  const put = (Name: string) => cluster.call(Notify_Put, { Name, Target });
  for (let i = 0; i < 64; i++) await put(`t${i}`);
  await assert.rejects(put('more'), /at most 64 notification targets/);
  await put('t0');
});
