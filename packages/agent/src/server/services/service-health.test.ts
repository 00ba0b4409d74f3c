// SPDX-License-Identifier: MPL-2.0
// Tests service health in lookups and in the job's state, on a full server with fake nodes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Job_Overview,
  type ServiceCheckState,
  ServiceRegistration_GetService,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { must } from '#base';
import { mockJob, mockRegistration, mockTaskGroup, TestCluster } from '#testing';

const check = (more: Partial<ServiceCheckState>): ServiceCheckState => ({
  ID: 'c',
  Name: 'c',
  Type: 'tcp',
  Status: 'critical',
  Output: '',
  ...more,
});

test('only real failures degrade a job, but every check that does not pass keeps traffic away', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 2 })] }));
  await cluster.advance(60_000);
  const alloc = must(cluster.live('web')[0], 'alloc');
  const report = (Checks: ServiceCheckState[]) =>
    cluster.call(ServiceRegistration_Upsert, {
      Services: [mockRegistration(alloc, Checks.length > 0 ? { Checks } : {})],
    });
  const get = (args: object) => cluster.call(ServiceRegistration_GetService, { ServiceName: 'api', ...args });
  const cases: [ServiceCheckState[], string, number][] = [
    [[check({ Status: 'passing' })], 'healthy', 1],
    [[check({ Status: 'warning' })], 'healthy', 0],
    [[check({ Pending: true })], 'healthy', 0],
    [[check({ Readiness: true })], 'healthy', 0],
    [[check({ Type: 'maintenance' })], 'healthy', 0],
    [[check({})], 'degraded', 0],
    // An update has removed the check.
    [[], 'healthy', 1],
  ];
  for (const [checks, state, passing] of cases) {
    await report(checks);
    const { Page } = await cluster.call(Job_Overview, { Namespace: '*' });
    assert.deepEqual(
      [Page?.Jobs?.[0]?.State, (await get({ Passing: true })).Services?.length],
      [state, passing],
      JSON.stringify(checks),
    );
  }

  const waiting = get({ Passing: true, MinQueryIndex: (await get({ Passing: true })).Index });
  await report([check({})]);
  assert.deepEqual((await waiting).Services, [], 'a blocking query returns when only a check changes');
  const [plain] = (await get({})).Services ?? [];
  assert.deepEqual([plain?.ServiceName, plain?.Status, plain?.Checks], ['api', undefined, undefined]);
  await assert.rejects(get({ Provider: 'other' }), /provider must be "nomad", "consul" or "all"/);
});
