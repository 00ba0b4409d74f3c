// SPDX-License-Identifier: MPL-2.0
// Builds images on a node of `serai up` for two tenants, with a real buildah. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { routes } from '@serai/api';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { BuildMachine, baseImage, machineAddress } from './stage/build-machine.ts';
import { serveGit } from './stage/git-server.ts';
import { GitShop, gitLogin } from './stage/git-shop.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const nightly = { skip: skipUnlessNightly() };
const limits = 'disk_mb = 128\nmemory_mb = 256';
const machine = await BuildMachine.start();
after(() => machine.host.stop());
const shop = await machine.tenant('shop');
const blog = await machine.tenant('blog');

const diskOf = (namespace: string): string => {
  const directory = join(machine.home, 'data/client/builds');
  return join(directory, readdirSync(directory).find((name) => name.startsWith(`${namespace}.`)) ?? 'none');
};
const unavailable = { code: 'unavailable' };

test('a node builds nothing until its operator turns the driver on, and reports no problem for that', async () => {
  await assert.rejects(machine.build(shop, 'RUN true'), { ...unavailable, message: /plugin "build"/ });
  assert.doesNotMatch((await machine.host.serai('attention')).stdout, /build/);
  await machine.configure(limits);
});

test('Docker runs the image of a typical Dockerfile', async () => {
  const steps = `RUN mkdir /out && echo compiled >/out/program && touch /left-behind
FROM ${baseImage}
RUN mkdir -p /data /old/sub && touch /old/sub/a /gone && echo app:x:1234:1234::/:/bin/sh >/etc/passwd && echo app:x:1234: >/etc/group && chown app:app /data
RUN rm -r /gone /old && mkdir /old && touch /old/new && chmod 4755 /old/new
COPY --from=0 --chown=app:app /out /app
ENV GREETING="hello there"
WORKDIR /app
USER app
RUN id -un >/data/builder
HEALTHCHECK --interval=7s CMD test -e program
CMD echo $GREETING $(id -un) $(cat program /data/builder) $(stat -c %u:%g:%a program /data /old/new) $(ls /old /gone /left-behind 2>&-)`;
  const { reference } = await machine.build(shop, steps);
  const task = `task "t" {\ndriver = "docker"\nconfig { image = "${reference}" }\n}`;
  const job = machine.file('run.hcl', `job "run" {\ntype = "batch"\n${task}\n}`);
  await machine.ok(`job run -namespace=shop -detach ${job}`);
  const output = await machine.host.until('alloc logs -namespace=shop -job run', /hello/);
  assert.equal(output.trim(), 'hello there app compiled app 1234:1234:644 1234:1234:755 0:0:4755 /old: new');
  const { daemon } = machine.host;
  const images = daemon.docker('images', '--all', '--quiet').split('\n');
  assert.match(
    daemon.docker('inspect', '--format={{json .Config}}', ...images),
    /"test -e program"\],"Interval":7000000000/,
  );
  await machine.ok('job stop -namespace=shop -purge -yes run');
});

test('a one-line change uses the cache and uploads one layer, and the context does not stay', async (t) => {
  const steps =
    'ARG V\nRUN echo "$V" >/v && echo made-$V\nHEALTHCHECK CMD true\nCOPY . /app\nRUN ls -A /app | xargs echo has';
  const files = {
    '.dockerignore': '*.env\nDockerfile\n.dockerignore',
    'local.env': 'x',
    'index.html': 'one',
  };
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
  assert.deepEqual(
    images?.flatMap(({ Names }) => Names ?? []),
    ['shop/web:latest'],
  );
});

test('a changed argument or mounted file is never answered from the cache', nightly, async () => {
  const steps = 'ARG V\nENV VERSION=$V';
  const one = await machine.build(shop, steps, { args: { V: '1' } });
  assert.notEqual((await machine.build(shop, steps, { args: { V: '2' } })).image.ID, one.image.ID);
  for (const text of ['one', 'two']) {
    await machine.build(shop, 'RUN --mount=type=bind,source=f,target=/f cat /f', {
      files: { f: `is ${text}` },
    });
    assert.match(machine.log, new RegExp(`^is ${text}`, 'm'));
  }
});

