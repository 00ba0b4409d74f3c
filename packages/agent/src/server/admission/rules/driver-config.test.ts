// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  DriverInfo,
  type Job,
  Job_Revert,
  Job_Scale,
  make,
  NetworkResource,
  type Task,
  type TaskGroup,
  VolumeMount,
} from '@serai/api';
import { upsertJob, upsertNode } from '#state';
import { mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { checkJob, withJobDefaults } from '../admission.ts';

const jobWith = (task: Partial<Task>, group: Partial<TaskGroup> = {}): Job =>
  mockJob({
    ID: 'shop',
    TaskGroups: [mockTaskGroup({ Name: 'g', Tasks: [mockTask({ Name: 't', ...task })], ...group })],
  });
const bridge = { Networks: [make(NetworkResource, { Mode: 'bridge' })] };
const misspelled = { Driver: 'exec', Config: { command: 'x', arg: ['y'] } };
const misspelling = 'task "t" in group "g": unknown key "arg" in config of driver exec; did you mean "args"?';

test('an invalid driver config rejects the job, and values with variables are left to the client', async (t) => {
  const { server } = await TestCluster.start(t);
  const image = 'app:1';
  const rows: [string, Task['Config'], RegExp | undefined, Partial<TaskGroup>?][] = [
    ['exec', null, /missing key "command"/],
    ['exec', { command: 'x', args: 'y' }, /"args" .* must be a list of strings/],
    ['exec', { command: 'x', args: '${meta.args}' }, /"args" .* must be a list of strings/],
    ['exec', { command: 'x', cap_add: ['flying'] }, /"flying" in "cap_add" is not a capability/],
    ['exec', { command: 'x', pid_mode: 'shared' }, /must be "private" or "host"/],
    ['exec', { command: 'x', pid_mode: '${meta.m}', work_dir: '${NOMAD_TASK_DIR}' }, undefined],
    ['raw_exec', { command: 'x', work_dir: 'local' }, /must be an absolute path/],
    ['java', { args: [] }, /needs "jar_path" or "class"/],
    ['qemu', { image_path: 'a', accelerator: 'hvf' }, /must be one of tcg, kvm/],
    ['docker', {}, /missing key "image"/],
    ['docker', { image: 'app 1' }, /"image" must be like/],
    ['docker', { image: '${meta.registry}/app', privileged: '${meta.p}', volumes: ['${meta.v}'] }, undefined],
    ['docker', { image, container_exists_attempts: 3 }, undefined],
    ['docker', { image, mount: [{ target: '/a', typ: 'bind' }] }, /unknown key "typ" in "mount"/],
    ['docker', { image, mount: [{ target: 'a' }] }, /must be an absolute path/],
    ['docker', { image, ulimit: [{ nofile: 'many' }] }, /"ulimit" nofile must be a number/],
    ['docker', { image, ulimit: [{ nofiles: '1' }] }, /has no limit "nofiles"/],
    ['docker', { image, work_dir: 'app' }, /"work_dir" must be an absolute path/],
    ['docker', { image, cpuset_cpus: 'a' }, /"cpuset_cpus" must be like/],
    ['docker', { image, dns_servers: ['dns.test'] }, /"dns_servers" must be IP addresses/],
    ['docker', { image, extra_hosts: ['db:10.0.0.x'] }, /"extra_hosts" must be like/],
    [
      'docker',
      { image, work_dir: '${NOMAD_TASK_DIR}', cpuset_cpus: '0-3,8', dns_servers: ['::1'] },
      undefined,
    ],
    [
      'docker',
      { image, ports: ['web'] },
      /port "web" is not in the group's network block/,
      { Networks: null },
    ],
    ['docker', { image, hostname: 'db' }, /"hostname" cannot be set in a group with its own network/, bridge],
    ['docker', { image, extra_hosts: ['db:alloc-address'] }, /needs a group with its own network/],
    ['docker', { image, extra_hosts: ['db:alloc-address'] }, undefined, bridge],
    ['docker', { image, network_mode: 'bridge' }, undefined, bridge],
    ['docker', { image, network_mode: '${meta.mode}' }, undefined, bridge],
    ['containerd', { anything: true }, undefined],
    ['podman', { image, work_dir: '/' }, /unknown key "work_dir" in config of driver podman/],
    ['podman', { image, entrypoint: '/start', hostname: 'db', shm_size: '1g' }, undefined, bridge],
    ['podman', { image, network_mode: 'slirp4netns' }, /"network_mode" cannot be set in a group/, bridge],
    ['podman', { image, network_mode: 'task:db' }, /names "db", which is not another podman task/],
    ['podman', { image, ipc_mode: 'task:db' }, /"ipc_mode" does not support "task:<name>"/],
    ['podman', { image, ports: ['web'] }, /port "web" is not in the group's/, { Networks: null }],
    ['podman', { image, volumes: ['local/a:/a:readonly'] }, /no mount option "readonly"/],
    ['podman', { image, volumes: ['local/a:/a:z,O'] }, /the overlay option "O" is not supported/],
    ['podman', { image, volumes: ['local/a'] }, /in "volumes" must be like/],
    ['podman', { image, memory_swap: '1m' }, /must be at least the task's memory limit/],
  ];
  for (const [Driver, Config, expected, group] of rows) {
    const { errors } = await checkJob(server.context, jobWith({ Driver, Config }, group));
    assert.match(errors.join('\n'), expected ?? /^$/, JSON.stringify(Config));
  }
  const ignored = jobWith({ Driver: 'docker', Config: { image, network_aliases: ['db'] } }, bridge);
  assert.deepEqual(await checkJob(server.context, ignored), {
    errors: [],
    warnings: ['task "t" in group "g": "network_aliases" has no effect in a group with its own network'],
    deniedBy: [],
  });
  const mounting = jobWith({
    Driver: 'raw_exec',
    Config: { command: 'x' },
    VolumeMounts: [make(VolumeMount, {})],
  });
  assert.match((await checkJob(server.context, mounting)).errors.join(), /does not support volume_mount/);
  const many = Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`key${index}`, 1]));
  assert.equal((await checkJob(server.context, jobWith({ Driver: 'exec', Config: many }))).errors.length, 10);
});

