// SPDX-License-Identifier: MPL-2.0
// Tests Compose projects on a secured cluster: one is imported and run manually, and one is run by two tenants with
// `serai compose`. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const machine = await ComposeMachine.start();
after(() => machine.stop());

const compose = `name: five
x-service: &base
  image: serai/test:1
  restart: unless-stopped
  stop_grace_period: 1s
services:
  db:
    <<: *base
    command: ["sh", "-c", "echo row > /data/rows; sleep 2; exec busybox nc -ll -p 5432 -e cat /run/secrets/password"]
    secrets: [password]
    volumes: [data:/data]
    healthcheck:
      test: ["CMD", "sh", "-c", "busybox nc 127.0.0.1 5432 < /dev/null"]
      interval: 1s
  cache:
    <<: *base
    command: sh -c "exec busybox nc -ll -p 6379 -e echo \${CACHE_TOKEN}"
    healthcheck:
      test: ["CMD", "sh", "-c", "busybox nc 127.0.0.1 6379 < /dev/null | busybox grep -x '\${CACHE_TOKEN}'"]
      interval: 1s
  api:
    <<: *base
    environment:
      GREETING: \${GREETING:-hello}
    command: ["sh", "-c", "busybox nc db 5432 < /dev/null || export GREETING=early; exec busybox nc -ll -p 3000 -e sh -c 'echo $$GREETING; busybox nc db 5432 < /dev/null; busybox nc cache 6379 < /dev/null'"]
    depends_on:
      db:
        condition: service_healthy
      cache:
        condition: service_started
  front:
    <<: *base
    command: ["sh", "-c", "exec busybox nc -ll -p 80 -e busybox nc api 3000"]
    ports: ["127.0.0.1:18080:80", "127.0.0.1:18081:80/udp"]
    depends_on: [api]
  worker:
    <<: *base
    command: ["sh", "-c", "until busybox cat /data/rows; do sleep 1; done"]
    restart: "no"
    volumes: ["data:/data:ro"]
secrets:
  password:
    file: ./password.txt
volumes:
  data:
`;

async function answerOf(port: number, host = '127.0.0.1'): Promise<string> {
  let text = '';
  const socket = connect(port, host);
  socket.on('error', () => {});
  socket.on('data', (data) => {
    text += data.toString();
  });
  await new Promise((resolve) => socket.once('close', resolve));
  return text;
}

test('an imported stack of five services runs, and the services discover each other', async () => {
  const secret = machine.file('password.txt', 's3cret');
  machine.file('.env', 'CACHE_TOKEN=warm');
  const told = await machine.ok(`import compose ${machine.file('five.yaml', compose)}`);
  assert.match(told, /if the image declares a VOLUME that the file does not list, its data is deleted/);
  assert.match(told, /volumes \{ enabled = true \} in the config of plugin "docker", for db, worker/);
  assert.match(told, /host_network "loopback" \{ cidr = "127.0.0.1\/32" \}/);
  assert.doesNotMatch(told + readFileSync(join(machine.directory, 'five.nomad.hcl'), 'utf8'), /warm|s3cret/);
  assert.equal(statSync(join(machine.directory, 'five.secrets.json')).mode & 0o777, 0o600);
  assert.ok(told.includes(`serai var put nomad/jobs/five @five.secrets.json password=@${secret}`), told);

  // Without the item "password", the database must not start.
  await machine.ok('var put nomad/jobs/five @five.secrets.json');
  await machine.ok('job run -detach five.nomad.hcl');
  await machine.until('job allocs -json five', /no entry for key \\"password\\"/);
  await machine.ok('compose down -p five -purge');

  await machine.ok(`var put nomad/jobs/five @five.secrets.json password=@${secret}`);
  await machine.ok('job run -detach five.nomad.hcl');
  await eventually('the answer of all of them', waitTimeoutMs, async () =>
    (await answerOf(18_080)) === 'hello\ns3cretwarm\n' ? true : undefined,
  );
  assert.equal(await answerOf(18_080, machine.address), '', 'the port is closed on other addresses');
  assert.equal(await answerOf(18_081), '', 'a UDP port is closed for TCP');
  // The check of `cache` needs a secret that only a template sets.
  const listed = await machine.until('compose ps -p five', /^cache .*\(healthy\).*\ndb .*\(healthy\)/m);
  assert.match(listed, /^front .* 127\.0\.0\.1:18080->80, 127\.0\.0\.1:18081->80\/udp$/m);
  await machine.until('compose logs -p five worker', /worker \| row$/m);
  await machine.ok('namespace apply other');
  const second = await machine.serai('compose up -f five.yaml -namespace=other -volumes=docker');
  assert.deepEqual(
    [second.code, /running db on the same data \(five_data\)/.test(second.stderr)],
    [1, true],
    second.stderr,
  );
  await machine.ok('compose up -f five.yaml -d');
  await machine.ok('compose down -p five');
});

