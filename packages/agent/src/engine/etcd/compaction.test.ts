// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { protoFields } from '#grpc';
import { VirtualClock } from '#testing';
import type { EtcdClient } from './client/etcd-client.ts';
import { Compaction } from './compaction.ts';

function harness() {
  const clock = new VirtualClock();
  const told: number[] = [];
  const client = {
    call: async (_method: string, message: Buffer) => {
      for (const { number, value } of protoFields(message)) if (number === 1) told.push(Number(value));
      return Buffer.alloc(0);
    },
  };
  const compaction = new Compaction({
    client: client as unknown as EtcdClient,
    clock,
    log: nullLogger,
    newest: async () => 99,
  });
  const pass = async (ms: number): Promise<void> => {
    await clock.advance(ms);
    await compaction.look();
  };
  return { clock, compaction, pass, told };
}

const minute = 60_000;

test('revisions are kept for five minutes', async () => {
  const { compaction, pass, told } = harness();
  compaction.wrote(10, 1);
  await pass(0);
  compaction.wrote(20, 1);
  await pass(minute);
  await pass(3 * minute);
  assert.deepEqual(told, []);
  await pass(minute);
  assert.deepEqual(told, [10]);
  await pass(minute);
  assert.deepEqual(told, [10, 20]);
  await pass(10 * minute);
  assert.deepEqual(told, [10, 20], 'nothing new, nothing to do');
});

test('heavy writes shorten the retention, and a full etcd is compacted immediately', async () => {
  const { compaction, pass, told } = harness();
  compaction.wrote(10, 600 * 1024 * 1024);
  await pass(0);
  await pass(minute / 2);
  assert.deepEqual(told, [10]);
  compaction.wrote(30, 1);
  compaction.urgent();
  await pass(0);
  assert.deepEqual(told, [10, 99], 'whoever wrote last');
});

test('a full etcd is also compacted by a follower that has written nothing', async () => {
  const { compaction, clock, told } = harness();
  const stop = new AbortController();
  const running = compaction.run(() => false, stop.signal);
  const turn = async (): Promise<void> => {
    await clock.waitForTimers();
    await clock.advance(10_000);
  };
  await turn();
  assert.deepEqual(told, []);
  compaction.urgent();
  await turn();
  await turn();
  assert.deepEqual(told, [99]);
  stop.abort();
  await running;
});
