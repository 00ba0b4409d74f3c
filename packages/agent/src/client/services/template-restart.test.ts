// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Alloc_SignIdentities,
  AllocRestart,
  Ingress_AwaitDrained,
  make,
  ServiceRegistration_GetService,
  Template,
} from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockService } from '#testing';

for (const [level, ChangeMode] of [
  ['group', 'restart'],
  ['task', 'restart'],
  ['group', 'rolling_restart'],
  ['task', 'rolling_restart'],
] as const)
  test(`a template that lists its ${level}'s service keeps it registered during a ${ChangeMode}`, async (t) => {
    const bench = await ClientHarness.create(t);
    const { rpc, services, serviceCalls } = bench.server;
    rpc.on(Alloc_SignIdentities, () => make(Alloc_SignIdentities.reply, {}));
    rpc.on(ServiceRegistration_GetService, async ({ MinQueryIndex }, options) => {
      while (serviceCalls.length < MinQueryIndex) await bench.clock.sleep(100, options?.signal);
      return make(ServiceRegistration_GetService.reply, {
        Index: serviceCalls.length + 1,
        Services: [...services.values()],
      });
    });
    const EmbeddedTmpl = '{{ len (nomadService "peer") }}';
    const Templates = [make(Template, { EmbeddedTmpl, DestPath: 'local/peers', ChangeMode, Perms: '0644' })];
    const Services = [mockService({ Name: 'peer', PortLabel: '' })];
    const alloc =
      level === 'task'
        ? fakeAlloc([fakeTask('web', { Templates, Services })])
        : fakeAlloc([fakeTask('web', { Templates })], { group: { Services } });
    bench.server.put(alloc);
    await bench.untilStatus(alloc.ID, 'running');
    if (ChangeMode === 'rolling_restart') {
      const request = () => bench.server.last(alloc.ID)?.DesiredTransition.Restart;
      await bench.until(() => request()?.Status === 'queued');
      assert.equal(request()?.InPlace, true);
      const Restart = make(AllocRestart, { ...request(), Status: 'restarting', Automatic: true });
      bench.server.put({ ...alloc, DesiredTransition: { ...alloc.DesiredTransition, Restart } });
    }
    await bench.until(() => bench.events(alloc.ID, 'web').filter((type) => type === 'Started').length >= 2);
    assert.equal(serviceCalls.length, 1);

    bench.tasks.exit('web', 1);
    await bench.until(() => serviceCalls.length > 1);
  });

for (const [name, { rolls = true, Count = 2, Tags = ['ingress.host=a.test'] }, waits] of [
  ['waits for its turn in a published group', {}, true],
  ["restarts at once under Nomad's servers", { rolls: false }, false],
  ['restarts a single instance at once', { Count: 1 }, false],
  ['restarts an unpublished group at once', { Tags: [] }, false],
] as [string, { rolls?: boolean; Count?: number; Tags?: string[] }, boolean][])
  test(`change_mode restart ${name}`, async (t) => {
    const bench = await ClientHarness.create(t);
    const { rpc, services } = bench.server;
    bench.server.rollsRestarts = rolls;
    await bench.restart();
    let Index = 1;
    rpc.on(Alloc_SignIdentities, () => make(Alloc_SignIdentities.reply, {}));
    rpc.on(Ingress_AwaitDrained, () => make(Ingress_AwaitDrained.reply, { Drained: true }));
    rpc.on(ServiceRegistration_GetService, async ({ MinQueryIndex }, options) => {
      while (Index <= MinQueryIndex) await bench.clock.sleep(100, options?.signal);
      return make(ServiceRegistration_GetService.reply, { Index, Services: [...services.values()] });
    });
    const EmbeddedTmpl = '{{ len (nomadService "db") }}';
    const Templates = [
      make(Template, { EmbeddedTmpl, DestPath: 'local/db', ChangeMode: 'restart', Perms: '0644' }),
    ];
    const Services = [mockService({ Name: 'site', PortLabel: '', Tags })];
    const alloc = fakeAlloc([fakeTask('web', { Templates })], { group: { Services, Count } });
    bench.server.put(alloc);
    await bench.until(() => services.size > 0);
    Index++;
    const request = () => bench.server.last(alloc.ID)?.DesiredTransition.Restart;
    await bench.until(() => request()?.Status === 'queued' || bench.tasks.started.length === 2);
    assert.equal(bench.tasks.started.length, waits ? 1 : 2);
    if (!waits) return;
    const Restart = make(AllocRestart, { ...request(), Status: 'restarting', Automatic: true });
    bench.server.put({ ...alloc, DesiredTransition: { ...alloc.DesiredTransition, Restart } });
    await bench.until(() => request()?.Status === 'complete');
    assert.equal(bench.tasks.started.length, 2);
  });

test("a task's services use the variables of its env templates, and follow them across a restart", async (t) => {
  const bench = await ClientHarness.create(t);
  const { rpc, services } = bench.server;
  rpc.on(Alloc_SignIdentities, () => make(Alloc_SignIdentities.reply, {}));
  let Index = 1;
  rpc.on(ServiceRegistration_GetService, async ({ MinQueryIndex }, options) => {
    while (Index <= MinQueryIndex) await bench.clock.sleep(100, options?.signal);
    return make(ServiceRegistration_GetService.reply, { Index, Services: [...services.values()] });
  });
  const EmbeddedTmpl = 'ROLE=db\nPEERS={{ len (nomadService "db") }}';
  const Templates = [
    make(Template, {
      EmbeddedTmpl,
      DestPath: 'local/env',
      Envvars: true,
      ChangeMode: 'restart',
      Perms: '0644',
    }),
  ];
  const Services = [mockService({ Name: '${ROLE}', PortLabel: '', Tags: ['${PEERS}'] })];
  const alloc = fakeAlloc([fakeTask('web', { Templates, Services, Env: { PEERS: 'default' } })]);
  const registered = () => [...services.values()].map((each) => `${each.ServiceName} ${each.Tags}`).join();
  bench.server.put(alloc);
  await bench.until(() => services.size > 0);
  assert.equal(registered(), 'db 0');
  Index = 2;
  await bench.until(() => registered() === 'db 1');
});
