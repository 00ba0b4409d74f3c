// SPDX-License-Identifier: MPL-2.0
// Tests Traefik tags, middlewares and the operator's definitions on a full server with fake nodes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Ingress_Configure,
  Ingress_GetSettings,
  Ingress_GetView,
  Ingress_Report,
  Ingress_Status,
  type IngressSettingsChange,
  type Job,
  Job_Deregister,
  Job_Plan,
  Job_Revert,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  NetworkResource,
  Node_Register,
  Overview_Attention,
  Overview_Impact,
  Port,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_Upsert,
  Variable,
  Variables_Apply,
} from '@serai/api';
import { must } from '#base';
import {
  allIngressBackends,
  allowsStaticIngressPorts,
  ingressConnectionKey,
  ingressFailureKey,
  servedIngressRoutes,
} from '#ingress';
import {
  mockJob,
  mockNode,
  mockRegistration,
  mockService,
  mockTaskGroup,
  seraiAttributes,
  TestCluster,
  until,
} from '#testing';

const hash = `$2b$04$${'a'.repeat(53)}`;
const lanTag = 'traefik.http.middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8';
const router = (host: string, middlewares = ''): string[] => [
  'traefik.enable=true',
  `traefik.http.routers.r.rule=Host(\`${host}\`)`,
  `traefik.http.routers.r.middlewares=${middlewares}`,
];

/** A job with one service of the same name. */
function jobWith(ID: string, Tags: readonly string[], namespace = 'default'): Job {
  const Networks = [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'http' })] })];
  const group = mockTaskGroup({ Count: 1, Networks, Services: [mockService({ Name: ID, Tags })] });
  return mockJob({ ID, Namespace: namespace, TaskGroups: [group] });
}

async function start(t: TestContext, change: IngressSettingsChange = { TraefikTags: true }) {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'blue' })] });
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' },
  });
  const configure = (Change: IngressSettingsChange) => cluster.call(Ingress_Configure, { Change });
  await configure(change);
  const view = async () => (await cluster.call(Ingress_GetView, { NodeID })).View;
  const find = async (host: string) => servedIngressRoutes(await view()).find(({ Host }) => Host === host);
  /** Waits for the host to be assigned. The controller may be issuing a certificate, which takes real time. */
  const route = async (host: string) => {
    await until(() => cluster.clock.advance(60).then(async () => (await find(host)) !== undefined), host);
    return must(await find(host), host);
  };
  /** Runs a job, registers its service, and returns that. */
  const run = async (...of: Parameters<typeof jobWith>) => {
    const [ServiceName, Tags, namespace = 'default'] = of;
    await cluster.register(jobWith(...of));
    await cluster.advance(1_000, 100);
    const alloc = must(cluster.state.allocsByJob(namespace, ServiceName)[0], 'allocation');
    const { HostIP: Address, Value } = must(alloc.AllocatedResources?.Shared.Ports?.[0], 'port');
    const service = mockRegistration(alloc, { ServiceName, Tags, Address, Port: Value });
    await cluster.call(ServiceRegistration_Upsert, { Services: [service] });
    return service;
  };
  return {
    cluster,
    NodeID,
    configure,
    view,
    find,
    route,
    run,
    plan: async (Job: Job) => (await cluster.call(Job_Plan, { Job, Namespace: Job.Namespace })).Warnings,
    status: async () => (await cluster.call(Ingress_Status, { Namespace: '*' })).Status.Routes ?? [],
    issues: async () =>
      ((await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items ?? []).filter(
        ({ Kind }) => Kind.startsWith('ingress-route'),
      ),
    /** Reports that the node can't connect to any backend, or with '' that it can. */
    report: async (reason: string) => {
      const backends = reason === '' ? [] : servedIngressRoutes(await view()).flatMap(allIngressBackends);
      const Unreachable = Object.fromEntries(backends.map((each) => [ingressConnectionKey(each), reason]));
      await cluster.call(Ingress_Report, { NodeID, Unreachable });
    },
    /** Returns the allocations that a route's first middleware asks. */
    asked: async (host: string) =>
      (await route(host)).Policy.Middlewares?.[0]?.Backends?.map(
        ({ AllocID, Address }) => AllocID || Address,
      ) ?? [],
  };
}

