// SPDX-License-Identifier: MPL-2.0
// Replicates ACLs from the authoritative region. Not in Nomad, whose servers need token secrets to recognize a token,
// while Serai's need only their hashes.

import { readsShared, returnsSecret } from '../permissions/access.ts';
import { str, struct } from '../schema.ts';
import { GenericRequest, method, queryMeta } from './method.ts';

/**
 * RPC with which a region fetches the objects that it replicates from the authoritative region, as a blocking query.
 * Acl is JSON with policies, roles, global tokens and their secret hashes, auth methods and their provider secrets,
 * binding rules, namespaces, node pools, quotas and Sentinel policies.
 */
export const ACL_Replicate = method('ACL.Replicate', returnsSecret(readsShared('management')), {
  request: GenericRequest,
  reply: struct('ACLReplicateResponse', { Acl: str, ...queryMeta }),
});