test('layers that the servers have lost come from the cache', nightly, async () => {
  const lossy = await machine.tenant('lossy');
  const steps = 'RUN echo made >/made && cat /made';
  const first = await machine.build(lossy, steps);
  await machine.ok('image delete -namespace=lossy -yes shop/web');
  await machine.ok('system gc');
  const second = await machine.build(lossy, steps);
  assert.doesNotMatch(machine.log, /^made/m);
  assert.deepEqual([second.image.ID, second.sentLayers], [first.image.ID, 2]);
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
    '! chroot / true',
    '! ls /proc/1/root/',
    `! ip address | grep ${machineAddress}/`,
    'touch /high && chown 1000680000 /high',
  ];
  await machine.build(blog, `RUN ${cached} ${checks.join(' && ')}`);
  assert.match(machine.log, /Trying to pull/, "the other namespace's base image is not there");
});

test("a running build's files, which have its arguments, need the right to submit jobs", async () => {
  const policy = machine.file('files.hcl', 'namespace "shop" { capabilities = ["read-job", "read-fs"] }');
  await machine.ok(`acl policy apply files ${policy}`);
  const reader = shop.client.with({
    token: JSON.parse((await machine.host.serai('acl token create -policy=files -json')).stdout).SecretID,
  });
  const stop = new AbortController();
  const waiting = Promise.withResolvers<void>();
  const onLog = (log: string): void => void (/^waiting/m.test(log) && waiting.resolve());
  const options = { args: { KEY: 'build-secret' }, signal: stop.signal, onLog };
  const stopped = assert.rejects(machine.build(shop, 'RUN echo waiting; sleep 999', options), {
    name: 'AbortError',
  });
  await waiting.promise;
  const allocs = await reader.value(routes.jobs.allocations, { params: { id: 'serai-build-shop' } });
  const flags = { params: { id: allocs?.[0]?.ID ?? '' }, query: { path: 'build/local/flags' } };
  await assert.rejects(reader.open(routes.fs.cat, flags), { status: 403 });
  assert.match(await (await shop.client.open(routes.fs.cat, flags)).text(), /build-secret/);
  stop.abort();
  await stopped;
});

test("a cache mount stays, and another namespace's image is no base image", async () => {
  await machine.build(shop, 'RUN --mount=type=cache,target=/c test -e /c/of-shop');
  await assert.rejects(machine.build(blog, 'FROM serai.invalid/shop/web'), {
    ...unavailable,
    message: /can't pull a base image: .*serai\.invalid/,
  });
});

test("a job can't give the driver the host's network", async () => {
  const task = 'task "t" {\ndriver = "build"\nconfig {}\n}';
  const job = machine.file('host.hcl', `job "host" {\ntype = "batch"\n${task}\n}`);
  await machine.ok(`job run -detach ${job}`);
  const id = await eventually(
    'the allocation',
    waitTimeoutMs,
    async () => JSON.parse(await machine.ok('job allocs -json host'))[0]?.ID,
  );
  await machine.host.until(`alloc status ${id}`, /alone in a group with its own network/);
  await machine.ok('job stop -purge -yes host');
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
  await assert.rejects(machine.build(blog, 'RUN dd if=/dev/zero of=/big bs=1M count=200'), {
    code: 'invalid',
    message: /disk_mb/,
  });
  assert.match(machine.log, /empty cache/);
  await machine.untilIdle();
  assert.equal(statSync(diskOf('blog')).size, 128 * 2 ** 20);
  await assert.rejects(machine.build(blog, 'RUN dd if=/dev/zero of=/dev/null bs=400M count=1'), {
    code: 'invalid',
    message: /memory_mb/,
  });
});

