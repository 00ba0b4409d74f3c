// SPDX-License-Identifier: MPL-2.0
// Tests the full client: agent restarts, garbage collection of old allocations, and metrics.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { make, VolumeRequest } from '@serai/api';
import { AppError, nullLogger } from '#base';
import { ClientHarness, FakeDriver, fakeAlloc, fakeTask, restartPolicy } from '#testing';
import { volumePeriodMs } from '#volumes';

const second = 1_000_000_000;

test('the node registers with its fingerprint and becomes ready', async (t) => {
  const bench = await ClientHarness.create(t, { datacenter: 'dc3', nodeClass: 'big', meta: { rack: 'r1' } });
  await bench.until(() => bench.server.heartbeats > 0);
  const node = bench.server.nodes[0];
  assert.equal(node?.ID, bench.client.nodeId);
  assert.equal(node?.Datacenter, 'dc3');
  assert.equal(node?.Attributes?.['driver.fake'], '1');
  assert.equal(node?.NodeResources?.Memory.MemoryMB, 24_576);
  assert.equal(bench.client.status.nodeStatus, 'ready');
});

test('tasks keep running when the agent stops, and the next agent recovers them', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const { nodeId } = bench.client;
  await bench.restart();
  assert.equal(bench.client.nodeId, nodeId);
  await bench.until(() => bench.server.nodes.length === 2);
  await bench.pass(500);
  assert.equal(bench.tasks.started.length, 1, 'started once');
  assert.equal(bench.tasks.of('web').stopped, undefined);
  bench.tasks.exit('web', 0, { signal: 0 });
  await bench.until(() => bench.events(alloc.ID, 'web').includes('Terminated'));
});

test('a stopping client finishes the removal of dead allocations, and leaves the others to the next one', async (t) => {
  const bench = await ClientHarness.create(t);
  const done = fakeAlloc([fakeTask('done')], { job: { Type: 'batch' } });
  const slow = fakeAlloc([fakeTask('slow')]);
  for (const alloc of [done, slow]) {
    bench.server.put(alloc);
    await bench.untilStatus(alloc.ID, 'running');
  }
  bench.tasks.exit('done', 0);
  await bench.untilStatus(done.ID, 'complete');
  bench.driver.stopsAtOnce = false;
  for (const { ID } of [done, slow]) bench.server.forget(ID);
  await bench.until(() => bench.tasks.of('slow').stopped !== undefined);
  await bench.restart(async () => {
    assert.equal(bench.client.allocationCount, 1);
    assert.deepEqual(await readdir(join(bench.dir, 'client', 'allocs')), [`${slow.ID}.json`]);
  });
  await bench.until(() => bench.client.allocationCount === 0);
});

test('a task that replaced a shared directory keeps running after an agent restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const data = join(bench.dir, 'alloc', alloc.ID, 'alloc/data');
  await rm(data, { recursive: true });
  await symlink('/volume', data);
  await bench.restart();
  await bench.until(() => bench.server.nodes.length === 2);
  await bench.pass(500);
  assert.equal(bench.state(alloc.ID, 'web').State, 'running');
  assert.equal(bench.tasks.started.length, 1);
  assert.equal(bench.tasks.of('web').stopped, undefined);
});

test('an allocation whose setup fails after an agent restart stops its running tasks', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const directory = join(bench.dir, 'alloc', alloc.ID);
  await rm(directory, { recursive: true });
  await writeFile(directory, '');
  await bench.restart();
  await bench.untilStatus(alloc.ID, 'failed');
  assert.notEqual(bench.tasks.of('web').stopped, undefined);
  assert.ok(bench.events(alloc.ID, 'web').includes('Setup Failure'));
});

test('a driver that sweeps before recovery is told which tasks to keep', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const { id } = bench.tasks.of('web').request;
  const swept = Promise.withResolvers<void>();
  const { recover } = FakeDriver.prototype;
  t.mock.method(
    FakeDriver.prototype,
    'recover',
    async function (this: FakeDriver, ...args: Parameters<typeof recover>) {
      await swept.promise;
      return await recover.apply(this, args);
    },
  );
  let kept: unknown;
  t.mock.method(FakeDriver.prototype, 'sweep', async (...[, isRecorded]: Parameters<FakeDriver['sweep']>) => {
    kept = [isRecorded?.(alloc.ID, id), isRecorded?.(alloc.ID, 'lost'), isRecorded?.('unknown', id)];
    swept.resolve();
    return 0;
  });
  await bench.restart();
  await bench.until(() => kept !== undefined);
  assert.deepEqual(kept, [true, false, false]);
});

