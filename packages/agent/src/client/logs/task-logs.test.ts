// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Allocation, ClientLogs_Search, make, type RequestOf } from '@serai/api';
import { type Clock, Conditions, nullLogger, nullMetrics, systemClock } from '#base';
import { NewestLogLines } from '#model';
import { encodeLogTimes, logTimesPath } from '#supervisor';
import { mockJob } from '#testing';
import type { HostReader } from '../host/host-reader.ts';
import { planLogRemoval } from './retention-plan.ts';
import { type LoggedAlloc, listLogStreams } from './stream-files.ts';
import { TaskLogs } from './task-logs.ts';
import { extendTimeIndex } from './time-index.ts';
import { findLogStart, type LogRange } from './timed-log.ts';

const limits = { maxAgeMs: 3_600_000, maxSizeBytes: 4e6, maxNamespaceSizeBytes: 1e6 };
const startMs = Math.floor(Date.now() / 1000) * 1000 - 600_000;

function setUp(t: TestContext, usage: HostReader['usage'] = async () => undefined) {
  const stateDir = mkdtempSync(join(tmpdir(), 'serai-logs-'));
  t.after(() => rmSync(stateDir, { recursive: true }));
  const runners = new Set<LoggedAlloc>();
  // Searches time out only if a test configures it.
  const time = { elapsedMs: 0, stepMs: 0 };
  const monotonicMs = (): number => {
    time.elapsedMs += time.stepMs;
    return time.elapsedMs;
  };
  const clock: Clock = Object.create(systemClock, { monotonicMs: { value: monotonicMs } });
  const deps = { clock, log: nullLogger, metrics: nullMetrics, host: { usage } };
  const logs = new TaskLogs(
    { stateDir, logRetention: limits },
    { ...deps, conditions: new Conditions(clock), node: () => ({ Name: 'n' }), runners: () => [...runners] },
  );
  const add = (fields: Partial<Allocation> = {}) => {
    const id = randomUUID();
    const path = join(stateDir, id);
    mkdirSync(`${path}/alloc/logs`, { recursive: true });
    const alloc = make(Allocation, {
      Namespace: 'shop',
      JobID: 'web',
      CreateIndex: 5,
      CreateTime: startMs * 1e6,
      ...fields,
    });
    const runner = {
      id,
      alloc,
      isOver: false,
      dir: { path, taskPaths: () => ({ stateDir: path }) },
      tasks: new Map([['app', 0]]),
    };
    runners.add(runner);
    return {
      path: `${path}/alloc/logs`,
      write: async (text: string, second: number, name = 'app.stdout.0') => {
        appendFileSync(`${path}/alloc/logs/${name}`, text);
        utimesSync(`${path}/alloc/logs/${name}`, 0, startMs / 1000 + second);
        await extendTimeIndex(join(stateDir, 'task-logs/times', id), await listLogStreams(runner), 0);
      },
      /** Appends a line as a writer that records times does. */
      record: (text: string, timeUs: number, type = 'stdout', index = 0) => {
        const file = `${path}/alloc/logs/app.${type}.${index}`;
        const offset = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
        appendFileSync(
          logTimesPath(path, type, index),
          encodeLogTimes([{ offset, timeUs: startMs * 1_000 + timeUs }]),
        );
        appendFileSync(file, `${text}\n`);
      },
      start: async (range: Partial<LogRange>) => {
        const all = {
          task: 'app',
          type: 'stdout',
          bytes: 2 ** 40,
          lines: Infinity,
          sinceUs: 0,
          untilUs: Infinity,
        };
        return await findLogStart(await logs.current(runner), { ...all, ...range }, t.signal);
      },
      collect: async () => {
        await logs.release(runner);
        rmSync(path, { recursive: true });
        runners.delete(runner);
      },
    };
  };
  const search = async (query: Partial<RequestOf<typeof ClientLogs_Search>> = {}) =>
    (
      await logs.search(
        make(ClientLogs_Search.request, { Namespace: 'shop', JobID: 'web', Limit: 5000, ...query }),
      )
    ).Result;
  const texts = async (query: Parameters<typeof search>[0] = {}) =>
    (await search(query)).Lines?.map(({ Text }) => Text);
  return { stateDir, time, add, search, texts };
}

