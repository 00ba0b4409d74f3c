// SPDX-License-Identifier: MPL-2.0
// Runs small stacks under Docker Compose and under Serai, and compares what their service `probe` prints after "seen".
// Needs root, Docker, and COMPOSE_PROGRAM or docker-compose. Node's --test-name-pattern selects stacks.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { systemClock } from '#base';
import { ComposeMachine } from '../../e2e/stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { isInDockerBox } from '../../integration/docker/docker-box.ts';

const sh = (script: string): object => ({ command: ['sh', '-c', script.replaceAll('$', '$$$$')] });
const server = (text: string, more: object = {}): object => ({
  ...sh(`echo ${text} >/tmp/index.html; exec busybox httpd -f -h /tmp`),
  ...more,
});
const from = (host: string): string =>
  `for i in 1 2 3 4 5 6; do busybox timeout 2 busybox wget -qO- ${host} && break; sleep 1; done`;
const shared = { volumes: ['data:/data'] };
const done = { depends_on: { db: { condition: 'service_completed_successfully' } } };
const counted = 'echo x >>/data/n; busybox wc -l </data/n';

/** What `probe` runs, its settings, and those of the other services. */
type Stack = readonly [script: string, probe?: object, others?: object];

const stacks: Readonly<Record<string, Stack>> = {
  name: [from('db'), {}, { db: server('db') }],
  ports: [`${from('a')}; ${from('b')}`, {}, { a: server('a'), b: server('b') }],
  alias: [from('cache'), {}, { db: server('db', { networks: { default: { aliases: ['cache'] } } }) }],
  container: [from('other'), {}, { db: server('db', { container_name: 'other' }) }],
  generated: [from('generated-db-1'), {}, { db: server('db') }],
  link: [from('sql'), { links: ['db:sql'] }, { db: server('db') }],
  apart: [from('db'), {}, { db: server('db', { networks: ['back'] }) }],
  both: [from('db'), { networks: ['default', 'back'] }, { db: server('db', { networks: ['back'] }) }],
  loopback: [from('127.0.0.1'), {}, { db: server('db') }],
  joined: [from('127.0.0.1'), { network_mode: 'service:db' }, { db: server('db') }],
  replicas: [from('db'), {}, { db: server('db', { scale: 2 }) }],
  unhealthy: [from('db'), {}, { db: server('db', { healthcheck: { test: 'exit 1', interval: '1s' } }) }],
  hostname: ['busybox hostname', { hostname: 'mq1' }],
  hosts: ['busybox grep -c 10.9.8.7 /etc/hosts', { extra_hosts: ['ext:10.9.8.7'] }],
  environment: ['echo "$A|$B|$C"', { environment: { A: 'a "b" #c', B: '$${HOME}', C: '' } }],
  user: ['busybox id -u; pwd', { user: '1000', working_dir: '/tmp' }],
  readonly: ['busybox touch /x || echo denied', { read_only: true }],
  tmpfs: ['busybox grep -c " /t tmpfs" /proc/mounts', { tmpfs: ['/t'] }],
  file: ['cat /motd', { volumes: ['./motd:/motd:ro'] }],
  secret: ['cat /run/secrets/key /text', { secrets: ['key'], configs: ['text'] }],
  build: ['cat /built', { image: undefined, build: '.' }],
  completed: [
    'cat /data/n',
    { ...shared, ...done },
    { db: { ...shared, ...sh('sleep 2; echo done >/data/n') } },
  ],
  healthy: [
    'cat /data/n',
    { ...shared, depends_on: { db: { condition: 'service_healthy' } } },
    {
      db: {
        ...shared,
        ...sh('sleep 4; echo up >/data/n; sleep 999'),
        healthcheck: { test: 'cat /data/n', interval: '1s', retries: 30 },
      },
    },
  ],
  once: ['sleep 12; cat /data/n', shared, { db: { ...shared, ...sh('echo x >>/data/n') } }],
  retried: [
    'sleep 20; cat /data/n',
    shared,
    { db: { ...shared, restart: 'on-failure:2', ...sh('echo x >>/data/n; exit 1') } },
  ],
  anonymous: [
    `[ $(${counted}) -gt 1 ] || { kill $$; exit; }; cat /data/n`,
    { volumes: ['/data'], restart: 'always' },
  ],
};

/** The stacks whose probe must see nothing. */
const unreachable = ['apart', 'loopback'];

async function compare(machine: ComposeMachine, name: string, stack: Stack, t: TestContext): Promise<void> {
  const [script, own, others] = stack;
  const cwd = join(machine.directory, name);
  mkdirSync(cwd);
  const all = { ...others, probe: { ...sh(`out=$(${script}); echo seen $out.; sleep 999`), ...own } };
  const services = Object.entries(all).map(([key, each]) => [
    key,
    { image: 'serai/test:1', init: true, ...each },
  ]);
  const top = {
    volumes: { data: {} },
    networks: { back: {} },
    secrets: { key: { file: 'motd' } },
    configs: { text: { content: '{{ x }}' } },
  };
  machine.file(`${name}/compose.yaml`, JSON.stringify({ services: Object.fromEntries(services), ...top }));
  machine.file(`${name}/motd`, 'hello\n');
  machine.file(`${name}/Dockerfile`, 'FROM serai/test:1\nCOPY motd /built\n');
  const env = { PATH: process.env['PATH'], HOME: machine.directory, DOCKER_HOST: machine.daemon.endpoint };
  const program = process.env['COMPOSE_PROGRAM'] ?? 'docker-compose';
  const peer = async (line: string): Promise<string> =>
    (await promisify(execFile)(program, line.split(' '), { cwd, env })).stdout;
  const seen = (logs: () => Promise<string>): Promise<string> =>
    eventually('an observation', waitTimeoutMs, async () => {
      // Each attempt starts a program.
      await systemClock.sleep(2000);
      return /seen.*/.exec(await logs())?.[0] ?? assert.fail('none yet');
    });
  await peer('up -d');
  const expected = await seen(() => peer('logs probe'));
  t.diagnostic(`Docker Compose: ${expected}`);
  assert.equal(expected === 'seen .', unreachable.includes(name), 'a broken probe sees nothing under both');
  await peer('down -v');
  await machine.ok('compose up -wait=false', { cwd });
  t.after(async () => {
    // Otherwise the purge waits for the release's deadline.
    if (name === 'unhealthy') await machine.ok(`job stop -detach ${name}`);
    await machine.ok('compose down -purge', { cwd });
  });
  assert.equal(await seen(() => machine.ok('compose logs probe', { cwd })), expected);
}

if (isInDockerBox(import.meta.filename)) {
  const machine = await ComposeMachine.start({ isDefault: true });
  after(() => machine.stop());
  describe('stacks behave as under Docker Compose', { concurrency: 5 }, () => {
    for (const [name, stack] of Object.entries(stacks)) test(name, (t) => compare(machine, name, stack, t));
  });
}
