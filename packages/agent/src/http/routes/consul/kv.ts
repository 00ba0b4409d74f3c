// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/kv and /v1/txn routes.

import {
  any,
  bytes as base64,
  type CatalogNode,
  KVS_Apply,
  KVS_ListKeys,
  KVS_Read,
  KvPair,
  list,
  make,
  map,
  ptr,
  type Static,
  str,
  struct,
  Txn_Apply,
  type TxnOp,
  uint,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, Entry } from '../../request/call.ts';
import { quoted } from '../../request/target.ts';
import { textType } from '../../response/headers.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody, rawBody } from './body.ts';
import { checkBody, checkFrom, serviceBody, serviceFrom } from './catalog.ts';
import { get, maxValueBytes, pathParam, put, remove } from './entry.ts';
import { isUint64 } from './parameters.ts';
import { agentOf, json, read, readArgs, readResponse, writeArgs } from './rpc-call.ts';

/** Maximum number of operations in one KV transaction. Requests with more get a 413. */
const maxOps = 128;

/** @throws AppError when several are given that exclude each other */
function checkFlags(call: Call, names: readonly string[]): void {
  const given = names.filter((name) => call.search.has(name)).sort();
  if (given.length < 2) return;
  const shown = given.map((name) => `${name}=${encodeURIComponent(call.search.get(name) ?? '')}`);
  throw new AppError('invalid', `Conflicting flags: ${shown.join('&')}`);
}

function numberIn(call: Call, name: string): number {
  const text = call.search.get(name) ?? '';
  if (!call.search.has(name)) return 0;
  if (isUint64(text)) return Number(text);
  const why = /^\d+$/.test(text) ? 'value out of range' : 'invalid syntax';
  throw new AppError('invalid', `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${why}`, {
    status: 500,
  });
}

/** 64 bits, of which a double holds 53. */
function exactFlags(text: string): Pick<KvPair, 'Flags' | 'LongFlags'> {
  const Flags = Number(text);
  if (Number.isSafeInteger(Flags)) return { Flags };
  if (BigInt(text) >= 2n ** 64n) throw new AppError('invalid', `flags ${text} have more than 64 bits`);
  return { Flags, LongFlags: BigInt(text).toString() };
}

function flagsOf(call: Call): Pick<KvPair, 'Flags' | 'LongFlags'> {
  return numberIn(call, 'flags') === 0 ? { Flags: 0 } : exactFlags(call.search.get('flags') ?? '');
}

/** Parses the flags of a transaction's operation. The JSON decoder passes a number that it would round as a string. */
function txnFlags(value: unknown): Pick<KvPair, 'Flags' | 'LongFlags'> {
  const text =
    typeof value === 'number' || typeof value === 'string' ? String(value) : JSON.stringify(value ?? 0);
  if (!/^\d{1,20}$/.test(text))
    throw new AppError(
      'invalid',
      `Failed to parse body: Flags must be an unsigned 64-bit integer, not ${quoted(text)}`,
    );
  return exactFlags(text);
}

interface ExactJson {
  readonly rawJSON: (text: string) => unknown;
}

function shownPair({ LongFlags, ...pair }: KvPair): object {
  return LongFlags === undefined
    ? pair
    : { ...pair, Flags: (JSON as unknown as ExactJson).rawJSON(LongFlags) };
}

/** Consul sorts keys by their UTF-8 bytes. The state's UTF-16 order differs only for keys with surrogate pairs. */
function inByteOrder<T>(items: readonly T[], keyOf: (item: T) => string): readonly T[] {
  if (!items.some((item) => /[\ud800-\udbff]/.test(keyOf(item)))) return items;
  const keyed = items.map((item) => ({ item, bytes: Buffer.from(keyOf(item)) }));
  return keyed.sort((a, b) => Buffer.compare(a.bytes, b.bytes)).map(({ item }) => item);
}

async function getKey(call: Call): Promise<Outcome> {
  const Key = pathParam(call, 'key');
  if (call.search.has('keys')) {
    const found = await read(call, KVS_ListKeys, {
      Prefix: Key,
      // Consul also accepts the misspelling of its first releases.
      Separator: call.search.get('separator') ?? call.search.get('seperator') ?? '',
    });
    const keys = inByteOrder(found.reply.Keys ?? [], (key) => key);
    return keys.length === 0 && Key !== '' ? nothing(found) : readResponse(keys, found);
  }
  const Recurse = call.search.has('recurse');
  if (Key === '' && !Recurse) throw new AppError('invalid', 'Missing key name');
  const found = await read(call, KVS_Read, { Key, Recurse });
  const [first] = found.reply.Pairs ?? [];
  if (!first) return nothing(found);
  if (!Recurse && call.search.has('raw')) return raw(first, found);
  const pairs = inByteOrder(found.reply.Pairs ?? [], (pair) => pair.Key);
  return readResponse(
    pairs.some(({ LongFlags }) => LongFlags !== undefined) ? pairs.map(shownPair) : pairs,
    found,
  );
}

function nothing({ reply, headers }: Awaited<ReturnType<typeof read>>): Outcome {
  const { Index, KnownLeader, LastContact } = reply as unknown as Record<'Index' | 'LastContact', number> & {
    readonly KnownLeader: boolean;
  };
  return { kind: 'empty', status: 404, meta: { Index, KnownLeader, LastContact }, headers };
}

/** Returns a raw value, with headers that keep a browser from rendering it as a page. */
function raw(pair: KvPair, { reply, headers }: Awaited<ReturnType<typeof read<typeof KVS_Read>>>): Outcome {
  const { Index, KnownLeader, LastContact } = reply;
  return {
    kind: 'bytes',
    body: Buffer.from(pair.Value ?? '', 'base64'),
    contentType: textType,
    headers: { ...headers, 'X-Content-Type-Options': 'nosniff', 'Content-Security-Policy': 'sandbox' },
    meta: { Index, KnownLeader, LastContact },
  };
}