test('lines are found by time and text, before and after their allocation is collected', async (t) => {
  const { add, search, texts } = setUp(t);
  const alloc = add();
  const stamped = `${new Date(startMs + 15_000).toISOString()} Error two`;
  await alloc.write('one\n\n', 10);
  await alloc.write(`${stamped}\n1999-01-01 00:00:00 wrong clock\n`, 20);
  await alloc.write('error three', 30, 'app.stdout.1');
  for (const step of [async () => {}, alloc.collect]) {
    await step();
    const times = (await search()).Lines?.map(({ Time }) => (Date.parse(Time) - startMs) / 1000);
    assert.deepEqual(times, [10, 10, 15, 20, 30]);
    assert.deepEqual(await texts({ Text: 'ERROR' }), [stamped, 'error three']);
    assert.deepEqual(await texts({ SinceMs: startMs + 11_000, UntilMs: startMs + 16_000 }), [stamped]);
    assert.deepEqual(await texts({ Stream: 'stderr' }), []);
    assert.deepEqual(
      [await texts({ Limit: 1 }), (await search({ Limit: 1 })).Truncated],
      [['error three'], true],
    );
    assert.equal((await search({ Limit: 5 })).Truncated, false);
  }
});

test('a search finds text whose color changes', async (t) => {
  const { add, texts } = setUp(t);
  const line = '\u001b[1;31mERROR\u001b[0m db refused';
  await add().write(`${line}\n`, 1);
  assert.deepEqual([await texts({ Text: 'error db' }), await texts({ Text: '31m' })], [[line], []]);
});

test('a search includes launched jobs, but no other namespace, deleted namespace or linked file', async (t) => {
  const { stateDir, add, texts } = setUp(t);
  const own = add({ JobID: 'web/periodic-1', Job: mockJob({ ParentID: 'web' }) });
  const others = [add({ Namespace: 'blog' }), add({ JobID: 'web2' })];
  await own.write('own\n', 1);
  for (const other of others) await other.write('other\n', 1);
  writeFileSync(join(stateDir, 'outside'), 'outside\n');
  symlinkSync(join(stateDir, 'outside'), join(own.path, 'app.stderr.0'));
  assert.deepEqual(await texts(), ['own']);
  assert.deepEqual(await texts({ NamespaceCreateIndex: 6 }), []);
  for (const alloc of [own, ...others]) await alloc.collect();
  assert.deepEqual(await texts(), ['own']);
  assert.deepEqual(await texts({ NamespaceCreateIndex: 6 }), []);
});

test('a noisy namespace loses its own oldest logs, and a noisy stream does not displace a quiet one', async (t) => {
  const { add, texts } = setUp(t);
  const quiet = add({ Namespace: 'blog' });
  await quiet.write('quiet\n', 0);
  await quiet.collect();
  const noise = Array.from({ length: 4000 }, (_, at) => `${at} ${'x'.repeat(99)}`);
  for (let run = 1; run <= 6; run++) {
    const alloc = add();
    await alloc.write(`run ${run}\n`, run, 'app.stderr.0');
    await alloc.write(`${noise.join('\n')}\n`, run);
    await alloc.collect();
  }
  assert.deepEqual(await texts({ Text: 'run' }), ['run 4', 'run 5', 'run 6']);
  assert.deepEqual(await texts({ Stream: 'stdout', Limit: 2000 }), noise.slice(-2000));
  assert.deepEqual(await texts({ Namespace: 'blog' }), ['quiet']);
});

test('nothing is retained on a disk that is almost full', async (t) => {
  const { add, texts } = setUp(t, async () => ({
    size: 1e9,
    free: 1e7,
    available: 1e7,
    inodes: 0,
    inodesFree: 0,
  }));
  const alloc = add();
  await alloc.write('lost\n', 1);
  await alloc.collect();
  assert.deepEqual(await texts(), []);
});

