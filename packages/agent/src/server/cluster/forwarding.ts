// SPDX-License-Identifier: MPL-2.0
// Forwards calls between servers. Calls that depend on the caller's certificate or connection are wrapped in an envelope
// that only servers may send.

import {
  type RequestOf,
  type RpcMethod,
  ServerJoin_Claim,
  ServerJoin_Rejoin,
  ServerJoin_Renew,
} from '@serai/api';
import type { RpcContext } from '#rpc';

const envelopes: readonly RpcMethod[] = [ServerJoin_Renew, ServerJoin_Claim, ServerJoin_Rejoin];

type ForwardedCaller = RequestOf<typeof ServerJoin_Renew>['Caller'];

/** Returns the method and arguments with which to forward a call to another server. */
export function forwardedCall(
  call: { readonly method: RpcMethod; readonly args: unknown; readonly rpc: RpcContext },
  region: string,
): { readonly method: RpcMethod; readonly args: never } {
  const { method, args, rpc } = call;
  const envelope = envelopes.find(({ name }) => name === method.access.envelope);
  if (!envelope) return { method, args: { ...(args as object), Forwarded: true } as never };
  const common = { Region: region, Namespace: '', AuthToken: '', IdempotencyToken: '', Forwarded: true };
  return { method: envelope, args: { Request: args, Caller: callerOf(rpc), ...common } as never };
}

function callerOf({ peer, remoteAddress, binding }: RpcContext): ForwardedCaller {
  const certified = peer?.certified;
  return {
    RemoteAddress: remoteAddress,
    Binding: binding ? Buffer.from(binding()).toString('base64') : '',
    ClusterID: certified?.clusterId ?? '',
    Region: certified?.region ?? '',
    Role: certified?.role ?? '',
    Holder: certified?.holder ?? '',
  };
}

/** Restores the original caller's address, certificate and TLS binding in the RPC context of a forwarded call. */
export function withOriginalCaller<C extends RpcContext>(rpc: C, caller: ForwardedCaller): C {
  const { RemoteAddress: remoteAddress, Binding: binding, Role: role } = caller;
  const { peer: server, binding: _own, ...rest } = rpc;
  const identity = {
    clusterId: caller.ClusterID,
    region: caller.Region,
    role: role as 'client' | 'server' | 'cli',
    holder: caller.Holder,
  };
  return {
    ...rest,
    remoteAddress,
    ...(server && role !== '' ? { peer: { ...server, certified: identity } } : {}),
    ...(binding === '' ? {} : { binding: () => Buffer.from(binding, 'base64') }),
  } as unknown as C;
}
