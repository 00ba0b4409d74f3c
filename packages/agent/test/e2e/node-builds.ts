// SPDX-License-Identifier: MPL-2.0
// Builds images on a node of `serai up` for two tenants, with a real buildah. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { routes } from '@serai/api';
import { BuildMachine, baseImage, machineAddress, type Tenant } from './stage/build-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const nightly = { skip: process.env['SERAI_TEST_FULL'] !== '1' };
const limits = 'disk_mb = 128\nmemory_mb = 256';
const machine = new BuildMachine();
let shop: Tenant;
let blog: Tenant;

const diskOf = (namespace: string): string => {
  const directory = join(machine.data, 'client/builds');
  return join(directory, readdirSync(directory).find((name) => name.startsWith(`${namespace}.`)) ?? 'none');
};

before(async () => {
  await machine.start();
  shop = await machine.tenant('shop');
  blog = await machine.tenant('blog');
});
after(() => machine.ok('down'));

test('a node builds nothing until its operator turns the driver on', async () => {
  await assert.rejects(machine.build(shop, 'RUN true'), { code: 'unavailable', message: /plugin "build"/ });
  await machine.configure(limits);
});

test('a one-line change uses the cache and uploads one layer, and the context does not stay', async (t) => {
  const steps = 'ARG V\nRUN echo "$V" >/v && echo made-$V\nHEALTHCHECK CMD true\nCOPY . /app\nRUN ls -A /app | xargs echo has';
  const files = { '.dockerignore': '*.env\nDockerfile\n.dockerignore', 'local.env': 'x', 'index.html': 'one' };
  const args = { V: '${a}b' };
  const first = await machine.build(shop, steps, { files, args });
  assert.match(machine.log, /^made-\$\{a\}b\n[\s\S]*^has index.html$/m);
  assert.match(first.reference, /^serai\.invalid\/shop\/web:latest@sha256:/);

  const startMs = performance.now();
  const second = await machine.build(shop, steps, { files: { ...files, 'index.html': 'two' }, args });
  t.diagnostic(`a one-line change took ${Math.round(performance.now() - startMs)} ms`);
  assert.doesNotMatch(machine.log, /^made-/m);
  assert.notEqual(second.image.ID, first.image.ID);
  assert.ok(second.sentLayers <= 2 && second.sentBytes < 10_000, JSON.stringify(second));
  const images = await shop.client.value(routes.images.list, {});
  assert.deepEqual(images?.flatMap(({ Names, UsedBy }) => [...(Names ?? []), ...(UsedBy ?? [])]), ['shop/web:latest']);

  await machine.ok('image delete -namespace=shop -yes shop/web');
  await machine.ok('system gc');
  const third = await machine.build(shop, steps, { files: { ...files, 'index.html': 'two' }, args });
  assert.equal(third.image.ID, second.image.ID);
  assert.ok(third.sentBytes > 100_000, 'the layers that the servers have lost come from the cache');
});

test("a build has no privileges, and sees no token, host files or other namespace's cache", async () => {
  const cached = '--mount=type=cache,target=/c';
  await machine.build(shop, `RUN ${cached} touch /c/of-shop`);
  const marker = machine.file('marker', 'of the host');
  const checks = [
    'test ! -e /c/of-shop',
    `test ! -e ${marker} -a ! -e /secrets -a ! -e /alloc`,
    '! env | grep -i -e nomad -e token',
    'grep -q "^ *0 2147483648 " /proc/self/uid_map',
    '! mknod /disk b 7 0',
    '! mount -t tmpfs none /c',
    `! ip address | grep ${machineAddress}/`,
    'touch /high && chown 1000680000 /high',
  ];
  await machine.build(blog, `RUN ${cached} ${checks.join(' && ')}`);
  await machine.build(shop, `RUN ${cached} test -e /c/of-shop`);
  await assert.rejects(machine.build(blog, 'FROM serai.invalid/shop/web'), { code: 'invalid' });
});

