// SPDX-License-Identifier: MPL-2.0
// Variables.* and Keyring.*: encrypted key-value data, and the keys behind it.

import { RootKeyMeta, Variable, VariableMetadata } from '../objects/variable.ts';
import {
  clientOnly,
  lists,
  manages,
  open,
  reads,
  readsShared,
  returnsSecret,
  writes,
} from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { any, bool, duration, list, map, opt, ptr, str, struct, time } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

/** RPC that lists the metadata of Nomad variables. */
export const Variables_List = method('Variables.List', lists('variables:list'), {
  request: GenericRequest,
  reply: struct('VariablesListResponse', { Data: list(VariableMetadata), ...queryMeta }),
});
/** Reads a variable by path. Data is null if it does not exist. `ByName` returns a project's values by their names in `.env`. */
export const Variables_Read = method('Variables.Read', returnsSecret(reads('variables:read')), {
  request: struct('VariablesReadRequest', {
    Path: str,
    ByName: opt(bool),
    ...queryOptions,
  }),
  reply: struct('VariablesReadResponse', { Data: ptr(Variable), ...queryMeta }),
});
/**
 * Writes a variable. Op is set, cas, delete, delete-cas, lock-acquire or lock-release. Result is ok, conflict,
 * conflict-redacted or error.
 */
export const Variables_Apply = method('Variables.Apply', writes('variables:write'), {
  request: struct('VariablesApplyRequest', { Op: str, Var: ptr(Variable), ...writeRequest }),
  reply: struct('VariablesApplyResponse', {
    Op: str,
    Input: ptr(Variable),
    Result: str,
    /** Always null. Errors are returned as RPC errors. */
    Error: ptr(str),
    Conflict: ptr(Variable),
    Output: ptr(Variable),
    ...writeMeta,
  }),
});
/** RPC that renews the TTL of a held lock on a Nomad variable. */
export const Variables_RenewLock = method('Variables.RenewLock', writes('variables:write'), {
  request: struct('VariablesRenewLockRequest', { Path: str, LockID: str, ...writeRequest }),
  reply: struct('VariablesRenewLockResponse', { VarMeta: ptr(VariableMetadata), ...writeMeta }),
});

/** Rotates the root key. PublishTime is when the new key becomes active, in Unix nanoseconds, or 0 for now. */
export const Keyring_Rotate = method(
  'Keyring.Rotate',
  { ...manages, capability: anyOf('management', 'operator:keyring-rotate') },
  {
    request: struct('KeyringRotateRootKeyRequest', {
      Algorithm: str,
      Full: bool,
      PublishTime: duration,
      ...writeRequest,
    }),
    reply: struct('KeyringRotateRootKeyResponse', { Key: ptr(RootKeyMeta), ...writeMeta }),
  },
);
/** RPC that lists the metadata of the root encryption keys. */
export const Keyring_List = method(
  'Keyring.List',
  readsShared(anyOf('management', 'operator:keyring-read'), 'list'),
  {
    request: GenericRequest,
    reply: struct('KeyringListRootKeyMetaResponse', { Keys: list(RootKeyMeta), ...queryMeta }),
  },
);
/** RPC that deletes a root encryption key. */
export const Keyring_Delete = method(
  'Keyring.Delete',
  { ...manages, capability: anyOf('management', 'operator:keyring-delete') },
  {
    request: struct('KeyringDeleteRootKeyRequest', { KeyID: str, Force: bool, ...writeRequest }),
    reply: GenericResponse,
  },
);
/**
 * RPC that returns the public keys that verify workload identities, as JSON Web Keys, and how long they may be cached,
 * in nanoseconds.
 */
export const Keyring_ListPublic = method('Keyring.ListPublic', open, {
  request: GenericRequest,
  reply: struct('KeyringListPublicResponse', {
    PublicKeys: list(map(any)),
    RotationThreshold: duration,
    ...queryMeta,
  }),
});
/** Returns the issuer of workload identities, or '' if OIDC discovery is disabled. */
export const Keyring_GetConfig = method('Keyring.GetConfig', open, {
  request: GenericRequest,
  reply: struct('KeyringGetConfigResponse', { Issuer: str, ...queryMeta }),
});
const handle = { WorkloadIdentifier: str, IdentityName: str } as const;
/** RPC with which a client gets signed workload identity JWTs for its own allocations. */
export const Alloc_SignIdentities = method('Alloc.SignIdentities', clientOnly('write'), {
  request: struct('AllocIdentitiesRequest', {
    Identities: list(struct('WorkloadIdentityRequest', { AllocID: str, ...handle })),
    ...queryOptions,
  }),
  reply: struct('AllocIdentitiesResponse', {
    SignedIdentities: list(
      struct('SignedWorkloadIdentity', {
        AllocID: str,
        ...handle,
        JWT: str,
        /** The zero time if it does not expire. */
        Expiration: time,
      }),
    ),
    Rejections: list(struct('WorkloadIdentityRejection', { AllocID: str, ...handle, Reason: str })),
    ...queryMeta,
  }),
  actsFor: () => [],
});
