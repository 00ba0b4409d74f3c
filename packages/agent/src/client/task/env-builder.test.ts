// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocatedPortMapping, make, NetworkResource, Node, Port } from '@serai/api';
import { mockAlloc, mockJob, mockTask, mockTaskGroup } from '#testing';
import { buildTaskEnv, type TaskEnvInput, taskEnv } from './env-builder.ts';

function input(overrides: Partial<TaskEnvInput> = {}): TaskEnvInput {
  const task = overrides.task ?? mockTask();
  const group = overrides.group ?? mockTaskGroup({ Tasks: [task] });
  const job = overrides.job ?? mockJob({ ID: 'site', TaskGroups: [group] });
  return {
    region: 'global',
    node: make(Node, {
      ID: '11111111-2222-3333-4444-555555555555',
      Name: 'box',
      Datacenter: 'dc7',
      NodeClass: 'large',
      NodePool: 'gpu',
      Attributes: { 'kernel.name': 'linux', 'odd name': 'odd' },
      Meta: { rack: 'r1', 'a b': 'spaced' },
      CgroupParent: '/nomad',
    }),
    alloc: mockAlloc({ Job: job, ID: 'abcdef01-0000-0000-0000-000000000000', index: 3 }),
    job,
    group,
    task,
    paths: { allocDir: '/a/alloc', taskDir: '/a/web/local', secretsDir: '/a/web/secrets' },
    ...overrides,
  };
}

test("a task's environment contains its identifiers and directory paths", () => {
  const { env } = buildTaskEnv(input());
  const expected = {
    NOMAD_ALLOC_DIR: '/a/alloc',
    NOMAD_TASK_DIR: '/a/web/local',
    NOMAD_SECRETS_DIR: '/a/web/secrets',
    NOMAD_ALLOC_ID: 'abcdef01-0000-0000-0000-000000000000',
    NOMAD_SHORT_ALLOC_ID: 'abcdef01',
    NOMAD_ALLOC_NAME: 'site.web[3]',
    NOMAD_ALLOC_INDEX: '3',
    NOMAD_TASK_NAME: 'web',
    NOMAD_GROUP_NAME: 'web',
    NOMAD_JOB_ID: 'site',
    NOMAD_JOB_NAME: 'site',
    NOMAD_NAMESPACE: 'default',
    NOMAD_DC: 'dc7',
    NOMAD_REGION: 'global',
    NOMAD_PARENT_CGROUP: '/nomad',
    NOMAD_CPU_LIMIT: '500',
    NOMAD_MEMORY_LIMIT: '256',
  };
  for (const [name, value] of Object.entries(expected)) assert.equal(env[name], value, name);
  assert.ok(!('NOMAD_JOB_PARENT_ID' in env));
  assert.ok(!('NOMAD_MEMORY_MAX_LIMIT' in env));
  assert.ok(!('NOMAD_CPU_CORES' in env));
});

test("the agent's own environment is not inherited", () => {
  process.env['SERAI_TEST_CANARY'] = 'secret';
  try {
    const { env } = buildTaskEnv(input());
    assert.ok(!JSON.stringify(env).includes('CANARY'));
    assert.equal(env['PATH'], '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin');
    assert.ok(!('HOME' in env));
  } finally {
    delete process.env['SERAI_TEST_CANARY'];
  }
});

test('reserved cores, memory_max and the parent job are set when present', () => {
  const base = input();
  const alloc = {
    ...base.alloc,
    AllocatedResources: {
      Tasks: {
        web: {
          Cpu: { CpuShares: 1000, ReservedCores: [1, 3] },
          Memory: { MemoryMB: 64, MemoryMaxMB: 128 },
          Networks: null,
          Devices: null,
        },
      },
      TaskLifecycles: null,
      Shared: { Networks: null, DiskMB: 0, Ports: null },
    },
  };
  const { env } = buildTaskEnv({ ...base, alloc, job: { ...base.job, ParentID: 'parent' } });
  assert.equal(env['NOMAD_CPU_CORES'], '1,3');
  assert.equal(env['NOMAD_MEMORY_MAX_LIMIT'], '128');
  assert.equal(env['NOMAD_JOB_PARENT_ID'], 'parent');
});

test('job, group and task meta are merged, and set both as written and in uppercase', () => {
  const task = mockTask({ Meta: { owner: 'task', 'my-key': '${attr.kernel.name}' } });
  const group = mockTaskGroup({ Tasks: [task], Meta: { owner: 'group', tier: 'front' } });
  const { env } = buildTaskEnv(input({ task, group }));
  assert.equal(env['NOMAD_META_owner'], 'task');
  assert.equal(env['NOMAD_META_OWNER'], 'task');
  assert.equal(env['NOMAD_META_tier'], 'front');
  assert.equal(env['NOMAD_META_MY_KEY'], 'linux');
  assert.equal(env['NOMAD_META_my_key'], 'linux');
});