test('a task that exited while the agent was down is reported with its exit code', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')], { job: { Type: 'batch' } });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.restart(() => bench.tasks.exit('web', 42));
  await bench.untilStatus(alloc.ID, 'failed');
  const terminated = bench.state(alloc.ID, 'web').Events?.find((event) => event.Type === 'Terminated');
  assert.equal(terminated?.ExitCode, 42);
});

test('an allocation that the servers stopped while the agent was down is stopped after the restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.restart(() => bench.server.stop(alloc.ID));
  await bench.untilStatus(alloc.ID, 'complete');
  assert.ok(bench.tasks.of('web').stopped);
});

test('a task that cannot be recovered is started again', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.restart(() => bench.tasks.byId.clear());
  await bench.until(() => bench.tasks.started.length === 2);
  await bench.until(() => bench.events(alloc.ID, 'web').at(-1) === 'Started');
  assert.ok(bench.events(alloc.ID, 'web').includes('Failed Restoring Task'));
});

test('a status that the servers never received is sent after an agent restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')], { job: { Type: 'batch' } });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const away = Array.from({ length: 100 }, () => new AppError('unavailable', 'No cluster leader'));
  bench.server.failures.set('Node.UpdateAlloc', away);
  bench.tasks.exit('web', 0);
  await bench.until(() => away.length < 100);
  assert.equal(bench.server.last(alloc.ID)?.ClientStatus, 'running');
  await bench.restart(() => bench.server.failures.clear());
  await bench.untilStatus(alloc.ID, 'complete');
  assert.equal(bench.tasks.started.length, 1);
});

test('an allocation that the servers lost track of is reported again with its current state', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.pass(1_000);
  const before = bench.server.reports.length;
  bench.server.put({ ...alloc, ClientDescription: 'noted' });
  await bench.pass(1_000);
  assert.equal(bench.server.reports.length, before, 'other changes are no reason');
  bench.server.put({ ...alloc, ClientStatus: 'unknown' });
  await bench.until(() => bench.server.reports.length > before);
  const last = bench.server.last(alloc.ID);
  assert.equal(last?.ClientStatus, 'running');
  assert.equal(last?.TaskStates?.['web']?.Events?.at(-1)?.Type, 'Reconnected');
  assert.equal(bench.tasks.started.length, 1);
});

test('after missed heartbeats all allocations are reported again, because the servers wait for that', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.pass(1_000);
  const before = bench.server.reports.length;
  await bench.pass(12_000);
  assert.equal(bench.server.reports.length, before, 'a heartbeat in time is no reason');
  bench.server.heartbeatIndex = 9;
  await bench.pass(12_000);
  assert.ok(bench.server.reports.length > before);
  assert.equal(bench.server.last(alloc.ID)?.ClientStatus, 'running');
});

test('a node that returns from a partition stops what was replaced, without waiting for its backoff', async (t) => {
  const bench = await ClientHarness.create(t, { devMode: false });
  const alloc = fakeAlloc([fakeTask('db')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  // The last of these is followed by the longest backoff, of at least 30 s.
  const failures = Array.from({ length: 8 }, () => new AppError('unavailable', 'no route'));
  bench.server.failures.set('Node.GetClientAllocs', failures);
  bench.server.put(alloc);
  while (failures.length > 0) await bench.pass(1_000);
  bench.server.stop(alloc.ID);
  bench.server.put(fakeAlloc([fakeTask('web')]));
  bench.server.heartbeatIndex = 9;
  await bench.pass(12_000);
  assert.equal(bench.client.allocationCount, 2, 'the list was read');
  await bench.untilStatus(alloc.ID, 'complete');
});

test('an allocation that ended after the snapshot that the servers restored is reported again', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  bench.server.stop(alloc.ID);
  await bench.untilStatus(alloc.ID, 'complete');
  await bench.pass(1_000);
  const before = bench.server.reports.length;
  // Restore an earlier state, in which the allocation was told to stop but the client has not yet reported it.
  bench.server.restore(
    [{ ...alloc, DesiredStatus: 'stop', ClientStatus: 'running', AllocModifyIndex: 2 }],
    2,
  );
  await bench.until(() => bench.server.reports.length > before);
  assert.equal(bench.server.last(alloc.ID)?.ClientStatus, 'complete');
  assert.equal(bench.tasks.started.length, 1);
});

test('a stopped allocation that a restore marks as running is reported as complete, not restarted', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  bench.server.stop(alloc.ID);
  await bench.untilStatus(alloc.ID, 'complete');
  await bench.pass(1_000);
  const before = bench.server.reports.length;
  // Restore the state from before the allocation was stopped. The servers' index keeps increasing.
  bench.server.restore([{ ...alloc, ClientStatus: 'running', AllocModifyIndex: 2 }], 50);
  await bench.until(() => bench.server.reports.length > before);
  assert.equal(bench.server.last(alloc.ID)?.ClientStatus, 'complete');
  assert.equal(bench.tasks.started.length, 1);
});

