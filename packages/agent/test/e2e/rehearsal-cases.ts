// SPDX-License-Identifier: MPL-2.0
// Rehearsals, failed restores and migrations with real databases. Runs only inside the Docker sandbox.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { BackupOverview } from '@serai/api';
import { ComposeMachine } from './stage/compose-machine.ts';
import { importDatabaseImages } from './stage/database-images.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const machine = await ComposeMachine.start();
const { daemon, directory } = machine;
after(() => machine.stop());
importDatabaseImages(daemon);

const composeFile = ({ migration = 'SELECT 1', data = 'postgres', outer = '"off"' }): string => `name: shop
services:
  db:
    image: postgis:test
    user: "999:999"
    stop_signal: SIGINT
    environment: { POSTGRES_PASSWORD: "\${PASSWORD}" }
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 2s, start_period: 5m }
    volumes:
      - outer:/var/lib/postgresql
      - data:/var/lib/postgresql/data
      - sockets:/var/run/postgresql
      - init:/init
  maria:
    image: mariadb:test
    environment: { MYSQL_UNIX_PORT: /tmp/socket }
    volumes: [maria:/data]
  migrate:
    image: postgis:test
    command: [psql, -h, db, -U, postgres, -c, "${migration}"]
    depends_on: { db: { condition: service_healthy } }
  web:
    image: mariadb:test
    command: [sleep, "9999"]
    stop_grace_period: 1s
    depends_on: { migrate: { condition: service_completed_successfully } }
volumes:
  data: { x-serai-backup: ${data} }
  outer: { x-serai-backup: ${outer} }
  maria: { x-serai-backup: mariadb }
  sockets: { x-serai-backup: "off" }
  init: {}
`;

async function token(name: string, more: readonly string[]): Promise<{ env: Record<string, string> }> {
  const rules = `namespace "default" { capabilities = ${JSON.stringify(['host-volume-read', 'host-volume-create', ...more])} }`;
  await machine.ok(`acl policy apply ${name} ${machine.file(`${name}.hcl`, rules)}`);
  const { stdout } = await machine.serai(`acl token create -policy=${name} -json`);
  return { env: { NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID } };
}

const tenant = { ...(await token('tenant', ['submit-job'])), timeoutMs: 600_000 };
const container = (name: string): string => daemon.docker('ps', '-q', '--filter', `name=^${name}-`);
const asRoot = (script: string): string =>
  daemon.docker('exec', '-u', '0', container('db'), 'sh', '-ec', script);
const setInitScript = (script: string): string =>
  daemon.docker('exec', container('db'), 'sh', '-c', 'echo "$0" >/init/script', script);
const sql = (text: string, database = 'postgres'): string =>
  daemon.docker('exec', container('db'), 'psql', '-qAt', '-c', text, database);
const until = (what: string, holds: () => boolean): Promise<true> =>
  eventually(what, 3 * waitTimeoutMs, () => holds() || undefined);
const rehearse = 'backup verify -rehearse shop--data';

function up(settings: Parameters<typeof composeFile>[0] = {}): Promise<string> {
  machine.file('compose.yaml', composeFile(settings));
  return machine.ok('compose up', { env: { PASSWORD: 'a-long-password' } });
}

async function fails(line: string, pattern: RegExp, as: object = tenant): Promise<string> {
  const { code, stdout, stderr } = await machine.serai(line, as);
  assert.match(stdout + stderr, pattern);
  assert.equal(code, 1, line);
  return stdout + stderr;
}

const leftovers = (): string =>
  daemon.docker('ps', '-aq', '--filter', 'name=serai-rehearsal') +
  daemon.docker('volume', 'ls', '-q') +
  fs.globSync([`${directory}/data/host_volumes/staging/volume-*`, '/run/serai-rehearsal-*']).join();

/** Changes if the server restarts, or if a dump is loaded into it. */
const production = (): string =>
  sql('SELECT pg_postmaster_start_time(), array_agg(oid ORDER BY oid) FROM pg_database');

/** Appends the output that a message refers to. */
async function withOutput(message: string): Promise<string> {
  const command = /"serai (alloc fs .*?)"/.exec(message)?.[1];
  return message + (command ? await machine.ok(command) : '');
}

