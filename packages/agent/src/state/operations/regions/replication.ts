// SPDX-License-Identifier: MPL-2.0
// Replicates ACL policies, roles, global tokens, auth methods, namespaces, node pools and quotas from the authoritative
// region.

import { isDeepStrictEqual } from 'node:util';
import type {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  Namespace,
  NodePool,
  QuotaSpec,
  SentinelPolicy,
} from '@serai/api';
import { AppError } from '#base';
import { builtInNodePools } from '../../defaults.ts';
import type { StateReader } from '../../reader.ts';
import type { AclTokenRow } from '../../tables/acl-rows.ts';
import type { TableRows } from '../../tables/rows.ts';
import type { Tx } from '../../tx.ts';
import { upsertNamespaces, upsertNodePools } from '../configuration.ts';
import { deleteQuotas, upsertQuotas } from '../quota.ts';
import { deleteNamespaces, deleteNodePools, deleteReferenced } from '../references/deletion.ts';

/**
 * The ACL objects and other global objects, such as namespaces, that the authoritative region replicates to the other
 * regions.
 */
export interface GlobalAcl {
  readonly policies: readonly ACLPolicy[];
  readonly roles: readonly ACLRole[];
  /** Global tokens, with only the hashes of their secrets. */
  readonly tokens: readonly AclTokenRow[];
  /** Their client secrets are encrypted with the owning region's key. */
  readonly authMethods: readonly ACLAuthMethod[];
  readonly bindingRules: readonly ACLBindingRule[];
  readonly namespaces: readonly Namespace[];
  /** Excludes the built-in pools. */
  readonly nodePools: readonly NodePool[];
  readonly quotas: readonly QuotaSpec[];
  readonly sentinelPolicies: readonly SentinelPolicy[];
}

/** The tables that are replicated from the authoritative region. */
export const globalTables = [
  ...(['aclPolicies', 'aclRoles', 'aclTokens', 'aclAuthMethods', 'aclBindingRules'] as const),
  ...(['namespaces', 'nodePools', 'quotaSpecs', 'sentinelPolicies'] as const),
] as const;

const builtIn: ReadonlySet<string> = new Set(builtInNodePools.map(({ Name }) => Name));

/**
 * Reads from the state the ACL objects and other global objects, such as namespaces, that are replicated between
 * regions.
 */
export function globalAcl(state: StateReader): GlobalAcl {
  return {
    policies: [...state.list('aclPolicies')],
    roles: [...state.list('aclRoles')],
    // A sealed secret can be opened by the keys of its own region only.
    tokens: [...state.list('aclTokens')].filter(({ Global }) => Global).map(withoutSecret),
    authMethods: [...state.list('aclAuthMethods')],
    bindingRules: [...state.list('aclBindingRules')],
    namespaces: [...state.list('namespaces')],
    nodePools: [...state.list('nodePools')].filter(({ Name }) => !builtIn.has(Name)),
    quotas: [...state.list('quotaSpecs')],
    sentinelPolicies: [...state.list('sentinelPolicies')],
  };
}

function withoutSecret(token: AclTokenRow): AclTokenRow {
  if (token.SealedSecret === undefined) return token;
  const { SealedSecret: _, ...row } = token;
  return row;
}

type Replicated = (typeof globalTables)[number];

/**
 * Replaces the replicated objects with those of the authoritative region. Local tokens and objects that are in use in
 * this region are kept. Returns the number of changed rows.
 */
