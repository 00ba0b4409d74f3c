// SPDX-License-Identifier: MPL-2.0
// What backups do to real directories: confining links, streaming a volume, and replacing its contents.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { VolumeStore } from '#backup';
import { systemClock as clock, nullLogger } from '#base';
import { packListed, unpackVolume } from '../../../src/backup/archive.ts';
import { runCommand } from '../../../src/backup/command.ts';

const skip = process.getuid?.() !== 0 && 'needs root';
const { signal } = new AbortController();
const copyId = '0123abcd';

function scene(t: TestContext) {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'serai-volumes-'));
  t.after(() => fs.rmSync(cwd, { recursive: true, force: true }));
  const write = (name: string, text: string): void => {
    fs.mkdirSync(dirname(join(cwd, name)), { recursive: true });
    fs.writeFileSync(join(cwd, name), text);
  };
  write('volume/old', 'rows');
  const store = new VolumeStore(cwd, { clock, log: nullLogger });
  return {
    cwd,
    path: join(cwd, 'volume'),
    store,
    write,
    list: (name: string) => fs.readdirSync(join(cwd, name)),
  };
}

test('a command that works on a volume can neither read nor write through its links', { skip }, async (t) => {
  const { cwd, path, write, list } = scene(t);
  write('outside/secret', 'secret');
  fs.symlinkSync(join(cwd, 'outside'), join(path, 'link'));
  const succeeds = async (script: string, writable = true): Promise<boolean> =>
    (await runCommand({ argv: ['sh', '-c', script], cwd, volume: { path, writable }, signal }, clock))
      .exitCode === 0;
  assert.ok(await succeeds('cat data/old && readlink data/link && touch data/new'));
  assert.ok(!(await succeeds('cat data/link/secret')));
  assert.ok(!(await succeeds('touch data/link/planted')));
  assert.ok(!(await succeeds('rm data/old', false)));
  assert.deepEqual(list('outside'), ['secret']);
});

test('a moved volume keeps its owners, modes and links, and a broken stream is an error', {
  skip,
}, async (t) => {
  const { cwd, path } = scene(t);
  fs.symlinkSync('/etc', join(path, 'link'));
  fs.chownSync(path, 1234, 1235);
  fs.chmodSync(path, 0o750);
  const chunks: Buffer[] = [];
  const list = join(cwd, 'list');
  fs.writeFileSync(list, '.\0./link\0./old\0');
  await packListed(
    { path, cwd, signal, clock },
    { list, isLive: false },
    async (chunk) => void chunks.push(chunk),
  );
  const into = (): string => fs.mkdtempSync(join(cwd, 'new-'));
  const moved = into();
  await unpackVolume({ path: moved, cwd, signal, clock }, Readable.from(chunks));
  const { uid, gid, mode } = fs.statSync(moved);
  assert.deepEqual(
    [uid, gid, mode & 0o777, fs.readlinkSync(join(moved, 'link'))],
    [1234, 1235, 0o750, '/etc'],
  );
  assert.equal(fs.readFileSync(join(moved, 'old'), 'utf8'), 'rows');
  async function* broken(): AsyncGenerator<Buffer> {
    yield* chunks;
    throw new Error('the connection was lost');
  }
  await assert.rejects(unpackVolume({ path: into(), cwd, signal, clock }, broken()), /connection was lost/);
});

for (const canRename of [true, false])
  test(`new contents replace a volume's by ${canRename ? 'renaming' : 'copying'}, and the old ones are kept`, {
    skip,
  }, async (t) => {
    const { path, store, list } = scene(t);
    const before = fs.statSync(path).ino;
    const kept = await store.withStaged(async (staged) => {
      fs.writeFileSync(join(staged, 'new'), '');
      return await store.install(staged, { path, canRename }, copyId);
    });
    assert.deepEqual([list('volume'), fs.readdirSync(kept), list('staging')], [['new'], ['old'], []]);
    assert.equal(fs.statSync(path).ino === before, !canRename);
  });

test('after a kill at any step, the next agent leaves a volume with all of its old or all of its new contents', {
  skip,
}, async (t) => {
  for (const step of ['staged', 'journaled', 'set aside', 'half copied']) {
    const { cwd, path, store, write, list } = scene(t);
    const from = join(cwd, 'staging/work/data');
    const kept = join(cwd, 'kept', copyId);
    for (const name of 'ab') write(`staging/work/data/${name}`, 'new');
    const journal = JSON.stringify({ path, canRename: step !== 'half copied', from, kept });
    if (step !== 'staged') write('staging/work/replacement.json', journal);
    if (step === 'set aside' || step === 'half copied') {
      write(`kept/${copyId}/old`, 'rows');
      fs.rmSync(path, { recursive: true });
    }
    if (step === 'half copied') write('volume/a', '');
    await store.recover();
    assert.deepEqual(
      [list('volume').sort(), list('staging')],
      [step === 'staged' ? ['old'] : ['a', 'b'], []],
      step,
    );
    if (step !== 'staged')
      assert.deepEqual([fs.readFileSync(join(path, 'a'), 'utf8'), fs.readdirSync(kept)], ['new', ['old']]);
  }
});
