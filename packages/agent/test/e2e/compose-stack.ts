// SPDX-License-Identifier: MPL-2.0
// Tests the releases of a Compose project on a default node, with a tenant's token. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { checkDeployers } from './compose-deployers.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const machine = await ComposeMachine.start({ isDefault: true });
after(() => machine.stop());

const compose = `
x-base: &base
  image: serai/test:1
  init: true
  restart: always
  deploy: { update_config: { monitor: 1s } }
services:
  db:
    <<: *base
    command: [sh, -c, "echo start >>/data/log; exec busybox httpd -f -h /data"]
    volumes: [data:/data]
    networks: [back]
  migrate:
    build: .
    command: [sh, /app/migrate]
    depends_on: { db: { condition: service_healthy } }
    networks: [back]
  web:
    build: .
    init: true
    restart: always
    deploy: { update_config: { monitor: 1s, parallelism: 3 } }
    command: [busybox, httpd, -f, -h, /app]
    environment: [TOKEN]
    volumes: ["./motd:/motd:ro"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    networks: [front, back]
    labels:
      - traefik.enable=true
      - traefik.http.routers.web.rule=Host(\`shop.test\`)
      - traefik.http.routers.web.entrypoints=web
      - traefik.http.services.web.loadbalancer.server.port=80
  guest: { <<: *base, command: sleep 999, networks: [front] }
volumes: { data: }
networks: { front: , back: }
`;

const checked = `
services:
  site:
    build: .
    init: true
    restart: always
    command: sleep 999
    healthcheck: { interval: 1s }
    deploy: { update_config: { monitor: 1s, order: stop-first } }
`;

const cwd = join(machine.directory, 'shop');
mkdirSync(join(cwd, 'app'), { recursive: true });
machine.file('shop/compose.yaml', compose);
machine.file('shop/Dockerfile', 'FROM serai/test:1\nCOPY app /app\n');
machine.file('shop/motd', 'hello\n');
const tenant = { cwd, env: await machine.tenant('a', 'shop') };
await machine.ok('ingress reserve -namespace=a shop.test');

function release(version: string, migration = 'busybox wget -qO- db/log'): ReturnType<typeof machine.serai> {
  machine.file('shop/app/index.html', version);
  machine.file('shop/app/migrate', migration);
  return machine.serai('compose up', { cwd, env: { ...tenant.env, TOKEN: `token-${version}` } });
}

const page = (): Promise<string> =>
  new Promise((resolve) => {
    get({ host: machine.address, headers: { host: 'shop.test' }, agent: false }, (response) =>
      resolve(response.toArray().then((chunks) => Buffer.concat(chunks).toString())),
    ).on('error', (error) => resolve(error.message));
  });
const serves = (version: string): Promise<boolean> =>
  eventually(`the page ${version}`, waitTimeoutMs, async () => {
    assert.equal(await page(), version);
    return true;
  });
const exec = (line: string): Promise<string> => machine.ok(`compose exec -i=false ${line}`, tenant);

test('a project with a build goes live, with its files and separate networks', async () => {
  const { code, stdout, stderr } = await release('one');
  assert.equal(code, 0, stdout + stderr);
  assert.match(stdout, /^ +http:\/\/shop\.test\/$/m);
  assert.ok((stdout.match(/^note /gm) ?? []).length <= 3, stdout);
  await serves('one');
  assert.equal(await exec('web cat /motd'), 'hello\n');
  assert.equal(await exec('guest busybox wget -qO- web'), 'one');
  const apart = await machine.serai('compose exec -i=false guest busybox wget -qO- db/log', tenant);
  assert.deepEqual([apart.code, /bad address/.test(apart.stderr)], [1, true], apart.stderr);
  assert.doesNotMatch(await machine.ok('job inspect -namespace=a shop'), /token-one/);
  await machine.ok('namespace apply b');
  assert.match((await machine.serai('compose up -namespace=b', tenant)).stderr, /403/);
});

