// SPDX-License-Identifier: MPL-2.0
// AgentTls.*: certificates of one agent. A server passes the call on to the client, or to the server, that is meant.

import { AgentTlsStatus } from '../objects/tls-status.ts';
import { readsShared, toNode } from '../permissions/access.ts';
import { ptr, str, struct } from '../schema.ts';
import { method } from './method.ts';
import { NodeSpecificRequest } from './node.ts';

/** RPC that returns an agent's TLS status. */
export const AgentTls_Status = method('AgentTls.Status', toNode(readsShared('agent:read')), {
  request: struct('AgentTlsRequest', { ...NodeSpecificRequest.fields, ServerID: str }),
  reply: struct('AgentTlsStatusResponse', { Status: ptr(AgentTlsStatus) }),
});
