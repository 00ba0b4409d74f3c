// SPDX-License-Identifier: MPL-2.0
// The backup recipes against real servers that are set up as their official images do it. Each server has a network
// namespace of its own. MYSQL_DIRECTORY names the binaries of a MySQL to use instead of MariaDB.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { recipeCommands, recipeScript } from '#backup';
import { must, systemClock } from '#base';
import { descendantsOf, readStat } from '#supervisor';
import { compareFacts } from '../../../src/client/backup/dump-facts.ts';
import { killCommand } from '../../../src/drivers/docker/container/kill-command.ts';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';

const postgresBin = fs.globSync('/usr/lib/postgresql/*/bin').sort().at(-1);
const mysqlBin = process.env['MYSQL_DIRECTORY'];
const needs = (path: string) => ({
  skip: !(process.getuid?.() === 0 && fs.existsSync(path)) && `needs root and ${path}`,
});
const nobody = 65_534;

/** A task's directory and environment. Its file `password` holds `password`. */
function task(
  t: TestContext,
  recipe: string,
  { password, variables }: { password: string; variables: Record<string, string> },
) {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'serai-recipe-'));
  fs.chownSync(cwd, nobody, nobody);
  fs.writeFileSync(join(cwd, 'password'), `${password}\n`);
  // The host's option files name the socket of its own server.
  for (const [name, other] of [
    ['mariadb', 'mysql'],
    ['mariadb-dump', 'mysqldump'],
  ] as const) {
    const program = mysqlBin ? join(mysqlBin, other) : `/usr/bin/${name}`;
    fs.writeFileSync(join(cwd, name), `#!/bin/sh\nexec ${program} --no-defaults "$@"\n`, { mode: 0o755 });
  }
  const PATH = `${cwd}:${postgresBin}:/usr/bin:/usr/sbin:/bin`;
  const env = { PATH, PGHOST: cwd, MYSQL_UNIX_PORT: join(cwd, 'socket'), ...variables };
  const run = ([file = '', ...args]: readonly string[], input = ''): string =>
    execFileSync(file, args, {
      cwd,
      env,
      input,
      uid: nobody,
      gid: nobody,
      encoding: 'latin1',
      stdio: 'pipe',
    });
  const sh = (script: string, input = ''): string => run(['sh', '-ec', script], input).trim();
  let stop = async (): Promise<unknown> => undefined;
  t.after(() => stop().then(() => fs.rmSync(cwd, { recursive: true })));
  /** Replaces the server that runs. */
  const serve = async (command: string, ping: () => string): Promise<void> => {
    await stop();
    const script = `ip link set lo up; exec setpriv --reuid=${nobody} --pdeathsig TERM ${command}`;
    const child = spawn('unshare', ['--net', 'sh', '-ec', script], { cwd, env, stdio: 'ignore' });
    const exited = once(child, 'exit');
    stop = async () => child.kill() && (await exited);
    await eventually('the server is up', waitTimeoutMs, ping);
  };
  const { DumpCommand, RestoreCommand } = recipeCommands({ Recipe: recipe }) ?? assert.fail();
  return {
    cwd,
    env,
    sh,
    serve,
    ask: (script: 'probe' | 'facts' | 'passwords' | 'ownDatabase') =>
      run(recipeScript({ Recipe: recipe }, script) ?? []),
    settings: () => run([...(recipeScript({ Recipe: recipe }, 'settings') ?? []), join(cwd, 'data'), 'init']),
    dump: () => run(DumpCommand),
    restore: (dump: string, ...args: string[]) => run([...RestoreCommand, ...args], dump),
  };
}

