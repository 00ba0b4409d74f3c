// SPDX-License-Identifier: MPL-2.0
// The catalog's built-in ACL policies and its anonymous token.

import type { CatalogPolicy } from '@serai/api';
import { consulAnonymousTokenId } from '@serai/api';
import {
  type CatalogTokenRow,
  catalogGrant,
  catalogGrantByName,
  catalogToken,
  type StateReader,
  secretHash,
} from '#state';
import { contentHash } from '../../core/content-hash.ts';

/** The ID of Consul's built-in `global-management` policy. */
export const managementPolicyId = '00000000-0000-0000-0000-000000000001';
/** The secret of Consul's anonymous token. */
export const anonymousSecret = 'anonymous';

const everything = (level: 'read' | 'write'): string => `
acl = "${level}"
agent_prefix "" { policy = "${level}" }
event_prefix "" { policy = "${level}" }
key_prefix "" { policy = "${level}" }
keyring = "${level}"
mesh = "${level}"
node_prefix "" { policy = "${level}" }
operator = "${level}"
peering = "${level}"
query_prefix "" { policy = "${level}" }
service_prefix "" { policy = "${level}" intentions = "${level}" }
session_prefix "" { policy = "${level}" }`;

/** Consul's built-in `global-management` policy, which grants everything. */
export const managementPolicy: CatalogPolicy = {
  ID: managementPolicyId,
  Name: 'global-management',
  Description: 'Builtin Policy that grants unlimited access',
  Rules: everything('write'),
  Hash: contentHash({ Rules: everything('write') }),
  CreateIndex: 1,
  ModifyIndex: 1,
};

const readPolicy: CatalogPolicy = {
  ID: '00000000-0000-0000-0000-000000000002',
  Name: 'builtin/global-read-only',
  Description: 'Builtin Policy that grants read access to everything',
  Rules: everything('read'),
  Hash: contentHash({ Rules: everything('read') }),
  CreateIndex: 1,
  ModifyIndex: 1,
};

/** The Consul ACL policies that always exist: `global-management` and `builtin/global-read-only`. */
export const builtInPolicies: readonly CatalogPolicy[] = [managementPolicy, readPolicy];
/** Looks up a built-in Consul ACL policy by ID. */
export const builtInPolicy = (id: string): CatalogPolicy | undefined =>
  builtInPolicies.find(({ ID }) => ID === id);

const anonymousToken: CatalogTokenRow = {
  AccessorID: consulAnonymousTokenId,
  SecretHash: secretHash(anonymousSecret),
  Description: 'Anonymous Token',
  Local: false,
  CreateTime: new Date(0).toISOString(),
  Hash: contentHash({ AccessorID: consulAnonymousTokenId }),
  CreateIndex: 1,
  ModifyIndex: 1,
};

/** Looks up a built-in or stored Consul ACL policy by ID. */
export const policyById = (state: StateReader, id: string): CatalogPolicy | undefined =>
  builtInPolicy(id) ?? catalogGrant(state, 'policy', id);

/** Looks up a built-in or stored Consul ACL policy by name. */
export const policyByName = (state: StateReader, name: string): CatalogPolicy | undefined =>
  builtInPolicies.find(({ Name }) => Name === name) ?? catalogGrantByName(state, 'policy', name);

/** Looks up a Consul ACL token by accessor ID, including the implicit anonymous token. */
export const tokenById = (state: StateReader, id: string): CatalogTokenRow | undefined =>
  catalogToken(state, id) ?? (id === consulAnonymousTokenId ? anonymousToken : undefined);
