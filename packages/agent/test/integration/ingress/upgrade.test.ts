// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Ingress_GetView, MeshRoot, MeshTrust, make } from '@serai/api';
import { Conditions, fetchHttp, HttpPool, nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import type { RpcCaller } from '#rpc';
import { freePort, freePorts, mockNode, until } from '#testing';
import { NodeIngress } from '../../../src/client/ingress/node-ingress.ts';
import { isAlive } from '../../e2e/machines/stage/machine.ts';
import { authority, httpsSetup, keptIngress, keyPairs, routesOf, serve } from './proxy-fixture.ts';

test('an upgrade replaces the unprivileged ingress process without failing a request', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-ingress-'));
  const port = await freePort();
  const before = keptIngress(directory);
  const after = keptIngress(directory, ['--no-warnings']);
  const pool = new HttpPool();
  t.after(async () => {
    pool.close();
    await before.stop();
    after.set(null);
    await after.applied();
    await after.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  let held: ServerResponse | undefined;
  const backend = await serve(t, ({ url }, response) => {
    if (url === '/held') held = response;
    else response.end('ok');
  });
  const setup = httpsSetup(port, routesOf('host=shop.test allow=127.0.0.1,fd00::/8', [backend]));
  const post = async (path: string, connection: HttpPool | 'new'): Promise<string> => {
    const target = { secure: true, host: '127.0.0.1', port, path };
    const request = {
      target,
      connection,
      method: 'POST',
      body: 'x',
      headers: { host: 'shop.test' },
      tls: { ca: authority.CertificatePEM },
    };
    return String((await fetchHttp(request, { maxBytes: 1_000, error: () => new Error('too large') })).body);
  };
  before.set(setup);
  assert.deepEqual(await before.applied(), {});
  const oldPid = before.pid ?? 0;
  if (process.getuid?.() === 0)
    assert.match(readFileSync(`/proc/${oldPid}/status`, 'utf8'), /^Uid:\s+65529\b.*^CapEff:\s+0+$/ms);
  const slow = post('/held', 'new');
  await until(() => held !== undefined);
  const results = new Set<string>();
  const load = async (): Promise<void> => {
    for (const text of await Promise.all([post('/', pool), post('/', 'new')])) results.add(text);
  };
  await before.stop();
  after.set(setup);
  await until(() => load().then(() => after.pid !== undefined && after.problem === ''));
  for (let i = 0; i < 5; i++) await load();
  assert.ok(isAlive(oldPid) && after.pid !== oldPid);
  held?.end('finished');
  assert.equal(await slow, 'finished');
  await until(() => load().then(() => !isAlive(oldPid)));
  assert.deepEqual(results, new Set(['ok']));
});

test('a second process serves the same port, and the first can leave it without a failed request', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-ingress-'));
  const port = await freePort();
  const isStandby = new Map<number, boolean | undefined>();
  const ingress = keptIngress(directory, [], ({ load }, pid) => isStandby.set(pid, load?.isStandby));
  t.after(async () => {
    ingress.set(null);
    await ingress.applied();
    await ingress.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const publish = async (text: string): Promise<void> => {
    const backend = await serve(t, (_, response) => response.end(text));
    ingress.set(httpsSetup(port, routesOf('host=shop.test', [backend])));
    await ingress.applied();
  };
  const results = async (): Promise<string[]> => {
    const target = { secure: true, host: '127.0.0.1', port, path: '/' };
    const request = { target, headers: { host: 'shop.test' }, tls: { ca: authority.CertificatePEM } };
    const get = () => fetchHttp(request, { maxBytes: 1_000, error: () => new Error('too large') });
    return [...new Set((await Promise.all(Array.from({ length: 8 }, get))).map(({ body }) => String(body)))];
  };
  await publish('one');
  const first = ingress.pid ?? 0;
  assert.ok(ingress.addWorker());
  await until(() => ingress.pid !== first && ingress.problem === '');
  await publish('two');
  assert.deepEqual(await results(), ['two']);
  ingress.send(first, { standby: true });
  await until(() => isStandby.get(first) === true);
  assert.deepEqual(await results(), ['two']);
  ingress.removeWorker(first);
  await until(() => !isAlive(first));
  assert.deepEqual(await results(), ['two']);
});

test('an upgraded ingress connects to the mesh although the servers sign no new certificate', async (t) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'serai-ingress-'));
  const [httpPort = 0, port = 0] = await freePorts(2);
  let connections = 0;
  const sidecar = createServer((socket) => {
    connections += 1;
    socket.destroy();
  });
  const backend = { ...(await serve(t, sidecar)), Mesh: { Service: 'red/web', Sidecar: true } };
  const { config, sockets } = httpsSetup(port, routesOf('host=shop.test', [backend]));
  const view = make(Ingress_GetView.reply, {
    View: config.view,
    KeyPairs: { Items: keyPairs },
    MeshTrust: make(MeshTrust, { Roots: [make(MeshRoot, { CertificatePEM: authority.CertificatePEM })] }),
  });
  const call = async (method: unknown): Promise<unknown> =>
    method === Ingress_GetView ? view : Promise.reject(new Error('No cluster leader'));
  const ingress = { address: '127.0.0.1', httpPort, httpsPort: port, trustedProxies: [], accessLog: false };
  const after = new NodeIngress(
    { region: 'global', stateDir, ingress },
    {
      rpc: { call } as unknown as RpcCaller,
      clock: systemClock,
      random: systemRandom,
      log: nullLogger,
      metrics: nullMetrics,
      conditions: new Conditions(systemClock),
      node: mockNode,
      allocs: { isAlive: () => false },
      usage: { recordTraffic: () => {} },
      registration: { untilRegistered: async () => {} },
      isLeaving: () => true,
    },
  );
  t.after(async () => {
    await after.stop();
    rmSync(stateDir, { recursive: true, force: true });
  });
  const before = keptIngress(join(stateDir, 'ingress'), ['--no-warnings']);
  const { CertificatePEM: cert, KeyPEM: key } = keyPairs[0] ?? assert.fail();
  const mesh = { rootsPem: authority.CertificatePEM, trustDomain: '', cert, key };
  before.set({ sockets, config: { ...config, mesh } });
  await before.applied();
  const oldPid = before.pid ?? assert.fail();
  await before.stop();

  await after.start();
  await until(() => !isAlive(oldPid));
  const target = { secure: true, host: '127.0.0.1', port, path: '/' };
  const request = { target, headers: { host: 'shop.test' }, tls: { ca: authority.CertificatePEM } };
  await fetchHttp(request, { maxBytes: 10_000, error: () => new Error('too large') });
  assert.ok(connections > 0, 'without a certificate, it does not even connect');
});

