// SPDX-License-Identifier: MPL-2.0
// Operations of a transaction on keys and on the catalog. Each has one of the four.

import { bytes, opt, ptr, type Static, str, struct, uint } from '../schema.ts';
import { CatalogCheck, CatalogNode, CatalogService, KvPair } from './catalog.ts';

/** One operation of a Consul transaction, on a key, node, service or check. */
export const TxnOp = struct('TxnOp', {
  KV: ptr(
    struct('TxnKVOp', {
      Verb: str,
      Key: str,
      Value: bytes,
      Flags: uint,
      /** The digits of flags above 2^53. */
      LongFlags: opt(str),
      Index: uint,
      Session: str,
    }),
  ),
  Node: ptr(struct('TxnNodeOp', { Verb: str, Node: CatalogNode })),
  Service: ptr(struct('TxnServiceOp', { Verb: str, Node: str, Service: CatalogService })),
  Check: ptr(struct('TxnCheckOp', { Verb: str, Check: CatalogCheck })),
});
export interface TxnOp extends Static<typeof TxnOp> {}

/** The result of one operation of a Consul transaction. */
export const TxnResult = struct('TxnResult', {
  KV: opt(ptr(KvPair)),
  Node: opt(ptr(CatalogNode)),
  Service: opt(ptr(CatalogService)),
  Check: opt(ptr(CatalogCheck)),
});
export interface TxnResult extends Static<typeof TxnResult> {}

/** The error of one operation of a Consul transaction, with the operation's index. */
export const TxnError = struct('TxnError', { OpIndex: uint, What: str });
export interface TxnError extends Static<typeof TxnError> {}