async function postgres(t: TestContext, password: string, options = '') {
  const variables = { POSTGRES_USER: 'Shop-owner', POSTGRES_PASSWORD_FILE: 'password' };
  const own = task(t, 'postgres', { password, variables });
  const sql = (text: string): string =>
    own.sh('PGPASSWORD=$(cat password) psql -qAt -v ON_ERROR_STOP=1 postgres Shop-owner', text);
  own.sh('initdb --no-sync -U Shop-owner --pwfile=password --auth=scram-sha-256 data');
  await own.serve('postgres -F -D data -k $PWD -h ""', () => sql('SELECT 1'));
  // The init script of the PostGIS image creates a template database.
  sql('CREATE DATABASE shop; CREATE DATABASE template_postgis IS_TEMPLATE true');
  assert.throws(() => own.restore(''), { stderr: /does not listen on TCP yet/ });
  await own.serve(`postgres -F -D data -k $PWD -h 127.0.0.1 ${options}`, () => sql('SELECT 1'));
  return { ...own, sql };
}

test(
  'the postgres recipe restores databases, templates and roles, also after a new password',
  needs(`${postgresBin}/initdb`),
  async (t) => {
    const old = await postgres(t, 'old $ "word');
    const fresh = await postgres(t, 'rotated');
    old.sql(`CREATE ROLE app LOGIN PASSWORD 'app';\n\\c shop
    CREATE TABLE orders AS SELECT text 'DROP ROLE app;' AS item; GRANT SELECT ON orders TO app`);
    old.sql(`CREATE DATABASE "Old's & own" IS_TEMPLATE true`);
    fresh.sql('CREATE DATABASE newer IS_TEMPLATE true');
    const dump = old.dump();
    for (const input of ['', dump, dump]) fresh.restore(input);
    assert.equal(fresh.sh('PGPASSWORD=app psql -At shop app', 'TABLE orders'), 'DROP ROLE app;');
    assert.equal(
      fresh.sql('SELECT datname FROM pg_database WHERE datistemplate ORDER BY 1'),
      "Old's & own\nnewer\ntemplate0\ntemplate1\ntemplate_postgis",
    );
    assert.throws(() => fresh.restore('nonsense;'), /syntax error/);

    assert.equal(old.ask('probe'), `${old.cwd}/data\n`);
    old.sql("\\c shop\nUPDATE pg_extension SET extname = 'timescaledb'");
    assert.equal(old.ask('probe'), `${old.cwd}/data\ntimescaledb\n`);
  },
);

test(
  'the postgres recipe restores pg_cron and an index that needs a search path, and its facts show what is lost',
  needs(`${postgresBin}/../lib/pg_cron.so`),
  async (t) => {
    const server = await postgres(t, 'word', '-c shared_preload_libraries=pg_cron');
    const lookalikes = "DROP DATABASE postgres;\nSELECT pg_catalog.set_config('search_path', '', false);";
    server.sql(`CREATE EXTENSION pg_cron; SELECT cron.schedule('0 0 1 1 *', 'SELECT 1');
    CREATE TABLE notes AS SELECT string_to_table($$${lookalikes}$$, E'\\n') AS line`);
    const worker =
      "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'pg_cron launcher' AND datname = 'postgres'";
    await eventually('the scheduler is connected', waitTimeoutMs, () => server.sql(worker) || assert.fail());
    server.restore(server.dump());
    assert.equal(server.sql('SELECT command FROM cron.job'), 'SELECT 1');
    assert.match(server.ask('probe'), /^preloads$/m);

    server.sql(`CREATE EXTENSION earthdistance CASCADE; CREATE TABLE places AS SELECT 1.0::float AS at;
    CREATE INDEX ON places (ll_to_earth(at, at));
    CREATE FUNCTION twice(n float) RETURNS float IMMUTABLE LANGUAGE sql AS 'SELECT 2 * n';
    CREATE FUNCTION scaled(n float) RETURNS float IMMUTABLE LANGUAGE sql AS 'SELECT twice(n)';
    CREATE INDEX ON places (scaled(at));
    CREATE TABLE own (n int); ALTER EXTENSION cube ADD TABLE own`);
    const facts = server.ask('facts');
    const dump = server.dump();
    assert.throws(() => server.restore(dump), { status: 3 });
    server.restore(dump, 'fallback');
    assert.equal(server.sql('TABLE notes'), lookalikes);
    assert.deepEqual(compareFacts(facts, server.ask('facts')).lacking, ['rows of postgres.own: missing']);

    server.sql('ALTER DATABASE shop ALLOW_CONNECTIONS false');
    assert.throws(server.dump, { stderr: /would leave out the database shop/ });
  },
);

