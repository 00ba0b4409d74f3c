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
