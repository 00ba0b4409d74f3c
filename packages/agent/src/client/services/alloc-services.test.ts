// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Allocation,
  AllocRestart,
  ConsulConnect,
  ConsulSidecarService,
  make,
  type ServiceRegistration,
} from '@serai/api';
import { KeyedSemaphore, nullLogger, systemClock } from '#base';
import { fakeAlloc, fakeTask, mockCheck, mockNode, mockService } from '#testing';
import type { Stage, TaskView } from '../task/task-view.ts';
import { AllocServices, type ServedAlloc } from './alloc-services.ts';

const view = (name: string, state: TaskView['state'] = 'running'): TaskView => ({
  name,
  state,
  phase: 'main',
  started: true,
  released: true,
  sidecar: false,
  leader: false,
  failed: false,
  killed: false,
});

const failing = (name: string): TaskView => ({ ...view(name), restart: { failure: true } });

function serve(
  base: Allocation,
  tasks: readonly TaskView[],
  env?: Record<string, string>,
  more: Partial<ServedAlloc> = {},
) {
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
  const state = { stage: 'serving' as Stage };
  let registered: string[] = [];
  let tags: string[] = [];
  const clock = Object.assign(Object.create(systemClock), { nowMs: () => 2, sleep: async () => {} });
  const drained: ServiceRegistration[] = [];
  const services = new AllocServices(
    {
      region: 'global',
      node: () => mockNode(),
      alloc: () => alloc,
      stage: () => state.stage,
      tasks: () => tasks,
      paths: () => ({ allocDir: '/a', taskDir: '/t', secretsDir: '/s' }),
      startedMs: () => 1,
      container: () => undefined,
      envOf: () => env,
      isRecovering: () => false,
      neverHasNetwork: () => 'none',
      restart: unused,
      runScript: unused,
      networkOf: unused,
      emitEvent: unused,
      onCheck: unused,
      ...more,
    },
    {
      clock,
      log: nullLogger,
      registry: {
        catalog: true,
        sync: {
          set: (_id, all) => {
            registered = all.map(
              ({ ServiceName, Draining }) => ServiceName + (Draining ? ' (draining)' : ''),
            );
            tags = all.flatMap(({ Tags }) => Tags ?? []);
          },
          untilRemoved: async () => {},
        },
        slots: new KeyedSemaphore({ total: 1, perKey: 1 }),
        drain: async (leaving) => void drained.push(...leaving),
      },
    },
  );
  services.prepare();
  return { services, state, drained, registered: () => registered, tags: () => tags };
}

test("a stopping mesh service is drained at its sidecar's port, where the ingress reaches it", async () => {
  const Connect = make(ConsulConnect, { SidecarService: make(ConsulSidecarService, {}) });
  const Services = [mockService({ Provider: 'consul', Connect, Tags: ['ingress.host=a.test'] })];
  const base = fakeAlloc([fakeTask('web')], { group: { Services } });
  const { services, state, drained } = serve(base, [view('web')]);
  state.stage = 'draining';
  await services.withdraw(undefined, new AbortController().signal);
  await services.stop();
  assert.deepEqual(
    drained.map(({ Port }) => Port),
    [9999, 21000],
  );
});

const withProxy = (): Allocation =>
  fakeAlloc([
    fakeTask('proxy', {
      Services: [
        mockService({ Name: 'site', Tags: ['ingress.host=a.test'] }),
        mockService({ Name: 'stats' }),
      ],
    }),
    fakeTask('app'),
    fakeTask('setup'),
  ]);

test("a rolling restart of one task drains another task's published service until both run again", async () => {
  const base = withProxy();
  const Restart = make(AllocRestart, { ID: 'r', Status: 'restarting' });
  const tasks = [view('proxy'), view('app'), view('setup', 'dead')];
  const { services, drained, registered } = serve(
    { ...base, DesiredTransition: { ...base.DesiredTransition, Restart } },
    tasks,
  );
  tasks[1] = failing('app');
  await services.withdraw('app', new AbortController().signal);
  assert.deepEqual(
    drained.map(({ ServiceName }) => ServiceName),
    ['site'],
  );
  tasks[1] = view('app', 'pending');
  services.evaluate();
  assert.deepEqual(registered(), ['stats']);
  tasks[1] = view('app');
  services.evaluate();
  assert.deepEqual(registered(), ['site', 'stats']);
  await services.stop();
});

