// SPDX-License-Identifier: MPL-2.0
// The routes of a Compose project whose services start and stop: from the converter, through a server with a fake node,
// to the real proxy. Where Traefik is installed, it confirms the expected responses.

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import {
  ClientAllocations_PullImage,
  Ingress_GetView,
  type IngressBackend,
  type Job,
  Job_Plan,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Node_UpdateStatus,
  Project_Control,
  Project_Release,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { hashSync } from 'bcryptjs';
import { must, systemRandom } from '#base';
import { convertCompose, projectFiles, releaseOptionsOf } from '#compose';
import { servedIngressRoutes } from '#ingress';
import { localFiles, parseJob } from '#jobspec';
import { canonicalizeJob, findTaskGroup, mapGroups } from '#model';
import { attachToNetwork, joinNetwork } from '#state';
import { FakeRpc, mockNode, mockNodeResources, mockRegistration, TestCluster, TestProject } from '#testing';
import { send, startTraefik, traefik } from './peer-fixture.ts';
import { serve, type TaggedService, TestIngress } from './proxy-fixture.ts';

const JobID = 'shop';
/** The Traefik labels of each service. */
type Services = Readonly<Record<string, readonly string[]>>;

const router = (name: string, path: string, ...options: readonly string[]): string[] =>
  [`rule=Host(\`shop.test\`)${path && ` && PathPrefix(\`${path}\`)`}`, 'entrypoints=web', ...options].map(
    (option) => `traefik.http.routers.${name}.${option}`,
  );
const login = (password: string): string =>
  `traefik.http.middlewares.login.basicauth.users=ann:${hashSync(password, 4)}`;
const office = 'traefik.http.middlewares.office.ipallowlist.sourcerange=10.0.0.0/8';

function convert(services: Services) {
  const sections = Object.entries(services).map(([name, own]) => {
    const labels = ['traefik.enable=true', ...own].map((label) => label.replaceAll('$', '$$$$'));
    return [name, { image: 'app:1', restart: 'always', expose: [80], labels }];
  });
  const stack = convertCompose({
    text: JSON.stringify({ name: JobID, services: Object.fromEntries(sections) }),
    files: projectFiles(tmpdir(), {}),
    node: { hostname: 'foobar' },
  });
  const { job } = parseJob(
    { source: stack.hcl, filename: 'x.hcl', variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: systemRandom, files: localFiles(tmpdir()) },
  );
  return { Job: canonicalizeJob(job), Options: releaseOptionsOf(stack), findings: stack.findings };
}

async function startCluster(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const { Attributes, Drivers } = mockNode();
  const network = must(mockNodeResources().Networks?.[0], 'network');
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...Attributes, 'serai.version': '0.6.0', 'serai.ingress': 'true', 'driver.docker': '1' },
    Drivers: { docker: must(Drivers?.['raw_exec'], 'driver') },
    NodeResources: mockNodeResources({ Networks: [network, { ...network, Mode: 'cluster' }] }),
  });
  const pulled = { References: [`sha256:${'1'.repeat(64)}`], Volumes: null, Error: '' };
  const reverse = new FakeRpc().on(ClientAllocations_PullImage, () => pulled);
  const caller = cluster.server.localCaller({ reverse });
  t.after(() => caller.stop());
  const ready = make(Node_UpdateStatus.request, { Region: 'global', NodeID, Status: 'ready' });
  await caller.call(Node_UpdateStatus, ready);
  return { cluster, NodeID };
}

/** Registers the services of the project's allocations, as their node would, except those of groups that are down. */
async function register(cluster: TestCluster, down: readonly string[]): Promise<void> {
  for (const { ID } of cluster.state.servicesInNamespace('default'))
    await cluster.call(ServiceRegistration_DeleteByID, { ID });
  for (const alloc of cluster.live(JobID).filter(({ TaskGroup }) => !down.includes(TaskGroup))) {
    const { result: Address } = await cluster.server.context.writes.write('attach', (tx) => {
      joinNetwork(
        tx,
        { ID: alloc.NodeID, PublicKey: '', Relay: false, Endpoints: [] },
        { routes: [], servers: [] },
      );
      return attachToNetwork(tx, alloc, { services: [], aliases: [], held: [], nowMs: 0 });
    });
    const Services = (findTaskGroup(alloc.Job, alloc.TaskGroup)?.Services ?? []).map(({ Name, Tags }) =>
      mockRegistration(alloc, {
        ID: `${alloc.ID}-${Name}`,
        ServiceName: Name,
        Tags,
        Address,
        Port: 80,
      }),
    );
    if (Services.length > 0) await cluster.call(ServiceRegistration_Upsert, { Services });
  }
}

async function start(t: TestContext) {
  const { cluster, NodeID } = await startCluster(t);
  const project = new TestProject(cluster);
  const ingress = await TestIngress.start(t);
  const labels = new Map<string, readonly string[]>();
  const backends = new Map<string, IngressBackend>();
  let running: Record<string, TaggedService> = {};
  const peer = traefik === undefined ? undefined : await startTraefik(t, () => running);
  let step = 0;

  /** Releases all services, or only some. */
  const up = async (services: Services, only = Object.keys(services), edit = (job: Job) => job) => {
    const { Job, Options } = convert(services);
    const KeptGroups = Object.keys(services).filter((name) => !only.includes(name));
    await project.ends(
      cluster.call(Project_Release, { Job: edit(Job), Options: { ...Options, KeptGroups } }),
    );
    for (const name of only) {
      labels.set(name, services[name] ?? []);
      backends.set(name, await serve(t, (_, response) => response.end(name)));
    }
  };

  /** Asserts the service or the status that responds to each path. `differs` has Traefik's response where that is another. */
  const responds = async (
    expected: Readonly<Record<string, string | number>>,
    { down = [] as readonly string[], password = '', differs = {} } = {},
  ) => {
    await register(cluster, down);
    await cluster.advance(1_000, 100);
    const backendOf = (group = ''): IngressBackend => must(backends.get(group), group);
    const routes = servedIngressRoutes((await cluster.call(Ingress_GetView, { NodeID })).View);
    ingress.set(
      routes.map((route) => ({
        ...route,
        Backends:
          route.Backends?.map(({ AllocID }) => backendOf(cluster.state.alloc(AllocID)?.TaskGroup)) ?? [],
      })),
    );
    const check = async (port: number, wanted: typeof expected, who: string): Promise<void> => {
      // Twice, since two backends of one route take turns.
      for (const [path, answer] of [...Object.entries(wanted), ...Object.entries(wanted)]) {
        const authorization = `Basic ${btoa(`ann:${password}`)}`;
        const { status, body } = await send(port, [`GET shop.test${path}`, { authorization }]);
        assert.equal(status === 200 ? String(body) : status, answer, `${who} at ${path}`);
      }
    };
    await check(ingress.ports.http, expected, 'the ingress');
    if (!peer) return;

    const groups = cluster
      .live(JobID)
      .flatMap(({ TaskGroup }) => (down.includes(TaskGroup) ? [] : TaskGroup));
    const marker = `step${++step}`;
    running = { [marker]: { tags: [], backends: [...backends.values()] } };
    for (const name of groups) running[name] = { tags: labels.get(name) ?? [], backends: [backendOf(name)] };
    await peer.responds(peer.port, [`GET ${marker}.test/`], 200);
    await check(peer.port, { ...expected, ...differs }, 'Traefik');
  };
  const control = (Action: string, ...Services: string[]) =>
    project.ends(cluster.call(Project_Control, { JobID, Action, Services }));
  return { cluster, up, control, responds };
}

const site = {
  web: router('web', ''),
  api: router('api', '/api'),
  admin: [...router('admin', '/admin', 'middlewares=office'), office],
};
const normal = { '/': 'web', '/api': 'api', '/admin': 403 };

test('a maintenance page gets all requests while it runs, and none otherwise', async (t) => {
  const { cluster, up, control, responds } = await start(t);
  const services = { ...site, page: router('page', '', 'priority=1000') };
  const covered = { '/': 'page', '/api': 'page', '/admin': 'page' };
  await up(site);
  await responds(normal);
  await up(services, ['page']);
  await responds(covered);
  await responds(normal, { down: ['page'] });
  await up(services);
  await responds(covered);
  await control('stop', 'page');
  await responds(normal);
  await control('start', 'page');
  await responds(covered);

  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'blue' })] });
  const foreign = { ...convert({ page: router('page', '', 'priority=9999') }).Job, Namespace: 'blue' };
  await assert.rejects(cluster.call(Job_Plan, { Job: foreign, Namespace: 'blue' }), /another namespace/);
});

test('a page for one path gives its requests back, and a longer rule wins without a priority', async (t) => {
  const { up, control, responds } = await start(t);
  const services = { ...site, page: router('page', '/cart', 'priority=1000') };
  await up(services);
  await responds({ '/': 'web', '/cart': 'page' });
  await control('stop', 'page');
  await responds({ '/cart': 'web' });
  const rule = 'traefik.http.routers.web.rule=Host(`shop.test`) || Host(`a-long-name.shop.test`)';
  await up({ ...services, web: [...site.web, rule] }, ['web']);
  await responds({ '/api': 'web' });
});

test('the requests of a guarded route that is down reach no open route', async (t) => {
  const { up, control, responds } = await start(t);
  await up({
    ...site,
    admin: [...router('admin', '/admin', 'middlewares=office', 'priority=200'), office],
    lock: [...router('lock', '', 'middlewares=office', 'priority=100')],
  });
  await responds({ '/': 403, '/api': 403 });
  await responds({ '/': 403, '/api': 403 }, { down: ['lock'], differs: { '/': 'web', '/api': 'api' } });
  await control('stop', 'lock');
  await responds(normal);
  await control('stop', 'admin');
  await responds(normal, { differs: { '/admin': 'web' } });
});

test('a middleware that one service defines applies to another at once, and never opens its route', async (t) => {
  const { cluster, up, control, responds } = await start(t);
  const chain = ['login.chain.middlewares=office,again', 'again.retry.attempts=2'];
  const web = router('web', '', 'middlewares=login');
  const withAuth = (...labels: string[]) => ({ web, auth: [...router('auth', '/auth'), ...labels] });
  const first = withAuth(login('old'));
  assert.equal((await cluster.call(Job_Plan, { Job: convert(first).Job })).Warnings, '');
  await up(first);
  await responds({ '/': 401, '/auth': 'auth' });
  await responds({ '/': 'web' }, { password: 'old' });
  assert.doesNotMatch(JSON.stringify(cluster.job(JobID)), /ann:/);

  const second = withAuth(login('new'));
  assert.deepEqual(findTaskGroup(convert(second).Job, 'web'), findTaskGroup(convert(first).Job, 'web'));
  await up(second, ['auth']);
  await responds({ '/': 401 }, { password: 'old' });
  await responds({ '/': 'web' }, { password: 'new' });
  await up(withAuth(office, ...chain.map((each) => `traefik.http.middlewares.${each}`)), ['auth']);
  await responds({ '/': 403 }, { password: 'new' });
  await control('stop', 'auth');
  await responds({ '/': 403 }, { differs: { '/': 404 } });

  const withoutLogin = { web: site.web, auth: router('auth', '/auth') };
  await assert.rejects(up(withoutLogin, ['auth']), /the middleware login is not defined/);
});

test('two services may define the same login, and a route is closed while they contradict each other', async (t) => {
  const { up, responds } = await start(t);
  const users = login('secret');
  const services = {
    web: site.web,
    admin: router('admin', '/admin', 'middlewares=login'),
    a: [...router('a', '/x'), users],
    b: [...router('b', '/y'), users],
  };
  await up(services);
  await responds({ '/admin': 'admin' }, { password: 'secret' });
  const realm = 'traefik.http.middlewares.login.basicauth.realm=b';
  // A release that closes a route with instances would be rejected.
  await responds({}, { down: ['admin'] });
  await up({ ...services, a: [...services.a, realm], b: [...services.b, realm] }, ['b']);
  await responds({ '/admin': 503 }, { password: 'secret', differs: { '/admin': 'web' } });
});

test("a project with 0.6.0's tags keeps its routes, and its next release replaces no instance", async (t) => {
  const { cluster, up, responds } = await start(t);
  const second = ['rule=Host(`a.test`) || Host(`b.test`)', 'entrypoints=web'];
  const services = {
    ...site,
    web: [...site.web, ...second.map((option) => `traefik.http.routers.second.${option}`)],
    api: router('api', '/api', 'priority=100', 'middlewares=office'),
  };
  const copied = 'ingress.middleware.office.ipallowlist.sourcerange=10.0.0.0/8';
  const asBefore = (job: Job): Job =>
    mapGroups(job, (group) => ({
      ...group,
      Services: (group.Services ?? [])
        .filter(({ PortLabel }) => PortLabel !== '')
        .map((each) => ({
          ...each,
          Tags: (each.Tags ?? []).map((tag) => (tag === 'compose.priority.shop.test=100' ? copied : tag)),
        })),
    }));
  const instances = (): string[] =>
    cluster
      .live(JobID)
      .map(({ ID }) => ID)
      .sort();
  await up(services, undefined, asBefore);
  await responds({ ...normal, '/api': 403 });
  const before = instances();
  await up(services);
  await responds({ ...normal, '/api': 403 });
  assert.deepEqual(instances(), before);
  assert.equal(findTaskGroup(cluster.job(JobID), 'web')?.Services?.length, 1, 'its routers share a service');
});

test('a router that only redirects to HTTPS never serves the site of another service', async (t) => {
  const { cluster, up, control } = await start(t);
  const secure = [router('web', '')[0] ?? '', 'traefik.http.routers.web.tls=true'];
  const redirect = 'traefik.http.middlewares.secure.redirectscheme.scheme=https';
  await up({ stub: [...router('stub', '', 'middlewares=secure'), redirect], web: secure });
  await control('stop', 'web');
  await register(cluster, []);
  const { View } = await cluster.call(Ingress_GetView, { NodeID: cluster.live(JobID)[0]?.NodeID ?? '' });
  assert.deepEqual(
    servedIngressRoutes(View).map(({ Service, Backends }) => [Service, Backends]),
    [['shop-web-http', []]],
  );

  const unclear = convert({ stub: router('stub', '').slice(0, 1), web: secure }).findings;
  assert.match(unclear.map(({ text }) => text).join(), /needs tls=true or entrypoints=web/);
});
