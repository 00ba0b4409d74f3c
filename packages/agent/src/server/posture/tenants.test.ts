// SPDX-License-Identifier: MPL-2.0
// Posture findings and warnings that come from the state: raw_exec, and what an unauthenticated catalog bootstrap leaves.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CatalogACL_Bootstrap, Deployment, DriverInfo, make, TaskLifecycleConfig } from '@serai/api';
import { postureReport } from '#posture';
import { ingressSettingsRow, replaceIngressHosts, updateIngressSettings } from '#state';
import { aclCluster, mockAlloc, mockJob, mockNode, mockTask, mockTaskGroup } from '#testing';
import { rawExecExposures } from '../acl/raw-exec.ts';
import { bootstrapToken } from '../consul/acl/token-writes.ts';
import { auditCluster } from './audit.ts';
import { auditInputFromState, catalogFacts } from './cluster-facts.ts';

test('raw_exec is reported for exactly the namespaces in which a tenant can reach it', async (t) => {
  const { cluster, root, value, token } = await aclCluster(t);
  const { context } = cluster.server;
  const Drivers = { raw_exec: make(DriverInfo, { Detected: true, Healthy: true }) };
  await context.writes.write('setup', (tx) => {
    tx.put('schedulerConfig', { ...tx.schedulerConfig(), ConfineTenants: false });
    tx.put('nodes', mockNode({ Name: 'n1', NodePool: 'default', Drivers }));
  });
  const namespaces = {
    open: {},
    disabled: { Capabilities: { DisabledTaskDrivers: ['raw_exec'] } },
    listed: { Capabilities: { EnabledTaskDrivers: ['exec'] } },
    elsewhere: { NodePoolConfiguration: { Default: 'other', Allowed: ['other'] } },
    'pool-all': { NodePoolConfiguration: { Default: 'other', Allowed: ['other', 'all'] } },
    'pool-denied': { NodePoolConfiguration: { Default: 'other', Denied: ['default'] } },
    denied: {},
  };
  await value(root, 'PUT /v1/node/pool/other', { Name: 'other' });
  for (const [Name, fields] of Object.entries(namespaces))
    await value(root, `PUT /v1/namespace/${Name}`, { Name, ...fields });
  const apply = async (Name: string, Rules: string): Promise<string> =>
    (
      await value<{ Warnings?: string[] } | undefined>(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules })
    )?.Warnings?.join() ?? '';
  const exposed = (): string[] =>
    rawExecExposures(cluster.state, context.clock.nowMs())
      .map(({ namespace }) => namespace)
      .sort();

  assert.equal(await apply('reader', 'namespace "*" { policy = "read" }'), '');
  assert.equal(await apply('safe', 'namespace "disabled" { policy = "write" }'), '');
  assert.equal((await token('reader', 'safe')).Warnings, undefined);
  const wide = 'namespace "*" { policy = "write" }\nnamespace "denied" { policy = "deny" }';
  assert.match(await apply('wide', wide), /^Policy "wide" allows raw_exec tasks .* node n1\./);
  assert.deepEqual(exposed(), [], 'nobody holds the policy yet');
  assert.match((await token('wide')).Warnings?.join() ?? '', /^This token allows raw_exec/);
  assert.deepEqual(exposed(), ['default', 'open', 'pool-all']);

  const TaskGroups = [mockTaskGroup({ Tasks: [mockTask({ Driver: 'raw_exec' })] })];
  const earlier = mockJob({ Namespace: 'disabled', ID: 'earlier', Status: 'dead', TaskGroups });
  await context.writes.write('setup', (tx) => tx.put('jobs', earlier));
  const remaining = rawExecExposures(cluster.state, context.clock.nowMs()).at(-1);
  assert.deepEqual([remaining?.namespace, remaining?.remainingJobs], ['disabled', ['earlier']]);
  await context.writes.write('setup', (tx) => tx.put('jobs', { ...earlier, Stop: true }));
  assert.deepEqual(exposed(), ['default', 'open', 'pool-all']);
});

