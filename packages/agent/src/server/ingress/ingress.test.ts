// SPDX-License-Identifier: MPL-2.0
// Tests the ingress's admission rule, routes and certificates on a full server with fake nodes.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import {
  ConsulConnect,
  ConsulSidecarService,
  Deployment_Promote,
  Deployment_SetAllocHealth,
  Ingress_AwaitDrained,
  Ingress_Configure,
  Ingress_GetView,
  Ingress_PutCertificate,
  Ingress_Report,
  Ingress_Status,
  type IngressSettingsChange,
  type Job,
  Job_Deregister,
  Job_Plan,
  Mesh_GetNodeView,
  Mesh_InitializeCA,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  NetworkResource,
  Node_UpdateStatus,
  Overview_Attention,
  Port,
  type Service,
  ServiceRegistration_Upsert,
  UpdateStrategy,
} from '@serai/api';
import { must, systemRandom } from '#base';
import { createIngressAuthority, ingressAddressProblem, issueLocalCertificate } from '#ingress';
import { ingressSettingsKey } from '#state';
import {
  mockJob,
  mockNode,
  mockRegistration,
  mockService,
  mockTask,
  mockTaskGroup,
  TestCluster,
  until,
} from '#testing';

const defaultUpdateStrategy = {
  MaxParallel: 1,
  HealthCheck: 'checks',
  Stagger: 30e9,
  MinHealthyTime: 1e9,
  HealthyDeadline: 300e9,
  ProgressDeadline: 600e9,
} as const;
const dayMs = 86_400_000;
const tagsOf = (text: string): string[] => text.split(' ').map((tag) => `ingress.${tag}`);

const meshed = (Tags: string[] = []): Partial<Service> => ({
  Provider: 'consul',
  PortLabel: '8080',
  Connect: make(ConsulConnect, { SidecarService: make(ConsulSidecarService, { Tags }) }),
});

