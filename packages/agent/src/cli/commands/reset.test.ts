// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { DirectoryLock, nodeDisk } from '#engine';
import { FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';

/** The data directory of a stopped agent that "serai up" has configured. */
async function machine(t: TestContext, ask?: () => Promise<string>) {
  const dataDir = await mkdtemp(join(tmpdir(), 'serai-reset-'));
  t.after(() => rm(dataDir, { recursive: true, force: true, maxRetries: 10 }));
  const serai = async (...argv: readonly string[]) => {
    const ui = new FakeTerminal();
    const code = await dispatch([...argv, `-data-dir=${dataDir}`], {
      ui,
      env: { HOME: dataDir },
      cwd: dataDir,
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: async () => '',
      readBytes: async () => new Uint8Array(0),
      stdinIsPiped: false,
      ...(ask && argv[0] !== 'up' ? { ask } : {}),
    });
    return { code, out: ui.out, err: ui.err };
  };
  const up = () => serai('up', '-systemd', '-bind=127.0.0.1', '-http-port=14646');
  assert.equal((await up()).code, 0);
  const write = async (path: string, text = ''): Promise<void> => {
    await mkdir(dirname(join(dataDir, path)), { recursive: true });
    await writeFile(join(dataDir, path), text);
  };
  return { dataDir, serai, up, write, has: (path: string): boolean => existsSync(join(dataDir, path)) };
}

test('a reset deletes the identity and state, and keeps every host volume wherever it is', async (t) => {
  const { dataDir, serai, up, write, has } = await machine(t);
  const deleted = [
    'server/node-id',
    'server/state/log',
    'client/client-id',
    'alloc/a/file',
    'operator-token',
  ];
  const kept = [
    'host_volumes/1/data',
    'client/registered/data',
    'client/static/data',
    'audit/audit.log',
    'mine',
  ];
  for (const path of [...deleted, ...kept]) await write(path);
  await symlink(join(dataDir, 'host_volumes'), join(dataDir, 'alloc/a/link'));
  const volumes = Object.entries({ db: 'host_volumes/1', odd: 'client/registered' }).map(([Name, path]) => ({
    order: { ID: Name, Name, VolumeNamespace: 'shop' },
    made: { path: join(dataDir, path), bytes: 0 },
  }));
  await write('client/host-volumes.json', JSON.stringify(volumes));
  await write(
    'serai.hcl.d/volumes.hcl',
    `client {\n host_volume "s" {\n path = "${dataDir}/client/static"\n }\n}\n`,
  );

  const unconfirmed = await serai('reset');
  assert.equal(unconfirmed.code, 1);
  assert.match(unconfirmed.err, /ONLY copy of the cluster's state.*pass -yes/s);
  assert.deepEqual(deleted.filter(has), deleted);

  const { code, out, err } = await serai('reset', '-yes');
  assert.equal(code, 0, err);
  assert.match(out, /Kept host volume shop\/db: \S+\/host_volumes\/1$/m);
  assert.deepEqual([...deleted, 'serai.hcl'].filter(has), []);
  assert.deepEqual(kept.filter(has), kept);
  assert.ok(has('client/host-volumes.json'));
  assert.doesNotMatch(readFileSync(join(dataDir, 'serai.hcl.old'), 'utf8'), /encrypt/);
  assert.match((await serai('reset')).out, /nothing to reset/);
  assert.equal((await up()).code, 0, 'it counts as a new machine');
});

test('a server that is still a member is reset only with -force, and a locked directory never', async (t) => {
  const { dataDir, serai, write, has } = await machine(t);
  await write('server/etcd/member.json', '{"peerUrl":"https://10.0.0.1:4650"}');
  assert.match(
    (await serai('reset', '-yes')).err,
    /Nothing was deleted, because this server cannot leave.*Start it/,
  );
  const lock = await DirectoryLock.acquire(nodeDisk, dataDir);
  assert.match((await serai('reset', '-yes', '-force')).err, /is in use by/);
  lock.release();
  assert.ok(has('server/etcd/member.json') && has('serai.hcl'));
  assert.equal((await serai('reset', '-yes', '-force')).code, 0);
  assert.ok(!has('server'));
});

test('a recovery shows what is lost before it touches the state', async (t) => {
  const { serai } = await machine(t, async () => 'n');
  const { code, err } = await serai('server', 'recover-state', '-alone');
  assert.equal(code, 1);
  assert.match(err, /the only copy.*two clusters.*Canceled: nothing was changed/s);
});

test('a server that knows that it was removed is reset without -force', async (t) => {
  const { serai, write } = await machine(t);
  await write('server/etcd/member.json', '{"lost":true}');
  assert.equal((await serai('reset', '-yes')).code, 0);
});

test('a reset lists all data that stays, and -delete-data deletes only what Serai has created', async (t) => {
  const { dataDir, serai, write, has } = await machine(t);
  const own = ['host_volumes/db/data', 'host_volumes/kept/1/data', 'audit/audit.log', 'log/serai.log'];
  const foreign = ['registered/data', 'host_volumes/mine', 'mine'];
  for (const path of [...own, ...foreign, 'client/client-id']) await write(path);
  await symlink(join(dataDir, 'registered'), join(dataDir, 'host_volumes/db/link'));
  const volumes = Object.entries({ db: 'host_volumes/db', odd: 'registered' }).map(([Name, path]) => ({
    order: { ID: Name, Name, VolumeNamespace: 'shop' },
    made: { path: join(dataDir, path), bytes: 0 },
  }));
  await write('client/host-volumes.json', JSON.stringify(volumes));

  assert.match(
    (await serai('reset', '-yes')).out,
    /Kept host volume shop\/db.*Kept old copies.*Kept audit log/s,
  );
  assert.match((await serai('reset', '-delete-data')).err, /host volume shop\/db.*pass -yes/s);
  assert.deepEqual(own.filter(has), own);

  const { out } = await serai('reset', '-delete-data', '-yes');
  assert.match(out, /Deleted host volume shop\/db.*Kept host volume shop\/odd/s);
  assert.deepEqual([...own, ...foreign].filter(has), foreign);
});

test('a reset keeps no settings that contain a token', async (t) => {
  const { dataDir, serai, write, has } = await machine(t);
  const settings = readFileSync(join(dataDir, 'serai.hcl'), 'utf8');
  await write('serai.hcl', `${settings}\nacl {\n  replication_token = "secret"\n}\n`);
  assert.equal((await serai('reset', '-yes')).code, 0);
  assert.deepEqual(['serai.hcl', 'serai.hcl.old'].filter(has), []);
});

test('a later -delete-data finds the volumes where the old settings had them', async (t) => {
  const { dataDir, serai, write, has } = await machine(t);
  await write('serai.hcl.d/disk.hcl', `client {\n  host_volumes_dir = "${dataDir}/disk"\n}\n`);
  await write('disk/kept/1/rows');
  assert.equal((await serai('reset', '-yes')).code, 0);
  assert.match((await serai('reset', '-yes', '-delete-data')).out, /Deleted old copies .*disk\/kept/);
  assert.ok(!has('disk/kept'));
});