test('a stored job with a config error can be updated, scaled and reverted, but new errors are rejected', async (t) => {
  const cluster = await TestCluster.start(t);
  const { context } = cluster.server;
  const job = await withJobDefaults(context, jobWith(misspelled));
  await context.writes.write('test', (tx) => upsertJob(tx, { job }));
  const updated = await checkJob(context, { ...job, Meta: { release: '2' } });
  assert.deepEqual(updated, { errors: [], warnings: [misspelling], deniedBy: [] });
  await cluster.call(Job_Scale, { JobID: 'shop', Target: { Group: 'g' }, Count: 3 });
  await cluster.call(Job_Revert, { JobID: 'shop', JobVersion: 0 });
  assert.equal(context.store.snapshot().job('default', 'shop')?.Version, 2);
  const worse = jobWith({ ...misspelled, Config: { ...misspelled.Config, usr: 'x' } });
  assert.match((await checkJob(context, worse)).errors.join(), /^[^,]*unknown key "usr"/);
  assert.deepEqual((await checkJob(context, { ...job, ID: 'other' })).errors, [misspelling]);
});

test('a config error is only a warning if a Nomad client has the driver', async (t) => {
  const { context } = (await TestCluster.start(t)).server;
  const Drivers = { exec: make(DriverInfo, { Detected: true, Healthy: true }) };
  const check = async (Attributes: Record<string, string>) => {
    const node = { ...mockNode({ Drivers }), Attributes };
    await context.writes.write('test', (tx) => upsertNode(tx, { node, nowIso: context.clock.nowIso() }));
    return await checkJob(context, jobWith(misspelled));
  };
  assert.deepEqual(await check({ 'serai.version': '0.6.0' }), {
    errors: [misspelling],
    warnings: [],
    deniedBy: [],
  });
  assert.deepEqual(await check({ 'nomad.version': '1.11.3' }), {
    errors: [],
    warnings: [misspelling],
    deniedBy: [],
  });
});
