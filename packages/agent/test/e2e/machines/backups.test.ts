// SPDX-License-Identifier: MPL-2.0
// A volume moves between machines, then all machines are destroyed, and one command restores the cluster on a new one:
// briefly on two machines, and with SERAI_TEST_FULL=1 on the job tutorial's cluster under write load.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { BackupOverview, BackupSource } from '@serai/api';
import { restic, s3Credentials } from '../stage/backup-targets.ts';
import { curlOn, startLoad } from './stage/ingress.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { holds, meshNetwork, shellTask, taskLines } from './stage/mesh.ts';
import type { Newcomer } from './stage/newcomer.ts';
import { jobTutorial, skipWithoutTutorial, TutorialMachines } from './stage/tutorial.ts';

const inTask = `
  kill_timeout = "100ms"
  volume_mount {
    volume      = "data"
    destination = "/data"
  }
  artifact {
    source      = "serai.invalid/site"
    destination = "local/site"
  }
  template {
    destination = "secrets/password"
    data        = "{{ with nomadVar \\"nomad/jobs/app\\" }}{{ .password }}{{ end }}"
  }`;

/** At each start, the task adds its node, a pushed file and a variable to the volume, and prints all that is there. */
const script =
  'echo ${node.unique.name} $(cat /local/site/page /secrets/password) >>/data/starts; cat /data/starts; exec sleep 600';

const smallJob = `job "app" {
  group "app" {
    volume "data" {
      type   = "host"
      source = "data"
    }
    ${shellTask('app', script, inTask)}
  }
}`;

async function moveAndRestore([server, client, fresh]: readonly [
  Newcomer,
  Newcomer,
  Newcomer,
]): Promise<void> {
  const env = { PATH: `${dirname(restic)}:${process.env['PATH']}` };
  const ok = async (on: Newcomer, line: string, more = {}): Promise<string> => {
    const { code, stdout, stderr } = await on.serai(line.split(' '), { ...env, ...more });
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout;
  };
  const hasStarted = (on: Newcomer, nodes: readonly Newcomer[]) =>
    holds(`the task starts on ${on.name}`, () =>
      assert.deepEqual(
        taskLines(on, 'app'),
        nodes.map(({ name }) => `${name} pushed hunter2`),
      ),
    );
  const target = join(server.home, 'target');
  for (const directory of [target, join(server.home, 'site')]) mkdirSync(directory);
  const volume = 'type = "host"\nname = "data"\nplugin_id = "mkdir"\nparameters = { mode = "0777" }\n';
  for (const [name, text] of Object.entries({
    'site/page': 'pushed\n',
    'data.hcl': volume,
    'app.hcl': smallJob,
  }))
    writeFileSync(join(server.home, name), text);
  await ok(server, `up ${server.place().join(' ')}`);
  const [invitation] = await Promise.all([
    ok(server, 'join-token create -role=client'),
    ok(server, `volume create ${server.home}/data.hcl`),
    ok(server, `image push -files=${server.home}/site site`),
    ok(server, 'var put nomad/jobs/app password=hunter2'),
  ]);
  const joinToken = /serai-1-client-\S+/.exec(invitation)?.[0];
  await Promise.all([
    ok(client, `join ${client.place().join(' ')} ${joinToken}@${server.address}`),
    ok(server, `job run -detach ${server.home}/app.hcl`),
  ]);
  await hasStarted(server, [server]);
  await ok(server, 'volume move -node=client data');
  await hasStarted(client, [server, client]);

  const SERAI_RECOVERY_KEY = /serai-recovery-\w+/.exec(await ok(server, `backup setup ${target}`))?.[0];
  await Promise.all([server, client].map(({ machine }) => machine.off()));
  await ok(fresh, `restore ${fresh.place().join(' ')} ${target}`, { SERAI_RECOVERY_KEY });
  await hasStarted(fresh, [server, client, fresh]);
}

test('a volume moves to another machine, and a new one restores it with the variables and pushed files', {
  skip: skipWithoutMachines() || (restic === '' && 'needs restic'),
}, async (t) => {
  const boot = await meshNetwork(t);
  const nodes = [
    await boot('server', '10.77.0.1'),
    await boot('client', '10.77.0.2'),
    await boot('fresh', '10.77.0.3'),
  ] as const;
  await moveAndRestore(nodes).catch((error: unknown) => {
    for (const log of nodes.map(({ data }) => join(data, 'log/serai.log')).filter(existsSync))
      t.diagnostic(readFileSync(log, 'utf8').slice(-8_000));
    throw error;
  });
});

const host = 'shop.example.com';

/** The tutorial's job, changed so that each visit commits a row. */
const job = jobTutorial.file
  .replace('CREATE SEQUENCE visits', 'CREATE SEQUENCE visits; CREATE TABLE hits (n int)')
  .replace(
    "SELECT nextval('visits')",
    "WITH hit AS (INSERT INTO hits VALUES (nextval('visits')) RETURNING n) SELECT n FROM hit",
  );

/** Returns the page that a machine serves, and the serial number of its certificate. */
async function visit({ visitor, pebble }: TutorialMachines, { address }: Newcomer): Promise<string> {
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
    `${secrets.map((pair) => pair.join('=')).join(' ')} serai restore ${machines.target}`,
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
  skip: skipWithoutTutorial(),
  timeout: 1_200_000,
}, async (t) => {
  const machines = await TutorialMachines.boot(t);
  await machines.withLogs(t, () => scenario(t, machines));
});