test('an unauthenticated catalog bootstrap is reported until the operator repeats it', async (t) => {
  const { cluster, root } = await aclCluster(t);
  const { context } = cluster.server;
  const facts = () => catalogFacts(cluster.state, context.catalogTokenResolver, context.clock.nowMs());
  const bootstrap = (AuthToken: string) =>
    cluster.rpc.call(
      CatalogACL_Bootstrap,
      make(CatalogACL_Bootstrap.request, { Region: 'global', AuthToken }),
    );
  assert.equal(facts().openBootstrap, undefined);
  const { token } = await bootstrapToken(context, '', { resetIndex: 0, authorized: false });
  assert.equal(facts().openBootstrap?.accessorId, token.AccessorID);
  await assert.rejects(bootstrap(token.SecretID), /requires a management token of the region/);
  await bootstrap(root);
  assert.equal(facts().openBootstrap, undefined);
  assert.ok(facts().privilegedTokens.some(({ accessorId }) => accessorId === token.AccessorID));
  await assert.rejects(bootstrap(root), /no longer allowed/);
});

test('nobody can bootstrap the catalog before the region has its first token', async (t) => {
  const { cluster } = await aclCluster(t, { bootstrap: false });
  const args = make(CatalogACL_Bootstrap.request, { Region: 'global' });
  await assert.rejects(cluster.rpc.call(CatalogACL_Bootstrap, args), /requires a management token/);
});

test('a job that its namespace no longer allows is reported until it is stopped', async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  const { writes } = cluster.server.context;
  const job = mockJob({ ID: 'earlier', Status: 'running' });
  const denied = () => auditInputFromState(cluster.state).deniedJobs?.map((found) => found.job);
  await writes.write('setup', (tx) => tx.put('jobs', job));
  assert.deepEqual(denied(), []);
  const Capabilities = { EnabledTaskDrivers: ['qemu'] };
  await value(root, 'PUT /v1/namespace/default', { Name: 'default', Capabilities });
  assert.deepEqual(denied(), ['earlier']);
  await writes.write('setup', (tx) => tx.put('jobs', { ...job, Status: 'dead' }));
  assert.deepEqual(denied(), ['earlier']);
  await assert.rejects(
    value(root, 'PUT /v1/job/earlier/evaluate', { JobID: 'earlier', EvalOptions: { ForceReschedule: true } }),
    /the job has ended and is no longer allowed: used task driver/,
  );
  await writes.write('setup', (tx) => tx.put('jobs', { ...job, Stop: true }));
  assert.deepEqual(denied(), []);
});

test("a policy that can influence an operator's raw_exec job gets a warning", async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  const TaskGroups = [mockTaskGroup({ Tasks: [mockTask({ Driver: 'raw_exec' })] })];
  await cluster.addNode({ Attributes: { 'driver.raw_exec': '1' } });
  await cluster.server.context.writes.write('setup', (tx) =>
    tx.put('jobs', mockJob({ ID: 'cron', TaskGroups })),
  );
  await value(root, 'PUT /v1/namespace/default', {
    Name: 'default',
    Capabilities: { DisabledTaskDrivers: ['raw_exec'] },
  });
  const Rules = 'namespace "default" { policy = "write" }';
  assert.match(
    JSON.stringify(await value(root, 'PUT /v1/acl/policy/ci', { Name: 'ci', Rules })),
    /unconfined raw_exec job cron/,
  );
});

test('a denied version is reported while a deployment has not replaced it', async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  const { writes } = cluster.server.context;
  const withDriver = (Driver: string, Version: number) =>
    mockJob({ ID: 'web', Version, TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Driver })] })] });
  const alloc = mockAlloc({ JobID: 'web', Job: withDriver('raw_exec', 0), DesiredStatus: 'run' });
  const deployment = { ID: 'd', Namespace: 'default', JobID: 'web', JobVersion: 1, Status: 'paused' };
  await writes.write('setup', (tx) => {
    tx.put('jobs', withDriver('exec', 1));
    tx.put('allocs', alloc);
    tx.put('deployments', make(Deployment, deployment));
  });
  const Capabilities = { DisabledTaskDrivers: ['raw_exec'] };
  await value(root, 'PUT /v1/namespace/default', { Name: 'default', Capabilities });
  const reasons = () => auditInputFromState(cluster.state).deniedJobs?.map(({ reason }) => reason);
  assert.match(String(reasons()), /^version 0, which is still in use: used task driver "raw_exec"/);
  await writes.write('setup', (tx) => tx.put('allocs', { ...alloc, DesiredStatus: 'stop' }));
  assert.deepEqual(reasons(), []);
});

