// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  Catalog_Deregister,
  Catalog_ListChecks,
  Catalog_NodeServices,
  Catalog_Register,
  type CatalogCheck,
  CatalogService,
  make,
} from '@serai/api';
import { AppError, nullLogger, seededRandom } from '#base';
import { advanceUntil, FakeRpc, VirtualClock } from '#testing';
import { CheckDefinition, ServiceDefinition } from '../catalog/input/definitions.ts';
import { fullSyncIntervalMs } from './catalog-sync.ts';
import { LocalCatalog, maxLocalItems, minReapAfterMs, reapMs } from './local-catalog.ts';

const second = 1e9;

interface Stage {
  readonly clock?: VirtualClock;
  readonly path?: string;
  readonly scripts?: boolean;
  readonly localScripts?: boolean;
}

async function stage(
  t: TestContext,
  { clock = new VirtualClock(), path, scripts = false, localScripts = false }: Stage = {},
) {
  const known = new Map<string, string>();
  const failures: AppError[] = [];
  const ran: string[] = [];
  const rpc = new FakeRpc()
    .on(Catalog_Register, ({ Service, Checks }) => {
      const failure = failures.shift();
      if (failure) throw failure;
      for (const { CheckID, Status } of Checks ?? []) known.set(CheckID, Status);
      if (Service) known.set(Service.ID, 'service');
      return { Index: 1 };
    })
    .on(Catalog_Deregister, ({ ServiceID, CheckID }) => {
      known.delete(ServiceID || CheckID);
      return { Index: 1 };
    });
  const self = { node: 'one', region: 'global', datacenter: 'dc1', address: '127.0.0.1', nodeId: () => 'id' };
  const local = new LocalCatalog(
    { ...self, path, scripts, localScripts },
    {
      rpc,
      clock,
      log: nullLogger,
      random: seededRandom(1),
      token: async () => 'own',
      runProgram: async (args) => {
        ran.push(args.join(' '));
        return { exitCode: 0, output: '' };
      },
    },
  );
  await local.start();
  t.after(() => local.stop());
  const until = (condition: () => boolean) => advanceUntil(clock, condition, {});
  const register = async (fields: Partial<ServiceDefinition>) => {
    const registered = local.registerService(make(ServiceDefinition, fields));
    let done = false;
    const end = registered.finally(() => {
      done = true;
    });
    await Promise.all([end, until(() => done)]);
  };
  return { clock, known, failures, rpc, local, until, register, ran };
}

const ttl = (fields: Partial<CheckDefinition> = {}) => make(CheckDefinition, { TTL: 10 * second, ...fields });

test('a service and its checks are registered with the servers, and deregistered', async (t) => {
  const { known, local, until, register } = await stage(t);
  await register({ Name: 'web', Checks: [ttl(), ttl({ Status: 'passing' })] });
  assert.deepEqual(Object.fromEntries(known), {
    web: 'service',
    'service:web:1': 'critical',
    'service:web:2': 'passing',
  });
  const gone = local.deregisterService('web');
  await until(() => !known.has('web'));
  await gone;
  await assert.rejects(local.deregisterService('web'), /Unknown service ID "web"/);
});

test('registrations are synced once unreachable servers return', async (t) => {
  const { known, failures, until, register } = await stage(t);
  failures.push(new AppError('unavailable', 'no servers'), new AppError('unavailable', 'no servers'));
  await register({ Name: 'web' });
  await until(() => known.has('web'));
});

test("after its token has expired, a service's health and deregistration use the agent's, but nothing else does", async (t) => {
  const { rpc, local, until, register } = await stage(t);
  const services = new Set<string>();
  const checks = new Map<string, CatalogCheck>();
  const valid = new Set(['own', 'user']);
  const authorize = (token: string): void => {
    if (!valid.has(token)) throw new AppError('denied', 'ACL not found');
  };
  rpc
    .on(Catalog_ListChecks, () => make(Catalog_ListChecks.reply, { Checks: [...checks.values()] }))
    .on(Catalog_Register, ({ AuthToken, Service, Checks }) => {
      authorize(AuthToken);
      if (Service) services.add(Service.ID);
      for (const check of Checks ?? []) checks.set(check.CheckID, check);
      return { Index: 1 };
    })
    .on(Catalog_Deregister, ({ AuthToken, ServiceID }) => {
      authorize(AuthToken);
      services.delete(ServiceID);
      return { Index: 1 };
    });
  await register({ Name: 'web', Token: 'user', Check: ttl({ Status: 'passing' }) });
  valid.delete('user');
  await register({ Name: 'late', Token: 'user', Check: ttl() });
  const reported = local.report('service:web', { status: 'warning', output: 'slow' });
  await until(() => checks.get('service:web')?.Status === 'warning');
  await reported;
  assert.deepEqual([[...services], [...checks.keys()]], [['web'], ['service:web']]);
  const gone = local.deregisterService('web');
  await until(() => services.size === 0);
  await gone;
});

