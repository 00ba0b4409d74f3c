// SPDX-License-Identifier: MPL-2.0
// Databases with different features and no backup settings. Each restores identically: from a dump if its recipe has passed
// the rehearsal, and otherwise from its files. Runs only inside the Docker sandbox.

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import type { BackupOverview, BackupSource } from '@serai/api';
import { must } from '#base';
import { restic } from './stage/backup-targets.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { importOfficialImage } from './stage/official-databases.ts';
import { peerProgram } from './stage/peers.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

interface Database {
  readonly image: 'postgres' | 'mariadb' | 'mysql';
  readonly command?: string;
  readonly fill: string;
  readonly read: string;
  /** Why its recipe must not be used. */
  readonly obstacle?: RegExp;
}

const inShop = 'CREATE DATABASE shop; USE shop;';
const all: Readonly<Record<string, Database>> = {
  cron: {
    image: 'postgres',
    command: '-c shared_preload_libraries=pg_cron',
    fill: "CREATE EXTENSION pg_cron; SELECT cron.schedule('0 0 1 1 *', 'SELECT 1');",
    read: "TABLE cron.job; SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'pg_cron launcher';",
  },
  path: {
    image: 'postgres',
    fill: `CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * n';
      CREATE FUNCTION scaled(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT twice(n)';
      CREATE TABLE t AS SELECT 1 AS n; CREATE INDEX ON t (scaled(n));`,
    read: "TABLE t; SELECT indexdef FROM pg_indexes WHERE tablename = 't';",
  },
  objects: {
    image: 'postgres',
    fill: `SELECT lo_from_bytea(4242, 'large'); CREATE SEQUENCE s; SELECT setval('s', 77);
      CREATE UNLOGGED TABLE t (n int) ; INSERT INTO t VALUES (1); CREATE MATERIALIZED VIEW v AS TABLE t;`,
    read: 'SELECT lo_get(4242); SELECT last_value FROM s; TABLE t; TABLE v;',
  },
  latin: {
    image: 'postgres',
    fill: `CREATE DATABASE old ENCODING LATIN1 TEMPLATE template0;\n\\c old
      CREATE COLLATION german (provider = icu, locale = 'de'); CREATE TABLE t (s text COLLATE german);
      INSERT INTO t VALUES ('z'), (chr(228));`,
    read: "\\c old\nSELECT convert_to(s, 'LATIN1') FROM t ORDER BY s; SHOW server_encoding;",
  },
  tablespace: {
    image: 'postgres',
    fill: `\\! mkdir $PGDATA/space\nCREATE TABLESPACE space LOCATION '/var/lib/postgresql/data/space';
      CREATE TABLE t TABLESPACE space AS SELECT 1;`,
    read: "TABLE t; SELECT tablespace FROM pg_tables WHERE tablename = 't';",
    obstacle: /dump_command .* exited with code 1/,
  },
  extension: {
    image: 'postgres',
    fill: 'CREATE EXTENSION cube; CREATE TABLE t AS SELECT 1; ALTER EXTENSION cube ADD TABLE t;',
    read: 'TABLE t;',
    obstacle: /dump_command .* exited with code 1/,
  },
  tuned: {
    image: 'postgres',
    fill: "ALTER SYSTEM SET work_mem = '9MB';",
    read: "SELECT setting FROM pg_file_settings WHERE name = 'work_mem';",
    obstacle: /settings or files that a dump does not hold/,
  },
  history: {
    image: 'mariadb',
    fill: `${inShop} CREATE TABLE t WITH SYSTEM VERSIONING AS SELECT 1 AS n; UPDATE t SET n = 2;`,
    read: 'SELECT n, row_start, row_end FROM shop.t FOR SYSTEM_TIME ALL ORDER BY n',
  },
  exact: {
    image: 'mariadb',
    fill: `${inShop} CREATE TABLE t (n INT, a BIGINT UNSIGNED AS ROW START, b BIGINT UNSIGNED AS ROW END,
      PERIOD FOR SYSTEM_TIME(a, b)) WITH SYSTEM VERSIONING; INSERT INTO t (n) VALUES (1); UPDATE t SET n = 2;`,
    read: 'SELECT n FROM shop.t FOR SYSTEM_TIME ALL ORDER BY n',
    obstacle: /dump_command .* exited with code 1/,
  },
  events: {
    image: 'mariadb',
    fill: `${inShop} CREATE EVENT e ON SCHEDULE EVERY 1 YEAR DO SELECT 1; CREATE SEQUENCE s NOCACHE; SELECT NEXTVAL(s);
      CREATE TABLE t (s TEXT) COLLATE latin1_german2_ci; INSERT INTO t VALUES (0xe4);`,
    read: 'USE shop; SELECT name FROM mysql.event; SELECT next_not_cached_value FROM s; SELECT HEX(s), COLLATION(s) FROM t',
  },
  aria: {
    image: 'mariadb',
    fill: `${inShop} CREATE TABLE t ENGINE = Aria AS SELECT 1 AS n; FLUSH TABLES;`,
    read: 'SELECT n FROM shop.t',
    obstacle: /dump_command .* exited with code 1/,
  },
  json: {
    image: 'mysql',
    fill: `${inShop} CREATE TABLE t (j JSON, n INT AS (j -> '$.n') STORED, h INT INVISIBLE);
      INSERT INTO t (j, h) VALUES ('{"n": 1}', 2); CREATE PROCEDURE answer() SELECT 42;`,
    read: 'SELECT j, n, h FROM shop.t; CALL shop.answer()',
  },
};
const databases = Object.entries(all).filter(([, { image }]) => image !== 'mysql' || peerProgram('mysqld'));

