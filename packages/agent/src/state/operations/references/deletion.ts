// SPDX-License-Identifier: MPL-2.0
// The table of references between objects, and the deletions that follow it.

import { AppError } from '#base';
import { formatErrors } from '#model';
import { builtInNodePools, defaultNamespace } from '../../defaults.ts';
import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';
import { recordHolderExposure, recordTokenExposure } from '../acl/token-exposure.ts';
import { recordDeletion } from '../deletion-record.ts';
import {
  authMethodReferences,
  bindingRuleReferences,
  policyReferences,
  roleReferences,
  tokenReferences,
  userReferences,
} from './access-references.ts';
import type { Dependent, Reference, Referenced, ReferencedKind } from './reference.ts';
import { namespaceReferences, nodePoolReferences } from './tenancy-references.ts';

/** Every way in which one object refers to another, by the kind of the latter. */
export const references: Readonly<Record<ReferencedKind, readonly Reference[]>> = {
  namespace: namespaceReferences,
  'node-pool': nodePoolReferences,
  policy: policyReferences,
  role: roleReferences,
  'auth-method': authMethodReferences,
  'binding-rule': bindingRuleReferences,
  token: tokenReferences,
  user: userReferences,
};

const tables = {
  namespace: 'namespaces',
  'node-pool': 'nodePools',
  policy: 'aclPolicies',
  role: 'aclRoles',
  'auth-method': 'aclAuthMethods',
  'binding-rule': 'aclBindingRules',
  token: 'aclTokens',
} as const;

/** Whether an object is stored. A user is not: it is only a name. */
export const isStored = (state: StateReader, { kind, name }: Referenced): boolean =>
  kind !== 'user' && state.get(tables[kind], name) !== undefined;

/** Makes a deletion also remove the dependents that are otherwise kept or in use. */
export interface Cascade {
  readonly nowMs: number;
  /** The accessor ID of the caller's token, which is not removed as a dependent. */
  readonly spared: string;
}

/** A dependent, and what a deletion does to it. */
export interface Affected extends Dependent, Pick<Reference, 'what' | 'fate'> {
  readonly isLink: boolean;
}

/**
 * Lists what deleting an object affects, including the dependents of what is deleted with it. `only` skips the references
 * with another fate.
 */
export function affectedBy(
  state: StateReader,
  target: Referenced,
  cascade?: Cascade,
  only?: Reference['fate'],
): Affected[] {
  const found = new Map<string, Affected>();
  const visit = (of: Referenced, isDerived: boolean): void => {
    for (const { what, fate: usual, find, findsDerived = false, isLink = false } of references[of.kind]) {
      if (only && !cascade && usual !== only) continue;
      // A credential lists all of its issuers, so the first search has found these.
      if (isDerived && findsDerived) continue;
      for (const each of find(state, of.name)) {
        const isSpared = each.is?.kind === 'token' && each.is.name === cascade?.spared;
        const fate = isSpared ? 'kept' : cascade && (each.is || each.remove) ? 'removed' : usual;
        const key =
          each.is && !each.remove
            ? `${each.is.kind}/${each.is.name}`
            : `${what}/${each.label}/${of.kind === 'policy' ? of.name : ''}`;
        if (found.has(key)) continue;
        found.set(key, { ...each, what, fate, isLink });
        if (fate === 'removed' && each.is) visit(each.is, findsDerived);
      }
    }
  };
  visit(target, false);
  return [...found.values()].filter(({ fate }) => !only || fate === only);
}

/** Removes what a deletion removes besides the object itself, or the first `most` of it. Returns whether more is left. */
export function removeDependents(
  tx: Tx,
  target: Referenced,
  { cascade, most }: { readonly cascade?: Cascade | undefined; readonly most?: number },
): boolean {
  const all = affectedBy(tx, target, cascade, 'removed');
  // Those that lead to others go last, so that a later call still finds the rest.
  const ordered = [
    ...all.filter(({ is }) => !is),
    ...all.filter(({ is }) => is?.kind === 'token').reverse(),
    ...all.filter(({ is }) => is && is.kind !== 'token').reverse(),
  ];
  for (const { is, remove } of ordered.slice(0, most)) {
    remove?.(tx, cascade?.nowMs ?? 0);
    if (is) drop(tx, is);
  }
  return all.length > (most ?? all.length);
}

function drop(tx: Tx, target: Referenced): void {
  const { kind, name } = target;
  if (kind === 'user' || !isStored(tx, target)) return;
  const token = kind === 'token' ? tx.get('aclTokens', name) : undefined;
  if (kind === 'namespace') tx.delete('exposures', `namespace/${name}`);
  if (token) {
    recordTokenExposure(tx, token);
    recordDeletion(tx, 'secret', token.SecretHash);
    // An earlier snapshot knows it by another secret.
    if (token.RotateTime) recordDeletion(tx, 'secret', token.AccessorID);
    for (const { SecretHash } of [...tx.byIndex('aclSessions', 'token', name)])
      tx.delete('aclSessions', SecretHash);
  } else if (kind !== 'binding-rule')
    recordDeletion(tx, kind, (kind === 'role' && tx.get('aclRoles', name)?.Name) || name);
  tx.delete(tables[kind], name);
}