function jobWith(
  tags: string,
  { service = {}, ...job }: Partial<Job> & { service?: Partial<Service> } = {},
): Job {
  const ports = {
    DynamicPorts: [make(Port, { Label: 'web' })],
    ReservedPorts: [make(Port, { Label: 'fixed', Value: 8500 })],
  };
  const group = {
    Count: 1,
    Networks: [make(NetworkResource, ports)],
    Services: [mockService({ PortLabel: 'web', Tags: tagsOf(tags), ...service })],
  };
  return mockJob({ ID: 'app', TaskGroups: [mockTaskGroup(group)], ...job });
}

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'blue' })] });
  const { id } = await cluster.addNode({ Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' } });
  const eventually = (condition: () => boolean | Promise<boolean>): Promise<void> =>
    until(async () => (await cluster.clock.advance(60).then(condition)) === true, String(condition));
  const view = (NodeID = id) => cluster.call(Ingress_GetView, { NodeID });
  const served = async (): Promise<string> =>
    ((await view()).View.Routes ?? []).map((route) => `${route.Namespace} ${route.Host}`).join();
  return {
    cluster,
    id,
    view,
    eventually,
    submit: (job: Job) => cluster.register(job, { Namespace: job.Namespace }),
    serves: (routes: string) => eventually(async () => (await served()) === routes),
    configure: (Change: IngressSettingsChange) => cluster.call(Ingress_Configure, { Change }),
    status: async () => (await cluster.call(Ingress_Status, { Namespace: '*' })).Status,
  };
}

test('invalid ingress tags and ports are rejected with their fix', async (t) => {
  const { submit, configure } = await start(t);
  const cases: readonly (readonly [string, RegExp, Partial<Service>?])[] = [
    ['hots=a.test', /no such option. Did you mean "host"/],
    ['host=https://a.test', /must be a DNS name/],
    ['host=169.254.169.254', /must be a DNS name/],
    ['host=${node.unique.name}.test', /runtime variables are not supported/],
    ['path=/api', /add ingress.host/],
    ['host=a.test path=/a/../b', /must be a path prefix/],
    ['host=a.test path=/a/*', /must be a path prefix/],
    ['host=a.test path=/a* strip_path=true', /removes whole segments/],
    ['host=a.test timeout=2h', /from 1s to 60m/],
    ['host=a.test tls=off tls=auto', /set twice/],
    ['host=a.test basic_auth=ann:secret', /serai ingress password/],
    ['host=a.test tcp=5432', /does not apply to ingress.tcp/],
    ['tcp=22', /serai ingress reserve -namespace=default tcp:22/],
    ['host=*.a.test', /not reserved/],
    ['host=a.test', /remove "address"/, { Address: '127.0.0.1' }],
    ['host=a.test', /label of a port/, { PortLabel: '4646', AddressMode: 'host' }],
    ['host=a.test', /is static/, { PortLabel: 'fixed' }],
    ['', /in lowercase/, { Tags: ['ingress.host=a.test', 'Ingress.allow=192.0.2.0/24'] }],
    ['', /without spaces/, { Tags: ['ingress.host=a.test', ' ingress.allow=192.0.2.0/24'] }],
    ['', /in lowercase/, { Tags: ['Ingress.host=a.test'] }],
    ['', /no effect in sidecar_service/, { ...meshed(tagsOf('host=a.test')), Tags: [] }],
    ['host=a.test', /no effect in sidecar_service/, meshed(tagsOf('allow=10.0.0.1'))],
    ['host=a.test', /mesh service without a port/, { ...meshed(), PortLabel: '' }],
    ['host=a.test', /no such option/, { CanaryTags: ['ingress.affinity=true'] }],
  ];
  for (const [tags, message, service = {}] of cases)
    await assert.rejects(submit(jobWith(tags, { service })), message);
  const many = (name: string): string => Array.from({ length: 50 }, (_, i) => `${name}${i}`).join();
  await assert.rejects(
    submit(jobWith(`host=${many('h')} path=${many('/p')}`)),
    /more than 2000 ingress routes/,
  );
  await configure({ AllowStaticPorts: true });
  await submit(jobWith('host=a.test', { service: { PortLabel: 'fixed' } }));
  await assert.rejects(
    submit(jobWith('host=a.test', { ID: 'other' })),
    /job "app" publishes a.test\/ already: stop that job, or use another host or path(?!\.)/,
  );
});

test('a route conflict between Compose projects names the way to keep a renamed one', async (t) => {
  const { submit } = await start(t);
  const project = (ID: string): Job => jobWith('host=a.test', { ID, Meta: { compose_project: ID } });
  await submit(project('old'));
  await assert.rejects(submit(project('new')), /publishes a.test\/ already.*"name: old"/);
});

test('a host belongs to one namespace until its job is purged or an operator reserves it', async (t) => {
  const { cluster, submit, serves, configure, status, eventually } = await start(t);
  const blue = jobWith('host=a.test', { Namespace: 'blue' });
  await submit(jobWith('host=A.test'));
  await serves('default a.test');
  await cluster.stopJob('app');
  await serves('');
  await assert.rejects(submit(blue), /belongs to another namespace/);
  await cluster.stopJob('app', { purge: true });
  // The controller may still be issuing a certificate, which takes real time.
  await eventually(() => cluster.state.count('ingressHosts') === 0);
  await submit(blue);
  await serves('blue a.test');
  await assert.rejects(
    configure({ Reservations: { test: 'default' }, Guarded: true }),
    /routes offline:.*reserved/s,
  );
  assert.equal((await status()).Routes?.[0]?.Problem, '');
  await configure({ Reservations: { 'unused.example': 'default' }, Guarded: true });
  await configure({ Reservations: { test: 'default' } });
  assert.match((await status()).Routes?.[0]?.Problem ?? '', /reserved for another namespace/);
  await submit(jobWith('host=a.test'));
  await serves('default a.test');
  await configure({ RequireReservation: true });
  await assert.rejects(submit(jobWith('host=b.internal')), /not reserved/);
  await assert.rejects(configure({ Reservations: { 'b.test': 'none' } }), /does not exist/);
});

test("a wildcard doesn't get the traffic of a name that is reserved for another namespace", async (t) => {
  const { submit, serves, configure } = await start(t);
  await configure({ Reservations: { 'shop.test': 'default', 'pay.shop.test': 'blue' } });
  await submit(jobWith('host=*.shop.test'));
  await serves('default *.shop.test,blue pay.shop.test');
});

test("an instance's allow list holds after a newer job version has dropped it", async (t) => {
  const { cluster, serves, view } = await start(t);
  await cluster.run(jobWith('host=a.test'));
  await serves('default a.test');
  const Tags = tagsOf('host=a.test allow=192.0.2.0/24');
  const Services = [mockRegistration(must(cluster.live('app')[0], 'alloc'), { Tags })];
  await cluster.call(ServiceRegistration_Upsert, { Services });
  assert.deepEqual((await view()).View.Routes?.[0]?.Policy.Allow, ['192.0.2.0/24']);
});

test('a guard that one update added stays on the old route when the next update renames it', async (t) => {
  const { cluster, serves, view } = await start(t);
  const Update = make(UpdateStrategy, { ...defaultUpdateStrategy, Canary: 1 });
  const version = (tags: string, Version: string): Job => {
    const job = jobWith(tags);
    const group = must(job.TaskGroups?.[0], 'group');
    const Tasks = [{ ...must(group.Tasks?.[0], 'task'), Env: { Version } }];
    return { ...job, TaskGroups: [{ ...group, Update, Tasks }] };
  };
  await cluster.run(version('host=a.test path=/admin', '0'));
  await serves('default a.test');
  const old = must(cluster.live('app')[0], 'alloc');
  const Services = [mockRegistration(old, { Tags: tagsOf('host=a.test path=/admin') })];
  await cluster.call(ServiceRegistration_Upsert, { Services });
  await cluster.run(version('host=a.test path=/admin allow=192.0.2.1', '1'));
  await cluster.run(version('host=a.test path=/manage allow=192.0.2.1', '2'));
  assert.deepEqual(
    (await view()).View.Routes?.map(({ Path, Policy }) => `${Path} ${Policy.Allow}`),
    ['/manage 192.0.2.1', '/admin 192.0.2.1'],
  );
});

test('a draining instance stays registered, but gets no requests', async (t) => {
  const { cluster, serves, view } = await start(t);
  await cluster.run(jobWith('host=a.test'));
  await serves('default a.test');
  const alloc = must(cluster.live('app')[0], 'alloc');
  const port = must(
    alloc.AllocatedResources?.Shared.Ports?.find(({ Label }) => Label === 'web'),
    'port',
  );
  for (const Draining of [false, true, false]) {
    const own = { Address: port.HostIP, Port: port.Value, Tags: tagsOf('host=a.test'), Draining };
    await cluster.call(ServiceRegistration_Upsert, { Services: [mockRegistration(alloc, own)] });
    assert.equal((await view()).View.Routes?.[0]?.Backends?.length ?? 0, Draining ? 0 : 1);
  }
});

test('restarts roll also in a cluster that never had the setting for it', async (t) => {
  const { cluster, id } = await start(t);
  await cluster.server.context.writes.write('earlier release', (tx) =>
    tx.delete('ingressSettings', ingressSettingsKey),
  );
  const reply = await cluster.call(Node_UpdateStatus, { NodeID: id, Status: 'ready' });
  assert.equal(reply.RollingRestarts, true);
});

test('a renamed site is served under its old name until the old instances are gone', async (t) => {
  const { cluster, serves, view } = await start(t);
  await cluster.run(jobWith('host=new.test redirect_from=old.test'));
  await serves('default new.test,default old.test');
  const alloc = must(cluster.live('app')[0], 'alloc');
  const port = must(
    alloc.AllocatedResources?.Shared.Ports?.find(({ Label }) => Label === 'web'),
    'port',
  );
  const routesWith = async (tags: string): Promise<unknown> => {
    const Services = [
      mockRegistration(alloc, { Address: port.HostIP, Port: port.Value, Tags: tagsOf(tags) }),
    ];
    await cluster.call(ServiceRegistration_Upsert, { Services });
    return (await view()).View.Routes?.map(
      ({ Host, RedirectTo, Backends }) => `${Host}: ${RedirectTo || (Backends?.length ?? 0)}`,
    );
  };
  assert.deepEqual(await routesWith('host=old.test'), ['new.test: 0', 'old.test: 1']);
  assert.deepEqual(await routesWith('host=new.test redirect_from=old.test'), [
    'new.test: 1',
    'old.test: new.test',
  ]);
});

test("a stopped job's guarded path stays guarded until its last service has deregistered", async (t) => {
  const { cluster, serves, view } = await start(t);
  const job = jobWith('host=a.test');
  const group = must(job.TaskGroups?.[0], 'group');
  const admin = mockService({
    Name: 'admin',
    PortLabel: 'web',
    Tags: tagsOf('host=a.test path=/admin allow=192.0.2.1'),
  });
  await cluster.run({ ...job, TaskGroups: [{ ...group, Services: [...(group.Services ?? []), admin] }] });
  await serves('default a.test,default a.test');
  const Services = [mockRegistration(must(cluster.live('app')[0], 'alloc'), { Tags: tagsOf('host=a.test') })];
  await cluster.call(ServiceRegistration_Upsert, { Services });
  await cluster.call(Job_Deregister, { JobID: 'app' });
  assert.deepEqual(
    (await view()).View.Routes?.map(({ Path, Policy }) => `${Path} ${Policy.Allow}`),
    ['/ ', '/admin 192.0.2.1'],
  );
});

test('the ingress may call a published mesh service until its last instance under the old name stops', async (t) => {
  const { cluster } = await start(t);
  const { NodeResources, Attributes } = mockNode();
  const bridge = make(NetworkResource, { Mode: 'bridge' });
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...Attributes, 'mesh.builtin': 'true', 'consul.version': '1.16.0' },
    NodeResources: NodeResources && {
      ...NodeResources,
      Networks: [...(NodeResources.Networks ?? []), bridge],
    },
  });
  const version = (Name: string): Job => {
    const Services = [mockService({ ...meshed(), Name, Tags: tagsOf('host=a.test') })];
    const Update = make(UpdateStrategy, { ...defaultUpdateStrategy, Canary: 1 });
    return mockJob({
      ID: 'app',
      TaskGroups: [mockTaskGroup({ Count: 1, Networks: [bridge], Services, Update })],
    });
  };
  await cluster.call(Mesh_InitializeCA, {});
  await cluster.run(version('old'));
  const AllocIDs = [must(cluster.live('app')[0], 'alloc').ID];
  const callers = async (): Promise<string> =>
    JSON.stringify((await cluster.call(Mesh_GetNodeView, { NodeID, AllocIDs })).View.Sources);
  assert.match(await callers(), /_serai\/ingress/);
  await cluster.run(version('new'));
  assert.equal(cluster.live('app').length, 2);
  assert.match(await callers(), /_serai\/ingress/);
});

