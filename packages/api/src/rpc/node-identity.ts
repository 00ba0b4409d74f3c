// SPDX-License-Identifier: MPL-2.0
// NodeIdentity.*: the signed identity that a client holds. A server forwards the calls to the client.

import { readsShared, toNode, writes } from '../permissions/access.ts';
import { any, map, str, struct } from '../schema.ts';
import { method, queryOptions } from './method.ts';

const NodeIdentityRequest = struct('NodeIdentityRequest', { NodeID: str, ...queryOptions });

/** RPC that returns the claims of a node's identity, but never the token. */
export const NodeIdentity_Get = method('NodeIdentity.Get', toNode(readsShared('node:read')), {
  request: NodeIdentityRequest,
  reply: struct('NodeIdentityGetResponse', { Claims: map(any) }),
});
/** RPC that makes a node request a new identity. */
export const NodeIdentity_Renew = method('NodeIdentity.Renew', toNode(writes('node:write', 'none')), {
  request: NodeIdentityRequest,
  reply: struct('NodeIdentityRenewResponse', {}),
});
