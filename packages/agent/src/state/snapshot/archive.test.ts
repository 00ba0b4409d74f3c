// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { nullLogger, nullMetrics, readTar, tarEnd, tarFileHeader, tarPadding } from '#base';
import { encodeRowStream } from '#engine';
import { GatedEngine, mockAlloc, mockJob, mockNode, snapshotRows, VirtualClock } from '#testing';
import { upsertJob } from '../operations/job/job.ts';
import { upsertPlanResults } from '../operations/plan.ts';
import type { StoredRows } from '../state-engine.ts';
import { StateStore } from '../store.ts';
import type { Tx } from '../tx.ts';
import { WriteLoop } from '../write-loop.ts';
import { openArchive } from './archive.ts';
import { inspectArchive, readArchive, writeArchive } from './snapshot.ts';

interface Harness {
  readonly engine: GatedEngine;
  readonly store: StateStore;
  readonly writes: WriteLoop;
  readonly directory: string;
}

async function harness(t: TestContext): Promise<Harness> {
  const directory = await mkdtemp(`${tmpdir()}/serai-archive-`);
  t.after(async () => {
    assert.deepEqual(await readdir(directory), [], 'temporary files are gone');
    await rm(directory, { recursive: true, maxRetries: 10 });
  });
  const engine = new GatedEngine();
  const clock = new VirtualClock();
  const store = new StateStore({ freezeRows: true }, { clock });
  const writes = new WriteLoop({}, { engine, store, clock, log: nullLogger, metrics: nullMetrics });
  await store.load(await engine.open());
  await writes.start();
  return { engine, store, writes, directory };
}

function someJob(id: string) {
  return (tx: Tx): void => {
    const job = upsertJob(tx, { job: mockJob({ ID: id }) });
    const alloc = mockAlloc({ ID: `${id}-alloc`, Job: job });
    upsertPlanResults(tx, {
      result: {
        nodeAllocation: new Map([['n', [alloc]]]),
        nodeUpdate: new Map(),
        nodePreemptions: new Map(),
        deployment: null,
        deploymentUpdates: [],
      },
      job,
      evalId: '',
      nowNs: 1,
    });
  };
}

async function packed(from: Harness): Promise<{ bytes: Buffer; index: number; checksum: string }> {
  const { body, index, checksum, sizeBytes } = await writeArchive(from, from);
  const chunks: Buffer[] = [];
  for await (const chunk of body) chunks.push(chunk as Buffer);
  const bytes = Buffer.concat(chunks);
  assert.equal(bytes.length, sizeBytes);
  // The temporary file is deleted when the body is closed.
  await new Promise<void>((resolve) => setImmediate(resolve));
  while ((await readdir(from.directory)).length > 0)
    await new Promise<void>((resolve) => setImmediate(resolve));
  return { bytes, index, checksum };
}

async function entriesOf(archive: Buffer): Promise<Map<string, Buffer>> {
  const entries = new Map<string, Buffer>();
  for await (const { path, content } of readTar(Readable.from([gunzipSync(archive)])))
    entries.set(path, await buffer(content));
  return entries;
}

function archiveOf(entries: readonly (readonly [string, Buffer])[]): Buffer {
  const blocks = entries.flatMap(([path, content]) => [
    tarFileHeader({ path, sizeBytes: content.length }),
    content,
    tarPadding(content.length),
  ]);
  return gzipSync(Buffer.concat([...blocks, tarEnd]));
}

const sum = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');