for (const CanaryTags of [tagsOf('host=canary.test'), ['canary-${NOMAD_ALLOC_INDEX}']])
  test(`a canary tagged ${CanaryTags} is a backend from its promotion on, before its node registers again`, async (t) => {
    const { cluster, id: NodeID, view, eventually } = await start(t);
    const version = (v: string): Job => {
      const job = jobWith('host=a.test', { service: { CanaryTags } });
      const Update = make(UpdateStrategy, { ...defaultUpdateStrategy, Canary: 1 });
      return {
        ...job,
        TaskGroups: (job.TaskGroups ?? []).map((group) => ({
          ...group,
          Update,
          Tasks: [mockTask({ Env: { v } })],
        })),
      };
    };
    await cluster.run(version('1'));
    // The job's static port needs a second node.
    await cluster.addNode();
    await cluster.run(version('2'));
    const canary = must(
      cluster.live('app').find(({ DeploymentStatus }) => DeploymentStatus?.Canary),
      'canary',
    );
    const { HostIP: Address, Value: Port } = must(
      canary.AllocatedResources?.Shared.Ports?.find(({ Label }) => Label === 'web'),
      'port',
    );
    const Tags = CanaryTags.map((tag) => tag.replace('${NOMAD_ALLOC_INDEX}', '0'));
    const ID = `_nomad-task-${canary.ID}-group-web-api-web`;
    const Services = [mockRegistration(canary, { ID, ServiceName: 'api', Address, Port, Tags })];
    await cluster.call(ServiceRegistration_Upsert, { Services });
    const backends = ({ View }: Awaited<ReturnType<typeof view>>) =>
      View.Routes?.find(({ Host }) => Host === 'a.test')?.Backends?.map(({ AllocID }) => AllocID);
    await eventually(async () => backends(await view()) !== undefined);
    const { DeploymentID } = canary;
    await cluster.call(Deployment_SetAllocHealth, { DeploymentID, HealthyAllocationIDs: [canary.ID] });
    await cluster.call(Ingress_Report, { NodeID, RoutesIndex: cluster.state.index + 1_000 });
    await cluster.advance(5_000, 500);
    assert.deepEqual(backends(await view()), []);
    await cluster.call(Deployment_Promote, { DeploymentID, All: true });
    assert.deepEqual(backends(await view()), [canary.ID]);
    assert.deepEqual(
      [...cluster.state.list('ingressPorts')].map((held) => held.Port),
      [Port],
    );
  });

