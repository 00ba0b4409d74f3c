// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { ClientNetwork_Try, make, type ReplyOf, type RequestOf } from '@serai/api';
import { registerNetworkTrial } from './network-trial.ts';

type Request = RequestOf<typeof ClientNetwork_Try>;

/** Returns a function that requests a trial from a node whose one task has no group network. */
function nodeWith(Driver: string) {
  const alloc = { TaskGroup: 'g', Job: { TaskGroups: [{ Name: 'g', Tasks: [{ Name: 't', Driver }] }] } };
  const tasks = new Map([['t', { isRunning: true, setup: { network: null, mounts: [] } }]]);
  const handlers: ((request: Request) => Promise<ReplyOf<typeof ClientNetwork_Try>>)[] = [];
  const router = { handle: (_: unknown, handler: never) => handlers.push(handler) };
  registerNetworkTrial(router as never, {
    runner: () => ({ alloc, tasks }) as never,
    disableRemoteExec: true,
  });
  return async (request: Partial<Request>) =>
    (await handlers[0]?.(make(ClientNetwork_Try.request, request)))?.Trial;
}

test('a node connects only to the expected address, and honors disable_remote_exec', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const request = { Host: 'localhost', Port: (server.address() as AddressInfo).port, Expected: '127.0.0.1' };
  const attempt = nodeWith('raw_exec');
  assert.deepEqual((await attempt(request))?.Connections, [{ Address: '127.0.0.1', Error: '' }]);
  const other = await attempt({ ...request, Expected: '127.0.0.2' });
  assert.deepEqual([other?.Address, other?.Connections], ['127.0.0.1', null]);
  assert.match((await attempt({ ...request, IsExec: true }))?.Skipped ?? '', /disable_remote_exec/);
});

// maxTrialsAtOnce
test("a node tries nothing from the host's network for a container, and limits its trials", async () => {
  const attempt = nodeWith('docker');
  const trials = await Promise.all(Array.from({ length: 5 }, () => attempt({})));
  assert.match(trials[3]?.Skipped ?? '', /in a network of its driver/);
  assert.match(trials[4]?.Skipped ?? '', /busy/);
});
