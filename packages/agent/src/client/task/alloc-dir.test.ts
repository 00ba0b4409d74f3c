// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AppError, nullLogger, parseMountInfo, systemRandom } from '#base';
import { FakeDriver } from '#testing';
import { hasMountCapability } from '../host/mounter.ts';
import { AllocDir, needsTraversal } from './alloc-dir.ts';
import { SecretsMounts } from './secrets-mounts.ts';

async function setUp(t: TestContext) {
  const root = await mkdtemp(join(tmpdir(), 'serai-allocdir-'));
  t.after(() => rm(root, { recursive: true, force: true, maxRetries: 10 }));
  const options = { allocRoot: join(root, 'alloc'), stateRoot: join(root, 'state') };
  await mkdir(options.allocRoot);
  await mkdir(options.stateRoot, { mode: 0o700 });
  const make = (allocId = systemRandom.uuid()): AllocDir => new AllocDir({ ...options, allocId });
  return { root, options, make };
}

async function modes(path: string, prefix = ''): Promise<Record<string, string>> {
  const out: Record<string, string> = {};
  for (const entry of await readdir(path, { withFileTypes: true })) {
    const name = join(prefix, entry.name);
    out[name] = ((await stat(join(path, entry.name))).mode & 0o7777).toString(8);
    if (entry.isDirectory()) Object.assign(out, await modes(join(path, entry.name), name));
  }
  return out;
}

const expected = {
  alloc: '777',
  'alloc/data': '777',
  'alloc/logs': '755',
  'alloc/tmp': '777',
  web: '777',
  'web/local': '777',
  'web/secrets': '700',
  'web/tmp': '1777',
};

test('a new allocation gets its directories, with private secrets, regardless of the umask', async (t) => {
  const { make } = await setUp(t);
  const before = process.umask(0o077);
  try {
    const dir = make();
    await dir.build(['web']);
    await dir.buildTask('web');
    assert.deepEqual(await modes(dir.path), expected);
    assert.equal((await stat(dir.path)).mode & 0o777, 0o700, 'others may not enter it');
    assert.equal((await stat(dir.taskPaths('web').stateDir)).mode & 0o777, 0o700);
  } finally {
    process.umask(before);
  }
});

test('only tasks that see the host as another user need a traversable allocation directory', () => {
  const deps = (fsIsolation: 'none' | 'chroot' | 'image', more = {}): boolean => {
    const driver = Object.assign(new FakeDriver(), more);
    driver.capabilities = { ...driver.capabilities, fsIsolation };
    return needsTraversal(driver);
  };
  assert.deepEqual([deps('none'), deps('none', { defaultUser: 'nobody' })], [true, true]);
  assert.deepEqual([deps('chroot'), deps('image'), deps('none', { defaultUser: '' })], [false, false, false]);
});

test('directories that a task removed are recreated before its next start', async (t) => {
  const { make } = await setUp(t);
  const dir = make();
  await dir.build(['web']);
  await dir.buildTask('web');
  await rm(join(dir.path, 'web'), { recursive: true, maxRetries: 10 });
  await rm(join(dir.path, 'alloc/logs'), { recursive: true, maxRetries: 10 });
  await dir.buildTask('web');
  assert.deepEqual(await modes(dir.path), expected);
});

test('an existing directory is completed and keeps its files', async (t) => {
  const { make } = await setUp(t);
  const dir = make('11111111-2222-3333-4444-555555555555');
  await dir.build(['web']);
  await writeFile(join(dir.path, 'web/local/keep'), 'x');
  await rm(join(dir.path, 'alloc/tmp'), { recursive: true, maxRetries: 10 });
  await make('11111111-2222-3333-4444-555555555555').build(['web']);
  assert.deepEqual(await modes(dir.path), { ...expected, 'web/local/keep': '644' });
});

test('a symlink that a task put in place of a directory is not followed', async (t) => {
  const { root, make } = await setUp(t);
  const outside = join(root, 'outside');
  await mkdir(outside);
  const dir = make();
  await dir.build(['web']);
  await dir.buildTask('web');
  await rm(join(dir.path, 'web/local'), { recursive: true, maxRetries: 10 });
  await symlink(outside, join(dir.path, 'web/local'));
  await assert.rejects(dir.buildTask('web'), AppError);
  await assert.rejects(dir.writeLocalFile('web', 'payload', Buffer.from('x')), AppError);
  assert.deepEqual(await readdir(outside), []);
});

test("payloads can be written only to the task's directory and the shared directory", async (t) => {
  const { make } = await setUp(t);
  const dir = make();
  await dir.build(['web']);
  await dir.writeLocalFile('web', 'in/put.json', Buffer.from('{}'));
  assert.equal(await readFile(join(dir.path, 'web/local/in/put.json'), 'utf8'), '{}');
  await dir.writeLocalFile('web', '../secrets/x', Buffer.from('s'));
  assert.equal(await readFile(join(dir.path, 'web/secrets/x'), 'utf8'), 's');
  for (const path of ['../../x', '../../api/local/x', '../../../x', 'a/../../../x'])
    await assert.rejects(dir.writeLocalFile('web', path, Buffer.from('x')), AppError, path);
});