describe('snapshot files', () => {
  test('that 0.3.0 packed with another tar writer still open', async (t) => {
    const released =
      'H4sIAAAAAAAAA+3WTUsDMRAG4J77K0LOtUyy+dyb4MEePK16nyQTusK2sLuCKP53sWCF9uBBt4uQ5zKXwEwgL5mORlw/DfvdYjoAYADYZ4XzCgBWMPjGQIC1ii1gwpmOnocR+wX8utfp5f6JN/5I/dDud7wWK7654TUfqMf2yvIV3+wSvfDarvg99d3hRNO+Eq/9+3LuwYs/MYw40jq0s+ZfnOdf25L/Sxi3xA5vYO5Bilk0t9dSm+bhrpmux0/5lxWc5l/pquT/ElAZrxIRGa+dqmTyIgplswnBYyKRTayyVkZStlm56LOn4JWJSC5VWjHWfW2QS28lRXAhWm0BHSgJxlcITlLwKFBjjsHpnAxgiDmJ7F2OMhgbPRFmxo6/UVkviqIoJvYByx1MOwAQAAA=';
    const { directory } = await harness(t);
    const { meta, state } = await openArchive(Readable.from([Buffer.from(released, 'base64')]), directory);
    assert.deepEqual([meta.Index, await text(state.read())], [7, 'the state']);
    await state.discard();
  });

  test('contain meta.json, state.bin and their checksums, and report their digest', async (t) => {
    const from = await harness(t);
    await from.writes.write('job', someJob('web'));
    const { bytes, index, checksum } = await packed(from);
    const entries = await entriesOf(bytes);
    assert.deepEqual([...entries.keys()], ['meta.json', 'state.bin', 'SHA256SUMS']);
    const state = entries.get('state.bin') ?? Buffer.alloc(0);
    const meta = entries.get('meta.json') ?? Buffer.alloc(0);
    assert.deepEqual(JSON.parse(meta.toString()), {
      Version: 1,
      ID: 'serai-1',
      Index: 1,
      Term: 1,
      Size: state.length,
    });
    assert.equal(
      entries.get('SHA256SUMS')?.toString(),
      `${sum(meta)}  meta.json\n${sum(state)}  state.bin\n`,
    );
    assert.equal(index, 1);
    assert.equal(checksum, `sha-256=${createHash('sha256').update(bytes).digest('base64')}`);
  });

  test('restore into another region at a higher index, and wake its blocking queries', async (t) => {
    const from = await harness(t);
    for (const id of ['web', 'db']) await from.writes.write('job', someJob(id));
    const { bytes } = await packed(from);
    const to = await harness(t);
    for (let i = 0; i < 5; i++)
      await to.writes.write('node', (tx) => tx.put('nodes', mockNode({ ID: `n${i}` })));
    const waiting = to.store.blockingQuery({
      minIndex: 100,
      maxWaitMs: 60_000,
      run: (snapshot, watch) => {
        watch.table('jobs');
        return { index: snapshot.tableIndex('jobs'), value: [...snapshot.jobs()].length };
      },
    });
    const resets: boolean[] = [];
    to.store.onCommit(({ reset }) => resets.push(reset));
    const index = await readArchive(to, Readable.from([bytes]), to);
    assert.equal(index, 6);
    assert.deepEqual(await waiting, { index: 2, value: 2 });
    assert.deepEqual(resets, [true]);
    const snapshot = to.store.snapshot();
    assert.deepEqual([snapshot.count('nodes'), snapshot.index], [0, 6]);
    assert.equal(
      snapshot.alloc('web-alloc')?.Job,
      snapshot.jobVersion('default', 'web', 0) && snapshot.jobVersionRows('default', 'web')[0]?.Job,
    );
    assert.deepEqual(snapshot.job('default', 'web'), from.store.snapshot().job('default', 'web'));
    const after = await to.writes.write('job', someJob('new'));
    assert.equal(after.index, 7);
  });

  test('writes that arrive during a restore are applied after it', async (t) => {
    const from = await harness(t);
    await from.writes.write('job', someJob('web'));
    const { bytes } = await packed(from);
    const restoring = readArchive(from, Readable.from([bytes]), from);
    const writing = from.writes.write('job', someJob('later'));
    await Promise.all([restoring, writing]);
    await from.writes.write('job', someJob('last'));
    assert.ok(from.store.snapshot().job('default', 'last'));
    const again = new StateStore({}, { clock: new VirtualClock() });
    await again.load(await from.engine.open());
    assert.deepEqual(snapshotRows(again.snapshot()), snapshotRows(from.store.snapshot()));
  });

  test('take effect without being read back from the engine, exactly as it stores them', async (t) => {
    const from = await harness(t);
    await from.writes.write('job', someJob('web'));
    const { bytes } = await packed(from);
    const amend = {
      apply: (tx: Tx) => tx.put('nodes', mockNode({ ID: 'kept' })),
      encode: (rows: StoredRows) => Readable.from(encodeRowStream(rows)),
    };
    const open = t.mock.method(from.engine, 'open');
    await readArchive({ ...from, amend }, Readable.from([bytes]), from);
    assert.equal(open.mock.callCount(), 0);
    const again = new StateStore({}, { clock: new VirtualClock() });
    await again.load(await from.engine.open());
    const stored = again.snapshot();
    const live = from.store.snapshot();
    assert.ok(live.node('kept'));
    assert.deepEqual(snapshotRows(live), snapshotRows(stored));
    assert.deepEqual([live.index, live.tableIndexes], [stored.index, stored.tableIndexes]);
  });

  test('can be inspected for the rows and bytes of each table', async (t) => {
    const from = await harness(t);
    for (const id of ['web', 'db']) await from.writes.write('job', someJob(id));
    const { bytes } = await packed(from);
    const found = await inspectArchive(
      { readRows: (source) => from.engine.readSnapshot(source) },
      Readable.from([bytes]),
      from,
    );
    assert.deepEqual([found.ID, found.Index, found.Version], ['serai-2', 2, 1]);
    const rows = Object.fromEntries(found.tables.map((table) => [table.name, table.rows]));
    assert.deepEqual(rows, { jobs: 2, jobVersions: 2, jobSummaries: 2, allocs: 2 });
    assert.ok(found.tables.every((table) => table.bytes > 100));
  });

  test('temporary files are readable by the owner only', async (t) => {
    const from = await harness(t);
    const { body } = await writeArchive(from, from);
    const [own = ''] = await readdir(from.directory);
    assert.equal((await stat(`${from.directory}/${own}`)).mode & 0o777, 0o700);
    assert.equal((await stat(`${from.directory}/${own}/file`)).mode & 0o777, 0o600);
    body.destroy();
    while ((await readdir(from.directory)).length > 0)
      await new Promise<void>((resolve) => setImmediate(resolve));
  });
});

