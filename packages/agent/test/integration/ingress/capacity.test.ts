// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fetchHttp } from '#base';
import { freePort, until, VirtualClock } from '#testing';
import { capacityOf, capacityProblem } from '../../../src/ingress/proxy/limits/capacity.ts';
import { NodeRateLimiter } from '../../../src/ingress/proxy/limits/node-rate.ts';
import { Occupancy } from '../../../src/ingress/proxy/limits/occupancy.ts';
import {
  authority,
  httpsSetup,
  keptIngress,
  resources,
  routesOf,
  routesOfServices,
  serve,
  TestIngress,
  testMemory,
} from './proxy-fixture.ts';

/** Returns a node's clock, and a function that starts one of its processes. */
function node(capacity: number, memoryBytes = resources.memoryBytes) {
  const clock = new VirtualClock();
  const machine = { memory: testMemory(), resources: { ...resources, memoryBytes } };
  const start = (pid: number, connections = 0): Occupancy => {
    const occupancy = new Occupancy(clock, { ...machine, pid }, () => connections);
    occupancy.configure(capacity);
    return occupancy;
  };
  return { clock, start };
}

/** Opens requests until one is rejected, and returns their number. */
function fill(occupancy: Occupancy, Namespace: string, Host: string): number {
  let count = 0;
  while (count < 100_000 && occupancy.admit({ Namespace, Host })) count += 1;
  return count;
}

test('the default capacity follows the memory, and gives each namespace 4,096 on a small machine', () => {
  assert.equal(fill(node(0).start(1), 'red', 'chat'), 57_344);
  const small = node(0, 2 ** 29).start(1);
  assert.equal(fill(small, 'red', 'chat'), 4_480);
  assert.ok(small.admit({ Namespace: 'red', Host: 'shop' }));
  assert.equal(fill(small, 'blue', 'blog'), 4_096);
});

test('at the default capacity, a full site and another namespace do not close its sibling', () => {
  const occupancy = node(0, 2 ** 30).start(1);
  assert.equal(fill(occupancy, 'red', 'chat'), 7_168);
  assert.equal(fill(occupancy, 'blue', 'blog'), 4_096);
  assert.equal(fill(occupancy, 'red', 'shop'), 4_096);
  assert.deepEqual([fill(occupancy, 'red', 'chat'), fill(occupancy, 'red', 'wiki')], [0, 0]);
});

test('long requests use up the assurance by their units', () => {
  const occupancy = node(0, 2 ** 30).start(1);
  let count = 0;
  while (count < 100_000 && occupancy.admit({ Namespace: 'red', Host: 'chat' }, 8)) count += 1;
  assert.equal(count, 7_168 / 8);
});

test('a request returns all of its units when it ends', () => {
  const occupancy = node(1_600).start(1);
  const release = occupancy.admit({ Namespace: 'red', Host: 'chat' }, 8);
  assert.equal(fill(occupancy, 'red', 'chat'), 1_392);
  release?.();
  assert.equal(fill(occupancy, 'red', 'chat'), 8);
});

test('a configured capacity that open files or the heap do not allow is reported', () => {
  const problem = (configured: number, openFiles: number): string =>
    Object.values(capacityProblem(capacityOf(configured, { ...resources, openFiles }), false) ?? {}).join();
  assert.match(problem(60_000, 20_000), /ingress\.capacity is 60000.* 9000 .*LimitNOFILE/);
  assert.match(problem(200_000, 1e6), / 131072 .*heap/);
  assert.deepEqual([problem(0, 20_000), problem(60_000, 1e6)], ['', '']);
});

test("no number of sites gets a namespace the other namespaces' reserve", () => {
  const occupancy = node(1_600).start(1);
  let held = 0;
  for (let site = 0; site < 500; site++) held += fill(occupancy, 'red', `site${site}`);
  assert.equal(held, 1_500);
  assert.equal(fill(occupancy, 'blue', 'blog'), 34);
  assert.ok(occupancy.admit({ Namespace: 'green', Host: 'wiki' }));
});

test("the capacity covers a node's other processes, until they are gone", async () => {
  const { clock, start } = node(1_600);
  const first = start(1);
  const second = start(2);
  for (let i = 0; i < 1_000; i++) first.admit({ Namespace: 'red', Host: 'chat' });
  first.exchange();
  assert.equal(fill(second, 'red', 'chat'), 400);
  await clock.advance(6_000);
  assert.equal(fill(second, 'red', 'chat'), 1_000);
});

test('limit: an ingress node takes 32,768 spare connections beyond its capacity', () => {
  const { start } = node(100);
  assert.ok(start(1, 32_768).admitsConnection());
  assert.deepEqual([start(2, 99).admitsConnection(), start(2, 100).admitsConnection()], [true, false]);
});