test('an agent that starts without servers keeps its own allocations in the expired routes', async (t) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'serai-ingress-'));
  const [httpPort = 0, port = 0] = await freePorts(2);
  const own = { ...(await serve(t, (_, response) => response.end('own'))), AllocID: 'own' };
  const other = { ...(await serve(t, (_, response) => response.end('other'))), AllocID: 'other' };
  const ingress = { address: '127.0.0.1', httpPort, httpsPort: port, trustedProxies: [], accessLog: false };
  const agent = new NodeIngress(
    { region: 'global', stateDir, ingress },
    {
      rpc: { call: () => Promise.reject(new Error('no servers')) } as unknown as RpcCaller,
      clock: systemClock,
      random: systemRandom,
      log: nullLogger,
      metrics: nullMetrics,
      conditions: new Conditions(systemClock),
      node: mockNode,
      allocs: { isAlive: (id) => id === 'own' },
      usage: { recordTraffic: () => {} },
      registration: { untilRegistered: async () => {} },
      isLeaving: () => true,
    },
  );
  t.after(async () => {
    await agent.stop();
    rmSync(stateDir, { recursive: true, force: true });
  });
  const target = { secure: true, host: '127.0.0.1', port, path: '/' };
  const request = { target, headers: { host: 'shop.test' }, tls: { ca: authority.CertificatePEM } };
  const get = () => fetchHttp(request, { maxBytes: 10_000, error: () => new Error('too large') });

  const before = keptIngress(join(stateDir, 'ingress'));
  const { config, sockets } = httpsSetup(port, routesOf('host=shop.test', [own, other]));
  before.set({ sockets, config: { ...config, backendsExpireAtMs: 1 } });
  await before.applied();
  await before.stop();
  assert.equal((await get()).status, 503);

  await agent.start();
  await until(async () => (await get()).status === 200);
  for (let i = 0; i < 4; i++) assert.equal(String((await get()).body), 'own');
});
