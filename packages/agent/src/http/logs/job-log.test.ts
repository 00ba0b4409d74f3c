// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JobLogLine } from '@serai/api';
import { systemClock, timestampInLogLine } from '#base';
import { JobLog, LineSplitter, maxBufferedLogChars, maxLineLength } from './job-log.ts';

const source = (Task: string, ...pieces: readonly (string | Error)[]) => ({
  of: { Alloc: 'a', Group: 'g', Task, Node: 'n', Stream: 'stdout' },
  untimedMs: Date.parse('2026-01-02T00:00:00Z'),
  open: async () =>
    (async function* () {
      for (const piece of pieces) {
        if (piece instanceof Error) throw piece;
        yield Buffer.from(piece);
      }
    })(),
});

test('existing lines are merged by timestamp, and a line without one stays with the preceding line', async () => {
  const log = new JobLog(systemClock);
  void log.add(source('a', '2026-01-01T00:00:01Z one\n  at x\n', '2026-01-01T00:00:03Z three\n'));
  void log.add(source('b', '{"time":"2026-01-01T00:00:02Z","msg":"two"}\n'));
  void log.add(source('c', new Error('No path to node')));
  const found: JobLogLine[] = [];
  for await (const batch of log.lines(new AbortController().signal, () => false)) found.push(...batch);
  assert.deepEqual(
    found.map(({ Text, Error: error }) => error || Text.slice(0, 30)),
    [
      '2026-01-01T00:00:01Z one',
      '  at x',
      '{"time":"2026-01-01T00:00:02Z"',
      '2026-01-01T00:00:03Z three',
      'No path to node',
    ],
  );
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

test('a large log is read only as fast as it is delivered, in small batches, and completely', async () => {
  const line = Buffer.from(`${'x'.repeat(9_999)}\n`);
  const total = (3 * maxBufferedLogChars) / line.length;
  let read = 0;
  let delivered = 0;
  const open = async () =>
    (async function* () {
      for (; read < total; read += 1) yield line;
    })();
  const log = new JobLog(systemClock);
  void log.add({ ...source('a'), open });
  for await (const batch of log.lines(new AbortController().signal, () => false)) {
    delivered += batch.length;
    assert.ok(batch.length * line.length < 500_000, `a batch of ${batch.length} lines`);
    assert.ok((read - delivered) * line.length <= maxBufferedLogChars, `${read - delivered} lines buffered`);
  }
  assert.equal(delivered, total);
});

test('text without a newline is delivered while the task keeps running, and only once', async () => {
  const seen = Promise.withResolvers<void>();
  const open = async () =>
    (async function* () {
      yield Buffer.from('fir');
      yield Buffer.from('st\nConnecting... ');
      await seen.promise;
      yield Buffer.from('\r\n\nlast');
    })();
  const log = new JobLog(systemClock);
  void log.add({ ...source('a'), open });
  const texts: string[] = [];
  for await (const batch of log.lines(AbortSignal.timeout(30_000), () => false)) {
    texts.push(...batch.map(({ Text }) => Text));
    if (texts.includes('Connecting... ')) seen.resolve();
  }
  assert.deepEqual(texts, ['first', 'Connecting... ', '', 'last']);
});
