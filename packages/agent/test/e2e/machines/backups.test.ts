// SPDX-License-Identifier: MPL-2.0
// The job tutorial's cluster is drained and then destroyed under write load, and one command restores it on a new machine.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { BackupOverview, BackupSource } from '@serai/api';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { s3Credentials } from '../stage/backup-targets.ts';
import { curlOn, startLoad } from './stage/ingress.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds } from './stage/mesh.ts';
import { jobTutorial, skipWithoutTutorialMachines, TutorialMachines } from './stage/tutorial.ts';

const host = 'shop.example.com';

/** The tutorial's job, changed so that each visit commits a row. */
const job = jobTutorial.file
  .replace('CREATE SEQUENCE visits', 'CREATE SEQUENCE visits; CREATE TABLE hits (n int)')
  .replace(
    "SELECT nextval('visits')",
    "WITH hit AS (INSERT INTO hits VALUES (nextval('visits')) RETURNING n) SELECT n FROM hit",
  );

/** Returns the page that a machine serves, and the serial number of its certificate. */
async function visit({ visitor, pebble }: TutorialMachines, { address }: MachineUser): Promise<string> {
  const args = [
    '--cacert',
    pebble.root,
    '--connect-to',
    `::${address}:`,
    '-w',
    '%{certs}',
    `https://${host}`,
  ];
  const text = await curlOn(visitor, args);
  assert.match(text, /^Release 1, visit \d+/);
  return /Serial Number:(\S+)/.exec(text)?.[1] ?? assert.fail(text);
}

async function assertRows(
  machines: TutorialMachines,
  name: string,
  visits: readonly string[],
): Promise<void> {
  const query = "serai alloc exec -i=false -t=false -job -group web shop psql -Atc 'SELECT n FROM hits'";
  const rows = new Set((await machines.shell(query, name)).split('\n'));
  assert.ok(visits.length > 0);
  assert.deepEqual(
    visits.filter((number) => !rows.has(number)),
    [],
    'rows were lost',
  );
}

async function volumeOf(machines: TutorialMachines): Promise<BackupSource> {
  const { Sources } = JSON.parse(await machines.shell('serai backup list -json')) as BackupOverview;
  return Sources?.find(({ Name }) => Name.endsWith('shop-db')) ?? assert.fail('the volume is not listed');
}

async function scenario(t: TestContext, machines: TutorialMachines): Promise<void> {
  const [first = assert.fail()] = machines.nodes;
  writeFileSync(join(first.home, 'shop.nomad.hcl'), job);
  for (const step of jobTutorial.steps)
    if (!/release=2|job (promote|revert)|var patch/.test(step.command)) await machines.follow(step);
  const serial = await visit(machines, first);
  const results = startLoad(machines.visitor, {
    host,
    root: machines.pebble.root,
    nodes: [first],
    path: '/',
    pauseMs: 200,
  });
  const visits = (): string[] =>
    results().flatMap((line) => /^Release 1, visit (\d+)$/.exec(line)?.[1] ?? []);
  const untilWritten = (count = visits().length) =>
    holds('more rows are written', () => visits().length > count + 5);
  await untilWritten();

  const { NodeID } = await volumeOf(machines);
  t.diagnostic(await machines.shell(`serai node drain -enable -yes -move-volumes ${NodeID}`));
  assert.notEqual((await volumeOf(machines)).NodeID, NodeID);
  await machines.shell(`serai node eligibility -enable ${NodeID}`);
  await untilWritten();
  await assertRows(machines, first.name, visits());

  // The recovery key must outlive a rotation of the keys that encrypt the secret.
  await machines.shell('serai operator root keyring rotate -now -full');
  const backedUp = visits();
  t.diagnostic(await machines.shell('serai backup run'));
  await untilWritten();
  await Promise.all(machines.nodes.map(({ machine }) => machine.off()));

  const fresh = await machines.add();
  const secrets = Object.entries({ ...s3Credentials, SERAI_RECOVERY_KEY: machines.recoveryKey });
  const startMs = performance.now();
  await machines.shell(
    `${secrets.map((pair) => pair.join('=')).join(' ')} serai restore -yes ${machines.target}`,
    fresh.name,
  );
  // The app reaches its database only with the password from the restored variable.
  await holds('the site serves with its old certificate', async () =>
    assert.equal(await visit(machines, fresh), serial),
  );
  t.diagnostic(`the site served again after ${Math.round((performance.now() - startMs) / 1000)} s`);
  await assertRows(machines, fresh.name, backedUp);
  await machines.shell(
    `serai backup run; SERAI_RECOVERY_KEY=${machines.recoveryKey} serai backup verify`,
    fresh.name,
  );
}

test('a drain and the loss of all machines lose no row that was backed up', {
  skip: skipUnlessNightly() || skipWithoutTutorialMachines(),
  timeout: 1_200_000,
}, async (t) => {
  const machines = await TutorialMachines.boot(t);
  await machines.withLogs(t, () => scenario(t, machines));
});
