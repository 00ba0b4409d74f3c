// SPDX-License-Identifier: MPL-2.0
// A cluster from `serai up` with a real Vault and a real PostgreSQL, all on loopback, for the life cycle scenarios.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePorts } from '#testing';
import { unmountBelow } from '../../e2e/stage/mounts.ts';
import { endProcessesOf } from '../../e2e/stage/processes.ts';
import { eventually, type RunOptions, runProgram, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { VaultProgram } from '../../e2e/stage/vault-program.ts';

const nobody = 65_534;

/** Returns the directory of PostgreSQL's binaries: `POSTGRES_BIN`, or the newest of Debian's. */
export function postgresDirectory(): string | undefined {
  const debian = '/usr/lib/postgresql';
  const version = existsSync(debian) ? readdirSync(debian).sort().at(-1) : undefined;
  return process.env['POSTGRES_BIN'] ?? (version && join(debian, version, 'bin'));
}

/** A submitted job with one task, as the task and its owner see it. */
export interface RunningJob {
  /** Returns a file below the task's directory, or '' if there is none. */
  read(path: string): string;
  /** Returns the lines that the task wrote each time it started. */
  starts(): readonly string[];
  /** Waits for a task event. */
  event(pattern: RegExp): Promise<void>;
}

/** One agent, Vault and PostgreSQL, which are stopped when the test ends. */
export class LifeCycleStage {
  readonly #directory = mkdtempSync(join(tmpdir(), 'serai-vault-'));
  readonly #data = join(this.#directory, 'data');
  readonly #address = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.${randomInt(1, 255)}`;
  /** The token of each namespace's tenant. */
  readonly #tenants = new Map<string, string>();
  readonly vault: VaultProgram;
  /** The command that logs in to the database as `PGUSER`. */
  psql = '';

  private constructor(vault: VaultProgram) {
    this.vault = vault;
  }

  static async start(t: TestContext, program: string, postgres: string): Promise<LifeCycleStage> {
    const stage = new LifeCycleStage(await VaultProgram.start(t, program));
    chmodSync(stage.#directory, 0o755);
    await Promise.all([stage.#startPostgres(t, postgres), stage.#startCluster()]).finally(() =>
      t.after(() => stage.#close()),
    );
    return stage;
  }

  /** Runs a command as the operator, and returns its output. */
  async serai(line: string, options: Partial<RunOptions> = {}): Promise<string> {
    const env = { HOME: this.#directory, ...options.env };
    const { code, stdout, stderr } = await runProgram(line.split(' '), {
      ...options,
      env,
      cwd: this.#directory,
    });
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  setup(flags = ''): Promise<string> {
    const env = { VAULT_ADDR: this.vault.address, VAULT_TOKEN: this.vault.root.reveal() };
    return this.serai(`vault setup ${flags}`.trim(), { env });
  }

  async up(): Promise<void> {
    await this.serai(`up -data-dir=${this.#data} -bind=${this.#address}`);
  }

  /** Stops the agent. Its tasks keep running. */
  async down(): Promise<void> {
    await this.serai(`down -data-dir=${this.#data}`);
  }

  /** Submits a job with a tenant's token. `group` is the body of its only group, and `task` the task to observe. */
  async run(name: string, group: string, { namespace = 'prod', task = 't' } = {}): Promise<RunningJob> {
    const env = { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: this.#tenants.get(namespace) ?? '' };
    const input = `job "${name}" {\n group "g" {\n ephemeral_disk { size = 10 }\n${group}\n }\n}\n`;
    await this.serai('job run -detach -', { env, input });
    const id = await eventually(
      `an allocation of ${name}`,
      waitTimeoutMs,
      async () => /"ID": "([^"]+)"/.exec(await this.serai(`job allocs -json ${name}`, { env }))?.[1],
    );
    const read = (path: string): string => {
      const file = join(this.#data, 'alloc', id, task, path);
      return existsSync(file) ? readFileSync(file, 'utf8') : '';
    };
    return {
      read,
      starts: () => read('local/starts').split('\n').filter(Boolean),
      event: async (pattern) => {
        await eventually(`${pattern} in the events of ${name}`, waitTimeoutMs, async () => {
          assert.match(await this.serai(`alloc status ${id}`, { env }), pattern);
          return true;
        });
      },
    };
  }

  async #startCluster(): Promise<void> {
    await this.up();
    await this.down();
    const vault = `vault {\n enabled = true\n address = "${this.vault.address}"\n}`;
    const client =
      'client {\n cpu_total_compute = 10000\n template { vault_default_lease_duration = "4s" }\n}';
    appendFileSync(join(this.#data, 'serai.hcl'), `\n${vault}\n${client}\n`);
    await this.up();
    await Promise.all(
      ['prod', 'dev'].map(async (namespace) => {
        await this.serai(`namespace apply -enabled-task-drivers=*,raw_exec ${namespace}`);
        const input = `namespace "${namespace}" { capabilities = ["submit-job", "read-job", "list-jobs"] }`;
        await this.serai(`acl policy apply ${namespace} -`, { input });
        const created = await this.serai(`acl token create -policy=${namespace}`);
        this.#tenants.set(namespace, /Secret ID\s+= (\S+)/.exec(created)?.[1] ?? '');
      }),
    );
  }

  async #startPostgres(t: TestContext, bin: string): Promise<void> {
    const [port = 0] = await freePorts(1);
    const data = join(this.#directory, 'postgres');
    mkdirSync(data, { mode: 0o700 });
    // PostgreSQL refuses to run as root.
    const user = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : undefined;
    if (user) chownSync(data, nobody, nobody);
    const options = { ...user, cwd: data, stdio: 'ignore' } as const;
    const flags = ['-D', data, '-U', 'admin', '--no-sync', '--auth-local=trust', '--auth-host=md5'];
    await once(spawn(join(bin, 'initdb'), flags, options), 'exit');
    const server = spawn(
      join(bin, 'postgres'),
      ['-D', data, '-F', '-k', data, '-h', '127.0.0.1', '-p', `${port}`],
      options,
    );
    t.after(() => void server.kill('SIGQUIT'));
    const sql =
      "ALTER ROLE admin PASSWORD 'admin'; CREATE ROLE periodic LOGIN; CREATE ROLE scheduled LOGIN; CREATE ROLE manual LOGIN";
    await eventually('PostgreSQL', waitTimeoutMs, () =>
      execFileSync(join(bin, 'psql'), ['-h', data, '-p', `${port}`, '-U', 'admin', '-c', sql, 'postgres'], {
        stdio: 'pipe',
      }),
    );
    this.psql = `${join(bin, 'psql')} -w -h 127.0.0.1 -p ${port} -c '' postgres`;
    await this.vault.call('sys/mounts/database', { type: 'database' });
    await this.vault.call('database/config/postgres', {
      plugin_name: 'postgresql-database-plugin',
      connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres?sslmode=disable`,
      username: 'admin',
      password: 'admin',
      allowed_roles: ['*'],
    });
  }

  async #close(): Promise<void> {
    await this.serai(`down -data-dir=${this.#data} -stop-tasks`).catch(() => {});
    await endProcessesOf(this.#directory);
    unmountBelow(this.#directory);
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
