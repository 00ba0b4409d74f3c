// SPDX-License-Identifier: MPL-2.0
// Tests the commands of a Compose project beside Docker Compose, with the deployer role. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { scalingAdvice } from './compose-advice/data.ts';
import { AdvisedProject } from './compose-advice/project.ts';
import { checkDependents } from './compose-dependents.ts';
import { checkPortSwitch, checkSwitchAcrossRestart } from './compose-ports.ts';
import { checkMemoryQuota } from './compose-quota.ts';
import { checkSchedule } from './compose-schedule.ts';
import { checkSecrets } from './compose-secrets.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { peerProgram } from './stage/peers.ts';
import { eventually, type Result, root, runProgram, waitTimeoutMs } from './stage/program.ts';

const machine = await ComposeMachine.start({ isDefault: true });
after(() => machine.stop());

const [a, b] = await Promise.all([machine.deployer('a'), machine.deployer('b')]);

const stack = `
x-base: &base
  init: true
  environment: [TOKEN]
  volumes: [data:/data]
  healthcheck: { test: "busybox wget -qO- 127.0.0.1/index.html", interval: 1s, retries: 100 }
  deploy: { update_config: { monitor: 100ms } }
services:
  db:
    <<: *base
    build: db
    command: sh -c 'echo db-$$TOKEN >>/data/starts; touch /data/index.html; echo early; echo late; exec busybox httpd -f -h /data'
    ports: ["\${DB_PORT}:80"]
  web:
    <<: *base
    build: .
    command: sh -c 'echo web-$$TOKEN >>/data/starts; exec busybox httpd -f -h /app'
    ports: ["\${WEB_PORT}:80"]
    depends_on: { db: { condition: service_healthy } }
  tool: { image: "serai/test:1", profiles: [tools] }
volumes: { data: }
`;

function deploy(name: string, env: Record<string, string>): Promise<Result> {
  const cwd = join(machine.directory, name);
  mkdirSync(join(cwd, 'db'), { recursive: true });
  machine.file(`${name}/stack.yaml`, stack);
  machine.file(
    `${name}/Dockerfile`,
    `FROM serai/test:1\nLABEL by=${name}\nCOPY index.html /app/\nARG MARK\nENV MARK=$MARK\n`,
  );
  machine.file(
    `${name}/db/Dockerfile`,
    `FROM serai/test:1\nLABEL by=${name}\nRUN busybox ln -s busybox /bin/tar\n`,
  );
  return runProgram([join(import.meta.dirname, 'compose-deploy.sh')], {
    program: 'sh',
    cwd,
    env: { HOME: machine.directory, DOCKER_HOST: machine.daemon.endpoint, ...env },
    timeoutMs: 5 * waitTimeoutMs,
  });
}

const media = machine.file(
  'media.yaml',
  `
services:
  web:
    image: serai/test:1
    environment: [VERSION]
    command: sh -c 'echo start-$$VERSION >>/data/log; trap "echo stop-$$VERSION >>/data/log; exit" TERM; sleep 999 & wait'
    healthcheck: { test: grep -q $$VERSION /data/log, interval: 2s, retries: 100 }
    ports: ["\${PORT}:80"]
    volumes: [data:/data, ./uploads:/uploads]
    deploy: { update_config: { order: start-first, monitor: 100ms } }
volumes: { data: }
`,
);

const peer = peerProgram('docker-compose');

describe('projects of one name in two namespaces', { concurrency: true }, () => {
  test('a deploy script has the effects and exit codes that it has with Docker Compose', {
    skip: skipUnlessNightly() || !peer,
  }, async () => {
    const [theirs, ours] = await Promise.all([
      deploy('theirs', { COMPOSE: peer ?? '', PROJECT: 'peer', DB_PORT: '7001', WEB_PORT: '7002' }),
      deploy('ours', {
        // The script lists the projects of its namespace.
        ...(await machine.deployer('c')),
        COMPOSE: `${root}serai compose`,
        PROJECT: 'shop',
        DB_PORT: '7003',
        WEB_PORT: '7004',
      }),
    ]);
    assert.match(
      theirs.stdout,
      /exit 3: first rows.*page: two.*starts: db-first db-first web-first web-second/s,
      theirs.stdout + theirs.stderr,
    );
    const expected = theirs.stdout.replaceAll('peer', 'shop');
    assert.equal(
      ours.stdout,
      expected,
      `${ours.stderr}\nSerai:\n${ours.stdout}\nDocker Compose:\n${expected}`,
    );
    assert.match(ours.stderr, /db: would be replaced: .+\n/);
    assert.deepEqual(ours.stderr.match(/\S+(?= is in no volume)/g), ['/etc']);
  });

  test('a published port moves to a new instance only if that is healthy', () => checkPortSwitch(machine, b));

  test('a dependent restarts once a service without a check listens', () => checkDependents(machine, b));

  test("a quota's memory limits what services use", () => checkMemoryQuota(machine));

  test('a service runs on its schedule', () => checkSchedule(machine, b));

  test('the advice of a refused scaling works', () =>
    new AdvisedProject(machine, 'scaled', b).check(scalingAdvice));

  test('a viewer reads no secret', { concurrency: false }, (t) => checkSecrets(t, machine, a));

  test('start-first, a run and cp write to a volume beside its one writer', async () => {
    const compose = (line: string, VERSION = 'two'): Promise<string> =>
      machine.ok(`compose -f ${media} -p media ${line}`, { env: { ...b, VERSION, PORT: '7005' } });
    await compose('up', 'one');
    await compose('up -d');
    assert.match(await compose('exec web busybox env'), /VERSION=two/);
    await compose('up');
    await compose('run --rm web busybox cp /data/log /data/copy');
    assert.equal(await compose('exec web cat /data/copy'), 'start-one\nstart-two\nstop-one\n');
    await compose('exec web busybox ln -s busybox /bin/tar');
    await compose(`cp ${media} web:/data/copied`);
    await compose(`cp web:/data/copied ${media}.back`);
    assert.deepEqual(readFileSync(`${media}.back`), readFileSync(media));
    const down = await compose('down -v');
    assert.deepEqual(down.match(/\w+ host volume [^\s.]+/g)?.sort(), [
      'Deleted host volume b/media--data',
      'Kept host volume b/media--path',
    ]);
  });

  test("cp writes to a non-root service's private directory, and follows no link on a host", async () => {
    const file = machine.file(
      'private.yaml',
      'services: { web: { build: private, command: sleep 999, init: true, deploy: { update_config: { monitor: 100ms } } } }',
    );
    const compose = `compose -f ${file} -p private`;
    const outside = join(machine.directory, 'outside');
    for (const name of ['private', 'outside']) mkdirSync(join(machine.directory, name));
    const prepare = `busybox ln -s busybox /bin/tar && busybox mkdir -m 700 /own && busybox chown 1000 /own && busybox ln -s ${outside} /own/out`;
    machine.file('private/Dockerfile', `FROM serai/test:1\nRUN ${prepare}\nUSER 1000\n`);
    symlinkSync(file, join(machine.directory, 'private/link'));
    await machine.ok(`${compose} up`, { env: a });

    await machine.ok(`${compose} cp private/. web:/own`, { env: a });
    assert.match(
      await machine.ok(`${compose} exec web busybox ls -l /own`, { env: a }),
      /Dockerfile.*link -> /s,
    );

    await machine.ok(`${compose} cp -as-service ${file} web:/dev/shm/file`, { env: a });
    assert.match(await machine.ok(`${compose} exec web busybox ls -ln /dev/shm/file`, { env: a }), / 1000 /);

    const { code } = await machine.serai(`${compose} cp ${file} web:/own/out/file`, { env: a });
    assert.deepEqual([code, readdirSync(outside)], [1, []]);
  });
});

