// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import {
  AllocatedPortMapping,
  AllocatedResources,
  AllocatedSharedResources,
  type Allocation,
  AllocDeploymentStatus,
  AllocNetworkStatus,
  make,
  NetworkResource,
} from '@serai/api';
import { nullLogger, TaskSet } from '#base';
import { advanceUntil, fakeAlloc, fakeTask, VirtualClock } from '#testing';
import { healthVerdict } from '../../alloc-runner/health-verdict.ts';
import { PortGates } from './port-gates.ts';

/** Returns a server and its port. It counts its connections, and doesn't listen until it is told to. */
async function app(t: TestContext) {
  const seen = { connections: 0 };
  const server = createServer((socket) => {
    seen.connections += 1;
    socket.on('error', () => {}).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  t.after(() => server.close());
  return { port, seen, listen: () => once(server.listen(port, '127.0.0.1'), 'listening') };
}

function gatesOf(t: TestContext, ports: [number, string][], more: Partial<Allocation> = {}) {
  const Ports = ports.map(([To, Protocol], at) =>
    make(AllocatedPortMapping, { Label: `p${at}`, To, Protocol }),
  );
  const alloc = fakeAlloc([fakeTask('web', { Config: { ports: Ports.map(({ Label }) => Label) } })], {
    job: { Meta: { compose_project: 'shop' }, JobModifyIndex: 5 },
    group: { Networks: [make(NetworkResource, { Mode: 'cluster' })] },
    alloc: {
      CreateIndex: 6,
      DeploymentID: 'd1',
      NetworkStatus: make(AllocNetworkStatus, { Address: '127.0.0.1' }),
      AllocatedResources: make(AllocatedResources, { Shared: make(AllocatedSharedResources, { Ports }) }),
      ...more,
    },
  });
  const clock = new VirtualClock();
  const work = new TaskSet(nullLogger);
  t.after(() => work.stop());
  const container: { startedMs: number | undefined } = { startedMs: 1 };
  const notices: string[] = [];
  const gates = new PortGates({
    clock,
    work,
    alloc: () => alloc,
    uncheckedSinceMs: () => container.startedMs,
    onWait: (_task, message) => void notices.push(message),
    onOpen: () => {},
  });
  gates.evaluate([]);
  const until = (holds: () => boolean) =>
    advanceUntil(clock, holds, { stepMs: 100, maxSteps: 5_000, what: String(holds) });
  return { gates, clock, container, notices, until };
}

test('an instance waits until one of its ports accepts a connection, after each start', async (t) => {
  const used = await app(t);
  const unused = await app(t);
  const { gates, clock, container, notices, until } = gatesOf(t, [
    [unused.port, 'tcp'],
    [used.port, 'tcp'],
  ]);
  await until(() => notices.length > 0);
  assert.match(notices.join(), new RegExp(`on any of the ports ${unused.port}, ${used.port}$`));
  assert.equal(gates.withholds('web'), true);
  const policy = { minHealthyNs: 0, deadlineNs: 1e9, useChecks: true };
  const late = healthVerdict({ policy, tasks: [], checks: gates.health, nowMs: 2_000, beganMs: 0 });
  assert.match(
    JSON.stringify(late),
    /unhealthy.*web accepts no connection on any .*0\.0\.0\.0.*disable: true/,
  );

  await used.listen();
  await until(() => gates.health[0]?.healthySinceMs !== undefined && used.seen.connections > 0);
  assert.equal(gates.withholds('web'), false);
  const endMs = clock.nowMs() + 10_000;
  await until(() => clock.nowMs() > endMs);
  assert.equal(used.seen.connections, 1);

  container.startedMs = 2;
  gates.evaluate([]);
  assert.equal(gates.withholds('web'), true);
});

test('nothing waits for UDP, or for an instance that was healthy or is updated in place', async (t) => {
  const { port } = await app(t);
  const DeploymentStatus = make(AllocDeploymentStatus, { Healthy: true });
  assert.deepEqual(gatesOf(t, [[port, 'udp']]).gates.health, []);
  assert.deepEqual(gatesOf(t, [[port, 'tcp']], { DeploymentStatus }).gates.health, []);
  assert.deepEqual(gatesOf(t, [[port, 'tcp']], { CreateIndex: 4 }).gates.health, []);
});
