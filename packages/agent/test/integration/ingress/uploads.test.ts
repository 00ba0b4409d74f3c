// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { routesOf, serve, TestIngress } from './proxy-fixture.ts';

test('HTTP/2 uploads have large windows, which shrink so that many stalled uploads all complete', async (t) => {
  const count = 100;
  const body = 'x'.repeat(1_500_000);
  const allArrived = Promise.withResolvers<void>();
  let arrived = 0;
  const web = await serve(t, async (request, response) => {
    if (request.url === '/stalled') {
      if (++arrived === count) void setTimeout(300).then(allArrived.resolve);
      await allArrived.promise;
    }
    let bytes = 0;
    for await (const chunk of request) bytes += chunk.length;
    response.end(String(bytes));
  });
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  const upload = async (path: string): Promise<string> => (await ingress.get(path, {}, body)).body;
  assert.equal(await upload('/'), String(body.length));
  assert.equal(ingress.session.remoteSettings.initialWindowSize, 1024 * 1024);

  const results = await Promise.all(Array.from({ length: count }, () => upload('/stalled')));
  assert.deepEqual(results, Array(count).fill(String(body.length)));
  assert.equal(ingress.session.remoteSettings.initialWindowSize, 65_535);
});