test('an aborted build stops, and a damaged disk is replaced', nightly, async () => {
  const stop = new AbortController();
  const onLog = (log: string): void => void (/^waiting/m.test(log) && stop.abort());
  await assert.rejects(machine.build(shop, 'RUN echo waiting; sleep 999', { signal: stop.signal, onLog }), {
    name: 'AbortError',
  });
  await machine.untilIdle();
  await eventually('the disk', waitTimeoutMs, () => !diskOf('shop').endsWith('in-use') || undefined);
  writeFileSync(diskOf('shop'), Buffer.alloc(8192), { flag: 'r+' });
  await machine.build(shop, 'RUN true');
});

test('a build on a damaged cache is repeated on an empty one', nightly, async () => {
  await machine.build(shop, 'RUN true');
  await machine.untilIdle();
  await eventually('the disk', waitTimeoutMs, () => !diskOf('shop').endsWith('in-use') || undefined);
  execFileSync(
    'debugfs',
    ['-w', '-R', 'zap_block -f /cache/storage/overlay-layers/layers.json 0', diskOf('shop')],
    { stdio: 'ignore' },
  );
  await machine.build(shop, 'RUN true');
  assert.match(machine.log, /again with an empty cache/);
});

test("a Git source's build gets its Compose settings, and neither its password nor its token", async (t) => {
  const server = await serveGit(machine.home, { host: '127.0.0.1', login: gitLogin });
  t.after(() => server.close());
  await machine.tenant('dev');
  const repository = new GitShop(machine.host, 'dev');
  const search =
    '! grep -rs -e repository-passwor[d] -e [N]OMAD_TOKEN /app /etc /run /proc/*/environ /proc/*/cmdline';
  const dockerfile = `FROM ${baseImage} AS web\nCOPY . /app\nRUN test ! -e /app/.git && ${search} && grep -h extra /etc/hosts\nFROM scratch\nCOPY missing /`;
  const build = {
    dockerfile_inline: dockerfile,
    target: 'web',
    labels: { made: 'here' },
    no_cache: true,
    pull: true,
    extra_hosts: ['extra:192.0.2.1'],
  };
  const web = { build, init: true, command: 'sleep 999', deploy: { update_config: { monitor: '1s' } } };
  const commit = repository.push('one', { 'compose.yaml': JSON.stringify({ services: { web } }) });
  await machine.ok((await repository.createCommand()).replace('create', `create -build-node=${hostname()}`));
  await repository.until(commit, 'released');
  assert.match(await machine.ok('git status -log=latest dev'), /^192\.0\.2\.1\s+extra/m);
  assert.notEqual(machine.host.daemon.docker('ps', '--quiet', '--filter=label=made=here'), '');
  // A later test needs all of the node's memory.
  await machine.ok('git delete dev');
  await machine.ok('job stop -namespace=dev -purge -yes shop');
});

test('a node that is unknown, drained or full is unavailable', nightly, async () => {
  await assert.rejects(machine.build(shop, 'RUN true', { node: 'other' }), unavailable);
  const waiting = Promise.withResolvers<void>();
  const onLog = (log: string): void => void (/^waiting/m.test(log) && waiting.resolve());
  const interrupted = assert.rejects(
    machine.build(shop, 'RUN echo waiting; sleep 999', { onLog }),
    unavailable,
  );
  await waiting.promise;
  await machine.ok('node drain -self -enable -force -yes');
  await interrupted;
  await assert.rejects(machine.build(shop, 'RUN true'), unavailable);
  await machine.ok('node drain -self -disable -yes');
  await machine.ok('node eligibility -self -enable');
  const [node] = JSON.parse(await machine.ok('node status -json'));
  const { NodeResources, ReservedResources } = JSON.parse(await machine.ok(`node status -json ${node.ID}`));
  const memory = NodeResources.Memory.MemoryMB - ReservedResources.Memory.MemoryMB - 100;
  const task = `driver = "docker"\nconfig {\nimage = "serai/test:1"\nargs = ["sleep", "999"]\n}\nresources { memory = ${memory} }`;
  await machine.ok(
    `job run -detach ${machine.file('large.hcl', `job "large" {\ntask "t" {\n${task}\n}\n}`)}`,
  );
  await machine.host.until('job allocs large', /running/);
  await assert.rejects(machine.build(shop, 'RUN true'), { ...unavailable, message: /256 MB of memory/ });
  await machine.ok('job stop -purge -yes large');
  await machine.host.until('node status -self', /^(?![\s\S]* running )/);
  await machine.configure('disk_mb = 16000000');
  await assert.rejects(machine.build(shop, 'RUN true'), { ...unavailable, message: /lacks space/ });
  await machine.configure(limits);
});

