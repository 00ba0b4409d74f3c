// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { chooseEtcd, installedEtcds } from './etcd-programs.ts';
import { prepareEtcd } from './etcd-trial.ts';
import { etcdForNewCluster, isNextVersion, planEtcdUpgrade } from './etcd-version.ts';

const bundled = ['3.5.37', '3.6.18'];

/** A machine whose etcd binaries only print their version, and otherwise fail as etcd 3.3 does. */
function machine(t: TestContext, host: string | undefined, inPackage: readonly string[] = bundled) {
  const root = mkdtempSync(join(tmpdir(), 'serai-etcd-versions-'));
  const program = (directory: string, version: string): void => {
    mkdirSync(directory, { recursive: true });
    const script = `[ "$1" = --version ] && echo "etcd Version: ${version}" && exit\necho "flag provided but not defined: -pre-vote" >&2; exit 2`;
    writeFileSync(join(directory, 'etcd'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  };
  if (host !== undefined) program(join(root, 'bin'), host);
  for (const version of inPackage) program(join(root, 'etcd', version.slice(0, 3)), version);
  const path = process.env['PATH'];
  process.env['PATH'] = join(root, 'bin');
  t.after(() => {
    process.env['PATH'] = path;
    rmSync(root, { recursive: true });
  });
  const places = { binary: 'etcd', directory: join(root, 'member'), bundleDirectory: join(root, 'etcd') };
  return { root, places, writeData: () => mkdirSync(join(places.directory, 'data'), { recursive: true }) };
}

test('a new cluster uses the newest bundled etcd, and keeps it', async (t) => {
  const { places, writeData, root } = machine(t, '3.4.23');
  assert.equal((await chooseEtcd(places)).version, '3.6.18');
  writeData();
  assert.equal((await chooseEtcd(places)).version, '3.6.18');
  rmSync(join(root, 'etcd'), { recursive: true });
  await assert.rejects(chooseEtcd(places), /uses etcd 3\.6, which this installation does not have/);
});

test("the data of an earlier release keeps the host's etcd", async (t) => {
  const { places, writeData } = machine(t, '3.4.23');
  writeData();
  assert.equal((await chooseEtcd(places)).version, '3.4.23');
});

test('a configured binary wins over the bundled ones', async (t) => {
  const { places, root } = machine(t, '3.4.23');
  assert.equal((await chooseEtcd({ ...places, binary: join(root, 'bin/etcd') })).version, '3.4.23');
});

test("a joining server takes the version that is closest to its cluster's", async (t) => {
  const { places } = machine(t, '3.4.23');
  for (const [cluster, own] of [
    ['3.4.30', '3.4.23'],
    ['3.5.16', '3.5.37'],
    ['3.6.1', '3.6.18'],
  ])
    assert.equal((await chooseEtcd(places, cluster)).version, own);
  await assert.rejects(chooseEtcd(places, '3.7.0'), /run etcd 3\.7\.0, .* only 3\.7 or 3\.8 can join/);
});

// A member with etcd 3.6.18 writes a log entry at which every member with 3.4.23 panics, also after a restart.
test('a server whose etcd is two minor versions ahead can neither join nor cause a migration', async (t) => {
  const { places } = machine(t, '3.6.18', []);
  await assert.rejects(chooseEtcd(places, '3.4.23'), /has 3\.6\.18, but only 3\.4 or 3\.5 can join/);
  assert.equal((await chooseEtcd(places, '3.5.16')).version, '3.6.18');

  const debian = { path: 'etcd', version: '3.4.23', isBundled: false };
  assert.equal(etcdForNewCluster([debian], ['3.6.18']), undefined);
});

test('etcd 3.3 is ignored beside a bundled version, and otherwise named as the problem', (t) => {
  const { places } = machine(t, '3.3.25');
  assert.deepEqual(
    installedEtcds(places).map(({ version }) => version),
    bundled,
  );
  assert.throws(
    () => installedEtcds({ ...places, bundleDirectory: '/nonexistent' }),
    /it is version 3\.3\.25, and Serai needs 3\.4 or later/,
  );
});

test('a first server chooses a version that the second one can join', (t) => {
  const programs = installedEtcds(machine(t, '3.4.23').places);
  assert.equal(etcdForNewCluster(programs, bundled)?.version, '3.6.18');
  assert.equal(etcdForNewCluster(programs, ['3.5.16'])?.version, '3.5.37');
  assert.equal(etcdForNewCluster(programs, ['3.4.30'])?.version, '3.4.23');
});

test('a migration is refused if the second server could not join, or if etcd does not start', async (t) => {
  const { places } = machine(t, undefined);
  await assert.rejects(
    prepareEtcd(places, ['3.4.30'], systemClock),
    /the joining server needs the same minor/,
  );
  await assert.rejects(prepareEtcd(places, bundled, systemClock), /etcd 3\.6\.18 .* does not start/);
});

const plan = (...servers: readonly (readonly [string, string, boolean?])[]): string[] =>
  planEtcdUpgrade(
    servers.map(([name, version, isBundled = false]) => ({ name, version, isBundled, bundled })),
  ).map(({ name, to }) => `${name} ${to}`);

test('an upgrade takes every member to the bundled 3.5 before any runs 3.6', () => {
  assert.deepEqual(plan(['a', '3.4.23'], ['b', '3.5.16']), ['a 3.5.37', 'b 3.5.37', 'a 3.6.18', 'b 3.6.18']);
  assert.equal(isNextVersion('3.4.0', '3.6.18'), false);
  assert.equal(isNextVersion('3.6.0', '3.5.37'), false);
  assert.equal(isNextVersion('3.5.0', '3.6.18'), true);
});

test('an interrupted upgrade continues where it stopped', () => {
  assert.deepEqual(plan(['a', '3.6.18', true], ['b', '3.5.37', true]), ['b 3.6.18']);
  assert.deepEqual(plan(['a', '3.6.18', true], ['b', '3.6.18', true]), []);
});

test('nothing is upgraded while a server has no bundled etcd', () => {
  const server = { name: 'a', version: '3.4.23', isBundled: false, bundled };
  assert.deepEqual(planEtcdUpgrade([server, { ...server, name: 'b', bundled: [] }]), []);
});
