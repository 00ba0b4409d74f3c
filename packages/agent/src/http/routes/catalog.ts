// SPDX-License-Identifier: MPL-2.0

import {
  Catalog_ListServices,
  Catalog_ServiceInstances,
  KVS_Apply,
  KVS_ListKeys,
  KVS_Read,
  KvPair,
  make,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { json, type Outcome } from '../response/outcome.ts';
import { maxValueBytes } from './consul/entry.ts';
import { isUint64 } from './consul/parameters.ts';
import { found, listed } from './found.ts';

/** A failed check-and-set is an error, so that the audit log and the list of changes don't record it as a write. */
function applied(isDone: boolean, Index: number): Outcome {
  if (!isDone) throw new AppError('conflict', 'the key is not at the given modify index', { status: 409 });
  return json(true, { Index });
}

/**
 * Handlers of the Nomad-compatible HTTP API for the built-in Consul catalog's key/value store and its services that are
 * registered outside jobs.
 */
export const catalogHandlers: HandlersOf<typeof routes.catalog> = {
  services: async (call) => {
    const args = { ...call.read(), Namespace: '', NodeMeta: null, OutsideJobs: true };
    const reply = await call.services.rpc.call(Catalog_ListServices, args, call);
    return listed(reply.OutsideJobs ?? null, reply);
  },
  service: async (call) => {
    const args = {
      ...call.read(),
      Namespace: '',
      ServiceName: call.params.name,
      Tags: null,
      Passing: false,
      Connect: false,
    };
    const reply = await call.services.rpc.call(Catalog_ServiceInstances, args, call);
    return listed(reply.Instances, reply);
  },
  keys: async (call) => {
    const reply = await call.services.rpc.call(KVS_ListKeys, { ...call.read(), Separator: '/' }, call);
    return listed(reply.Keys, reply);
  },
  getKey: async (call) => {
    const args = { ...call.read(), Key: call.params.key, Recurse: false };
    const reply = await call.services.rpc.call(KVS_Read, args, call);
    return found(reply.Pairs?.[0], reply, 'key not found');
  },
  putKey: async (call) => {
    const { Value, Flags, LongFlags, ModifyIndex } = call.body;
    const size = Buffer.byteLength(Value ?? '', 'base64');
    if (size > maxValueBytes)
      throw new AppError('limit', `the value is too large (${size} > ${maxValueBytes} bytes)`, {
        status: 413,
      });
    if (LongFlags !== undefined && !isUint64(LongFlags))
      throw new AppError('invalid', 'LongFlags must be an unsigned 64-bit integer');
    const Pair = make(KvPair, {
      Key: call.params.key,
      Value: size === 0 ? null : Value,
      Flags,
      ModifyIndex,
      ...(LongFlags === undefined ? {} : { LongFlags: BigInt(LongFlags).toString() }),
    });
    const { Done, Index } = await call.services.rpc.call(
      KVS_Apply,
      { ...call.write(), Op: 'cas', Pair },
      call,
    );
    return applied(Done, Index);
  },
  deleteKey: async (call) => {
    const Pair = make(KvPair, { Key: call.params.key, ModifyIndex: call.query.cas ?? 0 });
    const { Done, Index } = await call.services.rpc.call(
      KVS_Apply,
      { ...call.write(), Op: 'delete-cas', Pair },
      call,
    );
    return applied(Done, Index);
  },
};