// `web` calls the port of `db` that it also listens on itself, and also finds `db` at Docker's DNS address.
const shop = `
services:
  db:
    image: serai/test:1
    user: "1000"
    command: [sh, -c, "echo start >>/data/rows; exec busybox nc -ll -p 80 -e cat /data/rows /run/secrets/key"]
    stop_grace_period: 1s
    volumes: [data:/data]
    secrets: [key]
    deploy: { update_config: { monitor: 1s } }
  web:
    image: serai/test:1
    command:
      - sh
      - -c
      - until busybox nc db 80 </dev/null >/tmp/index.html; grep -q start /tmp/index.html; do sleep 1; done;
        busybox nslookup -type=a db 127.0.0.11 | grep -q 127.0.1. || exit 1;
        printf %s "$$PASSWORD" >>/tmp/index.html; echo ready;
        echo D:127.0.0.1 >/tmp/deny-loopback.conf; exec busybox httpd -f -p 80 -h /tmp -c /tmp/deny-loopback.conf
    stop_grace_period: 1s
    environment: { DB: "db:80", PASSWORD: "\${PASSWORD}" }
    deploy:
      replicas: 2
      update_config: { monitor: 1s, parallelism: 2 }
      labels:
        - traefik.enable=true
        - traefik.http.routers.web.rule=Host(\`\${HOST}\`)
        - traefik.http.routers.web.entrypoints=web
        - traefik.http.services.web.loadbalancer.server.port=80
volumes: { data: }
secrets: { key: { file: key.txt } }
`;

const passwordOf = (namespace: string): string => `${namespace} "<&>' \\n $HOME \${HOME} # é`;

async function servesPage(host: string, expected: string): Promise<void> {
  await eventually(`the page of ${host}`, waitTimeoutMs, async () => {
    const page = await new Promise((resolve, reject) => {
      get({ host: machine.address, headers: { host }, agent: false }, (response) =>
        resolve(response.toArray().then((chunks) => Buffer.concat(chunks).toString())),
      ).on('error', reject);
    });
    assert.equal(page, expected);
    return true;
  });
}

test('compose up fails if a node denies the project, and retries it after a failure', async () => {
  const project = (more: string): string =>
    machine.file(
      'once.yaml',
      `name: once\nservices:\n  once:\n    image: serai/late:1\n    network_mode: none\n    restart: "no"\n${more}`,
    );
  for (const flag of ['', ' -d']) {
    const { code, stderr } = await machine.serai(`compose up -f ${project('    privileged: true\n')}${flag}`);
    assert.deepEqual([code, /allow_privileged = true/.test(stderr)], [1, true], stderr);
  }
  machine.daemon.import(machine.daemon.imageRoot, 'serai/late:1', ['/missing']);
  const up = `compose up -f ${project('')}`;
  const { code, stdout, stderr } = await machine.serai(up);
  assert.deepEqual([code, /failed to start[\s\S]*missing/.test(stderr)], [1, true], stdout + stderr);
  machine.daemon.import(machine.daemon.imageRoot, 'serai/late:1', ['echo', 'fixed']);
  await machine.ok(up);
  await machine.until('job allocs once', / complete /);
  machine.daemon.import(machine.daemon.imageRoot, 'serai/late:1', ['echo', 'rebuilt']);
  await machine.ok(up);
  await machine.until('compose logs -p once', /\| rebuilt$/m);
});

test('services of an internal network reach each other, but not from the loopback address', async () => {
  const file = machine.file(
    'closed.yaml',
    `
name: closed
networks: { default: { internal: true } }
services:
  db: &db
    image: serai/test:1
    command: [sh, -c, "cd /tmp; echo rows >index.html; echo D:127.0.0.0/8 >deny; exec busybox httpd -f -c /tmp/deny"]
    stop_grace_period: 1s
    deploy: { update_config: { monitor: 1s } }
  app:
    <<: *db
    command: [sh, -c, "until busybox wget -qO- http://db/; do sleep 1; done; busybox wget -qO- 127.0.0.1 2>&1; sleep 999"]
`,
  );
  await machine.ok(`compose up -d -f ${file}`);
  await machine.until('compose logs -p closed app', /\| rows\n.*403 Forbidden/);
  await machine.ok('compose down -p closed -purge');
});

