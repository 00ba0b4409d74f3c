// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { workloadApi } from './workload-api.ts';

test('limit: at most 4 workload calls are served at once on one connection', async (t) => {
  const full = Promise.withResolvers<void>();
  let calls = 0;
  const server = createServer(
    workloadApi(() => {
      calls += 1;
      if (calls === 4) full.resolve();
      return new Readable({ objectMode: true, read: () => {} });
    }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).on('error', () => {});
  t.after(() => {
    session.destroy();
    server.close();
  });
  await once(session, 'remoteSettings');
  const headers = { ':path': '/SpiffeWorkloadAPI/FetchX509SVID', 'workload.spiffe.io': 'true' };
  for (let i = 0; i < 5; i++) session.request(headers).on('error', () => {});
  await full.promise;
  // The server acknowledges the ping after it has handled every call that was sent.
  await new Promise((resolve) => session.ping(resolve));
  assert.equal(calls, 4);
});