test('the plan warns that surge does not cover a renamed group', async (t) => {
  const { cluster } = await start(t);
  const version = (Surge: number, ...names: string[]): Job => {
    const Update = make(UpdateStrategy, { ...defaultUpdateStrategy, Surge });
    return mockJob({ ID: 'app', TaskGroups: names.map((Name) => mockTaskGroup({ Name, Update })) });
  };
  const warns = async (Job: Job): Promise<boolean> =>
    /group "old" is removed.*renamed group/.test((await cluster.call(Job_Plan, { Job })).Warnings);
  await cluster.run(version(0, 'old'));
  assert.deepEqual([await warns(version(0, 'new')), await warns(version(1, 'new'))], [false, true]);
  await cluster.run(version(1, 'old', 'other'));
  assert.equal(await warns(version(0, 'new', 'other')), true);
  assert.equal(await warns(version(1, 'old', 'new', 'other')), false);
  assert.equal(await warns(version(1, 'other')), false);
  const renamed = version(1, 'new', 'other');
  const TaskGroups = (renamed.TaskGroups ?? []).map((group) =>
    group.Name === 'new' ? { ...group, DependsOn: [{ Name: 'other' }] } : group,
  );
  assert.equal(await warns({ ...renamed, TaskGroups }), false, 'a release keeps the old group');
});