test('a service that runs once and fails is not repeated, and the others keep running', async () => {
  const file = machine.file(
    'seeded.yaml',
    `name: seeded
services:
  db: { image: "serai/test:1", command: sleep 999, init: true, restart: always, deploy: { update_config: { monitor: 3s } } }
  seed: { image: "serai/test:1", command: sh -c "exit 3", depends_on: [db] }
  web: { image: "serai/test:1", command: sleep 999, init: true, restart: always }`,
  );
  await machine.ok(`compose up -f ${file}`);
  const listed = await machine.until('compose ps -p seeded', /^seed .* failed +0 /m);
  assert.match(listed, /^db .* running +0 .*\nseed .*\nweb .* running +0 /m);
  assert.match((await machine.serai(`compose up -f ${file}`)).stderr, /seed exited with code 3/);
  await machine.ok('compose down -p seeded -purge');
});

test('a service starts only after its previous container has stopped, also in another group or after job stop', async () => {
  const up = async (more: string): Promise<void> => {
    const db = `
  db: &db
    image: serai/test:1
    command: [sh, -c, "trap 'sleep 3; echo stop >>/data/log; exit' TERM; echo start >>/data/log; sleep 999 & wait"]
    volumes: [data:/data]
    deploy: { update_config: { monitor: 1s } }`;
    const file = machine.file('turns.yaml', `name: turns\nvolumes: { data: }\nservices:${db}\n${more}`);
    await machine.ok(`compose up -volumes=host -f ${file}`);
  };
  const reader = `  reader: { <<: *db, init: true, command: busybox tail -n 9 -F /data/log, volumes: ["data:/data:ro"] }\n`;
  await up('');
  await up(reader);
  await machine.ok('job stop -detach turns');
  await up(reader);
  await machine.until(
    'compose logs -p turns reader',
    /(\w+) reader \| start\n(\1 reader \| stop\n\1 reader \| start\n){2}/,
  );
  const other = machine.file('other.yaml', 'name: turns\nservices: { test: { image: "serai/test:1" } }');
  assert.match(await machine.ok(`compose down -f ${other} -purge`), /kept host volume default--turns--data/);
  assert.match(await machine.ok('compose down -p turns -purge'), /Deleted host volume default--turns--data/);
});

test('two tenants run the same project with their own secrets and data', async () => {
  const tenant = async (namespace: string): Promise<{ cwd: string; env: Record<string, string> }> => {
    const env = await machine.tenant(namespace, 'shop');
    const cwd = join(machine.directory, namespace, 'shop');
    mkdirSync(cwd, { recursive: true });
    machine.file(`${namespace}/shop/compose.yaml`, shop);
    machine.file(`${namespace}/shop/key.txt`, `key of ${namespace}\n`);
    return { cwd, env: { ...env, HOST: `${namespace}.test`, PASSWORD: passwordOf(namespace) } };
  };
  const [a, b] = [await tenant('a'), await tenant('b')];
  await Promise.all([machine.ok('compose up', a), machine.ok('compose up', b)]);
  for (const name of ['a', 'b'])
    await servesPage(`${name}.test`, `start\nkey of ${name}\n${passwordOf(name)}`);
  assert.doesNotMatch(await machine.ok('job inspect -namespace=a shop'), /key of|HOME/);
  assert.deepEqual((await machine.ok('compose ps', a)).match(/^\w+(?= .* running .* -$)/gm), [
    'db',
    'web',
    'web',
  ]);
  // Two of the three allocations have no such task.
  assert.equal(await machine.ok('alloc exec -namespace=a -job -task db shop cat /data/rows'), 'start\n');

  for (const command of ['up', 'down', 'logs']) {
    const { code, stderr } = await machine.serai(`compose ${command} -namespace=b`, a);
    assert.deepEqual([code, /403|permission denied/i.test(stderr)], [1, true], `${command}: ${stderr}`);
  }

  await machine.ok('compose down', a);
  machine.file('a/shop/key.txt', 'new key\n');
  await machine.ok('compose up -d', a);
  await servesPage('a.test', `start\nstart\nnew key\n${passwordOf('a')}`);
  assert.match(await machine.ok('compose down -purge', a), /Deleted host volume a--shop--data/);
  await servesPage('b.test', `start\nkey of b\n${passwordOf('b')}`);
});