test("no task's directories are the allocation's own, or another task's", async (t) => {
  const { make, options } = await setUp(t);
  const dir = make();
  const names = ['alloc', 'secrets', 'tmp', 'local', 'private', '..', '.', '.artifact', '.task-alloc'];
  await dir.build(names);
  for (const name of names)
    await dir.writeSecret(name, 'secrets/own', { data: Buffer.from(name), owner: undefined });
  for (const name of names) assert.equal(await readFile(join(dir.secretsDir(name), 'own'), 'utf8'), name);
  assert.equal((await readdir(dir.path)).length, names.length + 1);
  assert.deepEqual(await readdir(dir.sharedDir), ['data', 'logs', 'tmp']);
  assert.equal((await readdir(join(options.stateRoot, basename(dir.path)))).length, names.length);
  assert.deepEqual(await readdir(options.allocRoot), [basename(dir.path)]);
});

test('invalid task names and IDs are rejected', async (t) => {
  const { make } = await setUp(t);
  for (const name of ['', 'a/b']) await assert.rejects(make().build([name]), AppError, name);
  for (const id of ['', '..', 'x', '../../../../../../../../../../../../etc'])
    assert.throws(() => make(id), AppError);
});

test("the previous allocation's data is moved, but only real directories", async (t) => {
  const { root, make } = await setUp(t);
  const previous = make();
  const next = make();
  await previous.build(['web', 'side']);
  await writeFile(join(previous.path, 'alloc/data/db'), 'rows');
  await writeFile(join(previous.path, 'web/local/cache'), 'warm');
  await rm(join(previous.path, 'side/local'), { recursive: true, maxRetries: 10 });
  await symlink(root, join(previous.path, 'side/local'));
  await next.build(['web', 'side']);
  const id = previous.path.slice(previous.path.lastIndexOf('/') + 1);
  await next.takeOver(id, ['web', 'side', 'unknown']);
  assert.equal(await readFile(join(next.path, 'alloc/data/db'), 'utf8'), 'rows');
  assert.equal(await readFile(join(next.path, 'web/local/cache'), 'utf8'), 'warm');
  assert.ok(!(await stat(join(next.path, 'side/local'))).isSymbolicLink());
  assert.deepEqual(await readdir(join(next.path, 'side/local')), []);
});

test('an eviction keeps the logs, unless they are what fills the disk', async (t) => {
  const dir = (await setUp(t)).make();
  await dir.build(['web']);
  for (const file of ['alloc/logs/web.stdout.0', 'alloc/data/big', 'alloc/big', 'web/local/big'])
    await writeFile(join(dir.path, file), Buffer.alloc(100_000, 1));
  await dir.removeAllButLogs({ bytes: 200_000, inodes: 10 });
  assert.deepEqual(Object.keys(await modes(dir.path)), ['alloc', 'alloc/logs', 'alloc/logs/web.stdout.0']);
  await dir.removeAllButLogs({ bytes: 50_000, inodes: 10 });
  await assert.rejects(stat(dir.path), { code: 'ENOENT' });
});

test('destroy removes the whole allocation directory, but no symlink targets', async (t) => {
  const { root, options, make } = await setUp(t);
  const dir = make();
  await dir.build(['web']);
  await writeFile(join(root, 'precious'), 'x');
  await symlink(root, join(dir.path, 'web/local/out'));
  await dir.destroy();
  assert.deepEqual(await readdir(options.allocRoot), []);
  assert.deepEqual(await readdir(options.stateRoot), []);
  assert.equal(await readFile(join(root, 'precious'), 'utf8'), 'x');
  await dir.destroy();
});

test('mounts that Nomad left behind are unmounted with the allocation, and their content is kept', {
  skip: cannotMount(),
}, async (t) => {
  const { root, options } = await setUp(t);
  const mounter = {
    canMount: true,
    mountTmpfs: async () => {},
    unmount: async (path: string) => void execFileSync('umount', ['-l', path]),
    mountPoints: async () => {
      const points = parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8'));
      return new Map(points.map(({ mountPoint, isShared }) => [mountPoint, { isShared }]));
    },
  };
  const secrets = new SecretsMounts(mounter, { log: nullLogger });
  const dir = new AllocDir({ ...options, secrets, allocId: systemRandom.uuid() });
  await dir.build(['web']);
  const outside = join(root, 'outside');
  await mkdir(outside);
  await writeFile(join(outside, 'keep'), 'x');
  for (const name of ['alloc', 'private']) {
    await mkdir(join(dir.path, 'web', name));
    execFileSync('mount', ['--bind', outside, join(dir.path, 'web', name)]);
  }
  await dir.destroy();
  assert.deepEqual(await readdir(options.allocRoot), []);
  assert.deepEqual(await readdir(outside), ['keep']);
});

function cannotMount(): string | false {
  return hasMountCapability(readFileSync('/proc/self/status', 'latin1')) ? false : 'needs the right to mount';
}