async function assertAlerted(pattern: RegExp): Promise<void> {
  const before = production();
  await fails(rehearse, /could not be restored/);
  assert.match((await machine.serai('attention')).stdout, /shop--data could not be restored/);
  const listed = await machine.ok('backup list shop--data', tenant);
  assert.match(await withOutput(listed), pattern);
  assert.doesNotMatch(listed, /Failing row|no seed file/);
  assert.deepEqual([production(), leftovers()], [before, '']);
}

async function assertWarned(volume: string, pattern: RegExp): Promise<void> {
  const { code, stdout, stderr } = await machine.serai(`backup run ${volume}`, tenant);
  assert.equal(code, 2, stderr);
  assert.match(stdout + stderr, pattern);
  assert.match((await machine.serai('attention')).stdout, pattern);
}

/** Installs an empty extension in the container, which its image then lacks. */
function addExtension(name: string): void {
  asRoot(
    `cd /usr/share/postgresql/*/extension; echo "default_version = '1'" >${name}.control; touch ${name}--1.sql`,
  );
  sql(`CREATE EXTENSION ${name}`, 'maps');
}

await up();
for (const text of ['CREATE ROLE ann', 'CREATE ROLE bob IN ROLE ann', 'CREATE DATABASE maps OWNER ann'])
  sql(text);
sql('CREATE TABLE orders AS SELECT 42 AS n; GRANT SELECT ON orders TO bob');
sql('CREATE EXTENSION postgis; CREATE TABLE places AS SELECT ST_Point(1, 2) AS at', 'maps');
const stock = `CREATE DATABASE shop; USE shop; CREATE TABLE stock AS SELECT 7 AS n; CREATE PROCEDURE answer() SELECT 42;
  CREATE FUNCTION twice(n INT) RETURNS INT RETURN 2 * n; CREATE TRIGGER mark BEFORE INSERT ON stock FOR EACH ROW SET NEW.n = twice(1)`;
await eventually('MariaDB is up', waitTimeoutMs, () =>
  daemon.docker('exec', container('maria'), 'mariadb', '-S/tmp/socket', '-e', stock),
);
fs.mkdirSync(join(directory, 'target'));
await machine.ok(`backup setup -rehearse=0 ${directory}/target`);

test('PostGIS, MariaDB and files restore, for those who may run jobs', async () => {
  const before = production();
  await fails(rehearse, /Permission denied/i, await token('saver', []));
  const output = await machine.ok('backup verify -rehearse', tenant);
  assert.match(output, /shop--data restores: .* 2 of 2 tables/);
  assert.match(output, /shop--maria restores: .* 1 of 1 table/);
  assert.match(output, /shop--init restores: all files/);
  assert.match(await machine.ok('backup list', tenant), /in \S+ \(rehearsal\) +shop--data/);
  assert.deepEqual([production(), leftovers()], [before, '']);
});

test("MariaDB's routines and trigger work after a restore", async () => {
  await machine.ok('volume restore -yes shop--maria');
  const text = 'INSERT INTO stock VALUES (0); SELECT n FROM stock; CALL answer()';
  assert.equal(
    daemon.docker('exec', container('maria'), 'mariadb', '-S/tmp/socket', '-Ne', text, 'shop'),
    '7\n2\n42',
  );
});

test('an image that no longer starts on an empty volume is alerted', async (t) => {
  setInitScript('echo no seed file >&2; exit 7');
  t.after(() => setInitScript(''));
  await assertAlerted(/exited with code 7 on an empty volume.*no seed file/s);
});

test('an extension that the image lacks is alerted, and TimescaleDB already by the backup', async (t) => {
  t.after(() => sql('DROP EXTENSION IF EXISTS added, timescaledb', 'maps'));
  addExtension('added');
  await machine.ok('backup run shop--data', tenant);
  await assertAlerted(/extension "added" is not available/);
  addExtension('timescaledb');
  await assertWarned('shop--data', /TimescaleDB/);
});