test('expired logs are deleted, and a full node takes from the namespace that uses the most', () => {
  const of = (namespace: string, endedMs: number, bytes: number) => ({ namespace, endedMs, bytes });
  const all = [of('a', 1, 1), of('a', 50, 30), of('b', 60, 40), of('b', 70, 40)];
  assert.deepEqual(
    planLogRemoval(all, { maxAgeMs: 90, maxSizeBytes: 100, maxNamespaceSizeBytes: 100 }, 100),
    [
      { logs: all[0], reason: 'age' },
      { logs: all[2], reason: 'size' },
    ],
  );
});

test('a search that runs out of time is marked as incomplete', async (t) => {
  const { time, add, search } = setUp(t);
  await add().write('line\n', 1);
  time.stepMs = 60_000;
  assert.equal((await search()).MissingNodes, 1);
});

test('a search that runs out of time returns a cursor, which leads to every match in all streams', async (t) => {
  const { time, add, search } = setUp(t);
  const retained = add();
  const running = add();
  const filler = `${'x'.repeat(999)}\n`.repeat(100);
  const written: string[] = [];
  for (let second = 1; second <= 8; second++)
    for (const [alloc, name] of [
      [retained, 'app.stdout.0'],
      [running, 'app.stdout.0'],
      [running, `app.stderr.${second}`],
    ] as const) {
      written.push(`match ${written.length}`);
      await alloc.write(`${written.at(-1)}\n${alloc === running ? filler : ''}`, second * 10, name);
    }
  await retained.collect();
  time.stepMs = 200;
  const found = new Set<string>();
  let pages = 0;
  for (let Cursor: string | undefined = ''; Cursor !== undefined && pages < 50; pages++) {
    const { Lines, MissingNodes, Unfinished } = await search({ Text: 'match', Cursor });
    assert.equal(MissingNodes, Unfinished?.Nodes ?? 0);
    for (const { Text } of Lines ?? []) found.add(Text);
    Cursor = Unfinished?.Cursor;
  }
  assert.deepEqual(found, new Set(written));
  assert.ok(pages > 2 && pages < 50, `${pages} pages`);
});

/** Follows the cursor through all pages, merging the nodes' results as a server does. Returns the lines, oldest first. */
async function readPages(nodes: ReturnType<typeof setUp>[], Limit: number, betweenPages = async () => {}) {
  const texts: string[] = [];
  for (let page = 0, Cursor = ''; page < 50; page++) {
    const found = new NewestLogLines(Limit);
    for (const node of nodes) {
      const { Lines, Truncated } = await node.search({ Limit, Cursor });
      found.add(Lines ?? [], Truncated);
    }
    texts.unshift(...found.lines.map(({ Text }) => Text));
    if (!found.isTruncated) return texts;
    Cursor = found.lines[0]?.Cursor ?? '';
    await betweenPages();
  }
  assert.fail('the pages do not end');
}

const numbered = (name: string, count: number, padding = ''): string[] =>
  Array.from({ length: count }, (_, at) => `${name} ${at}${padding}`);

test('the cursor pages through bursts with the same time in several files, streams and nodes', async (t) => {
  const first = setUp(t);
  const second = setUp(t);
  const a = numbered('a', 12_000);
  const b = numbered('b', 700);
  const c = numbered('c', 1_500);
  const d = numbered('d', 1_500);
  const alloc = first.add();
  await alloc.write(`${a.slice(0, 9_000).join('\n')}\n`, 10);
  await alloc.write(`${a.slice(9_000).join('\n')}\n`, 10, 'app.stdout.1');
  await alloc.write(`${b.join('\n')}\n`, 10, 'app.stderr.0');
  await first.add().write(`${c.join('\n')}\n`, 10);
  await second.add().write(`${d.join('\n')}\n`, 10);
  for (const step of [async () => {}, alloc.collect]) {
    await step();
    const byStream = Object.groupBy(await readPages([first, second], 1_000), (text) => text.charAt(0));
    assert.deepEqual({ ...byStream }, { a, b, c, d });
  }
});

