// SPDX-License-Identifier: MPL-2.0
// KVS.*: keys, their locks, and lists of them.

import { KVS_Apply, KVS_ListKeys, KVS_Read, type KvPair } from '@serai/api';
import { AppError } from '#base';
import { allows, requirePermission } from '#consul';
import {
  checkAndDeleteKey,
  checkAndSetKey,
  deleteKey,
  deleteTree,
  lockKey,
  pairBytes,
  setKey,
  type Tx,
  treeIndex,
  unlockKey,
  withinJobLimits,
  withOwnIndex,
} from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogContext } from './context.ts';
import { authorizerOf, catalogQuery } from './permissions.ts';

/** Returns the endpoints of the Consul-compatible KV store. */
export function kvEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [writes(context), reads(context), lists(context)];
}

function writes(context: CatalogContext): Endpoint {
  return endpoint(KVS_Apply, async (args) => {
    const { Key: key } = args.Pair;
    const authorizer = authorizerOf(context, args);
    requirePermission(authorizer, args.Op === 'delete-tree' ? 'keyPrefix:write' : 'key:write', key);
    if (key === '' && args.Op !== 'delete-tree')
      throw new AppError('invalid', 'Must provide key', { status: 500 });
    const nowMs = context.clock.nowMs();
    const { limitedPrefix } = context.catalogTokenResolver.permissions(args.AuthToken);
    for (;;) {
      const { index, result } = await context.writes.write('key', (tx) =>
        withinJobLimits(tx, limitedPrefix, () => apply(tx, args, nowMs)),
      );
      // A large tree goes piece by piece.
      if (result || args.Op !== 'delete-tree') return { Done: result, Index: index };
    }
  });
}

function apply(tx: Tx, { Op: op, Pair: pair }: Args<typeof KVS_Apply>, nowMs: number): boolean {
  const { Key: key, ModifyIndex: index, Session: session = '' } = pair;
  withOwnIndex(tx, [key]);
  switch (op) {
    case 'set':
      setKey(tx, pair);
      return true;
    case 'cas':
      return checkAndSetKey(tx, pair, index) !== undefined;
    case 'lock':
      return lockKey(tx, pair, { session, nowMs }) !== undefined;
    case 'unlock':
      return unlockKey(tx, pair, session) !== undefined;
    case 'delete':
      deleteKey(tx, key, nowMs);
      return true;
    case 'delete-cas':
      return checkAndDeleteKey(tx, key, { index, nowMs });
    case 'delete-tree':
      return deleteTree(tx, key, nowMs);
    default:
      throw new AppError('invalid', `Invalid KVS operation '${op}'`, { status: 500 });
  }
}

const nothing: readonly KvPair[] = Object.freeze([]);

/** Approximate size of the response to one recursive KV read. More: 413. */
const maxTreeBytes = 128 * 1024 * 1024;

function checkTreeSize(prefix: string, pairs: readonly KvPair[]): void {
  const bytes = pairs.reduce((sum, pair) => sum + pairBytes(pair), 0);
  if (bytes <= maxTreeBytes) return;
  throw new AppError(
    'limit',
    `The keys below ${JSON.stringify(prefix)} are too large for one response (${bytes} > ${maxTreeBytes} bytes): list them with ?keys and read narrower prefixes`,
    { status: 413 },
  );
}

function reads(context: CatalogContext): Endpoint {
  return endpoint(KVS_Read, (args, rpc) => {
    const { Key: key } = args;
    return catalogQuery(context, { args, rpc }, (snapshot, watch, access) => {
      if (!args.Recurse) {
        access.requireKey(key);
        watch.row('kvPairs', key);
        const pair = snapshot.get('kvPairs', key);
        const index = pair?.ModifyIndex ?? snapshot.tableIndex('kvPairs', 'kvTraces');
        return { index, value: { Pairs: pair ? [pair] : nothing } };
      }
      watch.prefix('kvPairs', key);
      const all = [...snapshot.list('kvPairs', { prefix: key })];
      const Pairs = access.pairs(key, all);
      checkTreeSize(key, Pairs);
      return { index: treeIndex(snapshot, key, all), value: { Pairs } };
    });
  });
}

function lists(context: CatalogContext): Endpoint {
  return endpoint(KVS_ListKeys, (args, rpc) => {
    const { Prefix: prefix, Separator: separator } = args;
    const authorizer = authorizerOf(context, args);
    return query(context, { args, rpc }, (snapshot, watch) => {
      watch.prefix('kvPairs', prefix);
      const all = [...snapshot.list('kvPairs', { prefix })];
      return {
        index: treeIndex(snapshot, prefix, all),
        get value() {
          const seen = all.filter(({ Key }) => allows(authorizer.key(Key), 'read')).map(({ Key }) => Key);
          return { Keys: separator === '' ? seen : foldersOf(seen, prefix, separator) };
        },
      };
    });
  });
}

/** Each name up to the first separator after the prefix, once. */
function foldersOf(keys: readonly string[], prefix: string, separator: string): string[] {
  const names = keys.map((key) => {
    const at = key.indexOf(separator, prefix.length);
    return at < 0 ? key : key.slice(0, at + separator.length);
  });
  return [...new Set(names)];
}
