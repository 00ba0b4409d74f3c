// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempDisposable, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { atomicFileSystemOf } from '#engine';
import { SimDisk, SimTime } from '#testing';
import { seededRandom } from '../random.ts';
import {
  type AtomicFileSystem,
  type AtomicWriteOptions,
  makeDurableDirectory,
  writeFileAtomic,
  writeFileAtomicOn,
} from './atomic-write.ts';

const path = '/data/server/tls/key';
const ancestors = ['/data', '/data/server', '/data/server/tls'];
const versions = ['a', 'b', 'c'].map((letter) => letter.repeat(1500));

/** Mounts the simulated disk. It has no directories, so each is an entry in its parent that can be lost like any other. */
function mount(simulated: SimDisk, onCrash: () => void): AtomicFileSystem {
  const disk = simulated.mount(onCrash);
  const exists = (name: string): boolean => name === '/' || simulated.names().has(name);
  return {
    ...atomicFileSystemOf(disk),
    syncDirectory: (name) => disk.syncDirectory(name === '/' ? '' : name),
    async makeDirectory(name) {
      if (exists(name)) return false;
      if (!exists(dirname(name))) throw Object.assign(new Error(name), { code: 'ENOENT' });
      await disk.open(name, 'create');
      return true;
    },
  };
}

/** Writes each version in turn, losing power at every operation with many seeds. Returns the violations. */
async function powerLosses(options: AtomicWriteOptions): Promise<string[]> {
  const violations: string[] = [];
  for (let crashAt = 1, finished = false; !finished; crashAt++) {
    for (let seed = 0; seed < 12; seed++) {
      const time = new SimTime();
      const disk = new SimDisk({ time, random: seededRandom(`${crashAt}/${seed}`), onOperation: () => {} });
      disk.crashAt = crashAt;
      const crash = Promise.withResolvers<void>();
      const system = mount(disk, crash.resolve);
      let acknowledged = -1;
      const writeAll = async (): Promise<void> => {
        for (const version of versions) {
          await writeFileAtomicOn(system, path, version, { directoryMode: 0o700, ...options });
          acknowledged += 1;
        }
        finished = true;
      };
      await time.runFor(Promise.race([writeAll(), crash.promise]), 1000);
      disk.powerLoss();
      const reachable = ancestors.every((name) => disk.names().has(name));
      const found = reachable ? await disk.mount(() => {}).readText(path) : undefined;
      const allowed = [versions[acknowledged], versions[Math.min(acknowledged + 1, versions.length - 1)]];
      if (!allowed.includes(found))
        violations.push(`operation ${crashAt}, seed ${seed}: ${found?.length} bytes`);
    }
  }
  return violations;
}

test('a power loss at any point leaves the last acknowledged content or the next one', async () => {
  assert.deepEqual(await powerLosses({}), []);
});

test('the simulation detects a write without fsync', async () => {
  assert.notDeepEqual(await powerLosses({ durable: false }), []);
});

const scratch = () => mkdtempDisposable(join(tmpdir(), 'serai-atomic-'));
const modeOf = async (name: string): Promise<number> => (await stat(name)).mode & 0o777;

test('files are private by default, and an explicit mode overrides the umask', async () => {
  await using dir = await scratch();
  const file = join(dir.path, 'a/b/file');
  await writeFileAtomic(file, 'one', { mode: 0o666, directoryMode: 0o700 });
  assert.deepEqual([await modeOf(file), await modeOf(dirname(file))], [0o666, 0o700]);
  await writeFileAtomic(file, 'two', {
    verify: async (temporary) => assert.equal(await modeOf(temporary), 0o600),
  });
  assert.deepEqual([await modeOf(file), await readFile(file, 'utf8')], [0o600, 'two']);
});

test('a failed write keeps the old content and leaves no temporary file', async () => {
  await using dir = await scratch();
  const file = join(dir.path, 'file');
  await writeFileAtomic(file, 'old');
  async function* interrupted(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('half');
    throw new Error('interrupted');
  }
  await assert.rejects(writeFileAtomic(file, interrupted()), /interrupted/);
  await assert.rejects(
    writeFileAtomic(file, 'new', { verify: () => Promise.reject(new Error('bad')) }),
    /bad/,
  );
  assert.deepEqual([await readdir(dir.path), await readFile(file, 'utf8')], [['file'], 'old']);
});

test('concurrent writes are applied in call order', async () => {
  await using dir = await scratch();
  const file = join(dir.path, 'file');
  await Promise.all([writeFileAtomic(file, Buffer.alloc(4 << 20)), writeFileAtomic(file, 'last')]);
  assert.equal(await readFile(file, 'utf8'), 'last');
});

test('a symbolic link is replaced, not followed', async () => {
  await using dir = await scratch();
  await writeFile(join(dir.path, 'target'), 'untouched');
  await symlink('target', join(dir.path, 'link'));
  await writeFileAtomic(join(dir.path, 'link'), 'new');
  assert.equal(await readFile(join(dir.path, 'target'), 'utf8'), 'untouched');
});

test('creating a directory fails, rather than looping, on a file system that has no mkdir', async () => {
  await assert.rejects(makeDurableDirectory('/proc/serai/data', 0o700));
});