test("a corrupt state file loses only its own allocation's state, and the others keep running", async (t) => {
  const bench = await ClientHarness.create(t);
  const good = fakeAlloc([fakeTask('good')]);
  const bad = fakeAlloc([fakeTask('bad')]);
  bench.server.put(good);
  bench.server.put(bad);
  await bench.untilStatus(good.ID, 'running');
  await bench.untilStatus(bad.ID, 'running');
  const path = join(bench.dir, 'client', 'allocs', `${bad.ID}.json`);
  await bench.restart(async () =>
    writeFile(path, (await readFile(path, 'utf8')).replace('running', 'runnyng')),
  );
  await bench.until(() => bench.tasks.names().filter((name) => name === 'bad').length === 2);
  assert.equal(bench.tasks.names().filter((name) => name === 'good').length, 1);
  assert.ok(existsSync(`${path}.corrupt`));
});

test('a dev agent stops its tasks and removes their files on request', async (t) => {
  const bench = await ClientHarness.create(t, { destroyAllocsOnStop: true });
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.client.stop();
  assert.ok(bench.tasks.of('web').stopped);
  assert.deepEqual(await readdir(join(bench.dir, 'alloc')), []);
});

test('a client that stopped its tasks on shutdown starts them again after a restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const reports = bench.server.reports.length;
  bench.client.endTasksOnStop();
  await bench.restart(async () => {
    assert.ok(bench.tasks.of('web').stopped);
    assert.deepEqual(await readdir(join(bench.dir, 'alloc')), []);
    assert.equal(bench.server.reports.length, reports, 'to the servers nothing has ended');
  });
  await bench.until(() => bench.tasks.names().length === 2);
});

test('a client that stops its tasks on shutdown keeps a sticky ephemeral disk, but no secrets', async (t) => {
  const bench = await ClientHarness.create(t);
  const EphemeralDisk = { Sticky: true, Migrate: false, SizeMB: 300 };
  const alloc = fakeAlloc([fakeTask('web')], { group: { EphemeralDisk } });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const path = (file: string): string => join(bench.dir, 'alloc', alloc.ID, file);
  const files = ['alloc/data/a', 'web/local/b', 'web/secrets/c'];
  for (const file of files) await writeFile(path(file), 'x');
  const left = (): string[] => files.filter((file) => existsSync(path(file)));

  bench.client.endTasksOnStop();
  await bench.restart(async () => {
    assert.ok(bench.tasks.of('web').stopped);
    assert.deepEqual(left(), ['alloc/data/a', 'web/local/b']);
  });
  await bench.until(() => bench.tasks.names().length === 2);
  await bench.untilStatus(alloc.ID, 'running');
  assert.deepEqual(left(), ['alloc/data/a', 'web/local/b']);
});

test('terminal allocations over the limit are removed, oldest first, and do not start again', async (t) => {
  const bench = await ClientHarness.create(t, {
    gc: {
      intervalMs: 60_000,
      diskUsagePercent: 90,
      inodeUsagePercent: 90,
      maxAllocs: 1,
      parallelDestroys: 1,
    },
  });
  const ids: string[] = [];
  for (const name of ['a', 'b']) {
    const alloc = fakeAlloc([fakeTask(name)], { job: { Type: 'batch' } });
    ids.push(alloc.ID);
    bench.server.put(alloc);
    await bench.until(() => bench.tasks.has(name));
    await bench.untilStatus(alloc.ID, 'running');
    bench.tasks.exit(name, 0);
    await bench.untilStatus(alloc.ID, 'complete');
  }
  await bench.pass(61_000);
  await bench.until(() => bench.client.allocationCount === 1);
  assert.deepEqual(await readdir(join(bench.dir, 'alloc')), [ids[1]]);
  bench.server.put(fakeAlloc([fakeTask('c')]));
  await bench.until(() => bench.tasks.has('c'));
  assert.deepEqual(bench.tasks.names(), ['a', 'b', 'c'], 'the removed one is still listed by the servers');
});

test('an agent without local state does not start allocations that the servers list as terminal', async (t) => {
  const bench = await ClientHarness.create(t);
  bench.server.put(fakeAlloc([fakeTask('old')], { alloc: { ClientStatus: 'complete' } }));
  bench.server.put(fakeAlloc([fakeTask('new')]));
  await bench.until(() => bench.tasks.has('new'));
  await bench.pass(200);
  assert.ok(!bench.tasks.has('old'));
});

