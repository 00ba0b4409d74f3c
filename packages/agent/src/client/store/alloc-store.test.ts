// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { copyFileSync, readdirSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AllocNetworkStatus, make, TaskState } from '@serai/api';
import fc from 'fast-check';
import { nullLogger } from '#base';
import { emptyTaskSetup } from '#drivers';
import { mockAlloc, mockJob } from '#testing';
import { SharedMemorySecrets } from '../task/shared-memory-secrets.ts';
import { type AllocRecord, decodeRecord, decodeStoredRecord, encodeRecord } from './alloc-record.ts';
import { AllocStore } from './alloc-store.ts';
import { SetupsInMemory } from './setups-in-memory.ts';

const setup = {
  ...emptyTaskSetup,
  env: { NOMAD_TOKEN: 'eyJ', EMPTY: '' },
  envBeforeTemplates: { NOMAD_TOKEN: 'eyJ' },
  user: { name: 'web', uid: 1000, gid: 1000, groups: [1000], home: '/' },
};

function record(overrides: Partial<AllocRecord> = {}): AllocRecord {
  return {
    alloc: mockAlloc(),
    tasks: {
      web: {
        state: make(TaskState, { State: 'running', Restarts: 2, Events: [] }),
        driverTask: { id: 'a/web/1', driver: 'raw_exec', handle: { pid: 5 }, setup },
        restarts: { count: 2, startedMs: 17 },
      },
      side: {
        state: make(TaskState, { State: 'pending', Events: [] }),
        driverTask: null,
        restarts: { count: 0, startedMs: undefined },
      },
    },
    deploymentStatus: null,
    setup: { networkStatus: make(AllocNetworkStatus, { InterfaceName: 'eth0', Address: '172.26.0.5' }) },
    ...overrides,
  };
}

async function open(t: TestContext): Promise<{ stateDir: string; store: AllocStore; allocs: string }> {
  const stateDir = await mkdtemp(join(tmpdir(), 'serai-store-'));
  t.after(() => rm(stateDir, { recursive: true, force: true, maxRetries: 10 }));
  const store = new AllocStore({ stateDir }, { log: nullLogger });
  await store.load();
  return { stateDir, store, allocs: join(stateDir, 'allocs') };
}

async function loadedIndex(stateDir: string): Promise<number | undefined> {
  return (await new AllocStore({ stateDir }, { log: nullLogger }).load()).records[0]?.alloc.ModifyIndex;
}

test('a saved record is read back unchanged', async (t) => {
  const { store, stateDir, allocs } = await open(t);
  const one = record({
    deploymentStatus: { Healthy: true, Timestamp: '2026-01-01T00:00:00Z', Canary: false, ModifyIndex: 3 },
  });
  const two = record();
  await Promise.all([store.save(one), store.save(two)]);
  await store.settled();
  const { records, corrupt } = await new AllocStore({ stateDir }, { log: nullLogger }).load();
  assert.deepEqual(corrupt, []);
  assert.deepEqual(
    records.toSorted((a, b) => (a.alloc.ID < b.alloc.ID ? -1 : 1)),
    [one, two].toSorted((a, b) => (a.alloc.ID < b.alloc.ID ? -1 : 1)),
  );
  assert.equal((await stat(join(allocs, `${one.alloc.ID}.json`))).mode & 0o777, 0o600);
});

test('a record from 0.1.0 loads without setup data for the allocation and its tasks', () => {
  const { alloc, tasks } = record();
  const { web } = tasks;
  const driverTask = { id: 'a/web/1', driver: 'raw_exec', handle: { pid: 5 } };
  const old = { alloc, tasks: { web: { ...web, driverTask } }, deploymentStatus: null };
  const read = decodeRecord(encodeRecord(old as unknown as AllocRecord));
  assert.deepEqual(read.setup, { networkStatus: null });
  assert.deepEqual(read.tasks['web']?.driverTask, { ...driverTask, setup: undefined });
});