test(
  'the postgres recipe notices what a dump would lose, and restores or keeps passwords as asked',
  needs(`${postgresBin}/initdb`),
  async (t) => {
    const server = await postgres(t, 'word');
    const logIn = (user: string, password: string): string =>
      server.sh(`PGPASSWORD=${password} psql -At postgres ${user}`, 'SELECT 1');

    await t.test('its settings', () => {
      server.sh('touch data/before-migration.sql');
      server.sql('CREATE ROLE ann; CREATE EXTENSION postgres_fdw');
      const before = server.settings();
      for (const line of [/before-migration/, /account ann/, /database shop/, /postgres_fdw/])
        assert.match(before, line);
      server.sh('echo "map root ann" >>data/pg_ident.conf');
      assert.notEqual(server.settings(), before);
    });

    await t.test('its init scripts', () => {
      const before = server.settings();
      server.sh('mkdir init; echo "SELECT 1" >"init/a b.sql"');
      const withScript = server.settings();
      server.sh('echo "SELECT 2" >"init/a b.sql"');
      assert.equal(new Set([before, withScript, server.settings()]).size, 3);
    });

    await t.test('a seed', () => {
      server.sql(`CREATE SERVER remote FOREIGN DATA WRAPPER postgres_fdw;
      CREATE USER MAPPING FOR PUBLIC SERVER remote OPTIONS (password 'secret')`);
      const dump = server.dump();
      server.sql("CREATE ROLE tester LOGIN PASSWORD 'test' IN ROLE pg_monitor");
      const passwords = server.ask('passwords');
      server.sql('DROP ROLE tester');
      server.restore(dump + passwords, 'seed');
      assert.equal(server.sql('SELECT umoptions FROM pg_user_mapping'), '');
      assert.equal(logIn('tester', 'test'), '1');
      assert.equal(server.sql("SELECT pg_has_role('tester', 'pg_monitor', 'member')"), 't');
      Object.assign(server.env, { POSTGRES_DB: 'shop' });
      assert.ok(dump.includes(`\n${server.ask('ownDatabase').trim()}`));
      assert.match(server.ask('ownDatabase'), /shop/);
    });

    await t.test("an extension's rows", () => {
      server.sql(`BEGIN; CREATE EXTENSION cube; CREATE TABLE shipped AS SELECT 1;
      ALTER EXTENSION cube ADD TABLE shipped; COMMIT`);
      server.dump();
      server.sql('INSERT INTO shipped VALUES (2)');
      assert.throws(server.dump, { stderr: /would leave out the rows of postgres.shipped/ });
      server.sql('DROP EXTENSION cube');
    });

    await t.test('a tablespace', () => {
      server.sh('mkdir space');
      server.sql(`CREATE TABLESPACE space LOCATION '${server.cwd}/space'`);
      assert.throws(server.dump, { stderr: /tablespace space/ });
      server.sql('DROP TABLESPACE space');
    });

    await t.test("the backup's password", () => {
      const dump = server.dump();
      server.sql(`ALTER ROLE "Shop-owner" PASSWORD 'initial'`);
      fs.writeFileSync(join(server.cwd, 'password'), 'initial');
      server.restore(dump, 'exact');
      assert.equal(logIn('Shop-owner', 'word'), '1');
    });
  },
);