test('a group that opts in is stopped when the servers are unreachable', async (t) => {
  const bench = await ClientHarness.create(t);
  const timid = fakeAlloc([fakeTask('timid')], { group: { StopAfterClientDisconnect: 20 * second } });
  const brave = fakeAlloc([fakeTask('brave')]);
  bench.server.put(timid);
  bench.server.put(brave);
  await bench.untilStatus(timid.ID, 'running');
  await bench.untilStatus(brave.ID, 'running');
  bench.server.failures.set(
    'Node.UpdateStatus',
    Array.from({ length: 10_000 }, () => new AppError('unavailable', 'gone')),
  );
  await bench.pass(15_000);
  assert.equal(bench.tasks.of('timid').stopped, undefined);
  await bench.pass(20_000);
  assert.ok(bench.tasks.of('timid').stopped);
  assert.equal(bench.tasks.of('brave').stopped, undefined);
});

test("an in-place update applies to a task's next start, not to the running task", async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web', { Env: { V: '1' }, RestartPolicy: restartPolicy() })]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const group = alloc.Job?.TaskGroups?.[0];
  assert.ok(alloc.Job && group);
  const changed = { ...group, Tasks: (group.Tasks ?? []).map((task) => ({ ...task, Env: { V: '2' } })) };
  bench.server.put({ ...alloc, Job: { ...alloc.Job, Version: 1, TaskGroups: [changed] } });
  await bench.pass(50);
  assert.equal(bench.tasks.started.length, 1);
  bench.tasks.exit('web', 1);
  await bench.until(() => bench.tasks.started.length === 2);
  assert.equal(bench.tasks.of('web').request.env['V'], '2');
});

test("gauges carry Nomad's names and the node's labels", async (t) => {
  const bench = await ClientHarness.create(t, { publishNodeMetrics: true, publishAllocationMetrics: true });
  const alloc = fakeAlloc([fakeTask('web')]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.pass(2_500);
  await bench.metrics.collect({ clock: bench.clock, log: nullLogger });
  const gauges = new Map(bench.metrics.interval().gauges.map((gauge) => [gauge.name, gauge]));
  assert.equal(gauges.get('nomad.client.allocations.running')?.value, 1);
  assert.equal(gauges.get('nomad.client.allocated.cpu')?.value, 500);
  assert.equal(gauges.get('nomad.client.unallocated.memory')?.value, 24_576 - 256);
  assert.equal(gauges.get('nomad.client.host.memory.total')?.value, 25_165_824 * 1024);
  assert.equal(gauges.get('nomad.client.allocs.memory.allocated')?.labels['alloc_id'], alloc.ID);
  assert.deepEqual(gauges.get('nomad.client.uptime')?.labels, {
    node_id: bench.client.nodeId,
    datacenter: 'dc1',
    node_class: 'none',
    node_pool: 'default',
    node_status: 'ready',
    node_scheduling_eligibility: 'eligible',
  });
  const series = bench.metrics.interval().gauges.filter(({ name }) => name === 'nomad.client.uptime');
  assert.equal(series.length, 1, 'the node as it was before it was ready is forgotten');
});

test('a host volume is advertised while its path exists', async (t) => {
  const hostVolumes = { data: { path: '/srv/data', readOnly: true } };
  const bench = await ClientHarness.create(t, { hostVolumes });
  const offered = (): string[] => Object.keys(bench.server.nodes.at(-1)?.HostVolumes ?? {});
  await bench.until(() => bench.server.heartbeats > 0);
  assert.deepEqual(bench.server.nodes[0]?.HostVolumes?.['data'], {
    Name: 'data',
    Path: '/srv/data',
    ReadOnly: true,
  });
  bench.host.missing.add('/srv/data');
  await bench.pass(volumePeriodMs);
  await bench.until(() => offered().length === 0);
  bench.host.missing.clear();
  await bench.pass(volumePeriodMs);
  await bench.until(() => offered().length === 1);
});

test("a volume's only writer starts after that of a purged job with its name has exited", async (t) => {
  const bench = await ClientHarness.create(t);
  const Volumes = { data: make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) };
  const writer = (task: string, CreateIndex: number) =>
    fakeAlloc([fakeTask(task)], {
      group: { Count: 1, Volumes, ShutdownDelay: 30 * second },
      job: { CreateIndex },
      alloc: { Name: 'db.db[0]', CreateIndex },
    });
  const old = writer('old', 1);
  bench.server.put(old);
  await bench.untilStatus(old.ID, 'running');
  bench.server.stop(old.ID);
  const next = writer('next', 100);
  bench.server.put(next);
  await bench.until(() => bench.client.allocationCount === 2);
  await bench.pass(20_000);
  assert.ok(!bench.tasks.has('next'));
  await bench.pass(20_000);
  await bench.untilStatus(next.ID, 'running');
  assert.ok(bench.tasks.of('old').stopped);
});
