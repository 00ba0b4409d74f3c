// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Alloc_SignIdentities,
  AllocRestart,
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