test("the task's env block overrides built-in variables, keeps its names as written and interpolates its values", () => {
  const task = mockTask({
    Meta: { port: '1' },
    Env: {
      'odd.name': '${NOMAD_TASK_NAME}',
      'a=b': 'c',
      PATH: '/own',
      where: '${node.unique.name}/${meta.rack}/${node.pool}/${NOMAD_META_port}',
      unknown: '${NOMAD_PORT_nope}',
    },
  });
  const { env } = buildTaskEnv(input({ task }));
  assert.equal(env['odd.name'], 'web');
  assert.equal(env['a_b'], 'c');
  assert.equal(env['PATH'], '/own');
  assert.equal(env['where'], 'box/r1/gpu/1');
  assert.equal(env['unknown'], '${NOMAD_PORT_nope}');
});

test('variables that are added to the environment later can be interpolated', () => {
  const of = input({ task: mockTask({ Env: { A: 'task' } }) });
  const { replace } = taskEnv({ ...buildTaskEnv(of).env, TOKEN: 't' }, of);
  assert.equal(replace('${TOKEN} ${A} ${node.datacenter}'), `t task ${of.node.Datacenter}`);
});

test('the driver configuration and user can interpolate node, meta, attribute and environment variables', () => {
  const task = mockTask({ Env: { 'A.B': 'dotted' } });
  const { replace } = buildTaskEnv(input({ task }));
  assert.deepEqual(
    replace({
      a: '${node.unique.id}',
      b: ['${node.class}', '${node.datacenter}', '${node.region}'],
      c: '${attr["odd name"]}${meta["a b"]}',
      d: '${env["A.B"]}',
      e: '${attr.missing}',
    }),
    {
      a: '11111111-2222-3333-4444-555555555555',
      b: ['large', 'dc7', 'global'],
      c: 'oddspaced',
      d: 'dotted',
      e: '${attr.missing}',
    },
  );
});

test('an omitted optional dispatch meta key is empty', () => {
  const base = input();
  const ParameterizedJob = { Payload: '', MetaRequired: null, MetaOptional: ['size', 'colour'] };
  const job = { ...base.job, Dispatched: true, ParameterizedJob, Meta: { colour: 'red' } };
  const { env, replace } = buildTaskEnv({ ...base, job });
  assert.deepEqual(
    [env['NOMAD_META_size'], env['NOMAD_META_SIZE'], env['NOMAD_META_colour']],
    ['', '', 'red'],
  );
  assert.equal(replace('arg:${NOMAD_META_size}'), 'arg:');
});

test('properties of the object prototype are not variables', () => {
  const { replace } = buildTaskEnv(input());
  assert.equal(
    replace('${constructor}${meta.toString}${attr.__proto__}'),
    '${constructor}${meta.toString}${attr.__proto__}',
  );
});

test("the environment includes the ports of the group and of sibling tasks' networks", () => {
  const base = input();
  const own = make(NetworkResource, {
    IP: '10.0.0.1',
    ReservedPorts: [make(Port, { Label: 'admin', Value: 99 })],
    DynamicPorts: [make(Port, { Label: 'x-y', Value: 21000 })],
  });
  const resources = {
    Cpu: { CpuShares: 1, ReservedCores: null },
    Memory: { MemoryMB: 1, MemoryMaxMB: 0 },
    Devices: null,
  };
  const alloc = {
    ...base.alloc,
    AllocatedResources: {
      Tasks: { web: { ...resources, Networks: [own] }, 'side-car': { ...resources, Networks: [own] } },
      TaskLifecycles: null,
      Shared: {
        Networks: null,
        DiskMB: 0,
        Ports: [
          make(AllocatedPortMapping, { Label: 'http', Value: 25000, To: 8080, HostIP: '192.0.2.2' }),
          make(AllocatedPortMapping, { Label: 'web-ui', Value: 25002, HostIP: '192.0.2.2' }),
          make(AllocatedPortMapping, { Label: 'six', Value: 25001, HostIP: 'fd00::1' }),
        ],
      },
    },
  };
  const { env, replace } = buildTaskEnv({ ...base, alloc });
  assert.equal(replace('${NOMAD_PORT_web-ui} ${NOMAD_ADDR_web-ui}'), '25002 192.0.2.2:25002');
  const expected = {
    'NOMAD_HOST_ADDR_web-ui': '192.0.2.2:25002',
    'NOMAD_HOST_IP_web-ui': '192.0.2.2',
    'NOMAD_ALLOC_PORT_web-ui': '25002',
    NOMAD_HOST_ADDR_web_ui: '192.0.2.2:25002',
    NOMAD_PORT_web_ui: '25002',
    NOMAD_IP_http: '192.0.2.2',
    NOMAD_PORT_http: '8080',
    NOMAD_ADDR_http: '192.0.2.2:25000',
    NOMAD_ALLOC_PORT_http: '8080',
    NOMAD_HOST_IP_http: '192.0.2.2',
    NOMAD_HOST_PORT_http: '25000',
    NOMAD_HOST_ADDR_http: '192.0.2.2:25000',
    NOMAD_ADDR_six: '[fd00::1]:25001',
    NOMAD_PORT_six: '25001',
    NOMAD_PORT_admin: '99',
    NOMAD_HOST_PORT_admin: '99',
    NOMAD_ADDR_x_y: '10.0.0.1:21000',
    NOMAD_ADDR_side_car_admin: '10.0.0.1:99',
    NOMAD_PORT_side_car_x_y: '21000',
  };
  for (const [name, value] of Object.entries(expected)) assert.equal(env[name], value, name);
  assert.ok(!('NOMAD_HOST_PORT_side_car_admin' in env));
});
