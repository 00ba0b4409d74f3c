// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Input, type Job, type JobSpec, second, type Task, type TaskGroup } from '@serai/api';
import { canonicalizeJob } from './canonicalize/job.ts';
import { jobSpecChanged } from './job-changed.ts';
import { tasksUpdated, tasksUpdatedReason } from './tasks-updated.ts';

function job(task: Input<Task> = {}, group: Input<TaskGroup> = {}, over: Input<JobSpec> = {}): Job {
  const tasks = [{ Name: 't', Driver: 'docker', Config: { image: 'a' }, ...task }];
  return canonicalizeJob({ ID: 'web', TaskGroups: [{ Name: 'g', Tasks: tasks, ...group }], ...over });
}

const reason = (next: Job, old = job()): string | undefined => tasksUpdatedReason(old, next, 'g');
const affinity = { LTarget: '${node.class}', RTarget: 'a', Operand: '=', Weight: 10 };

test('an unchanged job needs no new allocation', () => {
  assert.equal(tasksUpdated(job(), job(), 'g'), false);
  const same = job();
  assert.equal(tasksUpdated(same, same, 'g'), false);
});

test('destructive task changes force a new allocation', () => {
  const changes: Record<string, Input<Task>> = {
    Driver: { Driver: 'exec' },
    User: { User: 'app' },
    Config: { Config: { image: 'b' } },
    Env: { Env: { A: '1' } },
    Artifacts: { Artifacts: [{ GetterSource: 'x' }] },
    Vault: { Vault: { Policies: ['p'] } },
    Templates: { Templates: [{ EmbeddedTmpl: 'x', DestPath: 'y' }] },
    VolumeMounts: { VolumeMounts: [{ Volume: 'v', Destination: '/' }] },
    Lifecycle: { Lifecycle: { Hook: 'prestart' } },
    Identity: { Identity: { Env: true } },
    Resources: { Resources: { CPU: 200 } },
    meta: { Meta: { a: 'b' } },
    'LogConfig.Disabled': { LogConfig: { Disabled: true } },
    'RestartPolicy.RenderTemplates': { RestartPolicy: { RenderTemplates: true } },
  };
  for (const [name, change] of Object.entries(changes))
    assert.equal(reason(job(change)), `${name} of task "t"`);
});

test('non-destructive task changes are applied in place', () => {
  const changes: Input<Task>[] = [
    { KillTimeout: second },
    { KillSignal: 'SIGTERM' },
    { Services: [{ Name: 's' }] },
    { LogConfig: { MaxFiles: 3 } },
    { RestartPolicy: { Attempts: 9 } },
    { Constraints: [{ LTarget: 'a', RTarget: 'b', Operand: '=' }] },
    { ShutdownDelay: second },
    { Actions: [{ Name: 'a', Command: 'b' }] },
  ];
  for (const change of changes) assert.equal(reason(job(change)), undefined, JSON.stringify(change));
});

test('destructive group changes force a new allocation', () => {
  assert.equal(reason(job({}, { EphemeralDisk: { SizeMB: 500 } })), 'ephemeral disk');
  assert.equal(reason(job({}, { Networks: [{ DynamicPorts: [{ Label: 'a' }] }] })), 'network');
  assert.equal(reason(job({}, { Volumes: { d: { Type: 'host', Source: 's' } } })), 'volumes');
  assert.equal(reason(job({}, { Tasks: [] })), 'number of tasks');
  assert.equal(reason(job({ Name: 'other' })), 'task "t" removed');
  assert.equal(reason(job({}, { Name: 'h' })), 'task group added or removed');
  assert.equal(reason(job({}, { Services: [{ Name: 's', Connect: { Native: true } }] })), 'connect services');
  for (const change of [
    { Count: 5 },
    { Affinities: [affinity] },
    { Spreads: [{ Attribute: 'a', Weight: 1 }] },
    { RestartPolicy: { Attempts: 7 } },
    { Services: [{ Name: 's' }] },
    { Update: { Canary: 1 } },
  ])
    assert.equal(reason(job({}, change)), undefined, JSON.stringify(change));
});