test('only healthy instances on their own allocated ports become backends', async (t) => {
  const { cluster, serves, view, id } = await start(t);
  await cluster.run(jobWith('host=a.test'));
  await serves('default a.test');
  const alloc = must(cluster.live('app')[0], 'alloc');
  const { HostIP: Address, Value: Port } = must(
    alloc.AllocatedResources?.Shared.Ports?.find(({ Label }) => Label === 'web'),
    'port',
  );
  const backendsWith = async (change: object): Promise<number[]> => {
    const Services = [
      mockRegistration(alloc, { Address, Port, Tags: tagsOf('host=a.test,undeclared.test'), ...change }),
    ];
    await cluster.call(ServiceRegistration_Upsert, { Services });
    return ((await view()).View.Routes ?? []).map(({ Backends }) => Backends?.length ?? 0);
  };
  const check = (Status: string, more = {}) => ({
    Checks: [{ ID: 'c', Name: 'up', Type: 'tcp', Status, Output: '', ...more }],
  });
  for (const change of [
    { Address: '127.0.0.1' },
    { Address: 'db.internal' },
    { Port: Port + 1 },
    { Port: 8500 },
    check('critical', { Pending: true }),
    check('critical'),
  ])
    assert.deepEqual(await backendsWith(change), [0], JSON.stringify(change));
  assert.deepEqual(await backendsWith(check('passing')), [1]);
  assert.deepEqual(
    await backendsWith(check('critical', { Pending: true })),
    [1],
    'after a restart of its agent',
  );
  assert.match(
    ingressAddressProblem({ Address: '169.254.169.254', Port }, alloc, { AllowStaticPorts: true }) ?? '',
    /not a routable/,
  );

  await cluster.call(Ingress_Report, { NodeID: id, InUse: [`${alloc.ID}:${Port}`] });
  let isDrained: boolean | undefined;
  const waiting = cluster
    .call(Ingress_AwaitDrained, { NodeID: id, AllocID: alloc.ID, Ports: [Port], MaxQueryTime: 15e9 })
    .then(({ Drained }) => {
      isDrained = Drained;
    });
  await cluster.advance(3_000);
  assert.equal(isDrained, undefined);
  await cluster.call(Ingress_Report, { NodeID: id, InUse: [] });
  await waiting;
  assert.equal(isDrained, true);
});