test('a check whose TTL expires is critical, and its service is then deregistered if configured', async (t) => {
  const { clock, known, local, until, register } = await stage(t);
  const Check = ttl({ DeregisterCriticalServiceAfter: second });
  await register({ Name: 'web', Check });
  const said = local.report('service:web', { status: 'passing', output: 'fine' });
  await until(() => known.get('service:web') === 'passing');
  await said;
  await clock.advance(11_000);
  assert.equal(local.check('service:web')?.Output, 'TTL expired');
  await clock.advance(minReapAfterMs - reapMs);
  assert.ok(local.service('web'), 'at least a minute');
  await clock.advance(minReapAfterMs);
  assert.equal(local.service('web'), undefined);
});

test('registrations and their check results survive an agent restart', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'local-catalog-'));
  const path = join(directory, 'deep', 'registrations.json');
  const first = await stage(t, { path });
  await first.register({ Name: 'web', Port: 80, Check: ttl({ Status: 'passing' }) });
  await first.local.stop();
  const second = await stage(t, { path });
  // Clean up after both catalogs have stopped, because stopping writes the file once more.
  t.after(() => rmSync(directory, { recursive: true }));
  assert.equal(second.local.service('web')?.Port, 80);
  assert.equal(second.local.check('service:web')?.Status, 'passing');
  await second.until(() => second.known.get('service:web') === 'passing');
});

test('services removed from the configuration are deregistered, even across a restart, and API ones are kept', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'local-catalog-'));
  const path = join(directory, 'registrations.json');
  const service = (Name: string, Check?: CheckDefinition) =>
    make(ServiceDefinition, { Name, ...(Check ? { Check } : {}) });
  const ids = (local: LocalCatalog) => [
    ...local.services().map(({ ID }) => ID),
    ...local.checks().map((c) => c.CheckID),
  ];
  const first = await stage(t, { path });
  await first.register({ Name: 'given' });
  await first.local.configure({
    services: [
      service('web', ttl()),
      service('old'),
      service('wrong', make(CheckDefinition, { TTL: 1, Interval: 1 })),
    ],
    checks: [ttl({ Name: 'disk' })],
  });
  assert.deepEqual(ids(first.local), ['given', 'web', 'old', 'service:web', 'disk']);
  await first.until(() => first.known.has('disk'));
  await first.local.configure({ services: [service('web'), service('old')], checks: [] });
  assert.deepEqual(ids(first.local), ['given', 'web', 'old']);
  await first.until(() => !first.known.has('disk') && !first.known.has('service:web'));
  await first.local.stop();
  const second = await stage(t, { path });
  t.after(() => rmSync(directory, { recursive: true }));
  await second.local.configure({ services: [service('web')], checks: [] });
  assert.deepEqual(ids(second.local), ['given', 'web']);
});

test('with only local script checks enabled, scripts from the API do not run, even previously registered ones', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'local-catalog-'));
  const path = join(directory, 'registrations.json');
  const script = (Name: string) =>
    make(CheckDefinition, { Name, Args: [`/bin/${Name}`], Interval: second, Timeout: second });
  const before = await stage(t, { path, scripts: true });
  await before.register({ Name: 'web', Check: script('theirs') });
  await before.local.stop();
  const after = await stage(t, { path, localScripts: true });
  t.after(() => rmSync(directory, { recursive: true }));
  await after.local.configure({ services: [], checks: [script('ours')] });
  await after.until(() => after.ran.length >= 2);
  assert.deepEqual([...new Set(after.ran)], ['/bin/ours']);
  await assert.rejects(after.register({ Name: 'x', Check: script('more') }), /Scripts are disabled/);
});

test("an invalid registration is rejected with Consul's error message", async (t) => {
  const { local } = await stage(t);
  const rejected = async (fields: Partial<ServiceDefinition>, text: RegExp) =>
    await assert.rejects(local.registerService(make(ServiceDefinition, fields)), text);
  const check = (fields: Partial<CheckDefinition>) => ({ Name: 'web', Check: make(CheckDefinition, fields) });
  await rejected({}, /Missing service name/);
  await rejected({ Name: 'web', Address: '0.0.0.0' }, /Invalid service address/);
  await rejected(check({ TTL: 1, Interval: 1 }), /Interval and TTL cannot both be specified/);
  await rejected(check({ HTTP: 'http://127.0.0.1' }), /Interval must be > 0/);
  await rejected(check({ Args: ['true'], Interval: second }), /Scripts are disabled/);
  await rejected(
    { Name: 'web', Connect: { Native: false, SidecarService: {} } },
    /only jobs get a built-in sidecar/,
  );
  assert.deepEqual(local.services(), []);
});

