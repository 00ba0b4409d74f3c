// SPDX-License-Identifier: MPL-2.0
// All writes of keys to etcd go through this function.

import type { CallOptions, EtcdClient } from './client/etcd-client.ts';
import { checkRequest } from './request-limits.ts';
import { decodeTransaction, encodeTransaction, type Transaction, type TransactionResult } from './wire/kv.ts';

const transactionMethod = '/etcdserverpb.KV/Txn';

/** Runs an etcd transaction after checking its size. */
export async function transact(
  client: Pick<EtcdClient, 'call'>,
  transaction: Transaction,
  options: CallOptions = {},
): Promise<TransactionResult> {
  const message = encodeTransaction(transaction);
  checkRequest(message);
  return decodeTransaction(await client.call(transactionMethod, message, options));
}
