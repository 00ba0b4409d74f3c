// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Job,
  make,
  NetworkResource,
  second,
  type Task,
  TaskArtifact,
  Template,
  VolumeMount,
} from '@serai/api';
import { runToCompletion, type SlicedWork } from '#base';
import { mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import type { AdmissionInput, AdmissionResult } from '../rule.ts';
import { mistakesRule } from './mistakes.ts';

const jobWith = (task: Partial<Task>): Job =>
  mockJob({ ID: 'app', TaskGroups: [mockTaskGroup({ Tasks: [mockTask(task)] })] });

function check(job: Job, stored?: Job, nodes = [mockNode()]): AdmissionResult {
  const state = {
    job: (_: string, id: string) => (id === stored?.ID ? stored : undefined),
    nodes: () => nodes,
  };
  const work = mistakesRule.check(job, { state } as unknown as AdmissionInput);
  return runToCompletion(work as SlicedWork<AdmissionResult>);
}

const errors = (task: Partial<Task>): string => check(jobWith(task)).errors?.join() ?? '';
const mounting = (...volumes: string[]): Partial<Task> => ({
  Driver: 'docker',
  Config: { image: 'a:1', volumes },
});

test('a container volume that only looks like a named one is rejected', async (t) => {
  const cluster = await TestCluster.start(t);
  await assert.rejects(
    cluster.register(jobWith(mounting('data:/data'))),
    /not a named volume.*"\.\/data:\/data"/,
  );
  assert.match(errors({ ...mounting('data:/data:z'), Driver: 'podman' }), /not a named volume/);
  assert.equal(errors(mounting('./data:/a', 'local:/b', 'local/x:/c', '/srv:/d', 'data:/e:ro')), '');
  assert.equal(errors({ Driver: 'docker', Config: { volumes: ['data:/data'], volume_driver: 'local' } }), '');
  const Templates = [make(Template, { DestPath: 'conf/app.ini' })];
  const Artifacts = [make(TaskArtifact, { RelativeDest: './site' })];
  assert.equal(errors({ ...mounting('conf:/etc/app', 'site:/srv'), Templates, Artifacts }), '');
});

test('a mistake of the stored job is a warning, also in its one-off runs, and a further one is rejected', () => {
  const stored = jobWith(mounting('data:/data'));
  for (const job of [stored, { ...stored, ID: 'app/run', ParentID: 'app' }]) {
    assert.deepEqual(check(job, stored).errors, []);
    assert.match(check(job, stored).warnings?.join() ?? '', /not a named volume/);
  }
  assert.equal(check(jobWith(mounting('data:/data', 'logs:/logs')), stored).errors?.length, 1);
});

test('a kill_timeout without a unit is rejected', () => {
  assert.match(errors({ KillTimeout: 30 }), /kill_timeout is 30ns.*"30s"/);
  assert.equal(errors({ KillTimeout: 30 * second }), '');
});

test('two volume mounts with one destination are rejected', () => {
  const at = (...paths: string[]): string =>
    errors({ VolumeMounts: paths.map((Destination) => make(VolumeMount, { Destination })) });
  assert.match(at('/data', '/data/'), /several volumes are mounted at "\/data"/);
  assert.equal(at('/data', '/data/wal'), '');
});

test('a template below a volume mount is rejected', () => {
  const of = (Driver: string, Destination: string, DestPath: string, Envvars = false): string =>
    errors({
      Driver,
      VolumeMounts: [make(VolumeMount, { Destination })],
      Templates: [make(Template, { DestPath, Envvars })],
    });
  assert.match(of('exec', '/data', 'data/app.conf'), /"data\/app.conf" is hidden by .* at "\/data"/);
  assert.match(of('docker', '/local/conf', '${NOMAD_TASK_DIR}/conf/a'), /is hidden/);
  assert.equal(of('docker', '/data', 'data/app.conf'), '');
  assert.equal(of('exec', '/data', 'data2/app.conf'), '');
  assert.equal(of('exec', '/data', 'data/env', true), '');
});

test('a template that a container gets through a bind mount is not hidden', () => {
  const task = {
    Driver: 'docker',
    VolumeMounts: [make(VolumeMount, { Destination: '/secrets' })],
    Templates: [make(Template, { DestPath: 'secrets/key' })],
  };
  assert.match(errors(task), /is hidden/);
  assert.equal(errors({ ...task, Config: { volumes: ['secrets/key:/etc/key:ro'] } }), '');
});

test('a hostname on the host network is rejected', () => {
  const count = (Mode: string): number => {
    const Networks = [make(NetworkResource, { Mode, Hostname: 'a' })];
    return check(mockJob({ TaskGroups: [mockTaskGroup({ Networks })] })).errors?.length ?? 0;
  };
  assert.deepEqual(['', 'host', 'bridge'].map(count), [1, 1, 0]);
});

test('what only a Nomad client runs is rejected unless the cluster has one', () => {
  const job = jobWith({ Artifacts: [make(TaskArtifact, { GetterSource: 'gs://b/k' })] });
  const errorsWith = (Attributes: Record<string, string>) =>
    check(job, undefined, [mockNode({ Attributes })]).errors;
  assert.equal(errorsWith({ 'nomad.version': '1.11.0', 'serai.version': '0.7.0' })?.length, 1);
  assert.deepEqual(errorsWith({ 'nomad.version': '1.6.5' }), []);
});

// maxMistakes
test('limit: fifty mistakes are reported', () => {
  const volumes = Array.from({ length: 51 }, (_, i) => `data${i}:/data${i}`);
  assert.equal(check(jobWith(mounting(...volumes))).errors?.length, 50);
});
