// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  make,
  Namespace,
  NamespaceCapabilities,
  NamespaceNodePoolConfiguration,
  NetworkResource,
  NodePool,
  Port,
  Service,
  ServiceCheck,
  type Task,
  type TaskGroup,
} from '@serai/api';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import {
  checkJobInNamespace,
  maxDescriptionLength,
  maxNamespaceOrPoolEntries,
  validateNamespace,
  validateNodePool,
} from './namespaces-and-pools.ts';

const namespace = (fields: Partial<Namespace> = {}): Namespace => make(Namespace, { Name: 'dev', ...fields });
const pools = (fields: Partial<NonNullable<Namespace['NodePoolConfiguration']>>): Namespace =>
  namespace({ NodePoolConfiguration: make(NamespaceNodePoolConfiguration, fields) });
const capable = (fields: Partial<NonNullable<Namespace['Capabilities']>>): Namespace =>
  namespace({ Capabilities: make(NamespaceCapabilities, fields) });

describe('a namespace', () => {
  test('is valid with only a name', () => {
    for (const Name of ['a', 'A-1', 'x'.repeat(128)])
      assert.deepEqual(validateNamespace(namespace({ Name })), []);
  });

  test('cannot have invalid characters in its name', () => {
    for (const Name of ['', '*', 'a b', 'a_b', 'a/b', 'ä', 'x'.repeat(129)]) {
      assert.match(
        validateNamespace(namespace({ Name })).join(),
        /^invalid name .*\. Must match regex/,
        Name,
      );
    }
  });

  test('has a description of at most 256 characters, and meta of a bounded size', () => {
    const fits = namespace({ Description: 'x'.repeat(maxDescriptionLength) });
    assert.deepEqual(validateNamespace(fits), []);
    const long = namespace({ Description: 'x'.repeat(maxDescriptionLength + 1) });
    assert.deepEqual(validateNamespace(long), ['description longer than 256']);
    const many = Object.fromEntries(
      Array.from({ length: maxNamespaceOrPoolEntries + 1 }, (_, i) => [`k${i}`, '']),
    );
    assert.match(validateNamespace(namespace({ Meta: many })).join(), /more than 256 entries/);
    assert.match(validateNamespace(namespace({ Meta: { k: 'x'.repeat(2_000) } })).join(), /longer than 1024/);
  });

  test('lists allowed or denied node pools, but not both', () => {
    assert.deepEqual(validateNamespace(pools({ Default: 'gpu', Allowed: ['gpu'] })), []);
    assert.match(validateNamespace(pools({ Allowed: ['a'], Denied: ['b'] })).join(), /at the same time/);
  });

  test('must allow its own default node pool', () => {
    assert.match(validateNamespace(pools({ Default: 'x', Allowed: ['gpu'] })).join(), /"x" is not allowed/);
    assert.match(validateNamespace(pools({ Default: 'x', Denied: ['x'] })).join(), /"x" is not allowed/);
  });

  test('has lists of a bounded size', () => {
    const names = Array.from({ length: maxNamespaceOrPoolEntries + 1 }, (_, i) => `d${i}`);
    assert.match(validateNamespace(capable({ EnabledTaskDrivers: names })).join(), /more than 256 names/);
    assert.match(validateNamespace(pools({ Denied: ['x'.repeat(2_000)] })).join(), /longer than 1024/);
  });
});

describe('a node pool', () => {
  test('has letters, digits, "-" and "_" in its name', () => {
    for (const Name of ['gpu', 'a_b-C1']) assert.deepEqual(validateNodePool(make(NodePool, { Name })), []);
    for (const Name of ['', 'a b', 'a/b', 'x'.repeat(129)]) {
      assert.match(validateNodePool(make(NodePool, { Name })).join(), /^invalid name/);
    }
  });

  test('must use a known scheduler algorithm', () => {
    const pool = (SchedulerAlgorithm: string): NodePool =>
      make(NodePool, {
        Name: 'gpu',
        SchedulerConfiguration: { SchedulerAlgorithm, MemoryOversubscriptionEnabled: null },
      });
    for (const name of ['', 'binpack', 'spread']) assert.deepEqual(validateNodePool(pool(name)), []);
    assert.match(validateNodePool(pool('dice')).join(), /invalid scheduler algorithm: dice/);
  });
});

