// SPDX-License-Identifier: MPL-2.0
// Tests which backend ports are closed.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IngressSettings, make, NetworkResource, Port, Template } from '@serai/api';
import { restartsPublishedGroup } from '#ingress';
import { mockAlloc, mockJob, mockService, mockTask, mockTaskGroup } from '#testing';
import { BackendGuards } from './backend-guard.ts';

const on = make(IngressSettings, { TraefikTags: true });
const off = make(IngressSettings, {});
const router = ['traefik.enable=true', 'traefik.http.routers.web.rule=Host(`a.test`)'];
const login = 'traefik.http.routers.web.middlewares=login';

function allocWith(Tags: string[]) {
  const group = mockTaskGroup({
    Count: 2,
    Networks: [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'http' })] })],
    Services: [mockService({ Tags })],
    Tasks: [mockTask({ Services: null, Templates: [make(Template, { ChangeMode: 'restart' })] })],
  });
  const job = mockJob({ TaskGroups: [group] });
  const alloc = mockAlloc({ Job: job });
  const Shared = { Networks: null, DiskMB: 0, Ports: [{ Label: 'http', Value: 25_000, To: 0, HostIP: '' }] };
  const AllocatedResources = { Tasks: null, TaskLifecycles: null, Shared };
  return { job, group, alloc: { ...alloc, AllocatedResources } as typeof alloc };
}

function node(ingressSettings: IngressSettings | undefined) {
  const closed: (readonly number[])[] = [];
  const listeners: (() => Promise<void>)[] = [];
  const source = {
    ingressSettings,
    onIngressSettings: (each: () => Promise<void>) => void listeners.push(each),
  };
  const guards = new BackendGuards(
    {
      guard: async (_, { backends }) => void (backends && closed.push(backends)),
      applyGuards: async () => {},
    },
    source,
  );
  const configure = async (settings: IngressSettings): Promise<void> => {
    source.ingressSettings = settings;
    for (const listener of listeners) await listener();
  };
  return { closed, guards, configure };
}

test("every guard closes the backend's port, whichever tags define the route", async () => {
  const closedBy = async (...tags: string[]) => {
    const { closed, guards } = node(on);
    await guards.apply(allocWith(tags), { isRestored: false });
    return closed.flat();
  };
  const forward = 'traefik.http.middlewares.login.forwardauth.address=http://auth/verify';
  assert.deepEqual(await closedBy(...router), []);
  const perNode = router.map((tag) => tag.replace('a.test', `\${node.unique.name}.a.test`));
  assert.deepEqual(await closedBy(...perNode), []);
  assert.deepEqual(await closedBy(...perNode, login, forward), [25_000]);
  assert.deepEqual(await closedBy(...router, login, forward), [25_000]);
  assert.deepEqual(await closedBy(...router, `${login}@file`), [25_000]);
  assert.deepEqual(await closedBy('ingress.host=a.test', ...router, `${login}@file`), [25_000]);
  assert.deepEqual(await closedBy('ingress.host=a.test', 'ingress.allow=10.0.0.0/8'), [25_000]);
});

test('the guards follow the settings, and stay while a restarted agent does not know them', async () => {
  const { closed, guards, configure } = node(undefined);
  const guarded = allocWith([...router, `${login}@file`]);
  await guards.apply(guarded, { isRestored: true });
  await configure(on);
  await configure(off);
  guards.forget(guarded.alloc.ID);
  await configure(on);
  assert.deepEqual(closed, [[25_000], []]);
});

test('a group that Traefik tags publish takes turns to restart', () => {
  const { job, group } = allocWith(router);
  assert.deepEqual(
    [on, off].map((settings) => restartsPublishedGroup(job, group, settings)),
    [true, false],
  );
});

test('in cluster mode, every published dynamic port that leads to a guarded backend is closed', async () => {
  const DynamicPorts = [
    make(Port, { Label: 'http', To: 80 }),
    make(Port, { Label: 'public', To: 80, Protocol: 'tcp' }),
    make(Port, { Label: 'other', To: 81, Protocol: 'tcp' }),
  ];
  const Ports = DynamicPorts.map(({ Label, To }, i) => ({ Label, To, Value: 25_000 + i, HostIP: '' }));
  for (const PortLabel of ['public', 'http', '80']) {
    const group = mockTaskGroup({
      Networks: [make(NetworkResource, { Mode: 'cluster', DynamicPorts })],
      Services: [mockService({ PortLabel, Tags: ['ingress.host=a.test', 'ingress.allow=10.0.0.0/8'] })],
      Tasks: [mockTask({ Services: null })],
    });
    const job = mockJob({ TaskGroups: [group] });
    const Shared = { Networks: null, DiskMB: 0, Ports };
    const alloc = mockAlloc({ Job: job, AllocatedResources: { Tasks: null, TaskLifecycles: null, Shared } });
    const { closed, guards } = node(on);
    await guards.apply({ alloc, job, group }, { isRestored: false });
    assert.deepEqual(closed, [[25_001]], PortLabel);
  }
});