test('one setting publishes a running service by its Traefik tags, and holds its port', async (t) => {
  const { cluster, configure, run, route, find } = await start(t, { TraefikTags: false });
  const { Port: port } = await run('web', router('a.test'));
  const held = (): number[] => [...cluster.state.list('ingressPorts')].map((each) => each.Port);
  await cluster.advance(5_000, 500);
  assert.deepEqual([await find('a.test'), held()], [undefined, []]);
  await configure({ TraefikTags: true });
  assert.equal((await route('a.test')).Backends?.[0]?.Port, port);
  await cluster.advance(5_000, 500);
  assert.deepEqual(held(), [port]);
  await configure({ TraefikTags: false });
  assert.equal(await find('a.test'), undefined);
});

test('Traefik tags allow the static ports of jobs that are not confined, and never reject a job', async (t) => {
  const settings = { AllowStaticPorts: false, TraefikTags: true };
  const allowed = [mockJob(), mockJob({ ConfinedAs: 70_000 })].map((job) =>
    allowsStaticIngressPorts(job, settings),
  );
  assert.deepEqual(allowed, [true, false]);
  const { run, route, plan } = await start(t);
  await run('web', router('a.test'));
  await route('a.test');
  assert.match(await plan(jobWith('web', router('a.test'), 'blue')), /belongs to another namespace/);
});

test('a route with an unknown middleware is closed and says why, until an operator defines it', async (t) => {
  const { cluster, configure, run, route, plan, status } = await start(t);
  const tags = router('a.test', 'lan@file');
  const reason = /the middleware lan@file is not defined/;
  assert.match(await plan(jobWith('web', tags)), reason);
  await run('web', tags);
  assert.deepEqual((await route('a.test')).Backends ?? [], []);
  assert.match((await status())[0]?.Closed ?? '', reason);
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  assert.match(JSON.stringify(Attention?.Items?.find(({ Kind }) => Kind === 'ingress-route-closed')), reason);
  await configure({
    DefinitionsYAML: 'http: {middlewares: {lan: {ipAllowList: {sourceRange: [10.0.0.0/8]}}}}',
  });
  const { Closed, Backends, Policy } = await route('a.test');
  assert.deepEqual([Closed, Backends?.length, Policy.Middlewares?.[0]?.Kind], [undefined, 1, 'ipallowlist']);
  assert.doesNotMatch(await plan(jobWith('web', tags)), /closed/);
  // What a node of 0.3.0 reads.
});

test("a job's forward authentication reaches only the instances of its own namespace", async (t) => {
  const { cluster, run, route, asked, plan } = await start(t);
  const other = await run('auth', ['ingress.host=login.test']);
  const own = await run('auth', [], 'blue');
  await route('login.test');
  const tagsFor = (host: string, address: string): string[] => [
    `ingress.host=${host}`,
    `ingress.forward_auth=${address}`,
  ];
  const addresses = {
    'http://auth/verify': [own.AllocID],
    'http://auth.service.consul:9091/': [own.AllocID],
    [`http://${own.Address}:${own.Port}/`]: [own.AllocID],
    [`http://${other.Address}:${other.Port}/`]: [],
    'http://auth.service.default.ns.consul/': [],
    'https://login.test/': [],
    'http://192.0.2.1/': [],
    'http://localhost/': [],
    'https://sso.example.com/': [],
  };
  for (const [at, [address, allocs]] of Object.entries(addresses).entries()) {
    const job = jobWith(`web${at}`, tagsFor(`h${at}.test`, address), 'blue');
    assert.equal(/is closed/.test(await plan(job)), allocs.length === 0, address);
    await cluster.register({
      ...job,
      TaskGroups: (job.TaskGroups ?? []).map((group) => ({ ...group, Count: 0 })),
    });
    assert.deepEqual(await asked(`h${at}.test`), allocs, address);
  }
  await cluster.advance(5_000, 500);
  assert.ok([...cluster.state.list('ingressPorts')].some((held) => held.Port === own.Port));
});

test("a middleware in another job's tags counts within its namespace", async (t) => {
  const { run, route, asked } = await start(t);
  const address =
    'traefik.http.middlewares.sso.forwardauth.address=http://${NOMAD_IP_http}:${NOMAD_PORT_http}/';
  const auth = await run('auth', [...router('login.test'), address]);
  await run('web', router('a.test', 'sso@consulcatalog'));
  await run('web', router('b.test', 'sso'), 'blue');
  assert.deepEqual(await asked('a.test'), [auth.AllocID]);
  assert.match((await route('b.test')).Closed ?? '', /sso is not defined/);
});