test('a port moves although the agent restarts meanwhile', () => checkSwitchAcrossRestart(machine, b));

test('a run has a terminal on request, and only a deployer of the namespace chooses a user', async () => {
  const shell = await machine.serai('compose -p shop run -it web sh', { env: b, input: 'tty; exit 5\n' });
  assert.deepEqual([shell.code, /\/dev\/pts\/\d/.test(shell.stdout)], [5, true], shell.stdout + shell.stderr);
  assert.match((await machine.serai('compose -namespace b -p shop stop', { env: a })).stderr, /403/);
  const policy = machine.file('exec.hcl', 'namespace "b" { capabilities = ["read-job", "alloc-exec"] }');
  await machine.ok(`acl policy apply exec ${policy}`);
  const { stdout } = await machine.serai('acl token create -policy=exec -json');
  const env = { ...b, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID };
  assert.equal(await machine.ok('compose -p shop exec -w /etc web busybox pwd', { env }), '/etc\n');
  assert.match(
    (await machine.serai('compose -p shop exec -u 0 web id', { env })).stderr,
    /Permission denied/,
  );
});

test('a container keeps its files and its host name until it is replaced or removed', async () => {
  const crashes = 'busybox rm -f /crash; echo >>/starts; until [ -e /crash ]; do sleep 0.1; done; exit 1';
  const web = {
    image: 'serai/test:1',
    init: true,
    restart: 'always',
    command: ['sh', '-c', crashes],
    // Each allocation has its own sources for these mounts.
    volumes: ['./kept.conf:/etc/kept.conf'],
    extra_hosts: ['other:192.0.2.1'],
    deploy: { update_config: { monitor: '100ms' } },
  };
  machine.file('kept.conf', 'a');
  const file = machine.file('kept.yaml', JSON.stringify({ services: { web } }));
  const compose = (line: string): Promise<string> =>
    machine.ok(`compose -f ${file} -p kept ${line}`, { env: b });
  const containers = (id: string): string =>
    machine.daemon.docker('ps', '-aq', '--filter', `label=serai.first_alloc_id=${id}`);

  await compose('up');
  const first = (await compose('ps -q')).trim();
  const hostname = await compose('exec web cat /etc/hostname');
  for (const line of ['restart', 'stop', 'start']) await compose(line);
  // The exit may end the command too.
  await machine.serai(`compose -f ${file} -p kept exec web busybox touch /crash`, { env: b });
  await eventually(
    'the fourth start',
    waitTimeoutMs,
    async () => (await compose('exec web cat /starts')) === '\n'.repeat(4) || undefined,
  );
  assert.equal(await compose('exec web cat /etc/hostname'), hostname);

  await compose('up --force-recreate');
  const second = (await compose('ps -q')).trim();
  assert.equal(await compose('exec web cat /starts'), '\n');
  await compose('stop');
  assert.notEqual(containers(second), '');
  await compose('down');
  await eventually(
    'no container',
    waitTimeoutMs,
    async () => containers(first) + containers(second) === '' || undefined,
  );
});

test('a stopped service gets its grace period, and raises no alert', async () => {
  const id = (await machine.ok('compose -p shop ps -q', { env: b })).trim();
  await machine.ok('compose -p shop stop', { env: b });
  assert.match(await machine.ok(`alloc status ${id}`, { env: b }), /Waiting 2m0s before force killing/);
  await machine.ok('system gc');
  assert.match(await machine.ok('compose -p shop ps', { env: b }), /^web .* stopped /m);
  assert.doesNotMatch(await machine.ok('attention', { env: b }), /shop/);
});