async function putKey(call: Call): Promise<Outcome> {
  const Key = pathParam(call, 'key');
  if (Key === '') throw new AppError('invalid', 'Missing key name');
  checkFlags(call, ['cas', 'acquire', 'release']);
  const acquire = call.search.get('acquire');
  const release = call.search.get('release');
  const ModifyIndex = numberIn(call, 'cas');
  const body = await rawBody(call);
  const Op = call.search.has('cas') ? 'cas' : acquire !== null ? 'lock' : release !== null ? 'unlock' : 'set';
  const Pair = make(KvPair, {
    Key,
    ...flagsOf(call),
    ModifyIndex,
    Value: body.length === 0 ? null : body.toString('base64'),
    Session: acquire ?? release ?? '',
  });
  const { Done } = await call.services.rpc.call(KVS_Apply, { ...writeArgs(call), Op, Pair }, call);
  return json(Done);
}

async function deleteKey(call: Call): Promise<Outcome> {
  const Key = pathParam(call, 'key');
  const recurse = call.search.has('recurse');
  if (Key === '' && !recurse) throw new AppError('invalid', 'Missing key name');
  checkFlags(call, ['cas', 'recurse']);
  const Op = recurse ? 'delete-tree' : call.search.has('cas') ? 'delete-cas' : 'delete';
  const Pair = make(KvPair, { Key, ModifyIndex: numberIn(call, 'cas') });
  // Index 0 means one that is not there.
  const { Done } = await call.services.rpc.call(KVS_Apply, { ...writeArgs(call), Op, Pair }, call);
  return json(Done);
}

const nodeBody = struct('Node', {
  ID: str,
  Node: str,
  Address: str,
  Datacenter: str,
  TaggedAddresses: map(str),
  Meta: map(str),
  CreateIndex: uint,
  ModifyIndex: uint,
  Partition: str,
  PeerName: str,
  Locality: any,
});

function nodeFrom(body: Static<typeof nodeBody>, datacenter: string): CatalogNode {
  const { Partition: _partition, PeerName: _peer, Locality, ...node } = body;
  return { ...node, Datacenter: node.Datacenter || datacenter, ...(Locality ? { Locality } : {}) };
}

const txnBody = list(
  struct('TxnOp', {
    KV: ptr(
      struct('KVTxnOp', {
        Verb: str,
        Key: str,
        Value: base64,
        Flags: any,
        Index: uint,
        Session: str,
        Namespace: str,
        Partition: str,
      }),
    ),
    Node: ptr(struct('NodeTxnOp', { Verb: str, Node: nodeBody })),
    Service: ptr(struct('ServiceTxnOp', { Verb: str, Node: str, Service: serviceBody })),
    Check: ptr(struct('CheckTxnOp', { Verb: str, Check: checkBody })),
  }),
);

/** The verbs that make a transaction a write. */
const changes: ReadonlySet<string> = new Set([
  ...['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'],
]);

async function transaction(call: Call): Promise<Outcome> {
  const ops = (await jsonBody(call, txnBody, 'Failed to parse body')) ?? [];
  if (ops.length > maxOps)
    throw new AppError('limit', `Transaction contains too many operations (${ops.length} > ${maxOps})`, {
      status: 413,
    });
  const isRead = ops.every(
    ({ KV, Node, Service, Check }) => !changes.has((KV ?? Node ?? Service ?? Check)?.Verb ?? ''),
  );
  // Only validates the read options: the leader runs every transaction, which satisfies each consistency mode.
  if (isRead) readArgs(call);
  const { datacenter } = agentOf(call).local.options;
  const Ops: TxnOp[] = ops.map(({ KV, Node, Service, Check }) => ({
    KV: KV && { ...checkedValue(KV), ...txnFlags(KV.Flags) },
    Node: Node && { Verb: Node.Verb, Node: nodeFrom(Node.Node, datacenter) },
    Service: Service && { ...Service, Service: serviceFrom(Service.Service) },
    Check: Check && { Verb: Check.Verb, Check: checkFrom(Check.Check, '') },
  }));
  const reply = await call.services.rpc.call(Txn_Apply, { ...writeArgs(call), Ops }, call);
  const { Errors } = reply;
  const Results =
    reply.Results?.map((each) => (each.KV ? { ...each, KV: shownPair(each.KV) } : each)) ?? null;
  const value = {
    Results,
    Errors: Errors?.length ? Errors : null,
    ...(isRead ? { Index: 0, LastContact: 0, KnownLeader: true, ConsistencyLevel: '' } : {}),
  };
  const headers = isRead ? { 'X-Consul-KnownLeader': 'true', 'X-Consul-LastContact': '0' } : {};
  return { kind: 'json', value, status: value.Errors ? 409 : 200, headers };
}

function checkedValue<T extends { readonly Key: string; readonly Value: string | null }>(op: T): T {
  const size = Buffer.byteLength(op.Value ?? '', 'base64');
  if (size > maxValueBytes)
    throw new AppError(
      'limit',
      `Value for key ${JSON.stringify(op.Key)} is too large (${size} > ${maxValueBytes} bytes)`,
      { status: 413 },
    );
  return op;
}

/** The routes of Consul's KV and transaction API. */
export const kvEntries: readonly Entry[] = [
  ...get('/v1/kv/:key', getKey),
  ...put('/v1/kv/:key', putKey),
  ...remove('/v1/kv/:key', deleteKey),
  ...put('/v1/txn', transaction),
];
