// SPDX-License-Identifier: MPL-2.0
// Notifications of three servers across a change of leader.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import {
  Job_Register,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Notify_Put,
  NotifyTargetSpec,
} from '@serai/api';
import { eventually, mockJob, ServerGroup } from '#testing';

test('a new leader sends the queued message and the problem that was not queued yet, each once', async (t) => {
  let status = 503;
  const requests: { id: unknown; jobs: string[]; status: number }[] = [];
  const receiver = createServer(async (request, response) => {
    const jobs = JSON.parse(await text(request)).data.Alerts.map(({ ID }: { ID: string }) => ID);
    requests.push({ id: request.headers['webhook-id'], jobs, status });
    response.writeHead(status).end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => receiver.close());
  const group = await ServerGroup.start(t, 3);
  const old = await group.leader();
  const URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  await group.call(old, Notify_Put, {
    Name: 'ops',
    Target: make(NotifyTargetSpec, { URL, Namespaces: ['default'] }),
  });
  // Without nodes, no job can be placed.
  const register = (ID: string) =>
    group.call(old, Job_Register, { Job: mockJob({ ID }), Namespace: 'default' });
  await register('queued');
  await eventually(() => requests.length > 0, 'the first attempt');
  await register('unqueued');
  old.engine.cut({ unaware: false });
  await eventually(async () => (await group.leader()) !== old, 'another server leads');
  status = 204;
  const delivered = () => requests.filter((request) => request.status === 204);
  await eventually(() => delivered().some(({ jobs }) => jobs.includes('unqueued')), 'the second message');
  assert.deepEqual(
    delivered().map(({ jobs }) => jobs),
    [['queued'], ['unqueued']],
  );
  assert.equal(delivered()[0]?.id, requests[0]?.id);
});

test('a target that is limited to fewer namespaces does not get the queued alerts of the others', async (t) => {
  let attempts = 0;
  const delivered: string[] = [];
  const receiver = createServer(async (request, response) => {
    const alerts: { Namespace: string }[] = JSON.parse(await text(request)).data.Alerts;
    if (request.url === '/shop') delivered.push(...alerts.map((alert) => alert.Namespace));
    else attempts += 1;
    response.writeHead(request.url === '/shop' ? 204 : 503).end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => receiver.close());
  const group = await ServerGroup.start(t, 3);
  const leader = await group.leader();
  const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const put = (path: string, Namespaces: string[]) =>
    group.call(leader, Notify_Put, {
      Name: 'ops',
      Target: make(NotifyTargetSpec, { URL: origin + path, Namespaces, Replace: true }),
    });
  const register = (Namespace: string) =>
    group.call(leader, Job_Register, { Job: mockJob({ ID: 'web', Namespace }), Namespace });
  await group.call(leader, Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'shop' })] });
  await put('/down', ['default', 'shop']);
  await register('default');
  await eventually(() => attempts > 0, 'the first attempt');
  await put('/shop', ['shop']);
  await register('shop');
  await eventually(() => delivered.includes('shop'), 'the alert of shop');
  assert.deepEqual(delivered, ['shop']);
});