/** Returns the decompressed bytes, or undefined if decompression fails. */
function unpacked(bytes: Uint8Array): Buffer | undefined {
  try {
    return gunzipSync(bytes);
  } catch {
    return undefined;
  }
}

describe('invalid snapshot files', () => {
  test('any corruption is detected before the state changes', async (t) => {
    const from = await harness(t);
    await from.writes.write('job', someJob('web'));
    const { bytes } = await packed(from);
    const before = from.store.snapshot();
    await fc.assert(
      fc.asyncProperty(fc.nat(bytes.length - 1), fc.boolean(), async (at, cut) => {
        const damaged = cut ? bytes.subarray(0, at) : Buffer.from(bytes);
        if (!cut) {
          // The modification time and operating system fields of the gzip header are ignored.
          if (at >= 4 && at < 10) return;
          damaged[at] = (damaged[at] ?? 0) ^ 0x04;
          // The padding bits in the last byte of compressed data are also ignored.
          if (unpacked(damaged)?.equals(unpacked(bytes) ?? Buffer.alloc(0))) return;
        }
        await assert.rejects(readArchive(from, Readable.from([damaged]), from), { code: 'invalid' });
        assert.equal(from.store.snapshot(), before);
      }),
      { numRuns: 60 },
    );
  });

  const cases: readonly [string, RegExp, (entries: Map<string, Buffer>) => (readonly [string, Buffer])[]][] =
    [
      ['without state', /"state.bin" is missing/, (e) => [...e].filter(([name]) => name !== 'state.bin')],
      [
        'without checksums',
        /"SHA256SUMS" is missing/,
        (e) => [...e].filter(([name]) => name !== 'SHA256SUMS'),
      ],
      [
        'with a foreign file',
        /it contains an unexpected file named "\.\.\/etc\/passwd"/,
        (e) => [...e, ['../etc/passwd', Buffer.from('x')]],
      ],
      [
        'with a file twice',
        /it contains "meta.json" twice/,
        (e) => [...e, ['meta.json', e.get('meta.json') ?? Buffer.alloc(0)]],
      ],
      [
        'with another state',
        /checksum of "state.bin" does not match/,
        (e) => [...e.set('state.bin', Buffer.from('x'))],
      ],
      [
        'with another description',
        /checksum of "meta.json" does not match/,
        (e) => [...e.set('meta.json', Buffer.from('{}'))],
      ],
      [
        'with a huge description',
        /"meta.json" is larger than/,
        (e) => [...e.set('meta.json', Buffer.alloc(100_000))],
      ],
      [
        'with a description that does not fit',
        /its metadata has index 7, but its state has index 1/,
        (e) => {
          const meta = Buffer.from('{"Version":1,"ID":"x","Index":7}');
          const sums = Buffer.from(
            `${sum(meta)}  meta.json\n${sum(e.get('state.bin') ?? meta)}  state.bin\n`,
          );
          return [...e.set('meta.json', meta).set('SHA256SUMS', sums)];
        },
      ],
      [
        'of another program',
        /written by another program or version/,
        (e) => {
          const meta = Buffer.from('{"Version":9}');
          const sums = Buffer.from(
            `${sum(meta)}  meta.json\n${sum(e.get('state.bin') ?? meta)}  state.bin\n`,
          );
          return [...e.set('meta.json', meta).set('SHA256SUMS', sums)];
        },
      ],
    ];
  for (const [what, message, change] of cases) {
    test(`a file ${what} is rejected`, async (t) => {
      const from = await harness(t);
      await from.writes.write('job', someJob('web'));
      const entries = await entriesOf((await packed(from)).bytes);
      const bytes = archiveOf(change(entries));
      await assert.rejects(readArchive(from, Readable.from([bytes]), from), { code: 'invalid', message });
      assert.equal(from.store.index, 1);
    });
  }

  test('a state that is too large is rejected before it is unpacked', async (t) => {
    const from = await harness(t);
    const bytes = gzipSync(tarFileHeader({ path: 'state.bin', sizeBytes: 17 * 1024 ** 3 }));
    await assert.rejects(readArchive(from, Readable.from([bytes]), from), { code: 'limit' });
  });

  test('plain text, empty input and an interrupted stream are rejected', async (t) => {
    const from = await harness(t);
    for (const bytes of [
      Buffer.from('hello'),
      Buffer.alloc(0),
      gzipSync(Buffer.from('no tar'.repeat(500))),
    ]) {
      await assert.rejects(readArchive(from, Readable.from([bytes]), from), { code: 'invalid' });
    }
    const broken = Readable.from(
      (async function* () {
        yield gzipSync(Buffer.alloc(10)).subarray(0, 5);
        throw new Error('connection lost');
      })(),
    );
    await assert.rejects(readArchive(from, broken, from), /connection lost/);
  });
});