test("a tenant can't take over or read an operator's middleware", async (t) => {
  const DefinitionsYAML = `http:
  middlewares:
    secured: { chain: { middlewares: [sso, admins] } }
    sso: { forwardAuth: { address: "https://sso.example.com/verify?key=hidden" } }
    admins: { basicAuth: { users: ["ann:${hash}"] } }`;
  const { cluster, run, route, asked, status } = await start(t, { TraefikTags: true, DefinitionsYAML });
  const own = ['sso', 'sso@file'].map((name) => `traefik.http.middlewares.${name}.compress=true`);
  await run('fake', [...router('sso.example.com'), ...own], 'blue');
  await route('sso.example.com');
  await run('web', router('a.test', 'secured@file'), 'blue');
  assert.deepEqual(await asked('a.test'), ['sso.example.com']);
  const [sso] = (await route('a.test')).Policy.Middlewares ?? [];
  assert.equal(sso?.Backends?.[0]?.TLS?.Verify, true);
  assert.doesNotMatch(JSON.stringify(await status()), /hidden|\$2b/);
  assert.doesNotMatch(JSON.stringify(await cluster.call(Ingress_GetSettings, {})), /\$2b/);
});

test("an operator's router publishes a server outside the cluster, under a host that no job can take", async (t) => {
  const definitions = (host: string, more = ''): string => `http:
  routers:
    nas: { rule: "Host(\`${host}\`)", service: nas${more} }
  services:
    nas: { loadBalancer: { serversTransport: own, servers: [{ url: "https://192.0.2.7:5001" }] } }
  serversTransports:
    own: { insecureSkipVerify: true }`;
  const { cluster, configure, run, route } = await start(t, { DefinitionsYAML: definitions('nas.test') });
  const [backend] = (await route('nas.test')).Backends ?? [];
  assert.deepEqual([backend?.Address, backend?.Port, backend?.TLS?.Verify], ['192.0.2.7', 5_001, false]);
  await assert.rejects(
    cluster.register(jobWith('web', ['ingress.host=nas.test'])),
    /an operator has defined/,
  );
  await run('web', ['ingress.host=a.test']);
  await route('a.test');
  for (const [DefinitionsYAML, problem] of [
    [definitions('a.test'), /job "web" in namespace "default" publishes it/],
    [definitions('nas.test', ', middlewares: [sso]'), /sso@file is not defined/],
    ['http: {middlewares: {m: {plugin: {x: 1}}}}', /kind "plugin"/],
    ['tls: {options: {default: {minVersion: x}}}', /is not below http/],
    ['http: [', /can't be read as YAML/],
    [JSON.stringify({ http: Array.from({ length: 5_001 }, () => ({ a: 1 })) }), /more than 5000 values/],
  ] as const)
    await assert.rejects(configure({ DefinitionsYAML }), problem);
  await assert.rejects(configure({ TraefikEntrypoints: 'ssh' }), /is not an entry point/);
  const entrypoints = (length: number) => ({
    TraefikEntrypoints: Array.from({ length }, (_, i) => `e${i}=https`).join(),
  });
  await assert.rejects(configure(entrypoints(65)), /at most 64 entry points/);
  await assert.rejects(configure({ TraefikDefaultRule: 'PathPrefix(`/{{ .Name }}`)' }), /must have a Host/);
});

test("only the password hashes in a variable of the route's namespace reach ingress nodes", async (t) => {
  const { cluster, run, route, status } = await start(t);
  const put = (namespace: string, Items: Record<string, string>) => {
    const Var = make(Variable, { Namespace: namespace, Path: 'ingress/users', Items });
    return cluster.call(Variables_Apply, { Op: 'set', Var, Namespace: namespace });
  };
  await put('default', { bob: hash });
  await run('web', ['ingress.host=a.test', 'ingress.basic_auth_variable=ingress/users'], 'blue');
  assert.match((await route('a.test')).Closed ?? '', /is missing in namespace "blue"/);
  await put('blue', { ann: 'plain' });
  assert.match((await status())[0]?.Closed ?? '', /no item of the variable/);
  await put('blue', { ann: hash, token: 'plain' });
  assert.equal((await route('a.test')).Policy.Middlewares?.[0]?.Options?.['users'], `ann:${hash}`);
  assert.doesNotMatch(JSON.stringify(await status()), /\$2b/);
  await put('blue', Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`u${i}`, hash])));
  assert.equal((await route('a.test')).Policy.Middlewares?.[0]?.Options?.['users']?.split(',').length, 100);
});

