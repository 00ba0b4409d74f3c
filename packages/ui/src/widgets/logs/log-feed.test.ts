// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiClient } from '@serai/api';
import { LogBuffer } from './log-buffer.ts';
import { LogFeed } from './log-feed.ts';

/** Chunks that arrive together, with many times more lines than fit into one event loop turn. */
const chunks = 2_000;
const chunk = `${JSON.stringify({ Alloc: 'a', Task: 't', Stream: 'stdout', Text: 'GET / 200' })}\n`.repeat(
  50,
);

async function* log(): AsyncGenerator<string> {
  for (let i = 0; i < chunks; i++) yield chunk;
}

test('reading a long log yields to the event loop', async () => {
  const client = { open: () => Promise.resolve({ textChunks: log }) } as unknown as ApiClient;
  const buffer = new LogBuffer();
  const signal = new AbortController().signal;
  const feed = new LogFeed({ client, buffer, signal, changed: () => {} });
  let turns = 0;
  const timer = setInterval(() => {
    turns += 1;
  });
  await feed.read({ job: 'web', namespace: 'default', allocations: [], group: '', task: '', back: 1 });
  clearInterval(timer);
  assert.equal(buffer.length, chunks * 50);
  assert.ok(turns > 2, `${turns} turns`);
});

test('gaps are marked where they are, and only a log that has ended is a failure', async () => {
  const lines = [
    { Stream: 'stderr', Text: 'old crash' },
    { Stream: 'stdout', Text: 'recent', IsCut: true },
    { Stream: 'stdout', Error: 'log interrupted: lines are missing' },
    { Stream: 'stderr', Error: 'Unknown node' },
  ].map((line) => `${JSON.stringify({ Alloc: 'a', Task: 'web', ...line })}\n`);
  const client = { open: () => Promise.resolve({ textChunks: () => lines }) } as unknown as ApiClient;
  const buffer = new LogBuffer();
  const feed = new LogFeed({ client, buffer, signal: new AbortController().signal, changed: () => {} });
  await feed.read({ job: 'web', namespace: 'default', allocations: [], group: '', task: '', back: 1 });
  assert.equal(
    [...buffer.plainLines(() => '')].join(''),
    'old crash\n(earlier stdout is not loaded)\nrecent\n(log interrupted: lines are missing)\n',
  );
  assert.deepEqual(feed.failures, ['a web: Unknown node']);
});
