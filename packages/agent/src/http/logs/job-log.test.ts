// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import type { JobLogLine } from '@serai/api';
import { systemClock, timestampInLogLine } from '#base';
import { VirtualClock } from '#testing';
import { JobLog, maxBufferedLogChars } from './job-log.ts';
import { LineSplitter, maxLineLength } from './line-splitter.ts';
import type { LogPiece } from './source-lines.ts';

const output = (text: string, ...times: number[]): LogPiece => ({
  kind: 'output',
  data: Buffer.from(text),
  times,
});

/** A source that delivers pieces, throws errors, and waits for functions. */
const source = (Task: string, ...pieces: readonly (LogPiece | Error | (() => Promise<unknown>))[]) => ({
  of: { Alloc: 'a', Group: 'g', Task, Node: 'n', Stream: 'stdout' },
  untimedMs: 0,
  untilMs: Infinity,
  async *open() {
    for (const piece of pieces) {
      if (piece instanceof Error) throw piece;
      if (typeof piece === 'function') await piece();
      else yield piece;
    }
  },
});

const never = new AbortController().signal;

test('lines are merged by the time of their first byte, whatever they say, and wait for a slow node', async () => {
  const clock = new VirtualClock();
  const log = new JobLog(clock, never);
  void log.add(
    source(
      'a',
      output('2030-01-01T00:00:00Z one\nthr', 0, 1_000, 25, 3_000),
      output('ee\nsix\n', 0, 5_000, 3, 6_000),
    ),
  );
  void log.add(
    source('b', () => clock.sleep(2_000), { kind: 'cut' }, output('two\nfour\n', 0, 2_000, 4, 4_000)),
  );
  void log.add(source('c', new Error('No path to node')));
  void log.add({ ...source('d', output('five\nlate\n', 0, 5_999, 5, 6_000)), untilMs: 5 });
  const merged = Readable.from(log.lines(() => false)).toArray();
  await clock.advance(3_000);
  const found: JobLogLine[] = (await merged).flat();
  assert.deepEqual(
    found.map(({ Text, Error: error }) => error || Text),
    ['2030-01-01T00:00:00Z one', 'two', 'three', 'four', 'five', 'six', 'No path to node'],
  );
  assert.equal(found[2]?.Time, '1970-01-01T00:00:00.003Z');
  assert.deepEqual(
    found.filter(({ IsCut }) => IsCut),
    [found[1]],
  );
});

test('new lines that arrive a moment apart are put in order, and a silent node holds none back for long', async () => {
  const clock = new VirtualClock();
  const log = new JobLog(clock, never);
  const forever = () => new Promise(() => {});
  const caughtUp = { kind: 'caught-up' } as const;
  void log.add(source('a', caughtUp, () => clock.sleep(10_000), output('second\n', 0, 2), forever));
  void log.add(source('b', caughtUp, () => clock.sleep(10_050), output('first\n', 0, 1), forever));
  void log.add(source('hung', forever));
  const dots = Array.from({ length: 20 }, () => [() => clock.sleep(50), output('.', 0, 3)]).flat();
  void log.add(source('progress', caughtUp, () => clock.sleep(9_900), ...dots, forever));
  const texts: string[] = [];
  void (async () => {
    for await (const batch of log.lines(() => true))
      texts.push(...batch.map(({ Text, Error: error }) => error || Text));
  })();
  for (let step = 0; step < 206; step++) await clock.advance(50);
  assert.deepEqual(texts, [
    'first',
    'second',
    'log interrupted: its node is slow to respond, so its lines come late',
  ]);
});

test('lines are reassembled from chunks, wherever the chunks are split', () => {
  const lines = new LineSplitter();
  const bytes = Buffer.from('grün\r\nblau');
  assert.deepEqual(
    [...bytes].flatMap((byte) => lines.push(Uint8Array.of(byte))),
    ['grün'],
  );
  assert.deepEqual(lines.end(), ['blau']);
  assert.equal(lines.push(Buffer.alloc(maxLineLength + 5, 'x')).length, 1, 'one that never ends is cut');
});

test('timestamps are parsed from the start of a line or from a time field', () => {
  const ms = Date.parse('2026-01-02T03:04:05Z');
  for (const line of [
    '2026-01-02T03:04:05Z x',
    '[2026-01-02 03:04:05] x',
    '2026-01-02T05:04:05+02:00 x',
    `{"level":"info","ts":${ms / 1000}}`,
    `{"time":${ms}}`,
    'level=info time=2026-01-02T03:04:05Z msg=x',
  ])
    assert.equal(timestampInLogLine(line), ms, line);
  for (const line of ['', 'hello', '2026 was a year', '{"time":"soon"}'])
    assert.equal(timestampInLogLine(line), undefined, line);
});

test('large logs are read only as fast as they are delivered, in small batches, completely and in order', async () => {
  const text = `${'x'.repeat(9_999)}\n`;
  const total = (3 * maxBufferedLogChars) / text.length;
  let read = 0;
  let delivered = 0;
  const log = new JobLog(systemClock, never);
  for (const first of [0, 1]) {
    async function* open() {
      for (let at = first; at < total; at += 2, read += 1) yield output(text, 0, at * 1_000);
    }
    void log.add({ ...source('a'), open });
  }
  for await (const batch of log.lines(() => false)) {
    for (const { Time } of batch) assert.equal(Date.parse(Time), delivered++);
    assert.ok(batch.length * text.length < 500_000, `a batch of ${batch.length} lines`);
    assert.ok((read - delivered) * text.length <= maxBufferedLogChars, `${read - delivered} lines buffered`);
  }
  assert.equal(delivered, total);
});

test('text without a newline is delivered while the task keeps running, and only once', async () => {
  const seen = Promise.withResolvers<void>();
  const log = new JobLog(systemClock, AbortSignal.timeout(30_000));
  void log.add(
    source('a', output('fir'), output('st\nConnecting... '), () => seen.promise, output('\r\n\nlast')),
  );
  const texts: string[] = [];
  for await (const batch of log.lines(() => false)) {
    texts.push(...batch.map(({ Text }) => Text));
    if (texts.includes('Connecting... ')) seen.resolve();
  }
  assert.deepEqual(texts, ['first', 'Connecting... ', '', 'last']);
});