test('a stopped allocation that its namespace does not allow is reported until its tasks have ended', async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  const { writes } = cluster.server.context;
  // No job is stored, as after a purge.
  const stopped = (ID: string, task: Parameters<typeof mockTask>[0], Namespace = 'default') => {
    const group = mockTaskGroup({ Tasks: [mockTask({ Driver: 'raw_exec', ...task })] });
    const Job = mockJob({ ID, Namespace, TaskGroups: [group] });
    const status = { DesiredStatus: 'stop', ClientStatus: 'running' } as const;
    return mockAlloc({ ID, Namespace, JobID: ID, Job, TaskGroup: group.Name, ...status });
  };
  const allocs = [
    stopped('delay', { ShutdownDelay: 3_600e9 }),
    stopped('gone', { Driver: 'exec', ShutdownDelay: 3_600e9 }, 'deleted'),
    stopped('poststop', { Lifecycle: make(TaskLifecycleConfig, { Hook: 'poststop' }) }),
    stopped('prompt', {}),
  ];
  const denied = () => {
    const facts = {
      ...auditInputFromState(cluster.state),
      region: 'global',
      nowMs: 0,
      agents: [],
      silent: [],
    };
    return (postureReport(facts).Findings ?? []).filter(({ Check }) => Check === 'job-denied');
  };
  const found = () =>
    denied()
      .map(({ Severity, Where }) => `${Severity} ${Where.split(' ')[1]}`)
      .sort();
  for (const alloc of allocs) await writes.write('setup', (tx) => tx.put('allocs', alloc));
  assert.deepEqual(found(), ['medium gone']);
  const Capabilities = { DisabledTaskDrivers: ['raw_exec'] };
  await value(root, 'PUT /v1/namespace/default', { Name: 'default', Capabilities });
  assert.deepEqual(found(), ['high delay', 'high poststop', 'medium gone']);
  assert.match(denied()[0]?.Fix ?? '', /^serai alloc stop -no-shutdown-delay .* alloc signal -s SIGKILL /);
  for (const alloc of allocs)
    await writes.write('setup', (tx) => tx.put('allocs', { ...alloc, ClientStatus: 'complete' }));
  assert.deepEqual(found(), []);
});

test("a tenant's ingress host is reported unless its domain is reserved", async (t) => {
  const { cluster } = await aclCluster(t);
  const { context } = cluster.server;
  const hosts = [
    { Name: 'www.example.com', Namespace: 'default', JobID: 'web' },
    { Name: 'www.shop.example.com', Namespace: 'shop', JobID: 'web' },
    { Name: 'blog.example.com', Namespace: 'blog', JobID: 'web' },
  ];
  const { result } = await context.writes.write('setup', (tx) => {
    const Reservations = { 'shop.example.com': 'shop' };
    updateIngressSettings(tx, { Settings: { ...ingressSettingsRow(tx).Settings, Reservations } });
    replaceIngressHosts(tx, new Map(hosts.map((host) => [host.Name, host])));
    // The leader would soon drop hosts that no job declares.
    return auditCluster(context, tx, { agents: [], silent: [] }).Findings ?? [];
  });
  assert.deepEqual(
    result.filter(({ Check }) => Check === 'ingress-reservation').map(({ Where }) => Where),
    ['namespace blog'],
  );
});

test('only a management token turns the confinement of tenants off', async (t) => {
  const { cluster, root, ask, value, token } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/ops', { Name: 'ops', Rules: 'operator { policy = "write" }' });
  const ops = (await token('ops')).SecretID;
  const set = async (as: string, config: object): Promise<unknown> => {
    const body = { SchedulerAlgorithm: 'spread', ...config };
    const { status } = await ask(as, 'PUT /v1/operator/scheduler/configuration', body);
    return [status, cluster.state.schedulerConfig().ConfineTenants];
  };
  assert.deepEqual(await set(ops, {}), [200, true]);
  assert.deepEqual(await set(ops, { ConfineTenants: false }), [403, true]);
  assert.deepEqual(await set(ops, { ConfineNetwork: false }), [403, true]);
  assert.deepEqual(await set(root, { ConfineTenants: false }), [200, false]);
  assert.equal(cluster.state.schedulerConfig().ConfineNetwork, true);
  await set(root, { ConfineNetwork: false });
  assert.equal(cluster.state.schedulerConfig().ConfineNetwork, false);
});
