// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SafeDir } from '#base';
import { packSeedRecord } from '#volumes';
import { isUnwritten, linkSeededFile, seedVolume, unseedVolume } from './seed.ts';
import { mergeSeed } from './seed-merge.ts';

type Files = Readonly<Record<string, string>>;

const names = { ID: 'shop', ParentID: '' };

function scene(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'serai-seed-'));
  t.after(() => rmSync(root, { recursive: true }));
  const volume = join(root, 'volume');
  mkdirSync(volume);
  const write = (files: Files, into = volume): void => {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(into, name)), { recursive: true });
      writeFileSync(join(into, name), text);
    }
  };
  const usual = {
    job: { ...names, CreateIndex: 1, Version: 1 },
    mode: '',
    isRestart: false,
    isRelease: false,
    keepsOwner: false,
    isInUse: false,
    signal: t.signal,
  };
  const start = async (how: Partial<typeof usual> = {}) =>
    (await seedVolume(new SafeDir(volume), { dir: new SafeDir(root), path: 'seed' }, { ...usual, ...how }))
      .skipped;
  const release = (files: Files, how: Partial<typeof usual> = {}) => {
    rmSync(join(root, 'seed'), { recursive: true, force: true });
    write(files, join(root, 'seed'));
    return start(how);
  };
  const content = (): Files =>
    Object.fromEntries(
      readdirSync(volume, { recursive: true, withFileTypes: true })
        .filter((each) => each.isFile())
        .map(({ parentPath, name }) => join(parentPath, name))
        .map((path) => [relative(volume, path), readFileSync(path, 'utf8')]),
    );
  /** Makes the next seeds come from a checkout, which knows these origins of its paths. */
  const from = (Checkout: string, Paths: Files = {}): void =>
    write({ 'seed.serai-origins': JSON.stringify({ Checkout, Paths }) }, root);
  return { root, volume, write, start, release, content, from, usual };
}

test('a volume that no task writes to follows its seed', async (t) => {
  const { release, content } = scene(t);
  await assert.rejects(release({}), /the volume is empty/);
  for (const files of [{ a: '1', 'd/b': '2', 'db-wal': '\0' }, { 'a/x': '2', d: '3' }, { e: '' }]) {
    assert.deepEqual(await release(files), []);
    assert.deepEqual(content(), files);
  }
});

test("a changed configuration arrives, and a task's changes and deletions stay", async (t) => {
  const { volume, write, start, release, content } = scene(t);
  await release({ conf: '1', rows: '1', old: '1', used: '1' });
  write({ rows: 'live', 'up/load': 'x' });
  rmSync(join(volume, 'used'));
  assert.deepEqual(await release({ conf: '2', rows: 'tried', used: '1' }), ['old', 'rows']);
  assert.deepEqual(await start(), ['old', 'rows']);
  await release({});
  assert.deepEqual(content(), { conf: '2', rows: 'live', old: '1', 'up/load': 'x' });
});

for (const written of ['db', 'db-wal'])
  test(`a database that has written ${written} gets none of another's files`, async (t) => {
    const { write, release, content } = scene(t);
    await release({ db: '\0a', CURRENT: '1' });
    write({ [written]: '\0live' });
    const before = content();
    assert.deepEqual(await release({ db: '\0b', CURRENT: '2', log: '\0' }), ['CURRENT', 'db', 'log']);
    assert.deepEqual(content(), before);
  });

test('links in a volume are neither followed nor mounted', async (t) => {
  const { root, volume, write, release } = scene(t);
  write({ 'outside/file': 'kept' }, root);
  await release({ 'd/file': '1' });
  rmSync(join(volume, 'd'), { recursive: true });
  symlinkSync('../outside', join(volume, 'd'));
  assert.deepEqual(await release({ 'd/file': '2' }), ['d/file']);
  assert.equal(readFileSync(join(root, 'outside/file'), 'utf8'), 'kept');
  symlinkSync('../outside/file', join(volume, '.serai-file'));
  await assert.rejects(linkSeededFile(volume, join(root, 'links/a')), /not a regular file/);
});

test('a record beyond maxSeedRecordBytes is ignored, and too large a seed is rejected', async (t) => {
  const { root, volume, start, release } = scene(t);
  await release({ a: '1' });
  await packSeedRecord(volume);
  writeFileSync(join(volume, '.serai-seed'), ' '.repeat(2 ** 24), { flag: 'a' });
  assert.deepEqual(await release({ a: '2' }), ['a']);
  truncateSync(join(root, 'seed/a'), 2 ** 28 + 1);
  await assert.rejects(start(), /larger than pushed files may be/);
});