test('the last of many concurrent saves wins, and each resolves once it would survive an agent restart', async (t) => {
  const { store, allocs } = await open(t);
  const base = record();
  const versions = Array.from({ length: 50 }, (_, i) => ({
    ...base,
    alloc: { ...base.alloc, ModifyIndex: i },
  }));
  const next = await open(t);
  await Promise.all(versions.map((version) => store.save(version)));
  // Capture the files as a kill at this moment would leave them. An operation in flight may still remove one.
  for (const name of readdirSync(allocs)) {
    try {
      copyFileSync(join(allocs, name), join(next.allocs, name));
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'ENOENT');
    }
  }
  await store.settled();
  assert.equal(await loadedIndex(next.stateDir), 49);
});

test('a removed allocation stays removed, even if a save of it is pending', async (t) => {
  const { store, allocs } = await open(t);
  const one = record();
  const saves = [store.save(one), store.save({ ...one })];
  await store.remove(one.alloc.ID);
  await Promise.all(saves);
  assert.deepEqual(await readdir(allocs), []);
  await store.save(one);
  await store.settled();
  assert.deepEqual(await readdir(allocs), [`${one.alloc.ID}.json`]);
});

test('a corrupt file is moved aside with a clear error, and the others are read', async (t) => {
  const { store, stateDir, allocs } = await open(t);
  const good = record();
  const bad = record();
  await store.save(good);
  await store.save(bad);
  await store.settled();
  const path = join(allocs, `${bad.alloc.ID}.json`);
  const text = await readFile(path, 'utf8');
  await writeFile(path, text.slice(0, text.length / 2));
  const { records, corrupt } = await new AllocStore({ stateDir }, { log: nullLogger }).load();
  assert.deepEqual(
    records.map((item) => item.alloc.ID),
    [good.alloc.ID],
  );
  assert.equal(corrupt.length, 1);
  assert.match(
    corrupt[0]?.error.message ?? '',
    new RegExp(
      `^state of allocation ${bad.alloc.ID} can't be used: its checksum does not match.*\\.corrupt$`,
    ),
  );
  assert.ok((await readdir(allocs)).includes(`${bad.alloc.ID}.json.corrupt`));
  assert.equal(
    (await new AllocStore({ stateDir }, { log: nullLogger }).load()).corrupt.length,
    0,
    'only once',
  );
});

test('leftovers of a crash during a write are removed, and other files are kept', async (t) => {
  const { stateDir, store, allocs } = await open(t);
  const one = record();
  await store.save(one);
  await store.settled();
  await writeFile(join(allocs, `${one.alloc.ID}.json.tmp`), 'half');
  await writeFile(join(allocs, `${one.alloc.ID}.7.note`), encodeRecord(one).slice(0, 900));
  await writeFile(join(allocs, 'README'), 'mine');
  const { records } = await new AllocStore({ stateDir }, { log: nullLogger }).load();
  assert.equal(records.length, 1);
  assert.deepEqual((await readdir(allocs)).toSorted(), [`${one.alloc.ID}.json`, 'README'].toSorted());
});

test('the sequence number decides between a note and the file, whatever their modification times', async (t) => {
  const one = record();
  const cases = [
    { file: 1, note: 2, winner: 'note' },
    { file: 10, note: 9, winner: 'file' },
    { file: undefined, note: 1, winner: 'note' },
    { file: undefined, note: undefined, winner: 'note' },
    { file: 5, note: undefined, winner: 'note' },
  ] as const;
  const indexes = { file: 100, note: 200 };
  for (const each of cases) {
    const { stateDir, allocs } = await open(t);
    for (const kind of ['file', 'note'] as const) {
      const path = join(allocs, `${one.alloc.ID}.${kind === 'file' ? 'json' : `${each.note ?? 1}.note`}`);
      await writeFile(
        path,
        encodeRecord({ ...one, alloc: { ...one.alloc, ModifyIndex: indexes[kind] } }, each[kind]),
      );
      if (kind === each.winner) await utimes(path, 1, 1);
    }
    assert.equal(await loadedIndex(stateDir), indexes[each.winner], JSON.stringify(each));
    assert.deepEqual(await readdir(allocs), [`${one.alloc.ID}.json`]);
  }
});