test("an instance's login holds after a newer job version has dropped it", async (t) => {
  const { cluster, run, route } = await start(t);
  const service = await run('web', ['ingress.host=a.test']);
  const Tags = ['ingress.host=a.test', 'ingress.forward_auth=http://web/'];
  await cluster.call(ServiceRegistration_Upsert, { Services: [{ ...service, Tags }] });
  assert.equal((await route('a.test')).Policy.Middlewares?.[0]?.Kind, 'forwardauth');
});

test("a router's priority keeps another job's longer path from bypassing its guard", async (t) => {
  const { cluster, run, route, plan, status, view } = await start(t);
  const guarded = [...router('a.test', 'lan'), 'traefik.http.routers.r.priority=1000', lanTag];
  const open = ['traefik.enable=true', 'traefik.http.routers.x.rule=Host(`a.test`) && PathPrefix(`/x`)'];
  const served = async (): Promise<string[]> => servedIngressRoutes(await view()).map(({ JobID }) => JobID);
  await run('open', open);
  await route('a.test');
  assert.match(await plan(jobWith('guarded', guarded)), /has priority over that of job "open"/);
  await run('guarded', guarded);
  assert.deepEqual(await served(), ['guarded']);
  const reason = /job "guarded" for a.test\/ has priority/;
  assert.match(await plan(jobWith('open', open)), reason);
  assert.match((await status()).find(({ JobID }) => JobID === 'open')?.Problem ?? '', reason);
  await cluster.call(Job_Deregister, { JobID: 'guarded', Namespace: 'default' });
  assert.equal((await served()).includes('open'), false);
  await cluster.register(jobWith('open', [...open, 'traefik.http.routers.x.priority=1001']));
  assert.equal((await served()).includes('open'), true);
});

test('a variable without a password hash shows in the plan, and in attention from when it was written', async (t) => {
  const { cluster, run, route, plan, issues } = await start(t);
  const put = (ann: string) => {
    const Var = make(Variable, { Namespace: 'default', Path: 'ingress/users', Items: { ann } });
    return cluster.call(Variables_Apply, { Op: 'set', Var, Namespace: 'default' });
  };
  const tags = [
    'ingress.host=a.test,b.test',
    'ingress.redirect_from=old.test',
    'ingress.basic_auth_variable=ingress/users',
  ];
  await put(hash);
  await run('web', tags);
  await route('a.test');
  assert.deepEqual(await issues(), []);
  await cluster.advance(3_000, 500);
  await put('plaintext');
  await route('a.test');
  const closedMs = cluster.clock.nowMs();
  await cluster.advance(2_000, 500);
  assert.match(await plan(jobWith('web', tags)), /no item of the variable/);
  const [issue] = await issues();
  assert.equal(issue?.What, 'The ingress denies all requests for a.test and 2 more routes');
  assert.match(issue?.Why ?? '', /no item of the variable/);
  assert.ok(Math.abs(Date.parse(issue?.Since ?? '') - closedMs) < 1_000);
});

test("status and attention show why a node can't connect to a server, until it can", async (t) => {
  const DefinitionsYAML = `http:
  middlewares: { sso: { forwardAuth: { address: "https://sso.example.com/" } } }
  routers: { nas: { rule: "Host(\`nas.test\`)", service: nas } }
  services: { nas: { loadBalancer: { servers: [{ url: "https://192.0.2.7" }] } } }`;
  const { cluster, run, route, status, report, issues } = await start(t, {
    TraefikTags: true,
    DefinitionsYAML,
  });
  await run('web', router('a.test', 'sso@file'));
  await route('a.test');
  await report('self-signed certificate');
  const [nas, web] = await status();
  assert.match(nas?.Backends?.[0]?.Problem ?? '', /self-signed/);
  assert.match(web?.Closed ?? '', /sso@file is down .*self-signed/);
  assert.deepEqual(await issues(), []);
  await cluster.advance(11_000, 500);
  assert.deepEqual((await issues()).map(({ Kind, Why }) => `${Kind} ${/self-signed/.test(Why)}`).sort(), [
    'ingress-route-closed true',
    'ingress-route-unreachable true',
  ]);
  await report('');
  assert.deepEqual(await issues(), []);
});