test("a laptop's WAL does not reach a database that has closed its own", async (t) => {
  const { write, release, content } = scene(t);
  await release({ db: '\0a' });
  write({ db: '\0live' });
  assert.deepEqual(await release({ db: '\0a', 'db-wal': '\0' }), ['db-wal']);
  assert.deepEqual(content(), { db: '\0live' });
});

test("a release of a copy of the volume, and its rollback, keep the service's files", async (t) => {
  const { write, release, content } = scene(t);
  const first = { rows: '1' };
  const live = { rows: 'live', 'up/load': 'x' };
  await release(first);
  write(live);
  await release(live);
  await release(first);
  assert.deepEqual(content(), live);
});

test('a checkout without the media deletes neither them nor an empty file of the service', async (t) => {
  const { write, release, content } = scene(t);
  await release({ README: '1', 'media/a': '\0', 'old/a': '1' });
  write({ 'old/lock': '' });
  assert.deepEqual(await release({ README: '2' }), ['media', 'media/a', 'old']);
  assert.deepEqual(content(), { README: '2', 'media/a': '\0', 'old/lock': '' });
});

test('an empty seed passes on its mode, and leaves the volume empty', async (t) => {
  const { root, volume, start } = scene(t);
  mkdirSync(join(root, 'seed'), 0o700);
  await start();
  assert.deepEqual([readdirSync(volume), statSync(volume).mode & 0o777], [[], 0o700]);
});

test('changes arrive beside a running writer, and a restart does not bring an older seed back', async (t) => {
  const { write, release, content } = scene(t);
  await release({ conf: '0' });
  assert.deepEqual(await release({ conf: '1' }, { isInUse: true }), []);
  write({ rows: 'live' });
  assert.deepEqual(await release({ conf: '2' }, { isInUse: true }), []);
  await release({ conf: '3' }, { job: { ...names, CreateIndex: 1, Version: 2 } });
  await release({ conf: '1' }, { isRestart: true });
  assert.deepEqual(content(), { conf: '3', rows: 'live' });
});

test('a changed single file reaches the tasks that have mounted it', async (t) => {
  const { root, volume, write, start } = scene(t);
  write({ seed: 'first' }, root);
  await start();
  await linkSeededFile(volume, join(root, 'mounted'));
  write({ seed: 'two' }, root);
  await start();
  assert.equal(readFileSync(join(root, 'mounted'), 'utf8'), 'two');
});

test('an interrupted seeding goes on', async (t) => {
  const { start, release, content } = scene(t);
  const signal = { throwIfAborted: () => assert.deepEqual(content(), {}) } as AbortSignal;
  await assert.rejects(release({ a: '\0', b: '\0' }, { signal }));
  await start();
  assert.deepEqual(content(), { a: '\0', b: '\0' });
});

test('a volume beyond maxComparedBytes starts without the changes', async (t) => {
  const { volume, release } = scene(t);
  await release({ conf: '1', log: '1' });
  truncateSync(join(volume, 'log'), 2 ** 29 + 1);
  assert.deepEqual(await release({ conf: '2', log: '1' }), ['conf']);
});

test('a log does not keep a new image and code out, and a run changes nothing', async (t) => {
  const { write, release, content } = scene(t);
  await release({ code: '1' });
  write({ 'app.log': 'live' });
  await release({ code: '2', logo: '\0' });
  const job = { ...names, CreateIndex: 2, Version: 0, OneOff: true };
  await release({ code: 'branch', logo: '\0' }, { job });
  assert.deepEqual(content(), { code: '2', logo: '\0', 'app.log': 'live' });
});

test('a volume that only runs use gets their changes, until a release has it', async (t) => {
  const { release, content } = scene(t);
  const job = { ...names, CreateIndex: 2, Version: 0, OneOff: true };
  for (const code of ['1', '2']) await release({ code }, { job });
  assert.deepEqual(content(), { code: '2' });
  await release({ code: '2' });
  await release({ code: '3' }, { job });
  assert.deepEqual(content(), { code: '2' });
});

