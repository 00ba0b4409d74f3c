// SPDX-License-Identifier: MPL-2.0
// Atomic transactions of KV and catalog operations.

import type { TxnError, TxnOp, TxnResult } from '@serai/api';
import { AppError } from '#base';
import { catalogKey, catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { removeCheck, removeNode, removeService } from './deregister.ts';
import {
  checkAndDeleteKey,
  checkAndSetKey,
  deleteKey,
  deleteTree,
  lockKey,
  pairBytes,
  setKey,
  unlockKey,
  withOwnIndex,
} from './kv.ts';
import { putCheck, putNode, putService } from './register.ts';

/**
 * Error for a Consul transaction (`/v1/txn`) that was rolled back. `errors` has an entry for each operation that
 * failed.
 */
export class TxnRolledBackError extends AppError {
  readonly errors: readonly TxnError[];
  constructor(errors: readonly TxnError[]) {
    super('conflict', 'the transaction was rolled back');
    this.errors = errors;
  }
}

/**
 * Approximate maximum size in bytes of one KV transaction's results. A larger transaction is rolled back and gets a
 * 413.
 */
const maxTxnResultBytes = 32 * 1024 * 1024;

/**
 * Runs KV and catalog operations atomically and returns their results.
 * @throws TxnRolledBackError, or AppError `limit` if the results exceed `maxTxnResultBytes`
 */
export function runTransaction(tx: Tx, ops: readonly TxnOp[], nowMs: number): TxnResult[] {
  withOwnIndex(
    tx,
    ops.flatMap(({ KV }) => (KV ? [KV.Key] : [])),
  );
  const errors: TxnError[] = [];
  const attempt = (op: TxnOp, OpIndex: number): readonly TxnResult[] => {
    try {
      return runOne(tx, op, nowMs);
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      errors.push({ OpIndex, What: error.message });
      return [];
    }
  };
  let bytes = 0;
  const results = ops.flatMap((op, index) => {
    const own = attempt(op, index);
    for (const result of own) bytes += result.KV ? pairBytes(result.KV) : JSON.stringify(result).length;
    if (bytes <= maxTxnResultBytes) return own;
    throw new AppError(
      'limit',
      `Transaction results are too large (more than ${maxTxnResultBytes} bytes at operation ${index}): read fewer keys in one transaction`,
      { status: 413 },
    );
  });
  if (errors.length > 0) throw new TxnRolledBackError(errors);
  return results;
}

const no = (text: string): AppError => new AppError('conflict', text);
const quoted = (text: string): string => JSON.stringify(text);

function runOne(tx: Tx, op: TxnOp, nowMs: number): readonly TxnResult[] {
  if (op.KV) return runKey(tx, op.KV, nowMs);
  if (op.Node) return runNode(tx, op.Node, nowMs);
  if (op.Service) return runService(tx, op.Service, nowMs);
  if (op.Check) return runCheck(tx, op.Check, nowMs);
  throw no('no operation specified');
}

/** Only who asks for a value gets it. */
const withoutValue = (pair: TxnResult['KV']): TxnResult[] => (pair ? [{ KV: { ...pair, Value: null } }] : []);

function runKey(tx: Tx, op: NonNullable<TxnOp['KV']>, nowMs: number): readonly TxnResult[] {
  const { Verb: verb, Key: key, Session: session, Index: index } = op;
  // Earlier versions stored an empty key, which must remain removable.
  const isRemoval = verb === 'delete-tree' || (verb === 'delete' && tx.get('kvPairs', key) !== undefined);
  if (key === '' && !isRemoval) throw no('Must provide key');
  const stale = (what: string): AppError => no(`failed to ${what} key ${quoted(key)}, index is stale`);
  const done = (pair: TxnResult['KV'] | undefined, refused: AppError): TxnResult[] => {
    if (!pair) throw refused;
    return withoutValue(pair);
  };
  switch (verb) {
    case 'set':
      return withoutValue(setKey(tx, op));
    case 'cas':
      return done(checkAndSetKey(tx, op, index), stale('set'));
    case 'lock':
      return done(
        lockKey(tx, op, { session, nowMs }),
        no(`failed to lock key ${quoted(key)}, lock is already held`),
      );
    case 'unlock':
      return done(
        unlockKey(tx, op, session),
        no(`failed to unlock key ${quoted(key)}, lock isn't held, or is held by another session`),
      );
    case 'delete':
      deleteKey(tx, key, nowMs);
      return [];
    case 'delete-cas':
      if (!checkAndDeleteKey(tx, key, { index, nowMs })) throw stale('delete');
      return [];
    case 'delete-tree':
      if (!deleteTree(tx, key, nowMs)) throw no(`too many keys below ${quoted(key)} for one transaction`);
      return [];
    default:
      return readKey(tx, op);
  }
}

function readKey(tx: Tx, op: NonNullable<TxnOp['KV']>): readonly TxnResult[] {
  const { Verb: verb, Key: key, Session: session, Index: index } = op;
  const pair = tx.get('kvPairs', key);
  const missing = (what = ''): AppError => no(`${what}key ${quoted(key)} doesn't exist`);
  switch (verb) {
    case 'get':
      if (!pair) throw missing();
      return [{ KV: pair }];
    case 'get-or-empty':
      return [
        {
          KV: pair ?? { LockIndex: 0, Key: key, Flags: 0, Value: null, CreateIndex: 0, ModifyIndex: 0 },
        },
      ];
    case 'get-tree':
      return [...tx.list('kvPairs', { prefix: key })].map((each) => ({ KV: each }));
    case 'check-not-exists':
      if (pair) throw no(`key ${quoted(key)} exists`);
      return [];
    case 'check-index':
      if (!pair) throw missing('failed to check index, ');
      if (pair.ModifyIndex !== index)
        throw no(
          `failed index check for key ${quoted(key)}, current modify index ${pair.ModifyIndex} != ${index}`,
        );
      return withoutValue(pair);
    case 'check-session':
      if (!pair) throw missing('failed to check session, ');
      if ((pair.Session ?? '') !== session)
        throw no(
          `failed session check for key ${quoted(key)}, current session ${quoted(pair.Session ?? '')} != ${quoted(session)}`,
        );
      return withoutValue(pair);
    default:
      throw no(`unknown KV verb ${quoted(verb)}`);
  }
}

function runNode(tx: Tx, { Verb: verb, Node: node }: NonNullable<TxnOp['Node']>, nowMs: number): TxnResult[] {
  const byId = node.ID === '' ? undefined : tx.byIndex('catalogNodes', 'id', node.ID.toLowerCase())[0];
  const existing = (byId ?? tx.get('catalogNodes', catalogNodeKey(node.Node)))?.Node;
  const name = quoted(node.Node);
  const isSame = (existing?.ModifyIndex ?? 0) === node.ModifyIndex;
  switch (verb) {
    case 'get':
      if (!existing) throw no(`node ${name} doesn't exist`);
      return [{ Node: existing }];
    case 'cas':
      if (!isSame) throw no(`failed to set node ${name}, index is stale`);
      return [{ Node: putNode(tx, node, { nowMs }) }];
    case 'set':
      return [{ Node: putNode(tx, node, { nowMs }) }];
    case 'delete-cas':
    case 'delete':
      if (verb === 'delete-cas' && !isSame) throw no(`failed to delete node ${name}, index is stale`);
      if (existing) removeNode(tx, existing.Node, nowMs);
      return [];
    default:
      throw no(`unknown Node verb ${quoted(verb)}`);
  }
}

function runService(tx: Tx, op: NonNullable<TxnOp['Service']>, nowMs: number): TxnResult[] {
  const { Verb: verb, Node: node, Service: service } = op;
  const existing = tx.get('catalogServices', catalogKey(node, service.ID))?.Service;
  const name = `service ${quoted(service.ID)} on node ${quoted(node)}`;
  const isSame = (existing?.ModifyIndex ?? 0) === service.ModifyIndex;
  switch (verb) {
    case 'get':
      if (!existing) throw no(`${name} doesn't exist`);
      return [{ Service: existing }];
    case 'cas':
      if (!isSame) throw no(`failed to set ${name}, index is stale`);
      return [{ Service: putService(tx, node, service, { nowMs }) }];
    case 'set':
      return [{ Service: putService(tx, node, service, { nowMs }) }];
    case 'delete-cas':
    case 'delete':
      if (verb === 'delete-cas' && !isSame) throw no(`failed to delete ${name}, index is stale`);
      removeService(tx, { node, id: service.ID }, nowMs);
      return [];
    default:
      throw no(`unknown Service verb ${quoted(verb)}`);
  }
}

function runCheck(
  tx: Tx,
  { Verb: verb, Check: check }: NonNullable<TxnOp['Check']>,
  nowMs: number,
): TxnResult[] {
  const { Node: node, CheckID: id } = check;
  const existing = tx.get('catalogChecks', catalogKey(node, id));
  const name = `check ${quoted(id)} on node ${quoted(node)}`;
  const isSame = (existing?.ModifyIndex ?? 0) === check.ModifyIndex;
  switch (verb) {
    case 'get':
      if (!existing) throw no(`${name} doesn't exist`);
      return [{ Check: existing }];
    case 'cas':
      if (!isSame) throw no(`failed to set ${name}, index is stale`);
      return [{ Check: putCheck(tx, check, { nowMs }) }];
    case 'set':
      return [{ Check: putCheck(tx, check, { nowMs }) }];
    case 'delete-cas':
    case 'delete':
      if (verb === 'delete-cas' && !isSame) throw no(`failed to delete ${name}, index is stale`);
      removeCheck(tx, { node, check: id }, nowMs);
      return [];
    default:
      throw no(`unknown Check verb ${quoted(verb)}`);
  }
}