test('a cache that is three quarters full is emptied before a build', nightly, async () => {
  await machine.build(blog, 'RUN --mount=type=cache,target=/c dd if=/dev/zero of=/c/big bs=1M count=100');
  await machine.build(blog, 'RUN --mount=type=cache,target=/c test ! -e /c/big');
  assert.doesNotMatch(machine.log, /empty cache/);
});

test("a namespace's builds take turns", nightly, async () => {
  const alone = (name: string): string =>
    `RUN --mount=type=cache,target=/c mkdir /c/busy && sleep 2 && rmdir /c/busy && touch /c/${name}`;
  await Promise.all(['a', 'b'].map((owner) => machine.build(shop, alone(owner), { owner })));
  await machine.build(shop, 'RUN --mount=type=cache,target=/c ls /c/a /c/b');
});

test('a sparse file counts with its full size', nightly, async () => {
  await assert.rejects(machine.build(blog, 'RUN truncate -s 1G /sparse'), {
    code: 'invalid',
    message: /disk_mb/,
  });
});

test('a setuid program gains root inside the build', nightly, async () => {
  const setUp =
    'RUN cp /bin/busybox /busybox && chmod 4755 /busybox && echo root:x:0:0::/:/bin/sh >/etc/passwd';
  await machine.build(
    shop,
    `${setUp}\nUSER 1000\nRUN grep "NoNewPrivs:.0" /proc/self/status && ! grep " / .*nosuid" /proc/mounts`,
  );
});

test('a token without read-fs fails before the build has run', nightly, async () => {
  const blind = await machine.tenant('blind', ['submit-job', 'read-job', 'read-logs']);
  await assert.rejects(machine.build(blind, 'RUN sleep 999'), { code: 'denied', message: /read-fs/ });
});

test('a namespace without the network mode bridge can build', nightly, async () => {
  const closed = await machine.tenant(
    'closed',
    undefined,
    'capabilities {\nenabled_network_modes = ["none"]\n}',
  );
  await machine.build(closed, '', { files: { Dockerfile: 'FROM scratch\nCOPY Dockerfile /' } });
  assert.match(machine.log, /no network/);
});

test('a build ends at the time limit', async () => {
  await machine.configure('disk_mb = 192\ntimeout = "4s"');
  await assert.rejects(machine.build(shop, 'RUN sleep 999'), {
    code: 'invalid',
    message: /took more than 4s/,
  });
});

test('a build ends without its caller, and a changed disk size applies', nightly, async () => {
  await machine.configure('disk_mb = 192\ntimeout = "20s"');
  // This caller can't remove its job.
  const client = Object.create(shop.client, {
    value: {
      value: (route: typeof routes.jobs.get, input: never) =>
        route.name === routes.jobs.deregister.name
          ? Promise.reject(new Error('dead'))
          : shop.client.value(route, input),
    },
    open: { value: shop.client.open.bind(shop.client) },
    follow: { value: shop.client.follow.bind(shop.client) },
  });
  await machine.build({ ...shop, client }, `COPY --from=${baseImage} /bin/busybox /copy`);
  await machine.untilIdle();
  assert.equal(statSync(diskOf('shop')).size, 192 * 2 ** 20);
});

test('another node builds too, and is unavailable while it is down', nightly, async () => {
  const kill = await machine.addNode();
  const there = { node: 'second' };
  assert.ok((await machine.build(shop, 'RUN echo second >/made', there)).sentLayers > 0);
  await machine.untilIdle();
  kill();
  await assert.rejects(machine.build(shop, 'RUN true', there), unavailable);
  await machine.host.until('node status', / second .* down/);
  await assert.rejects(machine.build(shop, 'RUN true', there), unavailable);
});
