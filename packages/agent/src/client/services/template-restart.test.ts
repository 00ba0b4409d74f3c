// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Alloc_SignIdentities, make, ServiceRegistration_GetService, Template } from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockService } from '#testing';

test("a template that lists its group's service restarts the task without deregistering the service", async (t) => {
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
  const Templates = [
    make(Template, { EmbeddedTmpl, DestPath: 'local/peers', ChangeMode: 'restart', Perms: '0644' }),
  ];
  const Services = [mockService({ Name: 'peer', PortLabel: '' })];
  const alloc = fakeAlloc([fakeTask('web', { Templates })], { group: { Services } });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.until(() => bench.events(alloc.ID, 'web').filter((type) => type === 'Started').length >= 2);
  assert.equal(serviceCalls.length, 1);

  bench.tasks.exit('web', 1);
  await bench.until(() => serviceCalls.length > 1);
});