test('metadata is compared after merging, whichever level sets it', () => {
  assert.equal(reason(job({}, {}, { Meta: { a: 'b' } })), 'meta of task "t"');
  assert.equal(reason(job({ Meta: { a: 'b' } }), job({}, {}, { Meta: { a: 'b' } })), undefined);
});

test('a port is compared by its request, not by its assigned number', () => {
  const of = (value: number) => job({}, { Networks: [{ DynamicPorts: [{ Label: 'a', Value: value }] }] });
  assert.equal(reason(of(20_000), of(0)), undefined);
  const fixed = (value: number) => job({}, { Networks: [{ ReservedPorts: [{ Label: 'a', Value: value }] }] });
  assert.equal(reason(fixed(81), fixed(80)), 'network');
  const labels = (...names: string[]) =>
    job({}, { Networks: [{ DynamicPorts: names.map((Label) => ({ Label })) }] });
  assert.equal(reason(labels('a', 'b'), labels('b', 'a')), undefined);
});

test('a job gets a new version when the user changes it', () => {
  const stored = { ...job(), Version: 3, Status: 'running', ModifyIndex: 8, Stable: true, SubmitTime: 1 };
  assert.equal(jobSpecChanged(stored, job()), false);
  assert.equal(jobSpecChanged(stored, job({ KillTimeout: second })), true);
  assert.equal(jobSpecChanged(stored, job({}, {}, { Priority: 60 })), true);
  assert.equal(jobSpecChanged(stored, { ...job(), Stop: true }), true);
  const scaled = job({}, { Scaling: { Min: 1, Max: 2 } });
  const numbered = scaled.TaskGroups?.map((group) => ({
    ...group,
    Scaling: group.Scaling ? { ...group.Scaling, ID: 'id', ModifyIndex: 4 } : null,
  }));
  assert.equal(jobSpecChanged({ ...scaled, TaskGroups: numbered ?? null }, scaled), false);
});

test('with surge, a changed check needs a new allocation, and a changed tag does not', () => {
  const web = (Surge: number, Path: string, Tags = ['a']): Job =>
    job({}, { Update: { Surge }, Services: [{ Name: 'web', Tags, Checks: [{ Type: 'http', Path }] }] });
  assert.equal(reason(web(1, '/helth'), web(1, '/health')), 'service names or checks');
  assert.equal(reason(web(1, '/health', ['b']), web(1, '/health')), undefined);
  assert.equal(reason(web(0, '/helth'), web(0, '/health')), undefined);
});

test('with surge only for drains, a changed check is applied in place', () => {
  const web = (Path: string): Job =>
    job({}, { Migrate: { Surge: 1 }, Services: [{ Name: 'web', Checks: [{ Type: 'http', Path }] }] });
  assert.equal(reason(web('/helth'), web('/health')), undefined);
});

test('naming the default Vault or Consul cluster needs no new allocation', () => {
  for (const block of ['Vault', 'Consul'] as const) {
    const unnamed = job({ [block]: { Namespace: 'n' } });
    assert.equal(reason(job({ [block]: { Namespace: 'n', Cluster: 'default' } }), unnamed), undefined);
    assert.equal(
      reason(job({ [block]: { Namespace: 'n', Cluster: 'other' } }), unnamed),
      `${block} of task "t"`,
    );
  }
});

test('Vault policies force a new allocation only if the task does not log in with its identity', () => {
  const policies = (Policies: string[], Identities: Input<Task>['Identities']) =>
    job({ Vault: { Policies }, Identities });
  const login = [{ Name: 'vault_default', Audience: ['vault.io'] }];
  assert.equal(reason(policies(['p'], login), policies([], login)), undefined);
  assert.equal(reason(policies(['p'], null), policies(['q'], null)), 'Vault of task "t"');
});

test("a sidecar's tags and settings without effect are updated in place, and its proxy is not", () => {
  const meshed = (SidecarService: object): Job =>
    job({}, { Services: [{ Name: 's', Connect: { SidecarService } }] });
  assert.equal(reason(meshed({ Tags: ['a'], Meta: { a: 'b' } }), meshed({})), undefined);
  assert.equal(reason(meshed({ Proxy: { LocalServicePort: 80 } }), meshed({})), 'connect services');
  assert.equal(reason(job({ Kind: 'a' }, { Consul: { Namespace: 'a' } })), undefined);
});
