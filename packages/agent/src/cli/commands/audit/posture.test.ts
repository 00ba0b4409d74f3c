// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';

test('the check for unused permissions reads only policies that tokens have, and says where it stops', async (t) => {
  const names = Array.from({ length: 600 }, (_, at) => `policy-${at}`);
  const replies: Readonly<Record<string, object>> = {
    '/v1/operator/posture': {},
    '/v1/operator/calls': { Calls: [{ Operation: 'job.list' }], Coverage: { Until: '2026-01-01T00:00:00Z' } },
    '/v1/acl/tokens': [{ AccessorID: 'ci', Type: 'client', Policies: names.slice(99) }],
    '/v1/acl/policies': names.map((Name) => ({ Name })),
  };
  const read = new Set<string | undefined>();
  const server = createServer(({ url = '' }, response) => {
    const [path = ''] = url.split('?');
    if (!replies[path]) read.add(path.split('/').at(-1));
    response.end(JSON.stringify(replies[path] ?? { Rules: 'node { policy = "read" }' }));
  }).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');

  const ui = new FakeTerminal();
  const code = await dispatch(['audit', 'posture'], {
    ui,
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    env: { NOMAD_ADDR: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    clock: systemClock,
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.equal(code, 0, ui.err);
  assert.deepEqual(read, new Set(names.slice(99, 599)));
  assert.match(ui.err, /examined only the first 500 of 501 policies/);
});