test('keys go only to allowed ingress nodes, and survive a root key rotation and a restart', async (t) => {
  const { id, cluster, submit, view, eventually, configure } = await start(t);
  await submit(jobWith('host=a.test'));
  await eventually(async () => (await view()).KeyPairs?.Items?.length === 2);
  const before = (await view()).KeyPairs;
  await cluster.server.context.keyring.rotate({ full: true });
  await cluster.restart();
  assert.deepEqual((await view()).KeyPairs, before);
  await cluster.stopJob('app');
  await cluster.advance(1_000, 100);
  assert.deepEqual((await view()).KeyPairs, before, 'a stopped job keeps its certificate');
  await cluster.stopJob('app', { purge: true });
  assert.equal((await view()).KeyPairs?.Items?.length, 1);
  const plain = await cluster.addNode();
  await assert.rejects(view(plain.id), /has not registered as an ingress node/);
  await configure({ Nodes: plain.id });
  await assert.rejects(view(), {
    message: /not admitted as an ingress.* -admit=\w{8}$/,
    reasonCode: 'ingress-node-excluded',
  });
  await configure({ AdmitNode: id.slice(0, 8) });
  await view();
});

test('a supplied certificate is checked, reported before it expires, and replaced when it has', async (t) => {
  const { cluster, submit, view, eventually } = await start(t);
  const { clock } = cluster;
  const issuedAt = (ms: number) => ({
    clock: Object.create(clock, { nowMs: { value: () => ms } }),
    random: systemRandom,
  });
  const authority = await createIngressAuthority('other', issuedAt(clock.nowMs() - 100 * dayMs));
  const pems = await issueLocalCertificate(
    '*.shop.test',
    authority,
    issuedAt(clock.nowMs() - 90 * dayMs + 60_000),
  );
  const put = (change = {}) => cluster.call(Ingress_PutCertificate, { Name: 'own', ...pems, ...change });
  await assert.rejects(put({ KeyPEM: authority.KeyPEM }), /the key belongs to another certificate/);
  await assert.rejects(put(authority), /no DNS name/);
  await put();
  await submit(jobWith('host=a.shop.test'));
  const issuer = async (): Promise<string> => {
    const pair = (await view()).KeyPairs?.Items?.find(({ Names }) => Names?.includes('a.shop.test'));
    return pair ? new X509Certificate(pair.CertificatePEM).issuer : '';
  };
  await eventually(async () => /other ingress CA/.test(await issuer()));
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  assert.equal(
    Attention?.Items?.find(({ Kind }) => Kind === 'ingress-certificate-expires')?.Severity,
    'high',
  );
  await cluster.advance(61_000);
  await eventually(async () => /global ingress CA/.test(await issuer()));
  await assert.rejects(put(), /it is valid from/);
});

