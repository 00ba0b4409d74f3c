// SPDX-License-Identifier: MPL-2.0
// A Compose file of five services, from the file to an answer that went through four of them. Runs inside of the box.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { DockerDaemon } from '../integration/docker/docker-box.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const daemon = await DockerDaemon.start();
after(() => daemon.stop());
for (const path of ['/run/netns', '/var/lib/cni']) {
  mkdirSync(path, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', path]);
}

const compose = `name: five
x-service: &base
  image: serai/test:1
  restart: unless-stopped
  stop_grace_period: 1s
services:
  db:
    <<: *base
    command: ["sh", "-c", "echo row > /data/rows; exec busybox nc -ll -p 5432 -e cat /run/secrets/password"]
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
    command: ["sh", "-c", "exec busybox nc -ll -p 3000 -e sh -c 'echo $$GREETING; busybox nc db 5432 < /dev/null; busybox nc cache 6379 < /dev/null'"]
    depends_on:
      db:
        condition: service_healthy
      cache:
        condition: service_started
  front:
    <<: *base
    command: ["sh", "-c", "exec busybox nc -ll -p 80 -e busybox nc api 3000"]
    ports: ["127.0.0.1:18080:80"]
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

test('a stack of five services runs, and they find each other', async (t) => {
  const stage = new Stage(t);
  const hcl = `plugin "docker" {\n  config {\n    endpoint = "${daemon.endpoint}"\n    volumes { enabled = true }\n  }\n}\nclient {\n  host_network "loopback" { cidr = "127.0.0.1/32" }\n}\n`;
  const agent = await stage.agent({ name: 'agent', address: '127.0.0.1', hcl });
  await agent.ready();
  const secret = stage.file('password.txt', 's3cret');
  stage.file('.env', 'CACHE_TOKEN=warm');
  const file = join(stage.directory, 'five.nomad.hcl');
  const { stdout, stderr } = await agent.serai(`import compose ${stage.file('compose.yaml', compose)}`);
  const told = `${stdout}${stderr}`;
  assert.match(told, /volumes \{ enabled = true \} in the config of plugin "docker", for db, worker/);
  assert.match(told, /host_network "loopback" \{ cidr = "127.0.0.1\/32" \}/);
  assert.doesNotMatch(told + readFileSync(file, 'utf8'), /warm|s3cret/);
  const values = join(stage.directory, 'five.secrets.json');
  assert.equal(statSync(values).mode & 0o777, 0o600);
  assert.ok(told.includes(`serai var put nomad/jobs/five @five.secrets.json password=@${secret}`), told);

  // Without the item "password", the database must not start.
  await agent.ok(`var put nomad/jobs/five @${values}`);
  await agent.ok(`job run -detach ${file}`);
  const failed = await agent.alloc('five', 'failed');
  assert.match(await agent.ok(`alloc status ${failed.ID}`), /no entry for key "password"/);
  await agent.ok('job stop -purge five');

  await agent.ok(`var put -force nomad/jobs/five @${values} password=@${secret}`);
  await agent.ok(`job run -detach ${file}`);
  await eventually('the answer of all of them', waitTimeoutMs, async () =>
    (await answerOf(18_080)) === 'hello\ns3cretwarm\n' ? true : undefined,
  );
  assert.equal(await answerOf(18_080, '127.0.0.2'), '', 'the port is closed on other addresses');
  const { ID } = await agent.alloc('five', 'running');
  await eventually('both checks to pass', waitTimeoutMs, async () =>
    (await agent.ok(`alloc checks ${ID}`)).match(/success/g)?.length === 2 ? true : undefined,
  );
  await eventually('the output of the one-off service', waitTimeoutMs, async () =>
    /^row$/m.test((await agent.serai(`alloc logs ${ID} worker`)).stdout) ? true : undefined,
  );
  await agent.ok('job stop -purge five');
});