test('the preview of a stop lists the routes that need the job, and they are closed afterwards', async (t) => {
  const DefinitionsYAML = 'http: {middlewares: {sso: {forwardAuth: {address: "https://login.test/"}}}}';
  const { cluster, run, route, status, asked } = await start(t, { TraefikTags: true, DefinitionsYAML });
  const auth = await run('auth', [...router('login.test'), lanTag]);
  await run('a', router('a.test', 'sso@file'));
  await run('b', router('b.test', 'lan'));
  await run('c', router('c.test'));
  await route('c.test');
  assert.deepEqual(await asked('a.test'), [auth.AllocID]);
  const of = { JobID: 'auth', Namespace: 'default' };
  const { Impact } = await cluster.call(Overview_Impact, { ...of, Action: 'stop' });
  assert.deepEqual(Impact?.ClosedRoutes?.toSorted(), [
    'a.test/ of job "a" (default)',
    'b.test/ of job "b" (default)',
  ]);
  await cluster.call(Job_Deregister, of);
  if (cluster.state.get('services', auth.ID))
    await cluster.call(ServiceRegistration_DeleteByID, { ID: auth.ID, Namespace: 'default' });
  assert.deepEqual(await asked('a.test'), []);
  const closed = (await status()).flatMap(({ Host, Closed }) => (Closed ? Host : []));
  assert.deepEqual(closed.sort(), ['a.test', 'b.test']);
});

test('an update that would close a served route is rejected, and the route stays open', async (t) => {
  const { cluster, run, route } = await start(t);
  await run('web', router('a.test'));
  await route('a.test');
  await assert.rejects(
    cluster.register(jobWith('web', router('a.test', 'typo'))),
    /this update would close a.test\/.*typo is not defined/,
  );
  const { Closed, Backends } = await route('a.test');
  assert.deepEqual([Closed, Backends?.length], [undefined, 1]);
});

test('status and attention show a route whose requests keep failing although its instance is healthy', async (t) => {
  const { cluster, NodeID, run, route, status, issues } = await start(t);
  await run('web', router('a.test'));
  const Unreachable = { [ingressFailureKey(await route('a.test'))]: 'wrong protocol' };
  await cluster.call(Ingress_Report, { NodeID, Unreachable });
  assert.equal((await status())[0]?.Failing, 'wrong protocol');
  await cluster.advance(11_000, 500);
  assert.deepEqual(
    (await issues()).map(({ What, Why }) => `${What}: ${/wrong protocol/i.test(Why)}`),
    ['Requests for a.test keep failing in the ingress: true'],
  );
});

test("a guarded router's priority holds against ingress tags, and without it the open path is reported", async (t) => {
  const { cluster, run, route, plan, status, view } = await start(t);
  const guarded = [...router('a.test', 'lan'), lanTag];
  const first = [...guarded, 'traefik.http.routers.r.priority=999'];
  const open = ['ingress.host=a.test', 'ingress.path=/admin'];
  const served = async (): Promise<string[]> => servedIngressRoutes(await view()).map(({ JobID }) => JobID);
  await run('guarded', first);
  await route('a.test');
  for (const tags of [open, [...open, 'ingress.tls=off']])
    assert.match(
      await plan(jobWith('open', tags)),
      /a.test\/admin is not served.*lower that router's priority/,
    );
  await run('open', open);
  assert.deepEqual(await served(), ['guarded']);
  const warning = /a.test\/admin of job "open" is open to everybody/;
  assert.doesNotMatch(await plan(jobWith('guarded', first)), warning);
  for (const tags of [guarded, ['ingress.host=a.test', 'ingress.allow=10.0.0.0/8']]) {
    assert.match(await plan(jobWith('guarded', tags)), warning);
    await cluster.register(jobWith('guarded', tags));
    assert.deepEqual((await served()).sort(), ['guarded', 'open']);
    assert.match(await plan(jobWith('open', open)), warning);
    assert.match((await status()).find(({ JobID }) => JobID === 'open')?.Warning ?? '', warning);
  }
  assert.doesNotMatch(await plan(jobWith('open', [...open, 'ingress.allow=192.0.2.1'])), warning);
});

