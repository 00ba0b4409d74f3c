// SPDX-License-Identifier: MPL-2.0
// Tests in-place updates of a service's name and checks, on a full client with real HTTP checks.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { CheckRestart, make, second } from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockCheck, mockService } from '#testing';

/** Runs a service until it passes. `gaps` counts the changes after which the servers had no passing instance. */
async function runService(t: TestContext, Tags: readonly string[]) {
  const app = createServer(({ url }, response) => response.writeHead(url === '/wrong' ? 404 : 200).end());
  await once(app.listen(0, '127.0.0.1'), 'listening');
  t.after(() => app.close().closeAllConnections());
  const bench = await ClientHarness.create(t);
  const Ports = [{ Label: 'http', Value: (app.address() as AddressInfo).port, To: 0, HostIP: '127.0.0.1' }];
  const first = fakeAlloc([fakeTask('web')]);
  let Version = 0;
  const deploy = (Name: string, Path: string): void => {
    const restart = Path === '/wrong' ? make(CheckRestart, { Limit: 1 }) : null;
    const Checks = [
      mockCheck({ Name: Path, Type: 'http', Path, Timeout: 600 * second, CheckRestart: restart }),
    ];
    const group = { Services: [mockService({ Name, Tags, Checks })] };
    const { Job } = fakeAlloc([fakeTask('web')], { group, job: { ID: first.JobID, Version: Version++ } });
    const Shared = { Networks: null, DiskMB: 0, Ports };
    const AllocatedResources = first.AllocatedResources && { ...first.AllocatedResources, Shared };
    bench.server.put({ ...first, Job, AllocatedResources });
  };
  const { services } = bench.server;
  const listed = (): string =>
    [...services.values()]
      .map(({ ServiceName, Checks }) => `${ServiceName} ${Checks?.map((c) => `${c.Name} ${c.Status}`)}`)
      .join();
  deploy('web', '/old');
  await bench.until(() => listed() === 'web /old passing');
  const seen = { gaps: 0 };
  for (const method of ['set', 'delete'] as const)
    t.mock.method(services, method, (...args: unknown[]) => {
      const result = Reflect.apply(Map.prototype[method], services, args);
      if (!listed().includes('passing')) seen.gaps += 1;
      return result;
    });
  return { bench, deploy, listed, seen, id: first.ID };
}

test('a published service stays healthy while its name and checks change in place, even to a wrong check', async (t) => {
  const { bench, deploy, listed, seen, id } = await runService(t, ['ingress.host=shop.test']);
  deploy('shop', '/new');
  await bench.until(() => listed() === 'shop /new passing');
  deploy('store', '/wrong');
  await bench.until(() => listed() === 'store /new passing');
  await bench.pass(30_000);
  assert.match(JSON.stringify(bench.state(id, 'web').Events), /store.* keeps its previous checks/);
  assert.deepEqual([listed(), bench.tasks.started.length], ['store /new passing', 1]);
  deploy('shop', '/fixed');
  await bench.until(() => listed() === 'shop /fixed passing');
  assert.equal(seen.gaps, 0);
});

test('a service outside the ingress and the mesh gets its new checks at once, as in Nomad', async (t) => {
  const { bench, deploy, listed, seen } = await runService(t, []);
  deploy('web', '/new');
  await bench.until(() => listed() === 'web /new passing');
  assert.ok(seen.gaps > 0);
});