test('output that is written between pages does not hide or repeat older lines', async (t) => {
  const node = setUp(t);
  const files = [node.add(), node.add()].map(({ path }) => `${path}/app.stdout.0`);
  let second = 0;
  // Unlike `write`, this leaves the output unindexed.
  const append = async (text: string) => {
    for (const file of files) {
      appendFileSync(file, text);
      utimesSync(file, 0, startMs / 1000 + ++second);
    }
  };
  const old = numbered('old', 10);
  await append(`${old.join('\n')}\n`);
  assert.deepEqual(await readPages([node], 3, () => append('new\n')), [...old, ...old]);
});

test('a page that reaches the character limit skips no lines', async (t) => {
  const first = setUp(t);
  const second = setUp(t);
  const long = numbered('long', 40, 'x'.repeat(30_000));
  await first.add().write('same node\n', 2);
  await first.add().write(`${long.join('\n')}\n`, 3);
  await second.add().write('other node\n', 1);
  for (const nodes of [
    [first, second],
    [second, first],
  ])
    assert.deepEqual(await readPages(nodes, 1_000), ['other node', 'same node', ...long]);
});

test('a continued search does not read the allocations again that started after its cursor', async (t) => {
  const { time, add, search } = setUp(t);
  const filler = `${'x'.repeat(999)}\n`.repeat(500);
  for (let run = 0; run < 8; run++)
    await add({ CreateTime: (startMs + run * 10_000) * 1e6 }).write(`match ${run}\n${filler}`, run * 10 + 5);
  time.stepMs = 100;
  const found = new Set<string>();
  for (let Cursor: string | undefined = ''; Cursor !== undefined; ) {
    const { Lines, Unfinished } = await search({ Text: 'match', Cursor });
    for (const { Text } of Lines ?? []) found.add(Text);
    Cursor = Unfinished?.Cursor;
  }
  assert.equal(found.size, 8);
});

test('recorded times order both streams to the microsecond, across pages and after collection', async (t) => {
  const node = setUp(t);
  const alloc = node.add();
  await alloc.write('before the upgrade\n', 0);
  const written = numbered('2001-01-01T00:00:00Z misleading', 3_000);
  for (const [at, text] of written.entries())
    alloc.record(text, 1_000 + at * 400, at % 3 === 0 ? 'stderr' : 'stdout', at < 2_500 ? 0 : 1);
  for (const step of [async () => {}, alloc.collect]) {
    await step();
    assert.deepEqual(await readPages([node], 700), ['before the upgrade', ...written]);
    const period = { SinceMs: startMs + 801, UntilMs: startMs + 802 };
    assert.deepEqual(await node.texts(period), written.slice(2_000, 2_005));
  }
});

test('a log starts at the lines, time or bytes that the reader wants, and says if the bytes cut it', async (t) => {
  const alloc = setUp(t).add();
  for (const [at, type] of ['stdout', 'stdout', 'stderr', 'stdout', 'stderr'].entries())
    alloc.record(`line${at}`, at * 10, type);
  const at = (offset: number, isCut = false) => ({ index: 0, offset, isCut });
  assert.deepEqual(await alloc.start({}), at(0));
  assert.deepEqual([await alloc.start({ lines: 0 }), await alloc.start({ lines: 1 })], [at(18), at(18)]);
  assert.deepEqual(await alloc.start({ lines: 3 }), at(12));
  assert.deepEqual(await alloc.start({ lines: 3, type: 'stderr' }), at(0));
  assert.deepEqual(await alloc.start({ lines: 2, untilUs: startMs * 1_000 + 20 }), at(6));
  assert.deepEqual(await alloc.start({ sinceUs: startMs * 1_000 + 10 }), at(6));
  assert.deepEqual(
    [await alloc.start({ bytes: 12 }), await alloc.start({ bytes: 11 })],
    [at(6, true), at(12, true)],
  );
  assert.deepEqual(await alloc.start({ bytes: 12, lines: 3 }), at(12));
});