export function replaceGlobalAcl(tx: Tx, given: Partial<GlobalAcl>): number {
  const here = globalAcl(tx);
  // Nomad's servers omit some kinds.
  const from = { ...here, ...given };
  const byName = ({ Name }: { readonly Name: string }): string => Name;
  const byId = ({ ID }: { readonly ID: string }): string => ID;
  return (
    replace(tx, 'aclPolicies', { here: here.policies, from: from.policies, key: byName }) +
    replace(tx, 'aclRoles', { here: here.roles, from: from.roles, key: byId }) +
    replace(tx, 'aclAuthMethods', {
      here: here.authMethods,
      from: from.authMethods,
      key: byName,
      remove: (name) => deleteReferenced(tx, { kind: 'auth-method', name }),
    }) +
    replace(tx, 'aclBindingRules', {
      here: here.bindingRules,
      from: from.bindingRules,
      key: byId,
      remove: (name) => deleteReferenced(tx, { kind: 'binding-rule', name }),
    }) +
    replace(tx, 'sentinelPolicies', {
      here: here.sentinelPolicies,
      from: from.sentinelPolicies,
      key: byName,
    }) +
    replace(tx, 'aclTokens', {
      here: here.tokens,
      from: from.tokens,
      key: ({ AccessorID }) => AccessorID,
      remove: (name) => dropGlobalToken(tx, name),
    }) +
    replaceSettings(tx, { here, from })
  );
}

/** Deletes a global token. The machine token of one of this region's servers becomes a local token instead. */
function dropGlobalToken(tx: Tx, name: string): void {
  const token = tx.get('aclTokens', name);
  if (token?.ServerID && tx.get('pkiHolders', `server/${token.ServerID}`))
    tx.put('aclTokens', { ...token, Global: false, ModifyIndex: tx.index });
  else deleteReferenced(tx, { kind: 'token', name });
}

function replaceSettings(
  tx: Tx,
  { here, from }: { readonly here: GlobalAcl; readonly from: GlobalAcl },
): number {
  const key = ({ Name }: { readonly Name: string }): string => Name;
  const quotas = {
    from: from.quotas,
    key,
    put: (row: QuotaSpec) => upsertQuotas(tx, [row]),
    remove: (name: string) => deleteQuotas(tx, [name]),
  };
  // Namespaces refer to quotas, so create quotas before them and delete quotas after them.
  const known = new Set(from.quotas.map(key));
  const added = replace(tx, 'quotaSpecs', {
    ...quotas,
    here: here.quotas.filter((row) => known.has(row.Name)),
  });
  const changed =
    replace(tx, 'nodePools', {
      here: here.nodePools,
      from: from.nodePools,
      key,
      put: (row) => upsertNodePools(tx, [row]),
      remove: (name) => deleteNodePools(tx, [name], 'this'),
    }) +
    replace(tx, 'namespaces', {
      here: here.namespaces,
      from: from.namespaces,
      key,
      put: (row) => upsertNamespaces(tx, [row]),
      remove: (name) => deleteNamespaces(tx, [name], 'this'),
    });
  return added + changed + replace(tx, 'quotaSpecs', { ...quotas, here: [...tx.list('quotaSpecs')] });
}

function replace<N extends Replicated>(
  tx: Tx,
  table: N,
  of: {
    readonly here: readonly TableRows[N][];
    readonly from: readonly TableRows[N][];
    readonly key: (row: TableRows[N]) => string;
    /** Overrides the write, for rows with dependent state. */
    readonly put?: (row: TableRows[N]) => void;
    /** @throws AppError `conflict` when it is in use: then it stays */
    readonly remove?: (key: string) => void;
  },
): number {
  const known = new Map(of.here.map((row) => [of.key(row), row]));
  let changed = 0;
  for (const row of of.from) {
    const existing = known.get(of.key(row));
    known.delete(of.key(row));
    // Indexes are this region's own.
    const { CreateIndex, ModifyIndex } = existing ?? { CreateIndex: tx.index, ModifyIndex: tx.index };
    if (existing && isDeepStrictEqual({ ...row, CreateIndex, ModifyIndex }, existing)) continue;
    if (of.put) of.put(row);
    else tx.put(table, { ...row, CreateIndex, ModifyIndex: tx.index });
    changed += 1;
  }
  for (const key of known.keys()) {
    if (!of.remove) tx.delete(table, key);
    else if (!removed(of.remove, key)) continue;
    changed += 1;
  }
  return changed;
}

function removed(remove: (key: string) => void, key: string): boolean {
  try {
    remove(key);
    return true;
  } catch (error) {
    if (error instanceof AppError && error.code === 'conflict') return false;
    throw error;
  }
}