test('a volume is unwritten only while it holds exactly its seed, apart from mount points', async (t) => {
  const isUnwrittenAfter = async (change: (volume: string) => unknown): Promise<boolean> => {
    const { volume, release } = scene(t);
    await release({ 'd/page': '1' });
    await release({ 'd/page': '2' });
    change(volume);
    return await isUnwritten(new SafeDir(volume), t.signal);
  };

  assert.equal(await isUnwrittenAfter((volume) => mkdirSync(join(volume, 'node_modules'))), true);
  for (const [name, text] of Object.entries({ 'd/page': '3', 'd/upload': 'x', installed: '' }))
    assert.equal(await isUnwrittenAfter((volume) => writeFileSync(join(volume, name), text)), false, name);
  assert.equal(await isUnwrittenAfter((volume) => rmSync(join(volume, 'd/page'))), false);
});

for (const mode of ['', 'data'])
  test(`a task finds only its own files, and what it deletes stays deleted (mode "${mode}")`, async (t) => {
    const { volume, start, release, content } = scene(t);
    await release({ sample: '1' }, { mode });
    assert.deepEqual(readdirSync(volume), ['sample']);
    rmSync(join(volume, 'sample'));
    await start({ mode, isRestart: true });
    assert.deepEqual(await release({ sample: '1', more: '1' }, { mode, isRelease: true }), []);
    assert.deepEqual(content(), mode === 'data' ? {} : { more: '1' });
  });

test('a record that is inside its volume, as after a move or from 0.6.0, counts and is taken out', async (t) => {
  const { volume, write, start, release, content } = scene(t);
  await release({ conf: '1', rows: '1' });
  await packSeedRecord(volume);
  assert.equal(await isUnwritten(new SafeDir(volume), t.signal), true);
  write({ rows: 'live' });
  await start();
  assert.deepEqual(content(), { conf: '1', rows: 'live' });
  assert.deepEqual(await release({ conf: '2', rows: '1' }), []);
  assert.deepEqual(content(), { conf: '2', rows: 'live' });
});

test("declared files follow their seed beside a writer, and keep the service's changes", async (t) => {
  const { write, release, content } = scene(t);
  const how = { mode: 'files', isInUse: true };
  await release({ page: '1', count: '0', 'd/old': '\0' }, how);
  write({ count: '9', 'd/upload': 'x' });
  assert.deepEqual(await release({ page: '2', count: '1', logo: '\0' }, how), ['count', 'd']);
  assert.deepEqual(content(), { page: '2', count: '9', logo: '\0', 'd/upload': 'x' });
});

test('declaring files never deletes the media that an earlier checkout has uploaded', async (t) => {
  const { release, content } = scene(t);
  await release({ page: '1', photo: '\0' });
  assert.deepEqual(await release({ page: '2' }, { mode: 'files' }), ['photo']);
  assert.deepEqual(await release({ page: '3' }, { mode: 'files' }), []);
  assert.deepEqual(content(), { page: '3', photo: '\0' });
});

test('declared data is seeded once, also if that is interrupted', async (t) => {
  const { start, release, content } = scene(t);
  const signal = { throwIfAborted: () => assert.deepEqual(content(), {}) } as AbortSignal;
  await assert.rejects(release({ a: '1', b: '1' }, { mode: 'data', signal }));
  await start({ mode: 'data' });
  assert.deepEqual(await release({ a: '2' }, { mode: 'data' }), []);
  assert.deepEqual(content(), { a: '1', b: '1' });
});

test("a scheduled run brings its release's files, unless a running writer has brought its own", async (t) => {
  const { release, content } = scene(t);
  const job = { ID: 'shop/scheduled-1', ParentID: 'shop', CreateIndex: 2, Version: 0, OneOff: true };
  await release({ code: '1' });
  await release({ code: '0' }, { job, isInUse: true });
  assert.deepEqual(content(), { code: '1' });
  await release({ code: '2' }, { job });
  assert.deepEqual(content(), { code: '2' });
});

test('the last file is deleted only from declared files', async (t) => {
  const { root, start, release, content } = scene(t);
  await release({ page: '1' }, { mode: 'files' });
  rmSync(join(root, 'seed/page'));
  await start();
  assert.deepEqual(content(), { page: '1' });
  await start({ mode: 'files' });
  assert.deepEqual(content(), {});
});