process.env['PATH'] = `${dirname(restic)}:${process.env['PATH']}`;
const machine = await ComposeMachine.start();
const { daemon, directory } = machine;
after(() => machine.stop());
for (const image of new Set(databases.map(([, each]) => each.image))) importOfficialImage(daemon, image);

function sql(name: string, text: string): string {
  const { image } = must(all[name], 'database');
  const client = image === 'postgres' ? 'psql -qAt -v ON_ERROR_STOP=1 -h 127.0.0.1' : `${image} -N`;
  const script = `printf %s "$0" | PGPASSWORD=a-long-password ${client}`;
  return daemon.docker(
    'exec',
    daemon.docker('ps', '-q', '--filter', `name=^${name}-`),
    'sh',
    '-c',
    script,
    text,
  );
}

async function sources(): Promise<BackupSource[]> {
  const { Sources } = JSON.parse((await machine.serai('backup list -json')).stdout) as BackupOverview;
  return (Sources ?? []).filter(({ Kind }) => Kind !== 'state');
}

const services = databases.map(([name, { image, command }]) => [
  name,
  {
    image: `official/${image}`,
    command,
    stop_signal: image === 'postgres' ? 'SIGINT' : 'SIGTERM',
    environment: { POSTGRES_PASSWORD: 'a-long-password' },
    volumes: [`${name}:${image === 'postgres' ? '/var/lib/postgresql/data' : '/var/lib/mysql'}`],
  },
]);
const volumes = Object.fromEntries(databases.map(([name]) => [name, {}]));
machine.file(
  'compose.yaml',
  JSON.stringify({ name: 'all', services: Object.fromEntries(services), volumes }),
);
await machine.ok('compose up');
for (const [name, { fill }] of databases) {
  await eventually(`${name} is up`, 3 * waitTimeoutMs, () => sql(name, 'SELECT 1'));
  sql(name, fill);
}

// The interval only shortens the wait for the first rehearsals.
mkdirSync(join(directory, 'target'));
await machine.ok(`backup setup -interval=10m ${directory}/target`);
const rehearsed = await eventually('all volumes are rehearsed', 540_000, async () => {
  const found = await sources();
  return found.every(({ LastRestore }) => LastRestore?.IsRehearsal) ? found : undefined;
});
await machine.ok('backup setup -interval=0 -rehearse=0');

for (const [name, { read, obstacle }] of databases)
  test(`${name} restores identically from ${obstacle ? 'its files' : 'a dump'}`, async () => {
    const volume = `all--${name}`;
    const { Backups, RecipeObstacle = '' } = must(
      rehearsed.find(({ Name }) => Name.endsWith(volume)),
      volume,
    );
    assert.match(RecipeObstacle, obstacle ?? /^$/);
    assert.deepEqual(
      Backups?.map(({ Mode }) => Mode),
      ['freeze'],
    );

    const before = sql(name, read);
    await machine.ok(`backup run ${volume}`);
    const [newest] = (await sources()).find(({ Name }) => Name.endsWith(volume))?.Backups ?? [];
    assert.equal(newest?.Mode, obstacle ? 'freeze' : 'dump');
    await machine.ok(`volume restore -yes ${volume}`);
    assert.equal(await eventually(`${name} is up`, waitTimeoutMs, () => sql(name, read)), before);
  });

test('the files from before the recipe still restore', async () => {
  const first = rehearsed.find(({ Name }) => Name.endsWith('all--path'))?.Backups?.[0]?.ID;
  sql('path', 'DELETE FROM t');
  await machine.ok(`volume restore -yes -backup=${first} all--path`);
  assert.equal(await eventually('it is up', waitTimeoutMs, () => sql('path', 'TABLE t')), '1');
});

test('a later setting returns the volume to backups of its files, without a rehearsal', async () => {
  sql('latin', "ALTER SYSTEM SET work_mem = '9MB';");
  await machine.ok('backup run all--latin');
  assert.equal(
    (await sources()).find(({ Name }) => Name.endsWith('all--latin'))?.Backups?.[0]?.Mode,
    'freeze',
  );
});

test('a later loss is alerted, and the volume returns to backups of its files', async () => {
  sql('objects', 'CREATE TABLE own (n int); ALTER EXTENSION plpgsql ADD TABLE own;');
  await machine.ok('backup run all--objects');
  assert.match(
    (await machine.serai('backup verify -rehearse all--objects')).stderr,
    /differs from its source/,
  );
  assert.match((await machine.serai('attention')).stdout, /all--objects could not be restored/);
  assert.equal((await sources()).find(({ Name }) => Name.endsWith('all--objects'))?.Mode, 'freeze');
});