test('an HTTP check follows the response status', async (t) => {
  let status = 200;
  const server = createServer((_request, response) => response.writeHead(status).end('how it is'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const { known, local, until, register } = await stage(t);
  const Check = make(CheckDefinition, { HTTP: `http://127.0.0.1:${port}/health`, Interval: second });
  await register({ Name: 'web', Check });
  await until(() => known.get('service:web') === 'passing');
  assert.match(local.check('service:web')?.Output ?? '', /^HTTP GET http:.*: 200 OK Output: how it is$/);
  status = 429;
  await until(() => known.get('service:web') === 'warning');
  status = 500;
  await until(() => known.get('service:web') === 'critical');
});

test('maintenance mode is a critical check', async (t) => {
  const { known, local, until, register } = await stage(t);
  await register({ Name: 'web' });
  const on = local.maintain(true, { service: 'web', reason: 'new disk' });
  await until(() => known.get('_service_maintenance:web') === 'critical');
  await on;
  assert.equal(local.check('_service_maintenance:web')?.Notes, 'new disk');
  const off = local.maintain(false, { service: 'web' });
  await until(() => !known.has('_service_maintenance:web'));
  await off;
});

test('during an outage, TTL reports do not wait for the servers', async (t) => {
  const { failures, local, register } = await stage(t);
  failures.push(...Array.from({ length: 10 }, () => new AppError('unavailable', 'no servers')));
  await register({ Name: 'web', Check: ttl() });
  // The virtual clock does not advance, so a wait would never end.
  await local.report('service:web', { status: 'passing', output: '' });
  assert.equal(local.check('service:web')?.Status, 'passing');
});

test('a TTL that runs out while the agent is off is critical after the start', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'catalog-ttl-'));
  const path = join(directory, 'registrations.json');
  const { clock, local, register } = await stage(t, { path });
  const Checks = [ttl({ CheckID: 'short', TTL: 2 * second }), ttl({ CheckID: 'long', TTL: 600 * second })];
  await register({ Name: 'web', Checks });
  for (const id of ['short', 'long']) await local.report(id, { status: 'passing', output: 'fine' });
  await local.stop();
  const stored = readFileSync(path, 'utf8');
  await clock.advance(3_000);
  const restart = async (text: string) => {
    writeFileSync(path, text);
    const again = (await stage(t, { path, clock })).local;
    await again.stop();
    return again.checks().map(({ Status, Output }) => `${Status}: ${Output}`);
  };
  assert.deepEqual(await restart(stored), ['critical: TTL expired', 'passing: fine']);
  const ofRelease = stored.replaceAll(/"expiresAtMs":\d+,/g, '');
  assert.deepEqual(await restart(ofRelease), ['passing: fine', 'passing: fine']);
  t.after(() => rmSync(directory, { recursive: true, force: true }));
});

test("with EnableTagOverride a registration sets the tags, and later syncs keep the catalog's", async (t) => {
  const { clock, rpc, register } = await stage(t);
  const sent: string[] = [];
  const Services = [make(CatalogService, { ID: 'db', Tags: ['outside'] })];
  rpc
    .on(Catalog_NodeServices, () => make(Catalog_NodeServices.reply, { Services }))
    .on(Catalog_Register, ({ Service }) => {
      sent.push(String(Service?.Tags));
      return { Index: 1 };
    });
  await register({ Name: 'db', Tags: ['primary'], EnableTagOverride: true });
  await clock.advance(fullSyncIntervalMs);
  await advanceUntil(clock, () => sent.length >= 2, {});
  assert.deepEqual(sent.slice(0, 2), ['primary', 'outside']);
});

test('the number of services, and separately of checks, is limited', async () => {
  // It is not started, so that nothing is synced to the servers.
  const self = { node: 'one', region: 'global', datacenter: 'dc1', address: '127.0.0.1', nodeId: () => 'id' };
  const local = new LocalCatalog(
    { ...self, scripts: false },
    {
      rpc: new FakeRpc(),
      clock: new VirtualClock(),
      log: nullLogger,
      random: seededRandom(1),
      token: async () => 'own',
      runProgram: async () => ({ exitCode: 0, output: '' }),
    },
  );
  const names = Array.from({ length: maxLocalItems + 1 }, (_, i) => `item-${i}`);
  await local.configure({
    services: names.map((Name) => make(ServiceDefinition, { Name })),
    checks: names.map((Name) => ttl({ Name })),
  });
  assert.deepEqual([local.services().length, local.checks().length], [maxLocalItems, maxLocalItems]);
  await assert.rejects(local.registerService(make(ServiceDefinition, { Name: 'web' })), { code: 'limit' });
  await assert.rejects(local.registerCheck(ttl({ Name: 'disk' })), { code: 'limit' });
  const withCheck = make(ServiceDefinition, { Name: 'item-0', Checks: [ttl({ Name: 'more' })] });
  await assert.rejects(local.registerService(withCheck), /at most 20000 checks/);
});