test('a volume without a seed is unwritten only while it has no file', async (t) => {
  const { volume, write } = scene(t);
  assert.equal(await isUnwritten(new SafeDir(volume), t.signal), true);
  write({ 'd/marker': '' });
  assert.equal(await isUnwritten(new SafeDir(volume), t.signal), false);
});

const isRelease = true;

test('a release with a conflict writes nothing, and one after its resolution everything', async (t) => {
  const { write, release, content } = scene(t);
  await release({ conf: '1', rows: '1' });
  write({ rows: 'live' });
  assert.deepEqual(await release({ conf: '2', rows: 'mine' }, { isRelease }), ['rows']);
  assert.deepEqual(content(), { conf: '1', rows: 'live' });

  write({ rows: 'mine' });
  assert.deepEqual(await release({ conf: '2', rows: 'mine' }, { isRelease }), []);
  assert.deepEqual(await release({ conf: '2', rows: 'edited' }, { isRelease }), []);
  assert.deepEqual(content(), { conf: '2', rows: 'edited' });
  write({ rows: 'live' });
  assert.deepEqual(await release({ conf: '2', rows: 'mine' }, { isRelease }), ['rows']);
});

test("a copy of the service's file is no change, however the service goes on", async (t) => {
  const { write, release, content } = scene(t);
  await release({ conf: '1', db: '\0a' });
  write({ db: '\0b' });
  await release({ conf: '1', db: '\0b' }, { isRelease });
  assert.deepEqual(await release({ conf: '1', db: '\0mine' }, { isRelease }), ['db']);
  write({ db: '\0c' });
  assert.deepEqual(await release({ conf: '2', db: '\0b' }, { isRelease }), []);
  assert.deepEqual(content(), { conf: '2', db: '\0c' });
});

test('code and images arrive beside a database that is in use, and bytecode is no conflict', async (t) => {
  const { write, release, content } = scene(t);
  await release({ code: '1', db: '\0a', 'a.png': '\0a', '__pycache__/a.pyc': '\0a' });
  const live = { db: '\0live', '__pycache__/a.pyc': '\0live' };
  write(live);
  const next = { code: '2', db: '\0a', 'a.png': '\0b', 'bin/tool': '\0', '__pycache__/a.pyc': '\0b' };
  assert.deepEqual(await release(next, { isRelease, isInUse: true }), []);
  assert.deepEqual(content(), { ...next, ...live });
});

test('a database that another instance may have open is not replaced', async (t) => {
  const { release } = scene(t);
  await release({ db: '\0a' });
  assert.deepEqual(await release({ db: '\0b' }, { isInUse: true }), ['db']);
});

for (const isRelease of [true, false])
  test(`a local database is not mixed into a volume that started empty (release: ${isRelease})`, async (t) => {
    const { write, release, content } = scene(t);
    const live = { VERSION: '1', 'wal/0007': '\0live', control: '\0live' };
    write(live);
    await release({ VERSION: '1', control: '\0mine', 'base/1': '\0', notes: 'a' }, { isRelease });
    await release({ VERSION: '1', 'wal/0001': '\0', 'base/1': '\0', notes: 'a' }, { isRelease });
    assert.deepEqual(content(), live);
  });

test('a volume that started empty keeps its mode when files arrive', async (t) => {
  const { volume, release } = scene(t);
  chmodSync(volume, 0o707);
  await release({ page: '1' }, { keepsOwner: true });
  assert.equal(statSync(volume).mode & 0o777, 0o707);
});

test('a conflict in a file that may be a database is reported as one, so that nobody is told to overwrite it', () => {
  const doubtAbout = (kind: string) =>
    mergeSeed({
      own: new Map([['app.db', `${kind}:1`]]),
      agreed: new Map(),
      seed: new Map([['app.db', `${kind}:2`]]),
      volume: new Map([['app.db', 'other']]),
      removable: new Set(),
      keepsOthers: false,
      wasWritten: true,
      isInUse: false,
      isFiles: false,
      wasFiles: false,
      isRelease: true,
    }).doubt;
  assert.deepEqual([doubtAbout('binary'), doubtAbout('text')], ['database', undefined]);
});

const version = (Version: number, RestoredVersion: number | null = null) => ({
  job: { ...names, CreateIndex: 1, Version, Release: { StartVersion: 0, Groups: null, RestoredVersion } },
});

