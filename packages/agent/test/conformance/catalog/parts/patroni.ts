// SPDX-License-Identifier: MPL-2.0
// Patroni, which keeps PostgreSQL available, finds its leader through sessions, locks and waiting reads of the catalog.

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { chownSync, existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts, until } from '#testing';
import { catalogAgent } from '../catalog-agent.ts';
import { LeftOut, mustHave, type Part, type PartContext } from './part.ts';

const run = promisify(execFile);
const remedy = 'apt-get install patroni python3-consul postgresql';
const passwords = { postgres: 'secret-of-the-test', replicator: 'another-one' };
/** Milliseconds for a query. */
const queryMs = 30_000;

interface PatroniEnvironment {
  readonly directory: string;
  /** programs of PostgreSQL */
  readonly binaries: string;
  /** PostgreSQL refuses to run as root */
  readonly uid: number;
  readonly gid: number;
  /** of the catalog, `host:port` */
  readonly catalog: string;
  /** ended with the test */
  readonly running: Database[];
}

interface Member {
  readonly name: string;
  readonly role: string;
  readonly state: string;
}

class Database {
  readonly name: string;
  readonly #place: PatroniEnvironment;
  readonly #port: number;
  readonly #rest: string;
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;

  private constructor(name: string, place: PatroniEnvironment, [port = 0, rest = 0]: readonly number[]) {
    this.name = name;
    this.#place = place;
    this.#port = port;
    this.#rest = `127.0.0.1:${rest}`;
    const { directory, uid, gid } = place;
    const file = join(directory, `${name}.yml`);
    writeFileSync(file, JSON.stringify(this.#config(), null, 2), { mode: 0o600 });
    chownSync(file, uid, gid);
    // All that it starts ends with the first process of its namespace, which ends with this one. That is a shell: whoever becomes
    // another user is not told any more that its parent has ended.
    const apart = ['--pid', '--fork', '--kill-child=KILL', '--mount-proc', 'sh', '-c', '"$@"; exit $?', 'sh'];
    const user = ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'];
    const args = ['--pdeathsig', 'KILL', 'unshare', ...apart, ...user, 'patroni', file];
    this.#process = spawn('setpriv', args, {
      cwd: directory,
      env: { PATH: process.env['PATH'], HOME: directory, LC_ALL: 'C.UTF-8' },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process.stderr?.on('data', (chunk: Buffer) => {
      this.log = (this.log + chunk.toString()).slice(-4_000);
    });
    this.#ended = new Promise((resolve) => this.#process.once('close', resolve));
  }

  /** the end of what it said */
  log = '';

  static async start(name: string, place: PatroniEnvironment): Promise<Database> {
    const database = new Database(name, place, await freePorts(2));
    place.running.push(database);
    return database;
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#ended;
  }

  /** As it sees them; none while it does not answer. */
  async members(): Promise<readonly Member[]> {
    try {
      const answer = await fetch(`http://${this.#rest}/cluster`);
      return ((await answer.json()) as { readonly members?: readonly Member[] }).members ?? [];
    } catch {
      return [];
    }
  }

  async query(sql: string): Promise<string> {
    const to = ['-h', '127.0.0.1', '-p', String(this.#port), '-U', 'postgres', '-d', 'postgres'];
    const { stdout } = await run(join(this.#place.binaries, 'psql'), [...to, '-Atqc', sql], {
      env: { PGPASSWORD: passwords.postgres },
      timeout: queryMs,
    });
    return stdout.trim();
  }

  #config(): object {
    const { directory, binaries, catalog } = this.#place;
    const { name } = this;
    const listen = `127.0.0.1:${this.#port}`;
    return {
      ...{ scope: 'shop', name },
      restapi: { listen: this.#rest, connect_address: this.#rest },
      consul: { host: catalog, register_service: true },
      bootstrap: {
        dcs: { ttl: 20, loop_wait: 2, retry_timeout: 5, maximum_lag_on_failover: 1_048_576 },
        initdb: [{ encoding: 'UTF8' }],
      },
      postgresql: {
        ...{ listen, connect_address: listen, bin_dir: binaries },
        data_dir: join(directory, name),
        pgpass: join(directory, `${name}.pgpass`),
        parameters: { unix_socket_directories: directory },
        pg_hba: ['host replication replicator 127.0.0.1/32 md5', 'host all all 127.0.0.1/32 md5'],
        authentication: {
          superuser: { username: 'postgres', password: passwords.postgres },
          replication: { username: 'replicator', password: passwords.replicator },
        },
      },
    };
  }
}

async function prepare({ t }: PartContext): Promise<PatroniEnvironment & { readonly url: string }> {
  await mustHave('patroni', '--version', remedy);
  if (process.getuid?.() !== 0) throw new LeftOut('it needs root, to run PostgreSQL as another user');
  const binaries = globSync('/usr/lib/postgresql/*/bin').sort().at(-1) ?? '';
  if (!existsSync(join(binaries, 'initdb'))) throw new LeftOut(`PostgreSQL is not installed: ${remedy}`);
  const id = async (flag: string): Promise<number> => Number((await run('id', [flag, 'postgres'])).stdout);
  const [uid, gid] = [await id('-u'), await id('-g')];
  const directory = mkdtempSync(join(tmpdir(), 'patroni-'));
  chownSync(directory, uid, gid);
  const running: Database[] = [];
  t.after(async () => {
    for (const database of running) await database.kill();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  const { url } = await catalogAgent(t);
  return { directory, binaries, uid, gid, url, running, catalog: new URL(url).host };
}

export const patroni: Part = {
  name: 'Patroni elects a leader, and another one when that is killed',
  id: 'patroni',
  limitMs: 10 * 60_000,
  run: async (context) => {
    const place = await prepare(context);
    const leader = async (): Promise<string> => {
      const answer = await fetch(`${place.url}/v1/kv/service/shop/leader?raw`);
      return answer.ok ? await answer.text() : '';
    };
    const one = await Database.start('one', place);
    const has = (of: Database, name: string, role: RegExp) => async (): Promise<boolean> =>
      (await of.members()).some(
        (each) => each.name === name && role.test(each.role) && /^(running|streaming)$/.test(each.state),
      );
    const becomes = async (condition: () => Promise<boolean>, what: string, of: Database): Promise<void> => {
      await until(condition, what).catch((error: Error) => {
        throw new Error(`${error.message}\n${of.log}`);
      });
    };
    await becomes(has(one, 'one', /^leader$/), 'the first one leads', one);
    assert.equal(await leader(), 'one');
    const two = await Database.start('two', place);
    await becomes(has(two, 'two', /replica|standby/), 'the second one follows', two);
    // Who leads takes writes a moment after Patroni says so.
    const write = async (to: Database, sql: string): Promise<void> =>
      await becomes(
        async () => (await to.query(sql).catch(() => undefined)) !== undefined,
        `takes: ${sql}`,
        to,
      );
    await write(one, 'create table orders as select 7 as id');
    const copied = async (): Promise<boolean> =>
      (await two.query('select id from orders').catch(() => '')) === '7';
    await becomes(copied, 'the second one has what the first one wrote', two);
    const registered = await fetch(`${place.url}/v1/catalog/service/shop`);
    assert.equal(((await registered.json()) as readonly unknown[]).length, 2);

    await one.kill();
    await becomes(has(two, 'two', /^leader$/), 'the second one leads', two);
    assert.equal(await leader(), 'two');
    await write(two, 'insert into orders values (8)');
    assert.equal(await two.query('select sum(id) from orders'), '15');
  },
};
