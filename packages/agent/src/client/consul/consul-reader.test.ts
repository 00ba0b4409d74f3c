// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { ConsulReader } from './consul-reader.ts';

test('a namespace is limited to its share of the Consul watches, and further lookups are polled', async (t) => {
  const consul = createServer(({ url = '' }, response) => {
    response.end(JSON.stringify(url.includes('index=') ? 'watched' : 'polled'));
  });
  await once(consul.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${(consul.address() as AddressInfo).port}`;
  const server = { address, namespace: '', tls: { serverName: '', skipVerify: false } };
  const clock = new VirtualClock();
  const reader = new ConsulReader(() => ({ server, token: null, auth: null, timeoutMs: 60_000 }), { clock });
  t.after(() => {
    reader.close();
    consul.close();
  });
  const read = async (namespace: string): Promise<unknown> => {
    const lookup = { namespace, path: 'kv/a', query: {}, index: 1, waitMs: 60_000 };
    return (await reader.read(lookup, new AbortController().signal)).json;
  };
  const share = 113;
  const within = Array.from({ length: share }, () => read('a'));
  const further = read('a');
  const other = read('b');
  assert.deepEqual(await Promise.all(within), Array(share).fill('watched'));
  assert.equal(await other, 'watched');
  await clock.advance(5_000);
  assert.equal(await further, 'polled');
});
