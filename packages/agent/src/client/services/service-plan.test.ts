// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocDeploymentStatus, make, type Service, type ServiceCheck } from '@serai/api';
import { mockAlloc, mockCheck, mockJob, mockNode, mockService, mockTask, mockTaskGroup } from '#testing';
import { type PlannedService, planServices } from './service-plan.ts';

const node = mockNode({
  ID: 'n1',
  Attributes: { 'unique.network.ip-address': '192.168.0.1', 'cpu.arch': 'arm64' },
});

interface Given {
  readonly group?: readonly Service[];
  readonly task?: readonly Service[];
  readonly canary?: boolean;
}

function plan({ group = [], task = [], canary = false }: Given): PlannedService[] {
  const tasks = [mockTask({ Name: 'web', Services: task, Env: { COLOUR: 'blue' } })];
  const taskGroup = mockTaskGroup({ Services: group, Tasks: tasks });
  const job = mockJob({ ID: 'shop', Name: 'shop', TaskGroups: [taskGroup] });
  const alloc = {
    ...mockAlloc({ ID: 'a1', Job: job, AllocatedResources: null }),
    DeploymentStatus: make(AllocDeploymentStatus, { Canary: canary }),
  };
  const paths = () => ({ allocDir: '/a', taskDir: '/t', secretsDir: '/s' });
  return planServices({
    region: 'global',
    node,
    alloc,
    job,
    group: taskGroup,
    paths,
    driverNetwork: () => 'none',
  });
}
const only = (given: Given): PlannedService => {
  const [planned] = plan(given);
  assert.ok(planned);
  return planned;
};
const service = (overrides: Partial<Service> = {}) => mockService({ PortLabel: '8080', ...overrides });
const checkOf = (check: Partial<ServiceCheck>, of: Partial<Service> = {}, given: Given = {}) =>
  only({ ...given, group: [service({ ...of, Checks: [mockCheck(check)] })] }).checks[0];

test('a service ID identifies its owner', () => {
  assert.equal(only({ group: [service()] }).registration.ID, '_nomad-task-a1-group-web-api-8080');
  const ofTask = only({ task: [service({ Name: 'db', PortLabel: '' })] });
  assert.equal(ofTask.registration.ID, '_nomad-task-a1-web-db-');
  assert.deepEqual([ofTask.task, only({ group: [service()] }).task], ['web', undefined]);
});

test('node, group and task variables are interpolated where they are known', () => {
  const text = '${attr.cpu.arch}-${NOMAD_GROUP_NAME}-${COLOUR}';
  assert.deepEqual(only({ task: [service({ Tags: [text] })] }).registration.Tags, ['arm64-web-blue']);
  assert.deepEqual(only({ group: [service({ Tags: [text] })] }).registration.Tags, ['arm64-web-${COLOUR}']);
});

test('a name that is invalid after interpolation is rejected with the resulting value', () => {
  assert.throws(
    () => plan({ group: [service({ Name: 'x-${NOPE}' })] }),
    /service "x-\$\{NOPE\}": its name is/,
  );
  assert.throws(() => plan({ group: [service({ Name: 'a'.repeat(64) })] }), /may have 63 letters/);
});

test('canary tags, if there are any, apply while the allocation is a canary', () => {
  const tagged = { Tags: ['live'], CanaryTags: ['canary'] };
  assert.deepEqual(only({ group: [service(tagged)] }).registration.Tags, ['live']);
  assert.deepEqual(only({ group: [service(tagged)], canary: true }).registration.Tags, ['canary']);
  const without = { Tags: ['live'], CanaryTags: null };
  assert.deepEqual(only({ group: [service(without)], canary: true }).registration.Tags, ['live']);
});

test('Consul services are skipped', () => {
  assert.deepEqual(plan({ group: [service({ Provider: 'consul' })] }), []);
});

test("a check uses its service's address, unless it overrides it", () => {
  const at = (check: Partial<ServiceCheck>, of: Partial<Service> = {}) => {
    const planned = checkOf(check, of);
    return `${planned?.address}:${planned?.port}`;
  };
  assert.equal(at({}), '192.168.0.1:8080');
  assert.equal(at({ PortLabel: '9090' }), '192.168.0.1:9090');
  assert.equal(at({}, { Address: 'api.example.com' }), 'api.example.com:8080');
  assert.equal(at({ AddressMode: 'host' }, { Address: 'api.example.com' }), '192.168.0.1:8080');
  assert.throws(() => at({ AddressMode: 'alloc' }), /no allocation network status/);
  assert.equal(at({ Type: 'script' }), ':0');
});

test("a check applies to its own task, else to its service's task, else to all tasks", () => {
  assert.equal(checkOf({})?.target, '');
  assert.equal(checkOf({}, { TaskName: 'web' })?.target, 'web');
  assert.equal(checkOf({ TaskName: 'web' }, { TaskName: 'other' })?.target, 'web');
  assert.equal(only({ task: [service({ Checks: [mockCheck()] })] }).checks[0]?.target, 'web');
});

test("a check's ID changes with any of its fields, and with nothing else", () => {
  const base = checkOf({})?.id;
  assert.match(base ?? '', /^[0-9a-f]{32}$/);
  assert.equal(checkOf({}, { Tags: ['other'] })?.id, base);
  const others = [{ Path: '/x' }, { Name: 'b' }, { Interval: 5 }, { PortLabel: '1' }, { TaskName: 'web' }];
  const ids = new Set([base, ...others.map((other) => checkOf(other)?.id)]);
  assert.equal(ids.size, others.length + 1);
});

test('meta, weights and tagged addresses are registered, interpolated and with their defaults', () => {
  const full = service({
    Meta: { arch: '${attr.cpu.arch}' },
    CanaryMeta: { canary: 'yes' },
    Weights: { Passing: 10, Warning: 0 },
    TaggedAddresses: { public: '198.51.100.7', wan: '[2001:db8::1]:443' },
  });
  const { Meta, Weights, TaggedAddresses } = only({ group: [full] }).registration;
  assert.deepEqual([Meta, Weights], [{ arch: 'arm64' }, { Passing: 10, Warning: 1 }]);
  assert.deepEqual(TaggedAddresses, {
    public: { Address: '198.51.100.7', Port: 8080 },
    wan: { Address: '2001:db8::1', Port: 443 },
  });
  assert.deepEqual(only({ group: [full], canary: true }).registration.Meta, { canary: 'yes' });
  const plain = JSON.stringify(only({ group: [service()] }).registration);
  assert.doesNotMatch(plain, /Meta|Weights|TaggedAddresses/);
});

test("a script check's directories are resolved in its task, where they differ from the host's", () => {
  const Command = '${NOMAD_TASK_DIR}/check';
  const Checks = [mockCheck({ Type: 'script', Command, Args: ['${NOMAD_ALLOC_DIR}/${attr.cpu.arch}'] })];
  for (const owner of ['group', 'task']) {
    const check = only({ [owner]: [service({ Checks })] }).checks[0]?.check;
    assert.deepEqual([check?.Command, check?.Args], [Command, ['${NOMAD_ALLOC_DIR}/arm64']]);
  }
});
