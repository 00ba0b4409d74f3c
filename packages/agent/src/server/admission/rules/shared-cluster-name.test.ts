// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, make, NetworkResource, VolumeRequest } from '@serai/api';
import { mockJob, mockService, mockTask, mockTaskGroup } from '#testing';
import type { AdmissionInput, AdmissionResult } from '../rule.ts';
import { sharedClusterNameRule } from './shared-cluster-name.ts';

function job(
  ID: string,
  { Aliases = [] as string[], Networks = [] as string[], Tags = [] as string[], hasData = false } = {},
): Job {
  const group = mockTaskGroup({
    Networks: [make(NetworkResource, { Mode: 'cluster', Aliases, Networks })],
    Services: [mockService({ Name: 'db', Tags })],
    Volumes: hasData ? { data: make(VolumeRequest, { Type: 'host', Source: ID }) } : null,
    EphemeralDisk: null,
    Tasks: [mockTask({ Services: null })],
  });
  return mockJob({ ID, TaskGroups: [group] });
}

function check(submitted: Job, ...stored: Job[]): AdmissionResult {
  const state = { jobs: () => stored, job: (_: string, id: string) => stored.find(({ ID }) => ID === id) };
  return sharedClusterNameRule.check(submitted, { state } as unknown as AdmissionInput) as AdmissionResult;
}

const none = { errors: [], warnings: [] };

test('a name that another running job has in the same network is a warning, so that a job can be renamed', () => {
  const shop = job('shop');
  const { errors, warnings } = check(job('blog'), shop);
  assert.deepEqual(errors, []);
  assert.match(warnings?.join() ?? '', /job "shop" also has the name "db"/);
  assert.deepEqual(check(job('blog', { Networks: ['blog'] }), shop), none);
  assert.deepEqual(check(job('blog'), { ...shop, Stop: true }), none);
  assert.deepEqual(check(shop, shop), none);
});

test('jobs that share a name already can be updated', () => {
  const blog = job('blog', { hasData: true });
  const { errors, warnings } = check(blog, job('shop'), blog);
  assert.deepEqual([errors, warnings?.length], [[], 1]);
});

test('a name is never shared with a database', () => {
  const Aliases = ['DB'];
  assert.deepEqual(check(job('green', { Aliases }), job('blue')).errors, []);
  assert.equal(check(job('blog', { Aliases }), job('shop', { hasData: true })).errors?.length, 1);
  assert.equal(check(job('blog', { Aliases, hasData: true }), job('shop')).errors?.length, 1);
  const site = (id: string): Job => job(id, { Aliases, hasData: true, Tags: [`ingress.host=${id}.test`] });
  assert.deepEqual(check(site('blog'), site('shop')).errors, []);
});

// maxSharedClusterNames
test('limit: ten shared names are reported', () => {
  const Aliases = [...'abcdefghijk'];
  assert.equal(check(job('blog', { Aliases }), job('shop', { Aliases })).warnings?.length, 10);
});
