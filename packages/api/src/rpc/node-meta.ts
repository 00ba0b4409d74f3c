// SPDX-License-Identifier: MPL-2.0
// NodeMeta.*: metadata of a node that is set while it runs. A server passes the calls on to the client.

import { readsShared, toNode, writes } from '../permissions/access.ts';
import { map, ptr, str, struct } from '../schema.ts';
import { method, queryOptions } from './method.ts';
import { NodeSpecificRequest } from './node.ts';

/**
 * A node's metadata. Meta is the effective set, Static comes from the configuration, and Dynamic was set at run time,
 * with null for a removed static key.
 */
export const NodeMetaResponse = struct('NodeMetaResponse', {
  Meta: map(str),
  Dynamic: map(ptr(str)),
  Static: map(str),
});

/** Updates a node's dynamic metadata. A null value removes the key. */
export const NodeMeta_Apply = method('NodeMeta.Apply', toNode(writes('node:write', 'none')), {
  request: struct('NodeMetaApplyRequest', { NodeID: str, Meta: map(ptr(str)), ...queryOptions }),
  reply: NodeMetaResponse,
});
/** RPC that returns a node's metadata. Instance identifies the run of the agent that responds (see `instanceAttribute`). */
export const NodeMeta_Read = method('NodeMeta.Read', toNode(readsShared('node:read')), {
  request: NodeSpecificRequest,
  reply: struct('NodeMetaReadResponse', { ...NodeMetaResponse.fields, Instance: str }),
});