// maxKillRounds
test(
  'killing a command does not crash a PostgreSQL that is PID 1',
  needs(`${postgresBin}/initdb`),
  async (t) => {
    let stop = async (): Promise<unknown> => undefined;
    t.after(() => stop());
    const { cwd, env, sh } = task(t, 'postgres', { password: '', variables: { PGUSER: 'postgres' } });
    sh('initdb --no-sync -U postgres data');
    const script = `ip link set lo up; exec setpriv --reuid=${nobody} --pdeathsig KILL postgres -F -D data -k $PWD -h 127.0.0.1 2>log`;
    const server = spawn('unshare', ['--net', '--pid', '--fork', 'sh', '-ec', script], {
      cwd,
      env,
      stdio: 'ignore',
    });
    const childOf = ({ pid = 0 }: { pid?: number | undefined }): number =>
      must(descendantsOf(pid, 1)[0], 'child');
    const ended = once(server, 'exit');
    stop = async () => process.kill(childOf(server), 'SIGQUIT') && (await ended);
    await eventually('the server is up', waitTimeoutMs, () => sh('psql', 'CREATE TABLE big ()'));
    const initPid = childOf(server);
    /** Like Docker, starts a session leader whose parent is outside. Resolves once a query of it waits. */
    const exec = async (PGAPPNAME: string, command: readonly string[], input = '') => {
      const enter = [`--target=${initPid}`, '--pid', '--no-fork', 'setsid', '--fork', '--wait'];
      const child = spawn('nsenter', [...enter, ...command], {
        cwd,
        env: { ...env, PGAPPNAME },
        stdio: ['pipe', 'ignore', 'ignore'],
      });
      child.stdin.write(input);
      const waiting = `SELECT 1 FROM pg_stat_activity WHERE application_name = '${PGAPPNAME}' AND wait_event IN ('relation', 'PgSleep')`;
      await eventually(
        `the ${PGAPPNAME} waits`,
        waitTimeoutMs,
        () => sh('psql -At', waiting) || assert.fail(),
      );
      return childOf(child);
    };
    const holder = await exec('migration', ['psql', '-c', 'BEGIN; LOCK big; SELECT pg_sleep(600)']);
    const { DumpCommand, RestoreCommand } = recipeCommands({ Recipe: 'postgres' }) ?? assert.fail();
    for (const [name, command, input] of [
      ['dump', DumpCommand, ''],
      ['restore', RestoreCommand, 'TABLE big;\n'.repeat(1_000)],
      ['check', ['sh', '-c', 'psql -c "TABLE big" | cat; sleep 600; true'], ''],
      ['loop', ['sh', '-c', 'psql -c "TABLE big"; while :; do sleep 1; done'], ''],
    ] as const) {
      const pid = await exec(name, command, input);
      const all = [pid, ...descendantsOf(pid, 100)];
      await killCommand({ pid, initPid }, systemClock);
      await eventually(`the ${name} is gone`, waitTimeoutMs, () => !all.some(readStat) || assert.fail());
      assert.equal(sh('psql -At', 'SELECT 1'), '1');
      assert.doesNotMatch(sh('cat log'), /terminating any other/, name);
    }
    await eventually(
      "the dump's session has ended",
      waitTimeoutMs,
      () =>
        sh('psql -At', "SELECT 1 FROM pg_stat_activity WHERE application_name = 'dump'") === '' ||
        assert.fail(),
    );
    assert.ok(readStat(holder));
  },
);

async function mariadb(t: TestContext, password: string, variables: Record<string, string>) {
  const own = task(t, 'mariadb', { password, variables });
  const sql = (text: string): string => own.sh('MYSQL_PWD=$(cat password) mariadb -NB -u root', text);
  const options = '--no-defaults --datadir=$PWD/data --loose-innodb-log-file-size=8M';
  const server = mysqlBin ? `${mysqlBin}/mysqld ${options} --mysqlx=OFF` : `mariadbd ${options}`;
  own.sh(
    mysqlBin
      ? `${server} --initialize-insecure`
      : `mariadb-install-db ${options} --auth-root-authentication-method=normal --skip-test-db`,
  );
  await own.serve(`${server} --skip-networking`, () => own.sh('mariadb -u root', 'SELECT 1'));
  own.sh(
    'mariadb -u root',
    `CREATE DATABASE shop; CREATE USER app IDENTIFIED BY 'app'; GRANT ALL ON shop.* TO app;
    CREATE USER healthcheck@localhost IDENTIFIED BY '${password}'; ALTER USER root@localhost IDENTIFIED BY '${password}'`,
  );
  assert.throws(() => own.restore(''), { stderr: /does not listen on TCP yet/ });
  await own.serve(`${server} --log-bin=log`, () => sql('SELECT 1'));
  return { ...own, sql };
}