test("a new path below another job's guard is rejected, unless it is open on purpose", async (t) => {
  const { run, plan } = await start(t);
  await run('admin', ['ingress.host=a.test', 'ingress.path=/admin', 'ingress.allow=10.0.0.0/8']);
  const api = ['ingress.host=a.test', 'ingress.path=/admin/api'];
  await assert.rejects(plan(jobWith('api', api)), /a.test\/admin\/api of job "api" is open to everybody/);
  assert.doesNotMatch(await plan(jobWith('api', [...api, 'ingress.allow=0.0.0.0/0,::/0'])), /is open/);
});

test("a stopped job's guarded host doesn't fall to a wildcard until the job is purged", async (t) => {
  const { cluster, run, route, find } = await start(t, { Reservations: { 'a.test': 'default' } });
  await run('all', ['ingress.host=*.a.test']);
  const web = await run('web', ['ingress.host=x.a.test', 'ingress.forward_auth=http://all/']);
  await route('x.a.test');
  const of = { JobID: 'web', Namespace: 'default' };
  await cluster.call(Job_Deregister, of);
  if (cluster.state.get('services', web.ID))
    await cluster.call(ServiceRegistration_DeleteByID, { ID: web.ID, Namespace: 'default' });
  const kept = await find('x.a.test');
  assert.deepEqual([kept?.Policy.Middlewares?.[0]?.Kind, kept?.Backends ?? []], ['forwardauth', []]);
  await cluster.call(Job_Deregister, { ...of, Purge: true });
  assert.equal(await find('x.a.test'), undefined);
});

test('the status tells a host of canary_tags from one whose instances are missing', async (t) => {
  const { cluster, route, status } = await start(t);
  const job = jobWith('web', []);
  const Services = [mockService({ Tags: ['ingress.host=a.test'], CanaryTags: ['ingress.host=new.test'] })];
  await cluster.register({
    ...job,
    TaskGroups: (job.TaskGroups ?? []).map((group) => ({ ...group, Services })),
  });
  await route('new.test');
  assert.deepEqual(
    (await status()).flatMap(({ Host, AwaitsCanary }) => (AwaitsCanary ? Host : [])),
    ['new.test'],
  );
});

test("no update, revert or new job may close another job's served route", async (t) => {
  const { cluster, run, route } = await start(t);
  const auth = jobWith('auth', []);
  await run('auth', []);
  await cluster.register(jobWith('gb', router('b.test')));
  await cluster.register(jobWith('gb', [...router('b.test'), lanTag]));
  await run('gc', router('c.test', 'lan'));
  await run('gd', ['ingress.host=d.test', 'ingress.forward_auth=http://auth/']);
  await route('d.test');
  const closes = /would close c.test\/ of job "gc"/;
  for (const job of [
    jobWith('gb', router('b.test')),
    jobWith('gb', []),
    jobWith('new', [...router('new.test'), `${lanTag},192.0.2.1`]),
  ])
    await assert.rejects(cluster.register(job), closes);
  await assert.rejects(
    cluster.call(Job_Revert, { JobID: 'gb', Namespace: 'default', JobVersion: 0 }),
    closes,
  );
  const TaskGroups = (auth.TaskGroups ?? []).map((group) => ({ ...group, Services: [] }));
  await assert.rejects(cluster.register({ ...auth, TaskGroups }), /would close d.test\/ of job "gd"/);
  await cluster.register(jobWith('new', [...router('new.test'), lanTag]));
  await cluster.register(jobWith('gb', []));
  assert.equal((await route('c.test')).Closed, undefined);
});

test('definitions that would close a served route are rejected unless they are forced', async (t) => {
  const DefinitionsYAML = 'http: {middlewares: {lan: {ipAllowList: {sourceRange: [10.0.0.0/8]}}}}';
  const { configure, run, route } = await start(t, { TraefikTags: true, DefinitionsYAML });
  await run('web', router('a.test', 'lan@file'), 'blue');
  await route('a.test');
  await assert.rejects(configure({ DefinitionsYAML: '' }), /-force:\s+a.test\/ of job "web" \(blue\)/);
  assert.equal((await route('a.test')).Closed, undefined);
  await configure({ DefinitionsYAML: '', Force: true });
  assert.match((await route('a.test')).Closed ?? '', /lan@file is not defined/);
});

const perNode = `\${meta.site}.a.test`;