describe('a job in a namespace', () => {
  const job = (driver: string, mode = '', NodePool = 'default') =>
    mockJob({
      NodePool,
      TaskGroups: [
        mockTaskGroup({
          Networks: [make(NetworkResource, { Mode: mode })],
          Tasks: [mockTask({ Driver: driver })],
        }),
      ],
    });

  test('is unrestricted when the namespace sets no restrictions', () => {
    assert.deepEqual(checkJobInNamespace(job('docker', 'bridge', 'gpu'), namespace()), []);
    assert.deepEqual(checkJobInNamespace(job('docker', 'bridge'), capable({})), []);
  });

  test('uses enabled drivers only, and no disabled ones', () => {
    const enabled = capable({ EnabledTaskDrivers: ['exec'] });
    assert.deepEqual(checkJobInNamespace(job('exec'), enabled), []);
    assert.deepEqual(checkJobInNamespace(job('docker'), enabled), [
      'used task driver "docker" is not allowed in namespace "dev"',
    ]);
    const disabled = capable({ EnabledTaskDrivers: ['exec', 'docker'], DisabledTaskDrivers: ['docker'] });
    assert.equal(checkJobInNamespace(job('docker'), disabled).length, 1);
  });

  test('gets all its disallowed drivers reported together', () => {
    const two = mockJob({
      TaskGroups: [
        mockTaskGroup({
          Tasks: [mockTask({ Driver: 'qemu' }), mockTask({ Driver: 'java' }), mockTask({ Driver: 'qemu' })],
        }),
      ],
    });
    assert.deepEqual(checkJobInNamespace(two, capable({ EnabledTaskDrivers: ['exec'] })), [
      'used task drivers ["java" "qemu"] are not allowed in namespace "dev"',
    ]);
  });

  test('may use only allowed network modes, and an unset mode counts as host', () => {
    const bridged = capable({ EnabledNetworkModes: ['bridge', 'cni/*'] });
    assert.deepEqual(checkJobInNamespace(job('exec', 'bridge'), bridged), []);
    assert.deepEqual(checkJobInNamespace(job('exec', 'cni/fast'), bridged), []);
    assert.deepEqual(checkJobInNamespace(job('exec'), bridged), [
      'used group network mode "host" is not allowed in namespace "dev"',
    ]);
    assert.equal(
      checkJobInNamespace(job('exec', 'host'), capable({ DisabledNetworkModes: ['host'] })).length,
      1,
    );
  });

  for (const rule of [{ EnabledNetworkModes: ['bridge'] }, { DisabledNetworkModes: ['host'] }])
    describe(`with ${JSON.stringify(rule)}`, () => {
      const bridge = [
        make(NetworkResource, { Mode: 'bridge', DynamicPorts: [make(Port, { Label: 'http' })] }),
      ];
      const errorsOf = (
        task: Partial<Task>,
        group: Partial<TaskGroup> = {},
        rules: object = rule,
      ): string => {
        const Tasks = [mockTask({ Driver: 'exec', Services: [], ...task })];
        const TaskGroups = [mockTaskGroup({ Networks: [], Services: [], Tasks, ...group })];
        return checkJobInNamespace(mockJob({ TaskGroups }), capable(rules)).join('\n');
      };

      test('needs a group network for tasks that would run on the host network', () => {
        for (const Driver of ['exec', 'java', 'qemu', 'raw_exec']) {
          assert.match(errorsOf({ Driver }), /would run on it; add a network block/);
          assert.match(errorsOf({ Driver }, {}, { EnabledNetworkModes: ['cluster'] }), /mode = "cluster"/);
          assert.equal(errorsOf({ Driver }, { Networks: bridge }), '');
          assert.equal(errorsOf({ Driver }, {}, { DisabledNetworkModes: ['bridge'] }), '');
        }
        const resources = mockTask().Resources;
        assert.match(
          errorsOf({ Resources: resources && { ...resources, Networks: bridge } }),
          /would run on it/,
        );
      });

      test('cannot reach the host network through Docker or a variable', () => {
        const variable = `\${meta.mode}`;
        const docker = (Config: Task['Config']): string => errorsOf({ Driver: 'docker', Config });
        for (const mode of ['host', variable, 'container:other', ['host']])
          assert.match(docker({ network_mode: mode }), /network_mode/);
        assert.match(docker({ [variable]: 'host' }), /network_mode/);
        for (const config of [{}, { network_mode: 'bridge' }, { network_mode: 'none' }])
          assert.equal(docker(config), '');
        assert.match(
          errorsOf({}, { Networks: [make(NetworkResource, { Mode: variable })] }),
          /without variables/,
        );
      });

      test('has checks that probe only its own allocation', () => {
        const cases: [Partial<Service>, Partial<ServiceCheck>, RegExp][] = [
          [{}, {}, /^$/],
          [{ Address: '192.0.2.1' }, {}, /would probe the address "192.0.2.1"/],
          [{ Address: '192.0.2.1' }, { AddressMode: 'alloc', PortLabel: '80' }, /^$/],
          [{ Address: '192.0.2.1' }, { Type: 'script' }, /^$/],
          [{ PortLabel: '4646' }, {}, /would probe port "4646" of the host/],
          [{}, { AddressMode: 'host', PortLabel: '22' }, /would probe port "22" of the host/],
        ];
        for (const [service, check, expected] of cases) {
          const Checks = [make(ServiceCheck, { Type: 'http', ...check })];
          const Services = [make(Service, { Name: 'web', PortLabel: 'http', Checks, ...service })];
          assert.match(errorsOf({}, { Networks: bridge, Services }), expected);
          assert.match(errorsOf({ Services }, { Networks: bridge }), expected);
        }
      });
    });

  test('can use only the default pool if the allowed list is empty', () => {
    const only = pools({ Default: 'gpu', Allowed: [] });
    const isAllowed = (pool: string): boolean =>
      checkJobInNamespace(job('exec', '', pool), only).length === 0;
    assert.deepEqual(['gpu', 'default', 'all'].map(isAllowed), [true, false, false]);
    assert.deepEqual(checkJobInNamespace(job('exec', '', 'arm'), pools({ Default: 'gpu' })), []);
  });

  test('counts as using every pool if it was stored without one', () => {
    const stored = { ...job('exec'), NodePool: '' };
    for (const lists of [{ Allowed: ['default'] }, { Denied: ['gpu'] }])
      assert.match(checkJobInNamespace(stored, pools(lists)).join(), /node pool "all" is not allowed/);
    assert.deepEqual(checkJobInNamespace(stored, pools({})), []);
  });

  test('can use only allowed pools, where "*" matches any string', () => {
    const allowed = pools({ Allowed: ['gpu-*-big', 'arm'] });
    for (const pool of ['arm', 'gpu-1-big', 'gpu--big']) {
      assert.deepEqual(checkJobInNamespace(job('exec', '', pool), allowed), [], pool);
    }
    for (const pool of ['default', 'gpu-big', 'gpu-1-bigger', 'arm2']) {
      assert.deepEqual(checkJobInNamespace(job('exec', '', pool), allowed), [
        `node pool ${JSON.stringify(pool)} is not allowed in namespace "dev"`,
      ]);
    }
    assert.equal(checkJobInNamespace(job('exec', '', 'prod-1'), pools({ Denied: ['prod-*'] })).length, 1);
    assert.equal(checkJobInNamespace(job('exec', '', 'all'), pools({ Denied: ['prod-*'] })).length, 1);
    assert.equal(checkJobInNamespace(job('exec', '', 'dev-1'), pools({ Denied: ['prod-*'] })).length, 0);
  });
});

test('a misspelled entry of a deny list is rejected, and an unknown one is not', () => {
  const Capabilities = {
    DisabledTaskDrivers: ['raw-exec', 'exec2'],
    DisabledNetworkModes: ['Host', 'cni/a'],
  };
  assert.deepEqual(validateNamespace({ ...namespace({}), Capabilities } as never), [
    'capabilities: "raw-exec" would deny nothing; write "raw_exec"',
    'capabilities: "Host" would deny nothing; write "host"',
  ]);
});
