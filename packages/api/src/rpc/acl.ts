// SPDX-License-Identifier: MPL-2.0
// ACL.*: policies, tokens and roles.

import {
  ACLPolicy,
  ACLPolicyListStub,
  ACLRole,
  ACLToken,
  ACLTokenListStub,
  OneTimeToken,
} from '../objects/acl.ts';
import {
  globalManagementWrite,
  manages,
  open,
  openWrites,
  readsOwnedObjects,
  readsShared,
  returnsSecret,
  writes,
} from '../permissions/access.ts';
import { bool, duration, list, map, opt, ptr, str, struct, uint } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  WriteRequest,
  writeMeta,
  writeRequest,
} from './method.ts';

const Tokens = struct('ACLTokenUpsertResponse', { Tokens: list(ACLToken), ...writeMeta });

/**
 * Creates the first management token. BootstrapSecret is a UUID that the operator chose, or '' to generate one.
 * ResetIndex is reserved for the leader.
 */
export const ACL_Bootstrap = method(
  'ACL.Bootstrap',
  { ...openWrites, global: 'always' },
  {
    request: struct('ACLTokenBootstrapRequest', { BootstrapSecret: str, ResetIndex: uint, ...writeRequest }),
    reply: Tokens,
  },
);

/** RPC that lists ACL policies. */
export const ACL_ListPolicies = method('ACL.ListPolicies', readsOwnedObjects, {
  request: GenericRequest,
  reply: struct('ACLPolicyListResponse', { Policies: list(ACLPolicyListStub), ...queryMeta }),
});
/** RPC that returns one ACL policy by name. */
export const ACL_GetPolicy = method('ACL.GetPolicy', readsOwnedObjects, {
  request: struct('ACLPolicySpecificRequest', { Name: str, ...queryOptions }),
  reply: struct('SingleACLPolicyResponse', { Policy: ptr(ACLPolicy), ...queryMeta }),
});
/** Returns several ACL policies by name, omitting those that don't exist. */
export const ACL_GetPolicies = method('ACL.GetPolicies', readsOwnedObjects, {
  request: struct('ACLPolicySetRequest', { Names: list(str), ...queryOptions }),
  reply: struct('ACLPolicySetResponse', { Policies: map(ACLPolicy), ...queryMeta }),
});
/**
 * Creates or updates ACL policies. Warnings report rules that were interpreted differently from how they are written.
 */
export const ACL_UpsertPolicies = method('ACL.UpsertPolicies', globalManagementWrite, {
  request: struct('ACLPolicyUpsertRequest', { Policies: list(ACLPolicy), ...writeRequest }),
  reply: struct('GenericResponse', { Warnings: list(str), ...writeMeta }),
});
/** RPC that deletes ACL policies. */
export const ACL_DeletePolicies = method('ACL.DeletePolicies', globalManagementWrite, {
  request: struct('ACLPolicyDeleteRequest', { Names: list(str), Cascade: opt(bool), ...writeRequest }),
  reply: GenericResponse,
});

