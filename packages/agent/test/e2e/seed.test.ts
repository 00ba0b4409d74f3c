// SPDX-License-Identifier: MPL-2.0
// A database gets its recipe without a setting, and its backup seeds another project, which keeps its passwords.

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { restic } from './stage/backup-targets.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { importOfficialImage } from './stage/official-databases.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const composeFile = `services:
  db:
    image: official/postgres
    stop_signal: SIGINT
    labels: { of: "\${COMPOSE_PROJECT_NAME}" }
    environment: { POSTGRES_PASSWORD: "\${PASSWORD}" }
    volumes: [data:/var/lib/postgresql/data]
volumes: { data: }
`;

if (isInDockerBox(import.meta.filename, ['dockerd', 'pg_ctlcluster']))
  test("staging serves production's rows after one command", {
    skip: restic === '' && 'needs restic',
  }, async (t) => {
    process.env['PATH'] = `${dirname(restic)}:${process.env['PATH']}`;
    const machine = await ComposeMachine.start({ isDefault: true });
    t.after(() => machine.stop());
    const { daemon, directory } = machine;
    importOfficialImage(daemon, 'postgres');
    machine.file('compose.yaml', composeFile);

    const sql = (project: string, login: string, text: string): string => {
      const container = daemon.docker('ps', '-q', '--filter', `label=of=${project}`);
      return daemon.docker(
        'exec',
        container,
        'psql',
        '-qAt',
        `postgres://${login}@127.0.0.1/postgres`,
        '-c',
        text,
      );
    };
    const start = async (project: string): Promise<void> => {
      await machine.ok(`compose -p ${project} up -wait=false`, { env: { PASSWORD: `of-${project}` } });
      const rows = `CREATE ROLE app LOGIN PASSWORD 'app-${project}'; CREATE TABLE orders AS SELECT text '${project}';
        GRANT SELECT ON orders TO app; CREATE ROLE only_${project} LOGIN PASSWORD 'word'`;
      await eventually('PostgreSQL is up', waitTimeoutMs, () => sql(project, `postgres:of-${project}`, rows));
    };
    await Promise.all(['shop', 'staging'].map(start));
    mkdirSync(join(directory, 'target'));
    await machine.ok(`backup setup ${directory}/target`);

    const seed = 'backup seed -from=shop staging';
    assert.match(
      (await machine.serai(seed)).stderr,
      /has the files of a database, and with them its passwords/,
    );
    assert.match(
      await machine.ok('backup verify -rehearse shop--data'),
      /with the recipe postgres.*matches \d+ facts/,
    );
    await machine.ok('backup run shop--data');
    const undo =
      /To undo it: serai (.*)/.exec(await machine.ok(seed))?.[1] ?? assert.fail('no way to undo it');

    for (const login of ['postgres:of-staging', 'app:app-staging'])
      assert.equal(sql('staging', login, 'TABLE orders'), 'shop');
    for (const login of ['postgres:of-shop', 'app:app-shop', 'only_shop:word'])
      assert.throws(() => sql('staging', login, 'SELECT 1'), /password authentication failed/);

    if (skipUnlessNightly()) return;
    await machine.ok(undo);
    assert.equal(sql('staging', 'app:app-staging', 'TABLE orders'), 'staging');
  });
