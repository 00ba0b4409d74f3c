// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConsulConnect, ConsulSidecarService, make, type ServiceRegistration } from '@serai/api';
import { KeyedSemaphore, nullLogger, systemClock } from '#base';
import { fakeAlloc, fakeTask, mockNode, mockService } from '#testing';
import { AllocServices } from './alloc-services.ts';

test("a stopping mesh service is drained at its sidecar's port, where the ingress reaches it", async () => {
  const Connect = make(ConsulConnect, { SidecarService: make(ConsulSidecarService, {}) });
  const Services = [mockService({ Provider: 'consul', Connect, Tags: ['ingress.host=a.test'] })];
  const base = fakeAlloc([fakeTask('web')], { group: { Services } });
  const Ports = [
    { Label: 'http', Value: 9999, To: 0, HostIP: '10.0.0.7' },
    { Label: 'connect-proxy-api', Value: 21000, To: 21000, HostIP: '10.0.0.7' },
  ];
  const Shared = { Networks: null, DiskMB: 0, Ports };
  const alloc = {
    ...base,
    AllocatedResources: base.AllocatedResources && { ...base.AllocatedResources, Shared },
  };
  const unused = (): never => assert.fail('not needed without checks');
  const drained: ServiceRegistration[] = [];
  const services = new AllocServices(
    {
      region: 'global',
      node: () => mockNode(),
      alloc: () => alloc,
      tasks: () => [
        {
          name: 'web',
          phase: 'main',
          state: 'running',
          started: true,
          released: true,
          sidecar: false,
          leader: false,
          failed: false,
          killed: false,
        },
      ],
      paths: () => ({ allocDir: '/a', taskDir: '/t', secretsDir: '/s' }),
      startedMs: () => 1,
      isRecovering: () => false,
      neverHasNetwork: () => 'none',
      ...{ restart: unused, runScript: unused, networkOf: unused, emitEvent: unused, onCheck: unused },
    },
    {
      clock: systemClock,
      log: nullLogger,
      registry: {
        catalog: true,
        sync: { set: () => {}, untilRemoved: async () => {} },
        slots: new KeyedSemaphore({ total: 1, perKey: 1 }),
        drain: async (leaving) => void drained.push(...leaving),
      },
    },
  );
  services.prepare();
  await services.withdraw(new AbortController().signal);
  await services.destroy();
  assert.deepEqual(
    drained.map(({ Port }) => Port),
    [9999, 21000],
  );
});