/** RPC that lists ACL tokens. */
export const ACL_ListTokens = method('ACL.ListTokens', readsShared('management', 'list'), {
  request: struct('ACLTokenListRequest', { GlobalOnly: bool, ...queryOptions }),
  reply: struct('ACLTokenListResponse', { Tokens: list(ACLTokenListStub), ...queryMeta }),
});
/** RPC that returns one ACL token by accessor ID. */
export const ACL_GetToken = method('ACL.GetToken', returnsSecret(readsOwnedObjects), {
  request: struct('ACLTokenSpecificRequest', {
    AccessorID: str,
    /** Whether the client expects the secret of a token that it created. */
    ReadsSecrets: opt(bool),
    ...queryOptions,
  }),
  reply: struct('SingleACLTokenResponse', { Token: ptr(ACLToken), ...queryMeta }),
});
/** Returns the ACL token that has a given secret ID. Knowing the secret is the only requirement. */
export const ACL_ResolveToken = method('ACL.ResolveToken', open, {
  request: struct('ResolveACLTokenRequest', { SecretID: str, ...queryOptions }),
  reply: struct('ResolveACLTokenResponse', { Token: ptr(ACLToken), ...queryMeta }),
});
/** RPC that creates or updates ACL tokens. */
export const ACL_UpsertTokens = method(
  'ACL.UpsertTokens',
  { ...manages, global: 'by-token' },
  {
    request: struct('ACLTokenUpsertRequest', {
      Tokens: list(ACLToken),
      /** Whether the client will read the secrets of new tokens again. */
      ReadsSecrets: opt(bool),
      ...writeRequest,
    }),
    reply: struct('ACLTokenUpsertResponse', { ...Tokens.fields, Warnings: opt(list(str)) }),
  },
);
/** RPC that deletes ACL tokens. */
export const ACL_DeleteTokens = method(
  'ACL.DeleteTokens',
  { ...manages, global: 'by-token' },
  {
    request: struct('ACLTokenDeleteRequest', {
      AccessorIDs: list(str),
      /** Serai extension: deletes the tokens of this user instead. */
      User: opt(str),
      Cascade: opt(bool),
      FullAccess: opt(bool),
      ...writeRequest,
    }),
    reply: GenericResponse,
  },
);
/** RPC that gives an ACL token a second secret, and returns it. The current one keeps working. */
export const ACL_RotateToken = method(
  'ACL.RotateToken',
  { ...manages, global: 'by-token' },
  {
    request: struct('ACLTokenRotateRequest', {
      AccessorID: str,
      /** Whether the caller will write the secret to the `operator-token` file that holds the current one. */
      UpdatesOperatorFile: bool,
      Force: bool,
      ...writeRequest,
    }),
    reply: struct('ACLTokenRotateResponse', { Token: ptr(ACLToken), Warnings: list(str), ...writeMeta }),
  },
);
/** RPC that makes a secret from `ACL.RotateToken` the token's only one, once the overlap has passed. */
export const ACL_FinishTokenRotation = method(
  'ACL.FinishTokenRotation',
  { ...manages, global: 'by-token' },
  {
    request: struct('ACLTokenFinishRotationRequest', {
      AccessorID: str,
      NewSecretID: str,
      Overlap: duration,
      ...writeRequest,
    }),
    reply: GenericResponse,
  },
);
/** Maximum time for which an ACL token's old secret works after a rotation, in milliseconds. */
export const maxTokenOverlapMs = 30 * 86_400_000;
/** Creates a one-time token for the caller's own token. */
export const ACL_UpsertOneTimeToken = method('ACL.UpsertOneTimeToken', writes('none', 'none'), {
  request: WriteRequest,
  reply: struct('OneTimeTokenUpsertResponse', { OneTimeToken: ptr(OneTimeToken), ...writeMeta }),
});
/** RPC that exchanges a one-time token for its ACL token. */
export const ACL_ExchangeOneTimeToken = method('ACL.ExchangeOneTimeToken', openWrites, {
  request: struct('OneTimeTokenExchangeRequest', { OneTimeSecretID: str, ...writeRequest }),
  reply: struct('OneTimeTokenExchangeResponse', { Token: ptr(ACLToken), ...writeMeta }),
});

/** RPC that lists ACL roles. */
export const ACL_ListRoles = method('ACL.ListRoles', readsOwnedObjects, {
  request: GenericRequest,
  reply: struct('ACLRolesListResponse', { ACLRoles: list(ACLRole), ...queryMeta }),
});
const oneRole = struct('ACLRoleResponse', { ACLRole: ptr(ACLRole), ...queryMeta });
/** RPC that returns one ACL role by ID. */
export const ACL_GetRoleByID = method('ACL.GetRoleByID', readsOwnedObjects, {
  request: struct('ACLRoleByIDRequest', { RoleID: str, ...queryOptions }),
  reply: oneRole,
});
/** RPC that returns one ACL role by name. */
export const ACL_GetRoleByName = method('ACL.GetRoleByName', readsOwnedObjects, {
  request: struct('ACLRoleByNameRequest', { RoleName: str, ...queryOptions }),
  reply: oneRole,
});
/** Returns several ACL roles by ID, omitting those that don't exist. */
export const ACL_GetRolesByID = method('ACL.GetRolesByID', readsOwnedObjects, {
  request: struct('ACLRolesByIDRequest', { ACLRoleIDs: list(str), ...queryOptions }),
  reply: struct('ACLRolesByIDResponse', { ACLRoles: map(ACLRole), ...queryMeta }),
});
/** RPC that creates or updates ACL roles. */
export const ACL_UpsertRoles = method('ACL.UpsertRoles', globalManagementWrite, {
  request: struct('ACLRolesUpsertRequest', { ACLRoles: list(ACLRole), ...writeRequest }),
  reply: struct('ACLRolesUpsertResponse', { ACLRoles: list(ACLRole), ...writeMeta }),
});
/** RPC that deletes ACL roles by ID. */
export const ACL_DeleteRolesByID = method('ACL.DeleteRolesByID', globalManagementWrite, {
  request: struct('ACLRolesDeleteByIDRequest', {
    ACLRoleIDs: list(str),
    Cascade: opt(bool),
    ...writeRequest,
  }),
  reply: GenericResponse,
});
