// SPDX-License-Identifier: MPL-2.0
// A stack of five services with PostgreSQL moves from the real Docker Compose to Serai and back, with its rows.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chownSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { peerProgram } from './stage/peers.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const program = peerProgram('docker-compose') ?? '';
const [postgresBin = ''] = globSync('/usr/lib/postgresql/*/bin');
const skip = (program === '' || postgresBin === '') && "needs docker-compose and Debian's PostgreSQL";
assert.ok(!skip || process.env['CI'] !== 'true', String(skip));

/** There is no registry, so the containers use the machine's PostgreSQL. */
const composeFile = (bin: string): string => `name: shop
x-base: &base
  image: shop/base:1
  restart: unless-stopped
  stop_grace_period: 1s
x-postgres: &postgres
  <<: *base
  volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]
  environment: { PATH: "/bin:${bin}", PGPASSWORD: "\${DB_PASSWORD}", PGUSER: postgres, PGHOST: db }
services:
  db:
    <<: *postgres
    user: "999"
    stop_signal: SIGINT
    stop_grace_period: 60s
    volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "rows:/pg"]
    secrets: [password, token]
    command:
      - sh
      - -c
      - |
        [ -e /pg/data ] || initdb -N -D /pg/data -A scram-sha-256 --pwfile=/run/secrets/password
        echo "host all all all scram-sha-256" >/pg/data/pg_hba.conf
        exec postgres -D /pg/data -h '*' -k ''
    healthcheck: { test: "psql -c 'select 1'", interval: 3s, start_period: 5m }
  seed:
    <<: *postgres
    restart: "no"
    command: [sh, -c, "until psql -c 'create table if not exists visits as select generate_series(1, 1000) n'; do sleep 1; done"]
    depends_on: [db]
  cache:
    <<: *base
    volumes: [/cache]
    command: [sh, -c, "echo x >>/cache/starts; exec busybox nc -ll -p 6379 -e busybox wc -l /cache/starts"]
  api:
    <<: *postgres
    command: [busybox, nc, -ll, -p, "3000", -e, sh, -c, "echo HTTP/1.0 200 OK; echo; psql -Atqc 'insert into visits values (0)' -c 'select sum(n), count(*) from visits' </dev/null; busybox nc cache 6379 </dev/null"]
    depends_on: { seed: { condition: service_completed_successfully }, cache: { condition: service_started } }
  web:
    <<: *base
    command: [sh, -c, "exec busybox nc -ll -p 80 -e busybox nc api 3000"]
    ports: ["127.0.0.1:18080:80"]
    depends_on: [api]
volumes: { rows: }
secrets: { password: { file: password.txt }, token: { environment: TOKEN } }
`;

if (isInDockerBox(import.meta.filename))
  test('a running stack migrates from Docker Compose with its data, and back', { skip }, async (t) => {
    const machine = await ComposeMachine.start();
    t.after(() => machine.stop());
    const { daemon } = machine;
    writeFileSync(
      join(daemon.imageRoot, 'etc/passwd'),
      'root:x:0:0::/:/bin/sh\npostgres:x:999:0::/pg:/bin/sh\n',
    );
    mkdirSync(join(daemon.imageRoot, 'pg'));
    chownSync(join(daemon.imageRoot, 'pg'), 999, 0);
    daemon.import(daemon.imageRoot, 'shop/base:1');
    const text = composeFile(postgresBin);
    machine.file('compose.yaml', text);
    machine.file('password.txt', 'correct-horse');
    machine.file('.env', 'DB_PASSWORD=correct-horse\nTOKEN=token-one\nOTHER=token-two\n');
    const compose = (...args: string[]): string =>
      execFileSync(program, args, {
        cwd: machine.directory,
        env: { PATH: process.env['PATH'], HOME: machine.directory, DOCKER_HOST: daemon.endpoint },
        encoding: 'utf8',
        stdio: 'pipe',
      });
    const running = (): string =>
      compose('ps', '--services', '--status=running').trim().split('\n').sort().join();
    let rows = 1_000;
    /** Each visit adds a row. The cache counts its starts in an anonymous volume. */
    const visit = async (starts: number): Promise<void> => {
      const [, count, seen] = await eventually('a response', waitTimeoutMs, () => {
        const page = execFileSync('sh', ['-c', 'sleep 3 | busybox nc 127.0.0.1 18080'], { encoding: 'utf8' });
        return /^500500\|(\d+)\n(\d+) /m.exec(page) ?? assert.fail(page);
      });
      assert.ok(Number(count) > rows, `${count} rows after ${rows}`);
      assert.equal(Number(seen), starts);
      rows = Number(count);
    };
    compose('up', '-d', '--pull', 'never');
    await visit(1);

    assert.match((await machine.serai('compose up')).stderr, /Docker Compose is running this project/);
    machine.file('big.yaml', 'services: { db: { mem_reservation: 900g, image: "shop/base:2" } }');
    const big = await machine.serai('compose up -migrate -f compose.yaml -f big.yaml');
    assert.equal(big.code, 2, big.stdout + big.stderr);
    assert.match(big.stderr, /no node can run db now. The release was not submitted/);
    assert.deepEqual(big.stdout.match(/\w+(?=: its container has another image)/g), ['db']);
    machine.file('other.yaml', 'volumes: { rows: { name: other } }');
    const { stderr } = await machine.serai('compose up -migrate -f compose.yaml -f other.yaml');
    assert.match(stderr, /db has \w+_rows at \S+, which the job does not mount/);
    machine.file(
      'moved.yaml',
      'services: { db: { image: "shop/base:2", environment: { PGDATA: /pg/other } } }',
    );
    const moved = await machine.serai('compose up -migrate -f compose.yaml -f moved.yaml');
    assert.match(moved.stderr, /^ {2}db was started with other values of PGDATA$/m);
    machine.file('token.yaml', 'secrets: { token: { environment: OTHER } }');
    const token = await machine.serai('compose up -migrate -f compose.yaml -f token.yaml');
    assert.match(token.stderr, /^ {2}db was started with other values of \/run\/secrets\/token$/m);
    assert.equal(running(), 'api,cache,db,web', 'a refused migration stops nothing');

    await machine.ok('compose up -migrate');
    assert.equal(running(), '');
    await visit(2);
    const { Job: job } = JSON.parse((await machine.serai('job inspect shop')).stdout) as { Job: Job };
    assert.deepEqual(
      job.TaskGroups?.map(({ Name, Run }) => (Run === 'once' ? `${Name} once` : Name)),
      ['db', 'seed once', 'cache', 'api', 'web'],
    );
    assert.match(await machine.ok('compose up -migrate'), /already migrated, so this is an update/);
    await machine.ok('compose down -rollback');
    await visit(3);

    await machine.ok('compose up -migrate');
    compose('down');
    await machine.ok('compose down');
    await machine.ok('compose up');
    await visit(5);

    // Only the changed service is replaced, so the cache does not start again.
    machine.file('web.yaml', 'services: { web: { environment: { RELEASE: second } } }');
    await machine.ok('compose up -yes -f compose.yaml -f web.yaml');
    await visit(5);
    assert.match((await machine.serai('compose scale db=2')).stderr, /db writes to a volume/);
  });
