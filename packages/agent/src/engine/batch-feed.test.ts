// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heapInUse } from '#testing';
import { BatchFeed, maxUnreadBytes } from './batch-feed.ts';
import type { CommittedBatch } from './contract.ts';

const batch = (index: number, bytes = 0): CommittedBatch => ({
  index,
  changes: [{ key: 'k', value: Buffer.alloc(bytes) }],
});

async function indexes(stream: AsyncIterable<CommittedBatch>, count: number): Promise<number[]> {
  const found: number[] = [];
  for await (const { index } of stream) if (found.push(index) === count) break;
  return found;
}

test('a follower receives the retained batches and then new ones', async () => {
  const feed = new BatchFeed(10);
  feed.push(batch(11));
  const following = indexes(feed.follow(10), 3);
  feed.push(batch(12));
  feed.push(batch(13));
  assert.deepEqual(await following, [11, 12, 13]);
});

test('each follower has its own position', async () => {
  const feed = new BatchFeed(0);
  const both = [indexes(feed.follow(0), 3), indexes(feed.follow(2), 1)];
  for (let i = 1; i <= 3; i++) feed.push(batch(i));
  assert.deepEqual(await Promise.all(both), [[1, 2, 3], [3]]);
});

test('batches from before the feed started are unavailable', async () => {
  const feed = new BatchFeed(10);
  await assert.rejects(indexes(feed.follow(4), 1), {
    code: 'conflict',
    message: /after index 4 are not kept/,
  });
});

test('old batches are evicted by count and size, and a follower that needs them is notified', async () => {
  const many = new BatchFeed(0);
  for (let i = 1; i <= 5000; i++) many.push(batch(i));
  await assert.rejects(indexes(many.follow(0), 1), { code: 'conflict' });
  assert.deepEqual(await indexes(many.follow(4998), 2), [4999, 5000]);
  const large = new BatchFeed(0);
  for (let i = 1; i <= 6; i++) large.push(batch(i, 1024 * 1024));
  await assert.rejects(indexes(large.follow(0), 1), { code: 'conflict' });
  assert.deepEqual(await indexes(large.follow(3), 3), [4, 5, 6]);
});

test('a busy follower misses no batch, and the feed shrinks again once it has caught up', async () => {
  const feed = new BatchFeed(0);
  const follower = feed.follow(0);
  feed.push({ index: 1, changes: [], reset: true });
  await follower.next();
  // These commits arrive while the follower reloads the state.
  const committed = Array.from({ length: 5000 }, (_, at) => at + 2);
  for (const index of committed) feed.push(batch(index, 2048));
  for (const index of committed) assert.equal((await follower.next()).value?.index, index);
  await assert.rejects(indexes(feed.follow(1), 1), { code: 'conflict' });
});

test('batches are kept for a follower only up to a limit, and only until it ends', async () => {
  const feed = new BatchFeed(0);
  const stuck = feed.follow(0);
  feed.push(batch(1));
  await stuck.next();
  const { changes } = batch(0, maxUnreadBytes / 16);
  for (let index = 2; index <= 18; index++) feed.push({ index, changes });
  assert.deepEqual(await indexes(feed.follow(10), 1), [11]);
  await assert.rejects(stuck.next(), { code: 'conflict' });
  await assert.rejects(indexes(feed.follow(10), 1), { code: 'conflict' });
});

test('the event loop runs while a follower reads a backlog', async () => {
  const feed = new BatchFeed(0);
  const changes = Array.from({ length: 500 }, () => ({ key: 'k', value: null }));
  for (let index = 1; index <= 20; index++) feed.push({ index, changes });
  const turn = new Promise((resolve) => setImmediate(resolve, 'a turn'));
  const read = indexes(feed.follow(0), 20);
  assert.equal(await Promise.race([turn, read]), 'a turn');
  assert.equal((await read).length, 20);
});

test('a batch larger than the retention limit still reaches its followers', async () => {
  const feed = new BatchFeed(0);
  feed.push(batch(1, 20 * 1024 * 1024));
  assert.deepEqual(await indexes(feed.follow(0), 1), [1]);
});

test('every follower receives a reset next, regardless of its position', async () => {
  const feed = new BatchFeed(0);
  const early = indexes(feed.follow(0), 3);
  feed.push(batch(1));
  await new Promise<void>((resolve) => setImmediate(resolve));
  feed.push({ index: 40, changes: [], reset: true });
  feed.push(batch(41));
  assert.deepEqual(await early, [1, 40, 41]);
  assert.deepEqual(await indexes(feed.follow(0), 2), [40, 41]);
  assert.deepEqual(await indexes(feed.follow(40), 1), [41]);
});

test('closing ends every follower', async () => {
  const feed = new BatchFeed(0);
  const following = [indexes(feed.follow(0), 5), indexes(feed.follow(0), 5)];
  feed.close();
  assert.deepEqual(await Promise.all(following), [[], []]);
});

test('retained memory matches the counted size, even when values are views of larger buffers', async () => {
  const feed = new BatchFeed(0);
  const held = async (): Promise<number> => (await heapInUse()) + process.memoryUsage().arrayBuffers;
  const before = await held();
  for (let i = 1; i <= 4000; i++) {
    // The rows are small slices of one large message, the rest of which is no longer needed.
    const message = Buffer.alloc(64 * 1024);
    const changes = Array.from({ length: 10 }, (_, at) => ({
      key: `allocs\0${i}-${at}`,
      value: message.subarray(at * 100, at * 100 + 100),
    }));
    feed.push({ index: i, changes });
  }
  const bytes = (await held()) - before;
  assert.ok(bytes < 6 * 1024 * 1024, `${bytes} bytes for 4 MiB`);
  assert.equal(feed.index, 4000);
});