test('a row that breaks its constraint is alerted, and its restore returns to the data from before', async (t) => {
  t.after(() => sql('DROP TABLE broken'));
  const allows = 'CREATE OR REPLACE FUNCTION allows(int) RETURNS bool RETURN';
  sql(
    `${allows} true; CREATE TABLE broken (n int CHECK (allows(n))); INSERT INTO broken VALUES (1); ${allows} false`,
  );
  await machine.ok('backup run shop--data', tenant);
  await assertAlerted(/violates check constraint/);

  sql('INSERT INTO orders VALUES (43)');
  const printed = await fails('volume restore -yes shop--data', /data from before is back/, {});
  assert.doesNotMatch(printed, /violates/);
  assert.match(await withOutput(printed), /violates check constraint.*Failing row/s);
  assert.equal(sql('TABLE orders'), '42\n43');
});

test('a dump releases its locks for a migration, and is repeated', async () => {
  // The dump locks `orders`, and then waits for the lock on `slow`.
  sql('CREATE TABLE slow ()');
  daemon.docker('exec', '-d', container('db'), 'psql', '-c', 'LOCK slow; SELECT pg_sleep(600)');
  const sleeping = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
  await until('the table is locked', () => sql(`SELECT 1 ${sleeping}`) !== '');
  const backup = machine.ok('backup run shop--data', tenant);
  await until(
    'the dump has its lock',
    () => sql("SELECT 1 FROM pg_locks WHERE relation = 'orders'::regclass") !== '',
  );

  const release = await up({
    migration: "SET lock_timeout = '10s'; ALTER TABLE orders ADD note text",
  }).finally(() => sql(`SELECT pg_cancel_backend(pid) ${sleeping}`));
  assert.match(release, /gives way to the migration/);
  assert.match(await backup, /gave way to the migration "migrate".*succeeded/s);
});

test('a rehearsal is isolated, outlasts a crash and a restart, cleans up after a cancellation, and waits for slow init scripts', async (t) => {
  setInitScript('sleep 130');
  t.after(() => setInitScript(''));
  await machine.ok(`${rehearse} -detach`, tenant);
  await until('the copy runs', () => container('serai-rehearsal') !== '');
  const first = container('serai-rehearsal');
  assert.equal(daemon.docker('exec', first, 'ls', '/sys/class/net'), 'lo');
  assert.doesNotMatch(daemon.docker('inspect', first), /a-long-password|"Memory": 0/);

  for (const signal of ['SIGKILL', 'SIGTERM']) {
    const copy = container('serai-rehearsal');
    const pid = Number.parseInt(fs.readFileSync(join(directory, 'data/serai.pid'), 'utf8'), 10);
    process.kill(pid, signal);
    await until('the agent has exited', () => !fs.existsSync(`/proc/${pid}/fd/1`));
    await eventually('the agent is back', waitTimeoutMs, () => machine.ok('up'));
    await until('the rehearsal is repeated', () => !['', copy].includes(container('serai-rehearsal')));
  }
  const { Operations } = JSON.parse((await machine.serai('backup list -json')).stdout) as BackupOverview;
  await machine.ok(`operation cancel ${Operations?.find(({ Kind }) => Kind === 'rehearsal')?.ID}`);
  await until('nothing is left', () => leftovers() === '');

  assert.match(await machine.ok(rehearse, tenant), /waiting for the init scripts.*3 of 3 tables/s);
  assert.doesNotMatch((await machine.serai('attention')).stdout, /could not be restored/);
});

test('a restore_command that loads nothing is alerted', async () => {
  await up({ data: '{ dump_command: [pg_dumpall], restore_command: [psql, -h, 127.0.0.1, -l] }' });
  await assertAlerted(/restore_command succeeded, but .* 0 of 3 tables/);
});

test('a recipe overwrites a database on another volume only if its job was stopped', async () => {
  await up({ data: '"off"', outer: 'postgres' });
  const before = production();
  await assertWarned('shop--outer', /the database is on another volume/);
  await fails('volume restore -yes shop--outer', /the database is on another volume/, {});
  assert.equal(production(), before);

  sql('DELETE FROM orders');
  await machine.ok('compose down');
  assert.equal((await machine.serai('volume restore -yes shop--outer')).code, 2);
  await up({ data: '"off"', outer: 'postgres' });
  assert.equal(sql('SELECT n FROM orders'), '42\n43');
});
