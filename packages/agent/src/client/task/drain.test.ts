// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_SignIdentities,
  type Allocation,
  Allocations_Restart,
  make,
  ServiceCheck,
  ServiceRegistration_GetService,
  second,
  type Task,
  Template,
} from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockRegistration, mockService } from '#testing';

/** Runs the task `web` with a service, beside a leader task. The group's delay is 30 seconds, and the task's 20. */
async function serving(t: TestContext, web: Partial<Task> = {}) {
  const bench = await ClientHarness.create(t);
  const Services = [mockService({ PortLabel: '' })];
  const tasks = [
    fakeTask('web', { Services, ShutdownDelay: 20 * second, ...web }),
    fakeTask('lead', { Leader: true }),
  ];
  const alloc = fakeAlloc(tasks, { group: { ShutdownDelay: 30 * second } });
  const data = { Index: 1 };
  bench.server.rpc.on(Alloc_SignIdentities, () => make(Alloc_SignIdentities.reply, {}));
  bench.server.rpc.on(ServiceRegistration_GetService, async ({ MinQueryIndex }, options) => {
    while (data.Index <= MinQueryIndex) await bench.clock.sleep(100, options?.signal);
    const Services = [mockRegistration(alloc, { ServiceName: 'db', Port: data.Index })];
    return make(ServiceRegistration_GetService.reply, { ...data, Services });
  });
  bench.server.put(alloc);
  await bench.until(() => bench.server.services.size > 0 && bench.tasks.has('lead'));
  return { bench, alloc, data };
}

const restart = (bench: ClientHarness, { ID }: Allocation, how: object): void =>
  void bench.call(Allocations_Restart, { AllocID: ID, ...how });
const template = make(Template, {
  EmbeddedTmpl: '{{ range nomadService "db" }}{{ .Port }}{{ end }}',
  DestPath: 'local/db',
  ChangeMode: 'restart',
  Perms: '0644',
});
// Nothing answers the script, so the check times out.
const failing = make(ServiceCheck, {
  Name: 'alive',
  Type: 'script',
  Command: 'true',
  Interval: second,
  Timeout: second,
  CheckRestart: { Limit: 1, Grace: 0, IgnoreWarnings: false },
});

const causes: Record<string, [Partial<Task>, (of: Awaited<ReturnType<typeof serving>>) => unknown]> = {
  'a stop by the servers': [{}, ({ bench, alloc }) => bench.server.stop(alloc.ID)],
  'the restart of a task': [{}, ({ bench, alloc }) => restart(bench, alloc, { TaskName: 'web' })],
  'the restart of all tasks': [{}, ({ bench, alloc }) => restart(bench, alloc, { AllTasks: true })],
  'a changed template': [{ Templates: [template] }, ({ data }) => data.Index++],
  check_restart: [{ Services: [mockService({ PortLabel: '', Checks: [failing] })] }, () => {}],
  "the leader's exit": [{}, ({ bench }) => bench.tasks.exit('lead', 0)],
};

for (const [name, [web, cause]] of Object.entries(causes))
  test(`${name} deregisters the services, waits for both shutdown delays once, and then signals`, async (t) => {
    const running = await serving(t, web);
    const { bench } = running;
    const task = bench.tasks.of('web');
    cause(running);
    await bench.until(() => bench.server.services.size === 0);
    await bench.pass(45_000);
    assert.equal(task.stopped, undefined);
    await bench.pass(10_000);
    assert.notEqual(task.stopped, undefined);
  });

test("a stop that skips the shutdown delay also ends a restart's delay", async (t) => {
  const { bench, alloc } = await serving(t);
  restart(bench, alloc, { TaskName: 'web' });
  await bench.until(() => bench.events(alloc.ID, 'web').includes('Waiting for shutdown delay'));
  const DesiredTransition = { ...alloc.DesiredTransition, NoShutdownDelay: true };
  bench.server.put({ ...alloc, DesiredStatus: 'stop', DesiredTransition });
  await bench.pass(5_000);
  assert.deepEqual([bench.state(alloc.ID, 'web').State, bench.tasks.started.length], ['dead', 2]);
});
