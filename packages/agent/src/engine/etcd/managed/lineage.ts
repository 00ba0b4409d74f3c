// SPDX-License-Identifier: MPL-2.0
// The lineage of an etcd cluster tells apart two that share a past, because one was recovered while the other survived.
// It is stored outside the state, so that restoring a snapshot does not change it.

import type { EtcdClient } from '../client/etcd-client.ts';
import { readEtcdDatabaseValue } from '../database/stored-state.ts';
import { transact } from '../transact.ts';
import { decodeRange, encodeRange } from '../wire/kv.ts';

const key = 'serai-etcd/lineage';

/** Returns the time of the cluster's last recovery in Unix milliseconds, or 0 if there was none. */
export async function readLineage(client: EtcdClient): Promise<number> {
  const { rows } = decodeRange(await client.call('/etcdserverpb.KV/Range', encodeRange({ key })));
  return Number(rows[0]?.value.toString('utf8')) || 0;
}

/** Reads the lineage from the database file of a stopped etcd. */
export async function readStoredLineage(path: string): Promise<number> {
  return Number(await readEtcdDatabaseValue(path, key)) || 0;
}

/** Records a recovery. The lineage grows even if the clock is behind. */
export async function advanceLineage(client: EtcdClient, nowMs: number): Promise<void> {
  const value = String(Math.max(nowMs, (await readLineage(client)) + 1));
  await transact(client, { guards: [], operations: [{ put: key, value }] });
}
