// SPDX-License-Identifier: MPL-2.0
// Follows docs/tutorials/nomad-job.md on three machines, and then operates its app under steady load.

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { IngressStatus } from '@serai/api';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { curlOn, startLoad, startOn } from './stage/ingress.ts';
import { holds } from './stage/mesh.ts';
import { jobTutorial, skipWithoutTutorialMachines, TutorialMachines } from './stage/tutorial.ts';

const skip = skipUnlessNightly() || skipWithoutTutorialMachines();
const host = 'shop.example.com';
const { steps } = jobTutorial;
const updatesAt = steps.findIndex(({ section }) => section === 'Update with a canary, and roll back');
const rotatesAt = steps.findIndex(({ section }) => section === 'Rotate the password');
/** A password that needs quoting in SQL. */
const password = "it's-rotated";

test('the tutorial for a job file works as written', { skip, timeout: 1_800_000 }, async (t) => {
  const machines = await TutorialMachines.boot(t);
  await machines.withLogs(t, async () => {
    for (const step of steps.slice(0, updatesAt)) await machines.follow(step);
    await updateUnderLoad(machines);
    await rotateAndRestore(machines);
  });
  await t.test('its app is operated under load', (inner) => operateUnderLoad(inner, machines));
});

const sql = (machines: TutorialMachines, statement: string): Promise<string> =>
  machines.shell(
    `serai alloc exec -job -group=db shop psql -At -v ON_ERROR_STOP=1 <<'SQL'\n${statement}\nSQL`,
  );

/** Follows the canary update and the rollback, and checks that no request fails and the database keeps running. */
async function updateUnderLoad(machines: TutorialMachines): Promise<void> {
  const { nodes, visitor, pebble } = machines;
  for (const { name, address } of nodes) {
    const args = ['--cacert', pebble.root, '--connect-to', `::${address}:`, `https://${host}`];
    await holds(`${name} serves`, async () => assert.match(await curlOn(visitor, args), /^Release 1/));
  }
  const startedAt = (): Promise<string> => sql(machines, 'SELECT pg_postmaster_start_time()');
  const before = await startedAt();
  const results = startLoad(visitor, { host, root: pebble.root, nodes, path: '/', pauseMs: 1_400 });
  const untilRelease = (release: number): Promise<true> => {
    const count = results().length;
    return holds(`release ${release} responds`, () =>
      results().some((page, at) => at >= count && page.startsWith(`Release ${release}`)),
    );
  };
  await untilRelease(1);
  for (const step of steps.slice(updatesAt, rotatesAt)) {
    if (step.command.includes(' revert ')) await untilRelease(2);
    await machines.follow(step);
  }
  // The rollback must have ended, since it replaces instances too.
  await holds('only the promoted release runs', async () => {
    const latest = JSON.parse(await machines.shell('serai job deployments -latest -json shop'));
    return latest.Status === 'successful' && (await machines.running('web')).length === 2;
  });
  await untilRelease(1);
  await results.stop();
  const failed = results().filter((page) => !/^Release \d, visit \d+$/.test(page));
  assert.deepEqual(failed, []);
  assert.equal(await startedAt(), before, 'the database restarted');
}

/** Follows the rotation, rotates again, and checks that the site works on a backup from before both. */
async function rotateAndRestore(machines: TutorialMachines): Promise<void> {
  const untilServing = (): Promise<true> =>
    holds('the site serves', async () =>
      assert.match(await machines.shell(`curl -sS --max-time 10 https://${host}`), /^Release 1, visit \d+/),
    );
  const passwordHash = (): Promise<string> =>
    sql(machines, "SELECT rolpassword FROM pg_authid WHERE rolname = 'shop'");
  const processes = async (): Promise<string[]> => [
    await sql(machines, 'SELECT pg_postmaster_start_time()'),
    ...(await machines.running('web')).map(({ ID }) => ID).toSorted(),
  ];
  const rotating = async (rotate: () => Promise<unknown>): Promise<void> => {
    const oldHash = await passwordHash();
    const before = await processes();
    await rotate();
    await holds('the database has the new password', async () => (await passwordHash()) !== oldHash);
    await untilServing();
    assert.deepEqual(await processes(), before, 'the rotation restarted a task');
  };
  await machines.shell('serai backup run');
  await sql(machines, 'CREATE TABLE after_backup ()');
  await rotating(async () => {
    for (const step of steps.slice(rotatesAt)) assert.doesNotMatch(await machines.follow(step), /"Items"/);
  });
  await rotating(() => machines.shell(`serai var patch nomad/jobs/shop password="${password}"`));
  await machines.shell('serai volume restore -yes shop-db');
  await holds('the database has the old data', async () =>
    assert.equal((await sql(machines, "SELECT to_regclass('after_backup') IS NULL")).trim(), 't'),
  );
  await untilServing();
}

async function certificateSerial(machines: TutorialMachines): Promise<string | undefined> {
  const status: IngressStatus = JSON.parse(await machines.shell('serai ingress status -json'));
  return status.Certificates?.find(({ Name }) => Name === host)?.Serial;
}