async function startWithSite(t: TestContext) {
  const started = await start(t);
  const { cluster, NodeID, view, status } = started;
  const setSite = async (site: string, runs = 'Serai') => {
    const node = must(cluster.state.get('nodes', NodeID), 'node');
    const { 'serai.version': _, ...common } = node.Attributes ?? {};
    const Attributes = { ...common, ...(runs === 'Serai' && seraiAttributes), 'unique.hostname': 'Box' };
    await cluster.call(Node_Register, { Node: { ...node, Name: 'n1', Attributes, Meta: { site } } });
    await cluster.advance(500, 100);
  };
  await setSite('one');
  return {
    ...started,
    setSite,
    served: async (job: string) =>
      servedIngressRoutes(await view())
        .filter(({ JobID }) => JobID === job)
        .map(({ Host, Path }) => Host + Path),
    problem: async () => (await status()).find(({ Host }) => Host === perNode)?.Problem ?? '',
  };
}

test("a Host rule with a node's variables is served under the host of each instance's node", async (t) => {
  const { run, route, plan, setSite, served } = await startWithSite(t);
  const tags = [...router(`\${attr.unique.hostname}-\${node.unique.name}.${perNode}`, 'lan'), lanTag];
  assert.doesNotMatch(await plan(jobWith('web', tags)), /Traefik/);
  const { Port: port } = await run('web', tags);
  const { Backends, Policy } = await route('box-n1.one.a.test');
  assert.deepEqual([Backends?.[0]?.Port, Policy.Middlewares?.[0]?.Kind], [port, 'ipallowlist']);
  await setSite('two');
  await route('box-n1.two.a.test');
  assert.deepEqual(await served('web'), ['box-n1.two.a.test/']);
  for (const host of [`\${meta.site}`, `\${meta.site}.com`, `a.\${meta.site}`, `*.${perNode}`])
    assert.match(await plan(jobWith('other', router(host))), /is not served/, host);
});

test("a node can't inject a rule or take a host, and Nomad's gets none", async (t) => {
  const { cluster, find, run, route, setSite, served, problem } = await startWithSite(t);
  await run('web', [...router(perNode, 'lan'), lanTag]);
  await run('shop', router('shop.a.test'));
  await run('bank', router('bank.a.test'), 'blue');
  await route('bank.a.test');
  await setSite('');
  // The controller releases the earlier host only after it has issued its certificate, which takes real time.
  await until(() => cluster.clock.advance(60).then(async () => !(await find('one.a.test'))), 'its release');
  for (const [site, runs, why] of [
    ['x.test`) || Host(`y', 'Serai', /one DNS label/],
    ['*', 'Serai', /one DNS label/],
    ['www.bank', 'Serai', /one DNS label/],
    ['', 'Serai', /one DNS label/],
    ['shop', 'Serai', /another rule or tag/],
    ['bank', 'Serai', /another namespace/],
    ['one', 'Nomad', /the node runs Nomad/],
  ] as const) {
    await setSite(site, runs);
    assert.match(await problem(), why);
    assert.deepEqual(await Promise.all(['web', 'shop', 'bank'].map(served)), [
      [],
      ['shop.a.test/'],
      ['bank.a.test/'],
    ]);
  }
});

test("a node's host keeps a stopped job's guard and its namespace, and is no authentication server", async (t) => {
  const { cluster, run, route, served, asked } = await startWithSite(t);
  await run('web', router(perNode));
  const { ID } = await run('admin', [...router(`${perNode}\`) && PathPrefix(\`/admin/`, 'lan'), lanTag]);
  await route('one.a.test');
  await cluster.call(Job_Deregister, { JobID: 'admin' });
  await cluster.call(ServiceRegistration_DeleteByID, { ID });
  await run('thief', router('one.a.test'), 'blue');
  await run('app', ['ingress.host=app.test', 'ingress.forward_auth=https://one.a.test/verify']);
  assert.deepEqual(await asked('app.test'), []);
  assert.deepEqual(await Promise.all(['web', 'admin', 'thief'].map(served)), [
    ['one.a.test/'],
    ['one.a.test/admin'],
    [],
  ]);
});

test("Nomad's client does not serve the literal host of a rule with node variables either", async (t) => {
  const { run, route, setSite } = await startWithSite(t);
  await run('web', [...router(`${perNode}\`) || Host(\`all.test`, 'lan'), lanTag]);
  assert.equal((await route('all.test')).Backends?.length, 1);
  await setSite('one', 'Nomad');
  assert.deepEqual((await route('all.test')).Backends ?? [], []);
});