test('sequence numbers continue after a restart', async (t) => {
  const { stateDir, allocs } = await open(t);
  const one = record();
  const path = join(allocs, `${one.alloc.ID}.json`);
  await writeFile(path, encodeRecord(one, 41));
  const store = new AllocStore({ stateDir }, { log: nullLogger });
  await store.load();
  await store.save(one);
  await store.settled();
  assert.equal(decodeStoredRecord(await readFile(path, 'utf8')).sequence, 42);
});

test('a file named after a different allocation is rejected', async (t) => {
  const { stateDir, allocs } = await open(t);
  const one = record();
  const other = record();
  await writeFile(join(allocs, `${other.alloc.ID}.json`), encodeRecord(one));
  const { records, corrupt } = await new AllocStore({ stateDir }, { log: nullLogger }).load();
  assert.equal(records.length, 0);
  assert.match(corrupt[0]?.error.message ?? '', /it holds allocation/);
});

test('any corruption of a record is detected', () => {
  const text = encodeRecord(record());
  fc.assert(
    fc.property(fc.nat(text.length - 2), fc.integer({ min: 1, max: 127 }), (at, change) => {
      const code = text.charCodeAt(at) ^ change;
      const damaged = text.slice(0, at) + String.fromCharCode(code) + text.slice(at + 1);
      assert.throws(() => decodeRecord(damaged));
    }),
    { numRuns: 300 },
  );
  for (const bad of ['', 'x', '{}', '\0\0\0', text.slice(1)]) assert.throws(() => decodeRecord(bad));
});

test('all allocations of a large job are saved, and share one copy of it when loaded', async (t) => {
  const { stateDir, store } = await open(t);
  const Job = mockJob({ Meta: { text: 'x'.repeat(600_000) } });
  const records = Array.from({ length: 10 }, () =>
    record({ alloc: { ...mockAlloc(), ID: randomUUID(), Job } }),
  );
  await Promise.all([...records, ...records].map((each) => store.save(each)));
  await store.settled();
  const loaded = await new AllocStore({ stateDir }, { log: nullLogger }).load();
  assert.equal(loaded.records.length, 10);
  assert.equal(new Set(loaded.records.map(({ alloc }) => alloc.Job)).size, 1);
});

test('nothing is written after the store has settled, even for a save that nobody waited for', async (t) => {
  const { store, allocs } = await open(t);
  const one = record();
  const saved = store.save(one);
  await store.settled();
  assert.deepEqual(readdirSync(allocs), [`${one.alloc.ID}.json`]);
  await saved;
});

test("the disk has a task's network, user and job environment, and only memory has its secrets", async (t) => {
  const { stateDir, allocs } = await open(t);
  const log = nullLogger;
  const shared = await mkdtemp('/dev/shm/serai-test-');
  t.after(() => rm(shared, { recursive: true, force: true }));
  const setups = new SetupsInMemory(new SharedMemorySecrets({ allocDir: stateDir, shared }, { log }));
  const network = { path: '/run/netns/a', holder: null, hostname: '' };
  const jobEnv = { EMPTY: '' };
  const driverTask = { id: 'a/web/1', driver: 'exec', handle: {}, setup: { ...setup, network }, jobEnv };
  const one = record({ tasks: { web: { ...(record().tasks['web'] ?? assert.fail()), driverTask } } });
  const store = new AllocStore({ stateDir }, { log, setups });
  await store.save(one);
  await store.settled();

  const setupIn = async (from: AllocStore) => (await from.load()).records[0]?.tasks['web']?.driverTask?.setup;
  assert.deepEqual(await setupIn(store), driverTask.setup);
  assert.deepEqual(await setupIn(new AllocStore({ stateDir }, { log })), {
    ...emptyTaskSetup,
    env: jobEnv,
    user: setup.user,
    network,
  });
  assert.doesNotMatch(await readFile(join(allocs, `${one.alloc.ID}.json`), 'utf8'), /eyJ/);
});