test('a client gets the same rate from any number of processes', async () => {
  for (const length of [1, 2, 4]) {
    const clock = new VirtualClock();
    const memory = testMemory();
    const limiter = (name: string) => new NodeRateLimiter({ name, perSecond: 2, burst: 5 }, clock, memory);
    const all = Array.from({ length }, () => limiter('shop'));
    const passed = (client: string): number =>
      Array.from({ length: 40 }, (_, i) => all[i % length]?.take(client)).filter((ms) => ms === 0).length;
    assert.deepEqual([passed('a'), passed('b')], [5, 5]);
    assert.deepEqual([limiter('shop').take('a'), limiter('blog').take('a')], [500, 0]);
    await clock.advance(1_000);
    assert.equal(passed('a'), 2);
  }
});

/** Starts an ingress with a capacity of 16 and two sites in one namespace. */
async function chatAndShop(t: TestContext) {
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
  const server = createServer((_, response) => response.end('ok')).on('upgrade', (_, socket) => {
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${upgrade}`);
    socket.pipe(socket);
  });
  const web = [await serve(t, server)];
  const routes = [...routesOf('host=chat.test tls=off', web), ...routesOf('host=shop.test', web)];
  const ingress = await TestIngress.start(t, routes, { capacity: 16 });
  const open = async (target = '/ws', headers = '') => {
    const socket = ingress.open('http');
    socket.write(`GET ${target} HTTP/1.1\r\nHost: chat.test\r\n${headers}${upgrade}`);
    await until(() => socket.text.includes('\r\n\r\n'));
    return socket;
  };
  return { ingress, open };
}

test("one site's WebSockets leave room for another site, and the setting is reported", async (t) => {
  const { ingress, open } = await chatAndShop(t);
  const first = await open();
  for (let i = 1; i < 14; i++) assert.match((await open()).text, /^HTTP\/1.1 101/);
  assert.match((await open()).text, /^HTTP\/1.1 503/);
  assert.equal((await ingress.get('/')).status, 200);
  await ingress.clock.advance(1_000);
  assert.match(ingress.reports.at(-1)?.capacityProblem?.what ?? '', / 16 .*ingress\.capacity/);
  first.destroy();
  await until(async () => (await open()).text.startsWith('HTTP/1.1 101'));
  await ingress.clock.advance(302_000);
  assert.equal(ingress.reports.at(-1)?.capacityProblem, undefined);
  const logged = ingress.reports.flatMap(({ accessLog }) => accessLog).find(({ status }) => status === 101);
  assert.deepEqual([logged?.['host'], logged?.['path']], ['chat.test', '/ws']);
});

test('a long URL and long headers take more of the capacity', async (t) => {
  const { open } = await chatAndShop(t);
  const long = 'x'.repeat(5_000);
  for (let i = 0; i < 7; i++)
    assert.match((await open(`/ws?${long}`, `Cookie: a=${long}\r\n`)).text, /^HTTP\/1.1 101/);
  assert.match((await open()).text, /^HTTP\/1.1 503/);
});

test('a WebSocket is closed after an idle hour, and not before', async (t) => {
  const { ingress, open } = await chatAndShop(t);
  const idle = await open();
  const used = await open();
  await ingress.clock.advance(3_599_000);
  used.write('one');
  await until(() => used.text.endsWith('one'));
  await ingress.clock.advance(122_000);
  await until(() => idle.destroyed);
  used.write('two');
  await until(() => used.text.endsWith('two'));
});

test('real processes share a rate limit without their agent, and leave no shared memory behind', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-ingress-'));
  const port = await freePort();
  const isStandby = new Map<number, boolean | undefined>();
  const agent = keptIngress(directory, [], ({ load }, pid) => isStandby.set(pid, load?.isStandby));
  const next = keptIngress(directory);
  t.after(async () => {
    await agent.stop();
    next.set(null);
    await next.applied();
    await next.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const tags = [
    'traefik.enable=true',
    'traefik.http.routers.shop.middlewares=slow',
    'traefik.http.middlewares.slow.ratelimit.average=1',
    'traefik.http.middlewares.slow.ratelimit.period=1h',
    'traefik.http.middlewares.slow.ratelimit.burst=3',
  ];
  const backends = [await serve(t, (_, response) => response.end())];
  agent.set(httpsSetup(port, routesOfServices({ shop: { tags, backends } })));
  await agent.applied();
  const get = async (): Promise<number> => {
    const target = { secure: true, host: '127.0.0.1', port, path: '/' };
    const tls = { ca: authority.CertificatePEM };
    const request = { target, connection: 'new' as const, headers: { host: 'shop.test' }, tls };
    return (await fetchHttp(request, { maxBytes: 1_000, error: () => new Error('too large') })).status;
  };
  assert.deepEqual([await get(), await get()], [200, 200]);
  const first = agent.pid ?? 0;
  assert.ok(agent.addWorker());
  await until(() => agent.pid !== first && agent.problem === '');
  agent.send(first, { standby: true });
  await until(() => isStandby.get(first) === true);
  await agent.stop();
  assert.deepEqual([await get(), await get()], [200, 429]);
  const memory = `/dev/shm/serai-${readFileSync(join(directory, 'shared-memory'), 'utf8')}`;
  assert.ok(existsSync(memory));
  next.set(null);
  await next.applied();
  assert.ok(!existsSync(memory));
});
