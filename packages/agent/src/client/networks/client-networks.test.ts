// SPDX-License-Identifier: MPL-2.0
// Tests allocation networks on a full client, with a fake machine that only records what is created.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  AllocatedPortMapping,
  AllocatedResources,
  AllocatedSharedResources,
  make,
  NetworkResource,
} from '@serai/api';
import { ClientHarness, FakeNetworkMachine, fakeAlloc, fakeTask, restartPolicy } from '#testing';
import { clientDefaults } from '../options.ts';

const isLeft = ({ namespaces, leases, rules }: FakeNetworkMachine): boolean =>
  namespaces.size > 0 || leases.size > 0 || rules !== '';

async function setUp(t: TestContext) {
  const machine = await FakeNetworkMachine.create(t);
  const networks = { ...clientDefaults.networks, cniPath: machine.cniPath, cniConfigDir: machine.cniPath };
  const bench = await ClientHarness.create(t, { networks }, machine);
  const ports = [make(AllocatedPortMapping, { Label: 'http', Value: 8080, To: 80, HostIP: '192.0.2.1' })];
  const alloc = fakeAlloc([fakeTask('web', { RestartPolicy: restartPolicy() }), fakeTask('log')], {
    group: { Networks: [make(NetworkResource, { Mode: 'bridge' })] },
    alloc: {
      AllocatedResources: make(AllocatedResources, {
        Shared: make(AllocatedSharedResources, { Ports: ports }),
      }),
    },
  });
  return { machine, bench, alloc };
}

test("a group's tasks share one network, which is reported to the servers and removed when they stop", async (t) => {
  const { machine, bench, alloc } = await setUp(t);
  bench.driver.capabilities = { ...bench.driver.capabilities, mounts: true };
  bench.server.put(alloc);
  const running = await bench.untilStatus(alloc.ID, 'running');
  assert.equal(running.NetworkStatus?.Address, '172.26.64.2');
  await bench.until(() => bench.tasks.has('web') && bench.tasks.has('log'));
  const { network, mounts } = bench.tasks.of('web').request;
  assert.deepEqual([...machine.namespaces], [network?.path]);
  assert.deepEqual(bench.tasks.of('log').request.network, network);
  assert.deepEqual(
    mounts.map(({ target, readOnly }) => [target, readOnly]),
    [
      ['/etc/hosts', false],
      ['/etc/resolv.conf', true],
    ],
  );
  bench.server.stop(alloc.ID);
  await bench.until(() => !isLeft(machine));
});

test('tasks keep their network while the agent is down, and restart if it was lost', async (t) => {
  const { machine, bench, alloc } = await setUp(t);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && bench.tasks.has('log'));
  await bench.untilStatus(alloc.ID, 'running');
  const path = bench.tasks.of('web').request.network?.path;
  await bench.restart();
  await bench.pass(100);
  assert.equal(bench.tasks.started.length, 2);
  await bench.restart(() => machine.reboot());
  await bench.until(() => bench.tasks.started.length === 4);
  assert.notEqual(bench.tasks.of('web').request.network?.path, path);
  assert.equal(machine.leases.size, 1);
});

test('networks left behind while the agent was down are cleaned up after the restart', async (t) => {
  const { machine, bench, alloc } = await setUp(t);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && bench.tasks.has('log'));
  await bench.untilStatus(alloc.ID, 'running');
  await bench.restart(() => bench.server.forget(alloc.ID));
  await bench.until(() => !isLeft(machine));
});

test('a failed network setup fails the allocation with the reason and leaves nothing behind', async (t) => {
  const { machine, bench, alloc } = await setUp(t);
  machine.answers.set('ADD bridge', { exitCode: 1, stdout: '{"code":7,"msg":"no room"}', stderr: '' });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'failed');
  const message = bench.state(alloc.ID, 'web').Events?.at(-1)?.DisplayMessage ?? '';
  assert.match(message, /failed to setup alloc: CNI plugin "bridge" of network "nomad" failed: no room/);
  await bench.until(() => !isLeft(machine));
});
