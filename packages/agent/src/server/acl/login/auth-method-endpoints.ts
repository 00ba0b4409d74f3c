// SPDX-License-Identifier: MPL-2.0
// ACL.ListAuthMethods, ACL.GetAuthMethod, ACL.UpsertAuthMethods, ACL.DeleteAuthMethods.

import {
  ACL_DeleteAuthMethods,
  ACL_GetAuthMethod,
  ACL_ListAuthMethods,
  ACL_UpsertAuthMethods,
  type ACLAuthMethod,
} from '@serai/api';
import { validateAuthMethod } from '#model';
import { authMethod, deleteAuthMethods, upsertAuthMethods } from '#state';
import { cascadeOf } from '../../core/cascade.ts';
import { contentHash } from '../../core/content-hash.ts';
import type { Endpoint } from '../../core/endpoint.ts';
import { query } from '../../core/query.ts';
import { clientSecretPurpose } from '../../keyring/sealed-fields.ts';
import { aclEndpoint, requireAclObjects, throwIfAclObjectInvalid } from '../acl-endpoint.ts';
import type { AclContext } from '../context.ts';
import { tokenTtlRange } from '../token.ts';
import { validateAuthMethodConfig } from './auth-method-config.ts';

/** Returns the RPC endpoints that read and write ACL auth methods. */
export function authMethodEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    ...readEndpoints(context),
    aclEndpoint(context, ACL_UpsertAuthMethods, async (args) => {
      const methods = requireAclObjects(args.AuthMethods, 'auth method').map((method, at) =>
        prepareAuthMethod(context, method, at),
      );
      const { index, result } = await context.writes.write('upsert auth methods', (tx) =>
        upsertAuthMethods(tx, methods),
      );
      return { AuthMethods: result.map(withoutClientSecret), Index: index };
    }),
    aclEndpoint(context, ACL_DeleteAuthMethods, async (args, { guard }) => {
      const names = requireAclObjects(args.Names, 'auth method');
      const { index } = await context.writes.write('delete auth methods', (tx) =>
        deleteAuthMethods(tx, names, cascadeOf(context, args, guard)),
      );
      return { Index: index };
    }),
  ];
}

function readEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    // The list is public, because users need it to log in.
    aclEndpoint(context, ACL_ListAuthMethods, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclAuthMethods');
        const AuthMethods = [...snapshot.list('aclAuthMethods', { prefix: args.Prefix })].map(
          ({ Name, Type, Default, Hash, CreateIndex, ModifyIndex }) => ({
            Name,
            Type,
            Default,
            Hash,
            CreateIndex,
            ModifyIndex,
          }),
        );
        return { index: snapshot.tableIndex('aclAuthMethods'), value: { AuthMethods } };
      }),
    ),
    aclEndpoint(context, ACL_GetAuthMethod, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('aclAuthMethods', args.MethodName);
        const found = authMethod(snapshot, args.MethodName);
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('aclAuthMethods'),
          value: { AuthMethod: found ? withoutClientSecret(found) : null },
        };
      }),
    ),
  ];
}

/** Removes the OIDC client secret. */
function withoutClientSecret(method: ACLAuthMethod): ACLAuthMethod {
  return { ...method, Config: method.Config && { ...method.Config, OIDCClientSecret: '' } };
}

function prepareAuthMethod(context: AclContext, method: ACLAuthMethod, at: number): ACLAuthMethod {
  const { clock, keyring, options, store } = context;
  throwIfAclObjectInvalid('auth method', at, [
    ...validateAuthMethod(method, tokenTtlRange(options.acl)),
    ...validateAuthMethodConfig(method),
  ]);
  const existing = authMethod(store.snapshot(), method.Name);
  // The secret is never returned, so an empty one means "unchanged".
  const secret = method.Config?.OIDCClientSecret ?? '';
  const sealed =
    secret === ''
      ? (existing?.Config?.OIDCClientSecret ?? '')
      : keyring.seal(secret, clientSecretPurpose(method.Name));
  const nowIso = clock.nowIso();
  return {
    ...method,
    Config: method.Config && { ...method.Config, OIDCClientSecret: sealed },
    Hash: contentHash({ ...withoutClientSecret(method), CreateTime: '', ModifyTime: '' }),
    CreateTime: nowIso,
    ModifyTime: nowIso,
  };
}
