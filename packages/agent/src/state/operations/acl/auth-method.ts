// SPDX-License-Identifier: MPL-2.0
// State operations for ACL auth methods and binding rules.

import type { ACLAuthMethod, ACLBindingRule } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';

/** Maximum number of auth methods in a region. Creating more fails. */
const maxAuthMethods = 1_000;
/** Maximum number of binding rules in a region. Creating more fails. A login evaluates all rules of its auth method. */
const maxBindingRules = 10_000;

/** Finds an ACL auth method by name. */
export const authMethod = (state: StateReader, name: string): ACLAuthMethod | undefined =>
  state.get('aclAuthMethods', name);

/** Returns the ACL auth method that is marked as the default, if any. */
const defaultAuthMethod = (state: StateReader): ACLAuthMethod | undefined =>
  [...state.list('aclAuthMethods')].find(({ Default }) => Default);

/** Returns the binding rules of an ACL auth method. */
export const bindingRulesOf = (state: StateReader, method: string): readonly ACLBindingRule[] =>
  state.byIndex('aclBindingRules', 'method', method);

/** Creates or updates ACL auth methods and returns the rows. Throws if another one is already the default. */
export function upsertAuthMethods(tx: Tx, methods: readonly ACLAuthMethod[]): ACLAuthMethod[] {
  return methods.map((method) => {
    const existing = authMethod(tx, method.Name);
    const other = method.Default ? defaultAuthMethod(tx) : undefined;
    if (other && other.Name !== method.Name) {
      throw new AppError('invalid', `default method already exists: ${other.Name}`);
    }
    if (!existing && tx.count('aclAuthMethods') >= maxAuthMethods) {
      throw new AppError('limit', `there are ${maxAuthMethods} auth methods already: delete some`);
    }
    const row = {
      ...method,
      CreateTime: existing?.CreateTime ?? method.CreateTime,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    };
    tx.put('aclAuthMethods', row);
    return row;
  });
}

/** Creates or updates ACL binding rules and returns the rows. Their auth method must exist and can't change. */
export function upsertBindingRules(tx: Tx, rules: readonly ACLBindingRule[]): ACLBindingRule[] {
  return rules.map((rule) => {
    const existing = tx.get('aclBindingRules', rule.ID);
    if (!authMethod(tx, rule.AuthMethod)) {
      throw new AppError('invalid', `ACL auth method ${rule.AuthMethod} not found`);
    }
    if (existing && existing.AuthMethod !== rule.AuthMethod) {
      throw new AppError('invalid', 'cannot update auth method for binding rule, create a new rule instead');
    }
    if (!existing && tx.count('aclBindingRules') >= maxBindingRules) {
      throw new AppError('limit', `there are ${maxBindingRules} binding rules already: delete some`);
    }
    const row = {
      ...rule,
      CreateTime: existing?.CreateTime ?? rule.CreateTime,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    };
    tx.put('aclBindingRules', row);
    return row;
  });
}