test('a rollback deletes what the undone releases have added, unless a task has written it', async (t) => {
  const { write, release, content } = scene(t);
  await release({ conf: '1', media: '\0' }, version(0));
  write({ log: 'live' });
  await release({ conf: '1' }, version(1));
  await release({ conf: '1', media: '\0', 'd/bad': '1', state: '1' }, version(2));
  await release({ conf: '2', media: '\0', 'd/bad': '1', state: '1', worse: '1' }, version(3));
  write({ state: 'live' });
  await release({ conf: '1' }, version(4, 1));
  assert.deepEqual(content(), { conf: '1', media: '\0', log: 'live', state: 'live' });
});

test('a rollback to a version without a seed deletes only what came later', async (t) => {
  const { volume, release, content, usual } = scene(t);
  await release({ old: '1' }, version(0));
  await release({ old: '1', bad: '1' }, version(2));
  await unseedVolume(new SafeDir(volume), { ...usual, ...version(3) });
  assert.deepEqual(content(), { old: '1', bad: '1' });
  await unseedVolume(new SafeDir(volume), { ...usual, ...version(4, 1) });
  assert.deepEqual(content(), { old: '1' });
});

test('any checkout deletes a tracked file, only its own an untracked one, and none an ignored one', async (t) => {
  const { root, write, start, release, content, from } = scene(t);
  from('laptop', { page: 'tracked', 'old.png': 'tracked', draft: 'laptop' });
  await release({ page: '1', 'old.png': '\0', draft: '1', ignored: '1' });
  write({ own: 'live' });
  from('ci', { page: 'tracked' });
  await release({ page: '1' }, { isRelease });
  assert.deepEqual(Object.keys(content()).sort(), ['draft', 'ignored', 'own', 'page']);

  from('laptop');
  rmSync(join(root, 'seed/page'));
  await start({ isRelease });
  assert.deepEqual(Object.keys(content()).sort(), ['ignored', 'own']);
});

test('neither a release nor a rollback deletes parts of a database', async (t) => {
  const { write, release, content, from } = scene(t);
  const files = { conf: '2', VERSION: '1', 'db/old/1': '\0', 'db/index': '\0a' };
  await release({ conf: '1' }, version(0));
  from('laptop', Object.fromEntries(Object.keys(files).map((path) => [path, 'laptop'])));
  await release(files, version(1));
  write({ 'db/index': '\0live' });
  const live = content();
  await release({ conf: '3' }, { isRelease, ...version(2) });
  assert.deepEqual(content(), live);
  await release({ conf: '1' }, version(3, 0));
  assert.deepEqual(content(), { ...live, conf: '1' });
});

test("deleting the copy of the service's database keeps it, and does not hold up later deletions", async (t) => {
  const { write, release, content, from } = scene(t);
  from('laptop', { db: 'laptop', page: 'laptop', old: 'laptop' });
  await release({ db: '\0a', page: '1', old: '1' });
  write({ db: '\0live' });
  from('laptop', { page: 'laptop', old: 'laptop' });
  await release({ page: '1', old: '1' }, { isRelease });
  await release({ page: '1' }, { isRelease });
  assert.deepEqual(content(), { db: '\0live', page: '1' });
});

test('the file from before a resolved conflict is a conflict again, unless a rollback has brought it', async (t) => {
  const { root, volume, write, release, content, usual } = scene(t);
  await release({ rows: '1' });
  write({ rows: 'live' });
  await release({ rows: 'live' }, { isRelease });
  assert.deepEqual(await release({ rows: '1' }, { isRelease }), ['rows']);

  const rollback = await seedVolume(new SafeDir(volume), { dir: new SafeDir(root), path: 'seed' }, usual);
  assert.deepEqual(rollback.conflicts, ['rows']);
  assert.deepEqual(await release({ rows: '1', conf: '1' }, { isRelease }), []);
  assert.deepEqual(content(), { rows: 'live', conf: '1' });
});

test("a changed mode reaches a written volume, and keeps a task's own change and its right to write", async (t) => {
  const { root, volume, write, start, release } = scene(t);
  const modeAfter = async (mode: number): Promise<number> => {
    chmodSync(join(root, 'seed/run'), mode);
    await start({ isRelease });
    return statSync(join(volume, 'run')).mode & 0o777;
  };
  await release({ run: '1' });
  await modeAfter(0o644);
  write({ own: 'live' });
  chmodSync(join(volume, 'run'), 0o664);
  assert.deepEqual([await modeAfter(0o755), await modeAfter(0o400)], [0o775, 0o620]);
});
