// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, seededRandom } from '#base';
import { VirtualClock } from '#testing';
import type { EtcdClient } from '../client/etcd-client.ts';
import { rollingRestart } from './rolling-restart.ts';

/** TxnResponse with `succeeded`, field 2. */
const succeeded = Buffer.of(0x10, 1);

function member() {
  const clock = new VirtualClock();
  const etcd = { refuses: true, isOthersTurn: true, restarts: 0 };
  const call = async (method: string): Promise<Buffer> => {
    if (etcd.refuses) throw new Error('raft proposal dropped');
    return method.endsWith('/Txn') && !etcd.isOthersTurn ? succeeded : Buffer.alloc(0);
  };
  const done = rollingRestart(
    async () => void etcd.restarts++,
    { client: { call } as unknown as EtcdClient, clock, random: seededRandom(1), log: nullLogger },
    new AbortController().signal,
  );
  return { clock, etcd, done };
}

test('a member keeps waiting for its turn while etcd elects a leader, each time', async () => {
  const { clock, etcd, done } = member();
  for (const refuses of [true, false, true, false]) {
    etcd.refuses = refuses;
    await clock.advance(10_000);
    assert.equal(etcd.restarts, 0);
  }
  etcd.isOthersTurn = false;
  await clock.advance(1_000);
  await done;
  assert.equal(etcd.restarts, 1);
});

test('without a quorum a member restarts anyway', async () => {
  const { clock, etcd, done } = member();
  await clock.advance(16_000);
  await done;
  assert.equal(etcd.restarts, 1);
});