test('a code change, a broken migration, scaling, a rollback and a rotated secret fail no request and keep the database', async (t) => {
  const pages = new Set<string>();
  const timer = setInterval(() => void page().then((text) => pages.add(text)), 200);
  t.after(() => clearInterval(timer));
  const changed = await release('two');
  assert.equal(changed.code, 0, changed.stdout + changed.stderr);
  const broken = await release('three', 'echo no such column >&2; exit 1');
  assert.deepEqual(
    [broken.code, /no such column/.test(broken.stdout)],
    [1, true],
    broken.stdout + broken.stderr,
  );
  await serves('two');
  assert.match((await machine.serai('compose scale db=2', tenant)).stderr, /db writes to a volume/);
  await machine.ok('compose scale web=3', tenant);
  assert.match(
    await machine.ok('compose rollback -list', tenant),
    /^3 +release +failed .*\n2 +release +current /m,
  );
  await machine.ok('compose rollback -to 1', tenant);
  await serves('one');
  assert.match(await exec('-index=3 web busybox env'), /^TOKEN=token-one$/m);
  const patched = await machine.serai('var patch nomad/jobs/shop web__TOKEN=rotated web__TYPO=x', tenant);
  assert.equal(patched.code, 0, patched.stderr);
  assert.match(patched.stderr, /reads web__TYPO.*serai operation follow/s);
  // It waits for the edit's rollout.
  await machine.ok('compose scale web=1', tenant);
  assert.match(await exec('web busybox env'), /^TOKEN=rotated$/m);
  assert.deepEqual([...pages].sort(), ['one', 'two']);
  assert.equal(await exec('db cat /data/log'), 'start\n');
});

test('a one-off command overrides a variable, and a purge deletes the volume and the images', async () => {
  assert.match(await machine.ok('compose run -e TOKEN=mine web busybox env', tenant), /^TOKEN=mine$/m);
  // The files no longer have the service with the volume.
  machine.file('shop/compose.yaml', checked);
  assert.match(await machine.ok('compose down -purge -volumes', tenant), /Deleted host volume a\/shop--data/);
  assert.doesNotMatch(await machine.ok('image list -namespace=a'), /shop/);
});

test("an image's HEALTHCHECK, merged with the file's, turns unhealthy at the same probe as in Docker", async () => {
  // The check passes until /broken exists. It then counts its runs, and the third hangs, so that the verdict stays.
  machine.file(
    'shop/app/check',
    'test -e /broken || { echo pass >>/passes; exit 0; }; echo >>/runs; n=$(busybox wc -l </runs); test $n -lt $1 || sleep 999; echo run $n; exit 1',
  );
  const options = '--interval=1h --timeout=1h --retries=2';
  machine.file(
    'shop/Dockerfile',
    `FROM serai/test:1\nCOPY app /app\nHEALTHCHECK ${options} CMD sh /app/check 3\n`,
  );
  machine.file('shop/compose.yaml', checked);
  await machine.ok('compose up', tenant);
  assert.match(await machine.ok('compose ps', tenant), /running \(healthy\)/);
  const docker = (...args: string[]): string => machine.daemon.docker(...args).trim();
  const ours = docker('ps', '-qf', 'name=^site-');
  // The third probe is the repeater's first at the latest. A failure of that one would not count, and be run again.
  await eventually('three probes pass', waitTimeoutMs, async () =>
    docker('exec', ours, 'cat', '/passes').split('\n').at(2),
  );
  const peer = docker(
    'run',
    '-d',
    '--network=none',
    '--health-interval=1s',
    docker('inspect', '-f', '{{.Image}}', ours),
    'sleep',
    '999',
  );
  for (const id of [ours, peer]) docker('exec', id, 'sh', '-c', ': >/broken');
  const expected = await eventually("Docker's verdict", waitTimeoutMs, async () => {
    const log = docker(
      'inspect',
      '-f',
      '{{.State.Health.Status}} {{range .State.Health.Log}}{{.Output}}{{end}}',
      peer,
    );
    return /^unhealthy .*(run \d+)$/s.exec(log)?.[1] ?? assert.fail(log);
  });
  docker('rm', '-f', peer);
  await machine.until('compose ps -namespace=a -p shop', /running \(unhealthy\)/);
  await machine.until('job allocs -namespace=a -json shop', new RegExp(`"Output": "${expected}"`));
  assert.equal(
    docker('inspect', '-f', '{{json .State}}', ours).includes('FailingStreak'),
    false,
    'probed twice',
  );
});

test("the servers roll back a detached release that fails its image's check, and keep the output", async () => {
  machine.file('shop/app/check', 'echo no such table; exit 1');
  await machine.ok('compose up -wait=false', tenant);
  await machine.until(
    'job deployments -namespace=a shop',
    /site fails its image's HEALTHCHECK, .* turns off: "no such table"\) - rolling back/,
  );
  await machine.until('compose ps -namespace=a -p shop', /running \(healthy\)/);
  assert.match(await exec('site cat /app/check'), /broken/);
});

test('three deployers whose commands are killed leave the app at its last successful release', () =>
  checkDeployers(machine));
