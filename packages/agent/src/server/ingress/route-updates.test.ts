// SPDX-License-Identifier: MPL-2.0
// Tests the ingress's routes while an old instance runs alongside a job version with different tags.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Deployment_Promote,
  Deployment_SetAllocHealth,
  Ingress_Configure,
  Ingress_Status,
  type Job,
  make,
  NetworkResource,
  Port,
  ServiceRegistration_Upsert,
  UpdateStrategy,
} from '@serai/api';
import { must } from '#base';
import { mockJob, mockRegistration, mockService, mockTask, mockTaskGroup, TestCluster } from '#testing';

const tagsOf = (text: string): string[] => text.split(' ').map((tag) => `ingress.${tag}`);
const Update = make(UpdateStrategy, {
  Canary: 1,
  MaxParallel: 1,
  HealthCheck: 'checks',
  Stagger: 30e9,
  MinHealthyTime: 1e9,
  HealthyDeadline: 300e9,
  ProgressDeadline: 600e9,
});

function jobWith(services: readonly string[], release = '1', ID = 'app'): Job {
  const group = mockTaskGroup({
    Count: 1,
    Update,
    Networks: [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'web' })] })],
    Services: services.map((tags, i) => mockService({ Name: `s${i}`, PortLabel: 'web', Tags: tagsOf(tags) })),
    Tasks: [mockTask({ Env: { release } })],
  });
  return mockJob({ ID, TaskGroups: [group] });
}

/** Runs a job and registers its first service. Returns a function that submits a job and describes one route. */
async function start(t: TestContext, ...services: [string, ...string[]]) {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  await cluster.addNode(
    {},
    { outcome: ({ JobID }) => ({ status: 'running', healthy: JobID === 'app' || null }) },
  );
  await cluster.call(Ingress_Configure, { Change: { Reservations: { 'a.test': 'default' } } });
  await cluster.run(jobWith(services));
  await cluster.advance(1_000, 100);
  const alloc = must(cluster.live('app')[0], 'alloc');
  const { HostIP, Value } = must(alloc.AllocatedResources?.Shared.Ports?.[0], 'port');
  const service = { ServiceName: 's0', Address: HostIP, Port: Value, Tags: tagsOf(services[0]) };
  await cluster.call(ServiceRegistration_Upsert, { Services: [mockRegistration(alloc, service)] });
  const after = async (job: Job | undefined, key: string): Promise<string> => {
    if (job) await cluster.run(job);
    await cluster.advance(1_000, 100);
    const { Routes } = (await cluster.call(Ingress_Status, {})).Status;
    const { Backends, Policy } = must(
      Routes?.find(({ Host, Path }) => Host + Path === key),
      key,
    );
    const backends = (Backends ?? []).map(
      ({ Problem, StripPrefix }) => Problem || (StripPrefix ? `old strips ${StripPrefix}` : 'old'),
    );
    return [...backends, ...(Policy.Allow ?? [])].join();
  };
  return Object.assign(after, { cluster });
}

/** Marks a job's newest allocation as healthy, and returns its deployment's ID. */
async function markHealthy(cluster: TestCluster, jobId: string): Promise<string> {
  const { ID, DeploymentID } = must(
    cluster.live(jobId).toSorted((a, b) => b.CreateIndex - a.CreateIndex)[0],
    'alloc',
  );
  await cluster.call(Deployment_SetAllocHealth, { DeploymentID, HealthyAllocationIDs: [ID] });
  return DeploymentID;
}

test('an old instance keeps its own strip_path', async (t) => {
  const after = await start(t, 'host=a.test path=/api');
  assert.equal(
    await after(jobWith(['host=a.test path=/api strip_path=true'], '2'), 'a.test/api'),
    'old strips /',
  );
});

test('an old instance serves a path that an update adds, with its own prefix and guard', async (t) => {
  const after = await start(t, 'host=a.test path=/api strip_path=true allow=192.0.2.1');
  for (const release of ['2', '1']) {
    const job = jobWith(['host=a.test path=/api/v2,/api/v2/x,/apix'], release);
    assert.equal(await after(job, 'a.test/api/v2/x'), 'old strips /api,192.0.2.1');
    assert.equal(await after(job, 'a.test/apix'), '');
  }
});

test("an old instance serves a host that an update adds under its wildcard, but not past a path's guard", async (t) => {
  const after = await start(t, 'host=*.a.test');
  assert.equal(await after(jobWith(['host=x.a.test'], '2'), 'x.a.test/'), 'old');
  assert.equal(
    await after(jobWith(['host=*.a.test path=/admin allow=192.0.2.1'], '1', 'admin'), 'x.a.test/'),
    '',
  );
});

test("an instance doesn't get the requests of another service or job that is down", async (t) => {
  const services = ['host=a.test', 'host=a.test path=/api'] as const;
  const after = await start(t, ...services);
  assert.equal(await after(jobWith(services, '2'), 'a.test/api'), '');
  assert.equal(await after(jobWith(['host=a.test path=/other'], '1', 'other'), 'a.test/other'), 'old');
  await markHealthy(after.cluster, 'other');
  assert.equal(await after(undefined, 'a.test/other'), '');
  assert.equal(await after(jobWith(['host=a.test path=/,/other/x'], '3'), 'a.test/other/x'), '');
});

test("another job's instance serves a new path under its own guard", async (t) => {
  const after = await start(t, 'host=a.test allow=192.0.2.1');
  const job = jobWith(['host=a.test path=/new,/new/x strip_path=true allow=192.0.2.0/24'], '1', 'other');
  assert.equal(await after(job, 'a.test/new'), 'old,192.0.2.1');
  assert.equal(await after(undefined, 'a.test/new/x'), 'old,192.0.2.1');
});

test("a canary's TLS mode and limits apply from its promotion on", async (t) => {
  const { cluster } = await start(t, 'host=a.test path=/api');
  const options = async () =>
    (await cluster.call(Ingress_Status, {})).Status.Routes?.map(
      ({ Policy }) => `${Policy.TLS} ${Policy.RateLimit} ${Policy.MaxBodyBytes > 0}`,
    );
  await cluster.run(jobWith(['host=a.test path=/api,/new tls=local rate_limit=5 max_body=1KB'], '2'));
  const DeploymentID = await markHealthy(cluster, 'app');
  assert.deepEqual(await options(), ['auto 0 false', 'auto 5 true']);
  await cluster.call(Deployment_Promote, { DeploymentID, All: true });
  assert.deepEqual(await options(), ['local 5 true', 'local 5 true']);
});