const orders = `USE shop; CREATE TABLE orders (item BLOB); INSERT INTO orders VALUES (0x00ff0d0a);
  CREATE VIEW items AS SELECT HEX(item) AS item FROM orders;
  CREATE TRIGGER mark BEFORE INSERT ON orders FOR EACH ROW SET NEW.item = 0x01;`;
const readOrders = "INSERT INTO shop.orders VALUES (''); SELECT * FROM shop.items";

test(
  "the mariadb recipe restores databases and accounts, and leaves the image's own accounts",
  needs('/usr/sbin/mariadbd'),
  async (t) => {
    const old = await mariadb(t, 'old $ "word', { MARIADB_ROOT_PASSWORD_FILE: 'password' });
    const fresh = await mariadb(t, 'rotated', {
      MYSQL_ROOT_PASSWORD: 'rotated',
      MYSQL_USER: 'app',
      MYSQL_PASSWORD: "n'e\\w%s",
    });
    old.sql(`${orders} CREATE DATABASE \`a b\`; CREATE PROCEDURE \`a b\`.answer() SELECT 42;
    CREATE ROLE clerk; GRANT ALL ON shop.* TO clerk; CREATE USER ann IDENTIFIED BY 'ann'; GRANT clerk TO ann`);
    const dump = old.dump();
    for (const input of ['', dump, dump]) fresh.restore(input);
    assert.equal(fresh.sh('mariadb -NB -u ann -pann', `SET ROLE clerk; ${readOrders}`), '00FF0D0A\n01');
    assert.equal(fresh.sql('CALL `a b`.answer()'), '42');
    assert.equal(fresh.sh('mariadb -NB -u healthcheck -protated', 'SELECT 1'), '1');
    assert.equal(fresh.sh('mariadb -NB -u app -p"$MYSQL_PASSWORD"', 'SELECT 1'), '1');
    assert.throws(() => fresh.restore('nonsense;'), /SQL syntax/);
    old.sql('CREATE TABLE shop.visits (n INT) ENGINE = MyISAM');
    assert.throws(old.dump, { stderr: /shop.visits would be inconsistent/ });
  },
);

test(
  "the mariadb recipe restores a table's history, and keeps the passwords of another server",
  needs('/usr/sbin/mariadbd'),
  async (t) => {
    const variables = { MYSQL_USER: 'local', MYSQL_PASSWORD: 'rotated', MARIADB_USER_HOST: 'localhost' };
    const server = await mariadb(t, 'word', { MARIADB_ROOT_PASSWORD: 'word', ...variables });
    const logIn = (login: string): string => server.sh(`mariadb -NB -u ${login}`, 'SELECT 1');
    server.sql(
      `${orders} CREATE USER local@localhost IDENTIFIED BY 'old'; CREATE USER ann IDENTIFIED BY 'ann'`,
    );
    if (!mysqlBin)
      server.sql(
        'USE shop; CREATE TABLE prices WITH SYSTEM VERSIONING AS SELECT 1 AS n; UPDATE prices SET n = 2',
      );
    const facts = server.ask('facts');
    const dump = server.dump();

    server.sql("DROP DATABASE shop; DROP USER ann; ALTER USER app IDENTIFIED BY 'staging'");
    assert.match(
      compareFacts(facts, server.ask('facts')).lacking.join(),
      /view shop.items.*trigger.*rows of shop.orders/,
    );
    server.restore(dump + server.ask('passwords'));
    assert.deepEqual(compareFacts(facts, server.ask('facts')).lacking, []);
    assert.deepEqual([logIn('app -pstaging'), logIn('local -protated')], ['1', '1']);
    assert.throws(() => logIn('ann -pann'), /locked/);
    if (mysqlBin) return;

    assert.equal(server.sql('SELECT n FROM shop.prices FOR SYSTEM_TIME ALL ORDER BY n'), '1\n2');
    server.sql(`CREATE TABLE shop.exact (n INT, a BIGINT UNSIGNED AS ROW START, b BIGINT UNSIGNED AS ROW END,
      PERIOD FOR SYSTEM_TIME(a, b)) WITH SYSTEM VERSIONING`);
    assert.throws(server.dump, { stderr: /would lack the history of shop.exact/ });
  },
);