/** Waits until all ingress nodes serve a trusted certificate other than the one with this serial number. */
async function untilRenewed(machines: TutorialMachines, before: string | undefined): Promise<void> {
  await holds('the certificate is renewed', async () => (await certificateSerial(machines)) !== before);
  const serial = new RegExp(`Serial Number:0*${await certificateSerial(machines)}`, 'i');
  for (const { address } of machines.nodes) {
    const args = ['--cacert', machines.pebble.root, '--connect-to', `::${address}:`, '-w', '%{certs}'];
    await holds('the new certificate is served', async () =>
      assert.match(await curlOn(machines.visitor, [...args, `https://${host}`]), serial),
    );
  }
}

/** Reduces the app to one instance, and checks that no request fails while it is updated and moved. */
async function operateUnderLoad(t: TestContext, machines: TutorialMachines): Promise<void> {
  const { nodes, visitor, pebble } = machines;
  const [db] = await machines.running('db');
  // A drain of the database's machine would stop the database.
  const elsewhere = `constraint {\nattribute = "\${node.unique.id}"\noperator = "!="\nvalue = "${db?.NodeID}"\n}`;
  const job = jobTutorial.file
    .replace('count = 2', elsewhere)
    .replace(/canary += 1/, '')
    // As for an app that reads its credentials only at startup.
    .replace('"noop"', '"rolling_restart"');
  writeFileSync(join(nodes[0]?.home ?? '', 'shop.nomad.hcl'), job);
  await machines.shell('serai job run shop.nomad.hcl');
  const results = startLoad(visitor, { host, root: pebble.root, nodes, path: '/', pauseMs: 300 });
  let checked = 0;
  const step = (name: string, action: () => Promise<unknown>): Promise<void> =>
    t.test(`no request fails during ${name}`, async () => {
      await action();
      const count = results().length;
      await holds('more requests finish', () => results().length >= count + 12);
      const fresh = results().slice(checked);
      checked += fresh.length;
      t.diagnostic(`${name}: ${fresh.length} requests`);
      const failed = fresh.filter((line) => !/^Release \d, visit \d+$/.test(line));
      if (failed.length === 0) return;
      for (const node of nodes)
        t.diagnostic(await machines.shell('tail -n 60 /var/lib/serai/log/serai.log', node.name));
      assert.fail(`${failed.length} requests failed: ${[...new Set(failed)].join(', ')}`);
    });
  const replacing = async (command: (nodeId: string) => string): Promise<void> => {
    await holds('one instance runs', async () => (await machines.running('web')).length === 1);
    const [old] = await machines.running('web');
    await machines.shell(command(old?.NodeID ?? ''));
    await holds('the instance is replaced', async () =>
      (await machines.running('web')).every(({ ID }) => ID !== old?.ID),
    );
  };

  await step('an update of a single instance', async () => {
    await replacing(() => 'serai job run -var release=3 shop.nomad.hcl');
    await holds('release 3 responds', () => assert.match(results().at(-1) ?? '', /^Release 3/));
  });
  await step('a drain', () =>
    replacing((id) => `serai node drain -enable -yes ${id}; serai node eligibility -enable ${id}`),
  );
  await step('a change of the database user', async () => {
    await sql(machines, `CREATE ROLE next SUPERUSER LOGIN PASSWORD $$${password}$$`);
    await replacing(() => 'serai var patch nomad/jobs/shop user=next');
    await sql(machines, 'ALTER ROLE shop NOLOGIN');
  });
  await step('a certificate renewal', async () => {
    const before = await certificateSerial(machines);
    await machines.shell(`serai ingress certificate renew ${host}`);
    await untilRenewed(machines, before);
  });
  await step("the leader's death during a certificate order", () => failOverDuringOrder(machines));
}

/** Kills the leader's agent while the CA waits for the response to a challenge. The next leader must order again. */
async function failOverDuringOrder(machines: TutorialMachines): Promise<void> {
  const { visitor } = machines;
  const reached = join(visitor.home, 'validating');
  const dns = (action: string): Promise<string> =>
    curlOn(visitor, [
      '-d',
      JSON.stringify({ host: `${host}.`, addresses: [visitor.address] }),
      `http://127.0.0.1:8055/${action}`,
    ]);
  startOn(visitor, ['socat', 'TCP-LISTEN:80,fork', `SYSTEM:touch ${reached}; sleep 60`]);
  await dns('add-a');
  const before = await certificateSerial(machines);
  const leader = /^(m\d)\S* .* true /m.exec(await machines.shell('serai server members'))?.[1];
  assert.ok(leader);
  await machines.shell(`serai ingress certificate renew -detach ${host}`);
  await holds('the CA validates', () => existsSync(reached));
  await machines.shell('kill -9 $(head -n 1 /var/lib/serai/serai.pid); sleep 3; serai up', leader);
  await dns('clear-a');
  // The backoff that was stored with the order lasts two minutes.
  await machines.shell('sleep 90');
  await untilRenewed(machines, before);
}
