// SPDX-License-Identifier: MPL-2.0
// A real PostgreSQL with the `backup` block of the guide, as it is written there. Runs only inside the Docker sandbox.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writePostgresRoot } from '../machines/stage/tutorial-docker.ts';
import type { ComposeMachine } from './compose-machine.ts';
import { eventually, root, waitTimeoutMs } from './program.ts';

/** The Docker volume of the server. */
export const postgresVolume = 'pgdata';

function job(): string {
  const guide = readFileSync(join(root, 'docs/guides/backups.md'), 'utf8');
  const block = /^ {6}backup \{$.+?^ {6}\}$/ms.exec(guide)?.[0] ?? assert.fail('the guide has no block');
  return `job "pg" {
  group "pg" {
    update { min_healthy_time = "0s" }
    service {
      name     = "pg"
      provider = "nomad"
    }
    task "postgres" {
      driver      = "docker"
      user        = "postgres"
      kill_signal = "SIGINT"
      config {
        image        = "postgres:test"
        network_mode = "none"
        command      = "start-postgres"
        mount {
          type   = "volume"
          source = "${postgresVolume}"
          target = "/var/lib/postgresql/data"
        }
      }
      env {
        POSTGRES_PASSWORD = "password"
      }
${block}
      resources {
        cpu    = 100
        memory = 300
      }
    }
  }
}
`;
}

/** Runs statements in a database, and returns what they print. */
function sql({ daemon }: ComposeMachine, database: string, ...statements: readonly string[]): string {
  const container = daemon.docker('ps', '-q', '--filter', `volume=${postgresVolume}`);
  const commands = statements.flatMap((each) => ['-c', each]);
  return daemon.docker(
    'exec',
    container,
    'psql',
    '-qAt',
    '-v',
    'ON_ERROR_STOP=1',
    '-d',
    database,
    ...commands,
  );
}

/** Checks that the second database has its row, and that the role may read it. */
export function assertPostgresRestored(machine: ComposeMachine): void {
  assert.equal(sql(machine, 'shop', 'SET ROLE app', 'SELECT item FROM orders'), 'DROP ROLE app;');
}

/** Restores a dump that PostgreSQL rejects, and then one with a second database and a role. */
export async function dumpAndRestorePostgres(machine: ComposeMachine): Promise<void> {
  const image = machine.daemon.directory('postgres');
  writePostgresRoot(image);
  machine.daemon.import(image, 'postgres:test');
  await machine.ok(`job run ${machine.file('pg.nomad.hcl', job())}`);
  await eventually('PostgreSQL is up', waitTimeoutMs, () => sql(machine, 'postgres', 'SELECT 1'));
  sql(machine, 'postgres', 'CREATE ROLE app', 'CREATE DATABASE shop', 'GRANT CREATE ON SCHEMA public TO app');
  // The row looks like a line that the restore_command removes.
  const orders = "CREATE TABLE orders AS SELECT text 'DROP ROLE app;' AS item";
  sql(machine, 'shop', orders, 'GRANT SELECT ON orders TO app');
  await machine.ok(`backup run ${postgresVolume}`);
  const listed = await machine.ok(`backup list ${postgresVolume}`);
  const good = /^[0-9a-f]{8}(?= .*dump)/m.exec(listed)?.[0] ?? assert.fail(listed);

  // The function no longer accepts the row that is in the table, so the dump can't be loaded.
  const allows = (answer: boolean): string =>
    `CREATE OR REPLACE FUNCTION allows(int) RETURNS bool LANGUAGE sql AS 'SELECT ${answer}'`;
  const table = 'CREATE TABLE broken (n int CHECK (allows(n)))';
  sql(machine, 'shop', allows(true), table, 'INSERT INTO broken VALUES (1)', allows(false));
  await machine.ok(`backup run ${postgresVolume}`);
  const { code, stderr } = await machine.serai(`volume restore -yes ${postgresVolume}`);
  const show = /exited with code 3: "serai (.*?)"/.exec(stderr)?.[1] ?? assert.fail(stderr);
  assert.match(await machine.ok(show), /violates check constraint/);
  assert.equal(code, 1);
  await eventually(
    'the data from before is back',
    waitTimeoutMs,
    () => sql(machine, 'shop', 'TABLE broken') === '1' || undefined,
  );

  await machine.ok(`volume restore -yes -backup=${good} ${postgresVolume}`);
  assertPostgresRestored(machine);
  await machine.until('service list', /^pg\b/m);
}