test('outside a planned restart, a task waits for a published service only if that stops too', async () => {
  const tasks = [view('proxy'), failing('app')];
  const { services, drained, registered } = serve(withProxy(), tasks);
  const { signal } = new AbortController();
  await services.withdraw('app', signal);
  assert.deepEqual([registered(), drained.length], [['site', 'stats'], 0]);
  tasks[0] = failing('proxy');
  await Promise.all([services.withdraw('app', signal), services.withdraw('proxy', signal)]);
  assert.equal(drained.filter(({ ServiceName }) => ServiceName === 'site').length, 2);
  await services.stop();
});

test("a main task's planned restart drains another task's published service, but a sidecar's doesn't", async () => {
  const app = { ...view('app'), restart: {} };
  const tasks = [view('proxy'), view('app')];
  const { services, drained, registered } = serve(withProxy(), tasks);
  tasks[1] = app;
  await services.withdraw('app', new AbortController().signal);
  assert.deepEqual([registered(), drained.length], [['stats'], 1]);
  for (const other of [
    view('app'),
    view('app', 'pending'),
    { ...app, phase: 'prestart', sidecar: true } as const,
  ]) {
    tasks[1] = other;
    services.evaluate();
    assert.deepEqual(registered(), ['site', 'stats']);
  }
  await services.stop();
});

test('a published service that stays registered for a template is drained from the ingress', async () => {
  const tasks = [view('proxy'), view('app')];
  const { services, drained, registered } = serve(withProxy(), tasks);
  const restart = { kept: { names: ['site', 'stats'] } };
  tasks[0] = { ...view('proxy'), restart };
  await services.withdraw('proxy', new AbortController().signal);
  assert.deepEqual(
    drained.map(({ ServiceName }) => ServiceName),
    ['site'],
  );
  tasks[0] = { ...view('proxy', 'pending'), restart };
  services.evaluate();
  assert.deepEqual(registered(), ['site (draining)', 'stats']);
  tasks[0] = view('proxy');
  services.evaluate();
  assert.deepEqual(registered(), ['site', 'stats']);
  await services.stop();
});

test('a service gets the value of a variable that the task sets from a secret block', async () => {
  const task = fakeTask('web', {
    Secrets: [{ Name: 's', Provider: 'nomad', Path: 'nomad/jobs', Config: null, Env: null }],
    Env: { K: '${secret.s.k}' },
    Services: [mockService({ Tags: ['auth=${K}'] })],
  });
  const { services, tags } = serve(fakeAlloc([task]), [view('web')], { K: 'sesame' });
  assert.deepEqual(tags(), ['auth=sesame']);
  await services.stop();
});

test("health is judged again when a container's check is registered after a failed address lookup", async (t) => {
  const Checks = [mockCheck({ Name: 'healthcheck', Type: 'script', Command: 'true', TaskName: 'web' })];
  const base = fakeAlloc([fakeTask('web', { Driver: 'docker', Services: [mockService({ Checks })] })]);
  const Job = base.Job && { ...base.Job, Meta: { compose_project: 'shop' } };
  const onCheck = t.mock.fn();
  const networkOf = t.mock.fn(async () => 'none');
  networkOf.mock.mockImplementationOnce(() => Promise.reject(new Error('not attached yet')));
  const { services, registered } = serve({ ...base, Job }, [view('web')], undefined, {
    onCheck,
    networkOf,
    neverHasNetwork: () => undefined,
  });
  t.after(() => services.stop());
  assert.deepEqual(registered(), []);
  for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate);
  assert.deepEqual([registered(), onCheck.mock.callCount()], [['api'], 1]);
});