test('a wildcard without a DNS hook is reported from its publication on, with advice on the hook', async (t) => {
  const { cluster, submit, configure, eventually } = await start(t);
  await configure({ ACMEDirectory: 'https://127.0.0.1:1/dir', Reservations: { 'example.com': 'default' } });
  const publishedMs = cluster.clock.nowMs();
  await submit(jobWith('host=*.example.com'));
  const issue = async () =>
    (await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items?.find(
      ({ Kind }) => Kind === 'ingress-certificate',
    );
  await eventually(async () => (await issue()) !== undefined);
  const { Since, Next } = must(await issue(), 'issue');
  assert.ok(Date.parse(String(Since)) >= publishedMs - 1_000, String(Since));
  assert.match(Next, /DNS hook/);
});

test("the web UI can't take a host that a running job publishes", async (t) => {
  const { cluster, submit, serves, configure } = await start(t);
  await submit(jobWith('host=a.test'));
  await serves('default a.test');
  await assert.rejects(configure({ UIHost: 'a.test' }), /job "app" in namespace "default" publishes it/);
  await cluster.call(Job_Deregister, { JobID: 'app' });
  await configure({ UIHost: 'a.test' });
});

test('a plan warns if a guard in canary_tags would restrict the production route', async (t) => {
  const { cluster } = await start(t);
  const warnings = async (host: string): Promise<string> => {
    const Job = jobWith('host=a.test', {
      service: { CanaryTags: tagsOf(`host=${host} allow=192.0.2.0/24`) },
    });
    return (await cluster.call(Job_Plan, { Job })).Warnings;
  };
  assert.match(await warnings('a.test'), /canary_tags restricts all of a.test/);
  assert.doesNotMatch(await warnings('canary.test'), /canary_tags/);
});

test('a plan warns if a route would check two lists of passwords', async (t) => {
  const { cluster, submit } = await start(t);
  const own = `basic_auth=ci:${'0'.repeat(64)}`;
  const variable = 'basic_auth_variable=ingress/admins';
  const warnings = async (tags: string): Promise<string> =>
    (await cluster.call(Job_Plan, { Job: jobWith(`host=a.test ${tags}`) })).Warnings;
  assert.match(await warnings(`${own} ${variable}`), /a.test\/ admits only users who are in both/);
  assert.doesNotMatch(await warnings(variable), /in both/);
  await submit(jobWith(`host=a.test ${own}`));
  assert.match(await warnings(variable), /in both.*until the old instances have stopped/);
  assert.doesNotMatch(await warnings(own), /in both/);
});

test("a job is rejected if a canary's own host lacks the service's guards", async (t) => {
  const { cluster } = await start(t);
  const warnings = async (regular: string, canary: string): Promise<string> => {
    const Job = jobWith(`host=a.test ${regular}`, { service: { CanaryTags: tagsOf(canary) } });
    return (await cluster.call(Job_Plan, { Job })).Warnings;
  };
  const guard = 'allow=192.0.2.0/24';
  await assert.rejects(warnings(guard, 'host=canary.test'), /canary.test\/ is open to everyone/);
  assert.doesNotMatch(await warnings(guard, 'host=canary.test allow=0.0.0.0/0,::/0'), /canary_tags/);
  assert.doesNotMatch(await warnings(guard, `host=canary.test ${guard}`), /canary_tags/);
  assert.doesNotMatch(await warnings(guard, 'host=a.test'), /canary_tags/);
  assert.doesNotMatch(await warnings('compress=true', 'host=canary.test'), /canary_tags/);
});

test('a plan warns if one path of a name takes the rest of it from a wildcard', async (t) => {
  const { cluster, submit, configure } = await start(t);
  await configure({ Reservations: { 'shop.test': 'default' } });
  await submit(jobWith('host=*.shop.test'));
  const warnings = async (tags: string): Promise<string> =>
    (await cluster.call(Job_Plan, { Job: jobWith(tags, { ID: 'api' }) })).Warnings;
  assert.match(
    await warnings('host=a.shop.test path=/api'),
    /a.shop.test\/ will respond with 404.*job "app"/,
  );
  assert.doesNotMatch(await warnings('host=a.shop.test'), /404/);
  await submit(jobWith('host=*.shop.test,a.shop.test'));
  assert.doesNotMatch(await warnings('host=a.shop.test path=/api'), /404/);
});
