// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { FakeTerminal } from '#testing';
import { printJobLogs } from './job-logs.ts';

test('a log that the token may not read fails the command, and one that is gone does not', async () => {
  const lines: string[] = [];
  const print = (failure: string): Promise<number> =>
    printJobLogs(
      { ui: { output: (line: string) => lines.push(line) } as never, signal: new AbortController().signal },
      Readable.from([`${JSON.stringify({ Alloc: 'aa', Task: 'web', Error: failure })}\n`]),
      { json: true },
    );
  assert.equal(await print('Unknown allocation "aa"'), 0);
  await assert.rejects(print('rpc error: Permission denied'), { code: 'denied' });
  assert.equal(lines.length, 1);
});

test('a broken log stream is an error unless the user interrupted it', async () => {
  const print = (signal: AbortSignal): Promise<number> =>
    printJobLogs({ ui: {} as never, signal }, Readable.from([]).destroy(new Error('cut')), { json: true });
  assert.equal(await print(AbortSignal.abort()), 0);
  await assert.rejects(print(new AbortController().signal), /cut/);
});

test('a task on a removed node is reported once, with the name of the node', async () => {
  const ui = new FakeTerminal();
  const lines = ['stdout', 'stderr'].map(
    (Stream) =>
      `${JSON.stringify({ Alloc: 'aa', Task: 'db', Node: 'm1', Stream, Error: 'Unknown node "c6"' })}\n`,
  );
  await printJobLogs({ ui, signal: new AbortController().signal }, Readable.from(lines), { json: false });
  assert.deepEqual([ui.out, ui.err], ['', 'aa db | (log ended: its node m1 is no longer in the cluster)\n']);
});

test('a second gap in a log is reported like the first', async () => {
  const ui = new FakeTerminal();
  const gap = { Error: 'log interrupted: lines are missing' };
  const lines = [gap, { Text: 'between' }, gap].map(
    (each) => `${JSON.stringify({ Alloc: 'aa', Task: 'db', ...each })}\n`,
  );
  await printJobLogs({ ui, signal: new AbortController().signal }, Readable.from(lines), { json: false });
  assert.equal(ui.err.match(/lines are missing/g)?.length, 2);
});

test('each log whose older lines are left out is named where it starts', async () => {
  const ui = new FakeTerminal();
  const lines = ['aa', 'bb'].map(
    (Alloc) => `${JSON.stringify({ Alloc, Task: 'db', Stream: 'stdout', Text: 'first', IsCut: true })}\n`,
  );
  await printJobLogs({ ui, signal: new AbortController().signal }, Readable.from(lines), { json: false });
  assert.match(ui.err, /^aa db \| \(Older lines of stdout .*\nbb db \| \(Older lines of stdout /);
});
