// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  EphemeralDisk,
  make,
  NetworkResource,
  Port,
  RestartPolicy,
  Service,
  second,
  Template,
  UpdateStrategy,
} from '@serai/api';
import { runToCompletion } from '#base';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { ErrorList } from '../error-list.ts';
import { validateTask } from '../task/task.ts';
import { jobWarnings } from './warnings.ts';

test('a service that will not be registered causes a warning', () => {
  const warnings = (Provider: string): string[] => {
    const Services = [make(Service, { Name: 'web', Provider })];
    return runToCompletion(jobWarnings(mockJob({ TaskGroups: [mockTaskGroup({ Services })] }), {}));
  };
  assert.match(warnings('consul').join(), /Service "web" is not registered.*Write provider = "nomad"/);
  assert.deepEqual(warnings('nomad'), []);
});

test('canaries that cannot inherit a sticky or migrated disk are reported', () => {
  const warns = (Type: 'service' | 'system', Canary: number, disk: Partial<EphemeralDisk>): boolean => {
    const group = mockTaskGroup({
      Update: make(UpdateStrategy, { Canary }),
      EphemeralDisk: make(EphemeralDisk, disk),
    });
    const warnings = runToCompletion(jobWarnings(mockJob({ Type, TaskGroups: [group] }), {}));
    return warnings.join().includes('a canary starts with an empty ephemeral_disk');
  };
  assert.ok(warns('service', 1, { Sticky: true }));
  assert.ok(warns('service', 1, { Migrate: true }));
  assert.ok(!warns('service', 0, { Sticky: true }));
  assert.ok(!warns('service', 1, {}));
  assert.ok(!warns('system', 1, { Sticky: true }));
});

test('parts of a template that have no effect are reported', () => {
  const Templates = [
    make(Template, {
      EmbeddedTmpl: 'a',
      SourcePath: 'b',
      ChangeMode: 'restart',
      ChangeScript: { Command: '/x', Args: null, Timeout: 0, FailOnError: false },
    }),
  ];
  const TaskGroups = [mockTaskGroup({ Tasks: [mockTask({ Templates })] })];
  const warnings = runToCompletion(jobWarnings(mockJob({ TaskGroups }), {})).join();
  assert.match(warnings, /source is not used.*change_script that never runs/);
});

test("a task's restart attempts that don't fit the interval are accepted, as in Nomad, with a warning", () => {
  const warnings = (Interval: number): string => {
    const policy = make(RestartPolicy, { Attempts: 2, Delay: 15 * second, Interval, Mode: 'fail' });
    const task = mockTask({ RestartPolicy: policy });
    const group = mockTaskGroup({ Tasks: [task] });
    const errors = new ErrorList();
    validateTask(errors, task, group);
    assert.deepEqual(errors.messages, []);
    return runToCompletion(jobWarnings(mockJob({ TaskGroups: [group] }), {})).join();
  };
  assert.match(warnings(10 * second), /a failing task restarts indefinitely/);
  assert.equal(warnings(30 * second), '');
});

test('DNS settings that no task uses are reported', () => {
  const warnings = (network: Partial<NetworkResource>, Driver = 'exec'): string => {
    const group = mockTaskGroup({
      Networks: [make(NetworkResource, network)],
      Tasks: [mockTask({ Driver })],
    });
    return runToCompletion(jobWarnings(mockJob({ TaskGroups: [group] }), {})).join();
  };
  const DNS = { Servers: ['192.0.2.1'], Searches: null, Options: null };
  assert.match(warnings({ DNS }, 'raw_exec'), /network\.dns has no effect/);
  assert.doesNotMatch(warnings({ DNS }), /network\.dns/);
});

test("port 53 on the host's network causes a warning, since the DNS proxy may have it", () => {
  const warnings = (Mode: string): string => {
    const Networks = [
      make(NetworkResource, { Mode, ReservedPorts: [make(Port, { Label: 'dns', Value: 53 })] }),
    ];
    const job = mockJob({ TaskGroups: [mockTaskGroup({ Networks })] });
    return runToCompletion(jobWarnings(job, { catalog: true })).join();
  };
  assert.match(warnings('host'), /0\.0\.0\.0:53.*NOMAD_IP_dns/);
  assert.equal(warnings('bridge'), '');
});

test('port 53 in cluster mode causes a warning, since the group resolves no service names then', () => {
  const warnings = (ports: Partial<NetworkResource>): string => {
    const Networks = [make(NetworkResource, { Mode: 'cluster', ...ports })];
    const job = mockJob({ TaskGroups: [mockTaskGroup({ Networks })] });
    return runToCompletion(jobWarnings(job, { catalog: true })).join();
  };
  const port = (Value: number, To: number): Port[] => [make(Port, { Label: 'dns', Value, To })];
  assert.match(warnings({ ReservedPorts: port(53, 0) }), /port "dns".*can't resolve/i);
  assert.match(warnings({ DynamicPorts: port(0, 53) }), /port "dns".*can't resolve/i);
  assert.equal(warnings({ ReservedPorts: port(5353, 0) }), '');
});