/** Deletes an object with the dependents that go with it. It need not exist. */
export function deleteReferenced(tx: Tx, target: Referenced, cascade?: Cascade): void {
  if (target.kind === 'policy' || target.kind === 'role') recordHolderExposure(tx, target.kind, target.name);
  removeDependents(tx, target, { cascade });
  drop(tx, target);
}

/** Throws Nomad's error if an object is in use. */
function requireUnused(state: StateReader, { kind, name }: Referenced, region: string): void {
  const errors = references[kind]
    .filter(({ fate, find }) => fate === 'in use' && find(state, name).length > 0)
    .map(({ error }) => `${kind.replace('-', ' ')} "${name}" has ${error} in regions: [${region}]`);
  if (errors.length > 0) throw new AppError('conflict', formatErrors(errors), { status: 500 });
}

/** Throws unless a namespace exists and is not the default one, and, given the `region` for the error, is unused. */
export function requireDeletableNamespace(state: StateReader, name: string, region?: string): void {
  if (name === defaultNamespace.Name)
    throw new AppError('invalid', 'can not delete default namespace', { status: 500 });
  if (!state.namespace(name))
    throw new AppError('not-found', `namespace "${name}" not found`, { status: 500 });
  if (region !== undefined) requireUnused(state, { kind: 'namespace', name }, region);
}

/** Deletes namespaces, and throws for the default one or one that is in use. `region` is used in the error message. */
export function deleteNamespaces(tx: Tx, names: readonly string[], region: string): void {
  for (const name of names) {
    requireDeletableNamespace(tx, name, region);
    deleteReferenced(tx, { kind: 'namespace', name });
  }
}

/** Deletes node pools, and throws for one that is built in or in use. `region` is used in the error message. */
export function deleteNodePools(tx: Tx, names: readonly string[], region: string): void {
  for (const name of names) {
    if (builtInNodePools.some(({ Name }) => Name === name))
      throw new AppError('invalid', `deleting node pool "${name}" is not allowed`, { status: 500 });
    if (!tx.nodePool(name)) throw new AppError('not-found', `node pool ${name} not found`, { status: 500 });
    requireUnused(tx, { kind: 'node-pool', name }, region);
    deleteReferenced(tx, { kind: 'node-pool', name });
  }
}

/** Throws if a cascade is aimed at the caller's own token, which it must spare. */
export function requireOtherTokens(accessorIds: readonly string[], cascade: Cascade | undefined): void {
  if (cascade && accessorIds.includes(cascade.spared))
    throw new AppError(
      'invalid',
      'a cascade never deletes the token that you use: use another management token, or leave out -cascade',
    );
}

/** Deletes ACL tokens. Throws if one does not exist, unless it cascades to what that token left. */
export function deleteAclTokens(tx: Tx, accessorIds: readonly string[], cascade?: Cascade): void {
  requireOtherTokens(accessorIds, cascade);
  const missing = accessorIds.filter(
    (name) =>
      !tx.get('aclTokens', name) &&
      !(cascade && affectedBy(tx, { kind: 'token', name }, cascade, 'removed').length > 0),
  );
  if (missing.length > 0)
    throw new AppError('invalid', `Cannot delete nonexistent tokens: ${missing.join(', ')}`);
  for (const name of accessorIds) deleteReferenced(tx, { kind: 'token', name }, cascade);
}

/** Deletes ACL policies. A name that a token or role keeps grants nothing. */
export function deleteAclPolicies(tx: Tx, names: readonly string[], cascade?: Cascade): void {
  for (const name of names) deleteReferenced(tx, { kind: 'policy', name }, cascade);
}

function deleteExisting(tx: Tx, kind: ReferencedKind, names: readonly string[], cascade?: Cascade): void {
  for (const name of names) {
    if (!isStored(tx, { kind, name }))
      throw new AppError('not-found', `ACL ${kind.replace('-', ' ')} not found`);
    deleteReferenced(tx, { kind, name }, cascade);
  }
}

/** Deletes ACL roles. @throws AppError `not-found` */
export const deleteAclRoles = (tx: Tx, ids: readonly string[], cascade?: Cascade): void =>
  deleteExisting(tx, 'role', ids, cascade);

/** Deletes auth methods and the tokens of their logins. @throws AppError `not-found` */
export const deleteAuthMethods = (tx: Tx, names: readonly string[], cascade?: Cascade): void =>
  deleteExisting(tx, 'auth-method', names, cascade);

/** Deletes binding rules and the tokens of the logins that they matched. @throws AppError `not-found` */
export const deleteBindingRules = (tx: Tx, ids: readonly string[]): void =>
  deleteExisting(tx, 'binding-rule', ids);