test(
  'the mariadb recipe notices what a dump would lose, and restores or keeps passwords as asked',
  needs('/usr/sbin/mariadbd'),
  async (t) => {
    const variables = { MYSQL_USER: 'app', MYSQL_PASSWORD: 'initial', MYSQL_DATABASE: 'shop' };
    const server = await mariadb(t, 'word', { MARIADB_ROOT_PASSWORD: 'word', ...variables });

    await t.test('a server without tables has facts', () => {
      assert.match(server.ask('facts'), /^database information_schema\|1\|$/m);
    });

    await t.test("how root logs in, which a dump doesn't hold", () => {
      server.sql("CREATE USER root@'%'");
      const seen = new Set([server.settings()]);
      for (const change of [
        'REQUIRE SSL',
        `IDENTIFIED WITH ${mysqlBin ? 'sha256_password' : 'unix_socket'}`,
      ]) {
        server.sql(`ALTER USER root@'%' ${change}`);
        seen.add(server.settings());
      }
      assert.equal(seen.size, 3);
    });

    await t.test('its settings', () => {
      const before = server.settings();
      server.sql(`${orders} FLUSH LOGS`);
      assert.equal(server.settings(), before);
      server.sh('touch data/before.sql data/shop/old.sql');
      server.sql("CREATE USER root@'10.%'");
      for (const line of [/before.sql/, /old.sql/, /root@10/]) assert.match(server.settings(), line);
      server.sh('rm data/shop/old.sql');
    });

    await t.test("the backup's password", () => {
      server.restore(server.dump(), 'exact');
      assert.equal(server.sh('mariadb -NB -u app -papp', 'SELECT 1'), '1');
    });

    await t.test('a seed', () => {
      server.sql("CREATE SERVER remote FOREIGN DATA WRAPPER mysql OPTIONS (HOST 'db', PASSWORD 'secret')");
      const dump = server.dump();
      server.sql('DROP SERVER remote; CREATE USER tester; GRANT SELECT ON shop.* TO tester');
      const passwords = server.ask('passwords');
      server.sql('DROP USER tester');
      server.restore(dump + passwords, 'seed');
      assert.equal(server.sql('SELECT Password FROM mysql.servers'), '');
      assert.match(server.sql('SHOW GRANTS FOR tester'), /SELECT ON `shop`/);
      assert.equal(server.ask('ownDatabase'), 'USE `shop`;\n');
      assert.ok(dump.includes('\nUSE `shop`;'));
    });

    await t.test('no event runs in a rehearsal', () => {
      server.sql('SET GLOBAL event_scheduler = ON');
      Object.assign(server.env, { SERAI_REHEARSAL: '1' });
      server.restore('');
      assert.equal(server.sql('SELECT @@event_scheduler'), 'OFF');
    });
  },
);

test(
  "with a random root password, it uses the app's account, and makes no dump that this can't restore",
  needs('/usr/sbin/mariadbd'),
  async (t) => {
    const server = await mariadb(t, 'unknown', {
      MYSQL_RANDOM_ROOT_PASSWORD: 'yes',
      MARIADB_USER: 'app',
      MYSQL_PASSWORD: 'app',
    });
    server.sql(orders);
    assert.throws(server.dump, { stderr: /only root could restore/ });
    server.sql('SET GLOBAL log_bin_trust_function_creators = 1');
    const dump = server.dump();
    server.sql('DROP DATABASE shop; CREATE DATABASE shop');
    server.restore(dump);
    assert.equal(server.sql(readOrders), '00FF0D0A\n01');
    server.sql('CREATE DATABASE hidden');
    assert.throws(server.dump, { stderr: /app can't read all databases/ });
  },
);