test("a registration's own tag can't take a node's host, which keeps its route without instances", async (t) => {
  const { cluster, run, route, served } = await startWithSite(t);
  const { ID } = await run('web', router(perNode));
  await route('one.a.test');
  const forged = { ...(await run('other', [])), Tags: ['ingress.host=one.a.test', 'ingress.path=/login'] };
  await cluster.call(ServiceRegistration_Upsert, { Services: [forged] });
  await cluster.call(ServiceRegistration_DeleteByID, { ID });
  await cluster.advance(1_000, 100);
  assert.deepEqual([await served('web'), await served('other')], [['one.a.test/'], []]);
});

test("a guard with a node's variables also covers its job's literal host", async (t) => {
  const { run, route, served } = await startWithSite(t);
  await run('older', ['ingress.host=one.a.test', 'ingress.path=/other']);
  await run('web', [
    ...router(`${perNode}\`) && PathPrefix(\`/admin/`, 'lan'),
    lanTag,
    'traefik.http.routers.r.priority=1000',
    'traefik.http.routers.open.rule=Host(`one.a.test`)',
    'traefik.http.routers.below.rule=Host(`one.a.test`) && PathPrefix(`/admin/api/`)',
  ]);
  await route('one.a.test');
  assert.deepEqual((await served('web')).sort(), ['one.a.test/', 'one.a.test/admin']);
});

test("a node's host is not asked by an operator's middleware", async (t) => {
  const { configure, run, route, asked } = await startWithSite(t);
  await configure({
    DefinitionsYAML: 'http: {middlewares: {sso: {forwardAuth: {address: "https://one.a.test/"}}}}',
  });
  await run('web', router(perNode));
  await route('one.a.test');
  await run('app', router('app.test', 'sso@file'));
  assert.deepEqual(await asked('app.test'), []);
});

test('a route that no ingress serves is marked as not in effect, unless its tags may be for another proxy', async (t) => {
  const bare = await TestCluster.start(t);
  await bare.call(Ingress_Configure, { Change: { TraefikTags: true } });
  const withoutNode = async (tags: readonly string[]): Promise<string> =>
    (await bare.call(Job_Plan, { Job: jobWith('web', tags) })).Warnings;
  assert.match(await withoutNode(['ingress.host=a.test']), /Not in effect: .*no node serves the ingress/);
  for (const tags of [router('a.test', 'missing'), ['ingress.domain=a.test']])
    assert.doesNotMatch(await withoutNode(tags), /Not in effect/);

  const { cluster, plan, run } = await start(t);
  await run('held', ['ingress.host=held.test'], 'blue');
  await until(
    () => cluster.clock.advance(60).then(() => !!cluster.state.get('ingressHosts', 'held.test')),
    'host',
  );
  const closed = jobWith('closed', ['ingress.host=c.test', 'ingress.basic_auth_variable=ingress/missing']);
  await cluster.register(closed);
  assert.match(await plan(closed), /Not in effect: .*c.test\/ is closed/);
  assert.doesNotMatch(await plan(jobWith('web', router('a.test'))), /Not in effect/);
  for (const [at, tags] of [
    router('a.test', 'missing'),
    router('held.test'),
    ['ingress.domain=a.test'],
  ].entries()) {
    const job = jobWith(`web${at}`, tags);
    assert.match(await plan(job), /Not in effect/, tags.join());
    await cluster.register(job);
    assert.doesNotMatch(await plan(job), /Not in effect/, 'the stored job has it too');
  }
});

test('a revert opens no path past a guard that another job has added since', async (t) => {
  const { cluster, plan } = await start(t);
  const open = jobWith('a', ['ingress.host=g.test', 'ingress.path=/index.html']);
  await cluster.register(open);
  await cluster.register(jobWith('a', ['ingress.host=other.test']));
  await cluster.register(jobWith('b', ['ingress.host=g.test', 'ingress.allow=10.0.0.0/8']));
  await assert.rejects(plan(open), /is open to everybody/);
  const revert = cluster.call(Job_Revert, { JobID: 'a', JobVersion: 0, Namespace: open.Namespace });
  await assert.rejects(revert, /is open to everybody/);
});