test("a build obeys its namespace's outbound rules", async () => {
  let requests = 0;
  await using server = createServer((_, response) => response.end(String(++requests)));
  await once(server.listen(8099, machineAddress), 'listening');
  const steps = `RUN timeout 1 wget -O- http://${machineAddress}:8099`;
  await assert.rejects(machine.build(blog, steps), { code: 'invalid', message: /wget/ });
  assert.doesNotMatch(machine.log, /empty cache/);
  assert.equal(requests, 0);
  await machine.ok(`namespace egress -allow=${machineAddress}:8099 blog`);
  await eventually('the grant', waitTimeoutMs, () => machine.build(blog, steps));
  assert.equal(requests, 1);
});

test('a build fails at the limits on disk and memory, and a full cache is emptied first', async () => {
  await assert.rejects(machine.build(blog, 'RUN dd if=/dev/zero of=/big bs=1M count=200'), { code: 'invalid', message: /disk_mb/ });
  assert.match(machine.log, /empty cache/);
  await machine.untilIdle();
  assert.equal(statSync(diskOf('blog')).size, 128 * 2 ** 20);
  await assert.rejects(machine.build(blog, 'RUN dd if=/dev/zero of=/dev/null bs=400M count=1'), { code: 'invalid', message: /memory_mb/ });
});

test('an aborted build stops, and a damaged disk is replaced', async () => {
  const stop = new AbortController();
  const onLog = (log: string): void => void (/^waiting/m.test(log) && stop.abort());
  await assert.rejects(machine.build(shop, 'RUN echo waiting; sleep 999', { signal: stop.signal, onLog }), { name: 'AbortError' });
  await machine.untilIdle();
  await eventually('the disk', waitTimeoutMs, () => !diskOf('shop').endsWith('in-use') || undefined);
  writeFileSync(diskOf('shop'), Buffer.alloc(8192), { flag: 'r+' });
  await machine.build(shop, 'RUN true');
});

test('a sparse file counts with its full size', nightly, async () => {
  await assert.rejects(machine.build(blog, 'RUN truncate -s 1G /sparse'), { code: 'invalid', message: /disk_mb/ });
});

test('a setuid program gains root inside the build', nightly, async () => {
  const setUp = 'RUN cp /bin/busybox /busybox && chmod 4755 /busybox && echo root:x:0:0::/:/bin/sh >/etc/passwd';
  await machine.build(shop, `${setUp}\nUSER 1000\nRUN grep "NoNewPrivs:.0" /proc/self/status && ! grep " / .*nosuid" /proc/mounts`);
});

test('a token without read-fs fails before the build has run', nightly, async () => {
  const blind = await machine.tenant('blind', ['submit-job', 'read-job', 'read-logs']);
  await assert.rejects(machine.build(blind, 'RUN sleep 999'), { code: 'denied', message: /read-fs/ });
});

test('a namespace without the network mode bridge can build', nightly, async () => {
  const closed = await machine.tenant('closed', undefined, 'capabilities {\nenabled_network_modes = ["none"]\n}');
  await machine.build(closed, '', { files: { Dockerfile: 'FROM scratch\nCOPY Dockerfile /' } });
  assert.match(machine.log, /no network/);
});

test('a build ends at the time limit without its caller, and a changed disk size applies', nightly, async () => {
  await machine.configure('disk_mb = 192\ntimeout = "4s"');
  await assert.rejects(machine.build(shop, 'RUN sleep 999'), { code: 'invalid', message: /took more than 4s/ });
  // This caller can't remove its job.
  const client = Object.create(shop.client, {
    value: {
      value: (route: typeof routes.jobs.get, input: never) =>
        route.name === routes.jobs.deregister.name ? Promise.reject(new Error('dead')) : shop.client.value(route, input),
    },
    open: { value: shop.client.open.bind(shop.client) },
    follow: { value: shop.client.follow.bind(shop.client) },
  });
  await machine.build({ ...shop, client }, `COPY --from=${baseImage} /bin/busybox /copy`);
  await machine.untilIdle();
  assert.equal(statSync(diskOf('shop')).size, 192 * 2 ** 20);
});
