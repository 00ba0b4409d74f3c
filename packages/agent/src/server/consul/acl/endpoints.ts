// SPDX-License-Identifier: MPL-2.0
// CatalogACL.*

import { readFile } from 'node:fs/promises';
import {
  CatalogACL_Apply,
  CatalogACL_Bootstrap,
  CatalogACL_Login,
  CatalogACL_Logout,
  CatalogACL_Rights,
} from '@serai/api';
import { AppError, rejected500 } from '#base';
import { deleteCatalogToken, type StateReader } from '#state';
import { JwksCache } from '../../acl/login/jwks-cache.ts';
import type { Principal } from '../../authz/principal.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { queryMetaAt } from '../../core/query.ts';
import type { CatalogContext } from '../context.ts';
import { removeGrant, setGrant } from './grant-writes.ts';
import { logIn } from './login.ts';
import { catalogAclReads } from './reads.ts';
import { requireAclPermission } from './require-permission.ts';
import { bootstrapToken, cloneToken, removeToken, setToken } from './token-writes.ts';
import { uuid } from './validate.ts';

const nothing = {
  Token: null,
  Policy: null,
  Role: null,
  AuthMethod: null,
  BindingRule: null,
  Warnings: null,
};

/** Returns the CatalogACL.* endpoints, which manage Consul-compatible tokens, policies, roles and logins. */
export function catalogAclEndpoints(context: CatalogContext): readonly Endpoint[] {
  const { catalogTokenResolver } = context;
  const keySets = new JwksCache({ clock: context.clock });
  const mustBeOn = (): void => {
    if (!catalogTokenResolver.options.enabled) throw new AppError('unauthenticated', 'ACL support disabled');
  };
  return [
    ...catalogAclReads(context),
    endpoint(CatalogACL_Bootstrap, async ({ BootstrapSecret, AuthToken }) => {
      mustBeOn();
      const authorized = catalogTokenResolver.authorizeBootstrap(AuthToken);
      if (BootstrapSecret !== '' && !uuid.test(BootstrapSecret))
        throw rejected500('Invalid Token: SecretID is not a valid UUID');
      const how = { resetIndex: await resetIndex(context), authorized };
      const { token, index } = await bootstrapToken(context, BootstrapSecret, how);
      context.log.info('acl of the catalog bootstrapped', { accessor_id: token.AccessorID });
      return { Token: token, Index: index };
    }),
    endpoint(CatalogACL_Apply, async (args) => {
      requireAclPermission(context, args.AuthToken, 'write');
      const { Op: op, Token } = args;
      if (op === 'delete' && Token) {
        const { accessorId } = catalogTokenResolver.resolve(args.AuthToken);
        return { ...nothing, Index: (await removeToken(context, Token.AccessorID, accessorId)).index };
      }
      if (op === 'delete') return { ...nothing, ...(await removeGrant(context, args)) };
      if (op !== 'set' && op !== 'clone') throw rejected500(`unknown operation ${JSON.stringify(op)}`);
      if (!Token) return { ...nothing, ...(await setGrant(context, args)) };
      const issuer = catalogTokenResolver.resolve(args.AuthToken).principal.id;
      const { token, index } = await (op === 'clone'
        ? cloneToken(context, Token, issuer)
        : setToken(context, Token, { ttl: args.ExpirationTTL, issuer }));
      return { ...nothing, Token: token, Index: index };
    }),
    endpoint(CatalogACL_Login, async ({ AuthMethod: method, BearerToken: bearerToken }) => {
      mustBeOn();
      const { token, index } = await logIn(context, { method, bearerToken }, keySets);
      return { Token: token, Index: index };
    }),
    endpoint(CatalogACL_Logout, async ({ AuthToken }) => {
      mustBeOn();
      const { token } = catalogTokenResolver.resolve(AuthToken);
      if (token?.AuthMethod === undefined) throw new AppError('denied', 'Permission denied');
      const { index } = await context.writes.write('log out', (tx) =>
        deleteCatalogToken(tx, token.AccessorID),
      );
      return { Index: index };
    }),
    endpoint(CatalogACL_Rights, ({ AuthToken }) => {
      const { enabled, allowByDefault } = catalogTokenResolver.options;
      const caller = enabled ? catalogTokenResolver.resolve(AuthToken) : undefined;
      return {
        Enabled: enabled,
        Management: caller?.management ?? catalogTokenResolver.managesRegion(AuthToken),
        DefaultPolicy: allowByDefault ? 'allow' : 'deny',
        Rights: caller?.ruleSets ?? [],
        ...(caller?.byNamespace && !caller.management
          ? { JobNamespaces: jobServiceLevels(context.store.snapshot(), caller.principal) }
          : {}),
        AccessorID: caller && caller.principal.kind !== 'node' ? caller.principal.id : '',
        Description: caller?.principal.name ?? '',
        ExpirationTime: caller?.token?.ExpirationTime ?? null,
        ...queryMetaAt(context.store.snapshot().index),
      };
    }),
  ];
}

/** Reads the index in this server's bootstrap reset file. Returns 0 if it is missing or invalid. */
async function resetIndex({ catalogTokenResolver }: CatalogContext): Promise<number> {
  const text = await readFile(catalogTokenResolver.options.resetFile, 'utf8').catch(() => '');
  return /^\d{1,15}$/.test(text.trim()) ? Number(text.trim()) : 0;
}

/**
 * Returns, by namespace, what a Nomad-style ACL token or a task may do with the services of jobs in an agent's
 * Consul-compatible API: `write` (maintenance mode) with `submit-job`, and `read` with `read-job` or for a task's own
 * namespace.
 */
function jobServiceLevels(state: StateReader, { acl, namespace: own }: Principal): Record<string, string> {
  const names = new Set(['default', ...[...state.list('namespaces')].map(({ Name }) => Name)]);
  return Object.fromEntries(
    [...names].flatMap((namespace) => {
      if (acl.allows({ on: 'namespace', namespace, capability: 'submit-job' })) return [[namespace, 'write']];
      const reads = namespace === own || acl.allows({ on: 'namespace', namespace, capability: 'read-job' });
      return reads ? [[namespace, 'read']] : [];
    }),
  );
}
