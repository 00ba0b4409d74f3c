// SPDX-License-Identifier: MPL-2.0
// Applies binding rules to login claims. Claim values are only compared and looked up, never evaluated as expressions.

import type { ACLBindingRule, ACLTokenRoleLink } from '@serai/api';
import { parseNameTemplate } from '#acl';
import { AppError } from '#base';
import { compileFilter } from '#model';
import { aclPolicy, aclRoleByName, type StateReader } from '#state';
import { type MappedClaims, ownStringProperty } from './claims.ts';

const placeholder = /\$\{((?:(?!\$\{)[^}])*)\}/g;

/**
 * Substitutes login claims (`${value.<name>}`) and the `known` variables in a template such as an ACL binding rule's
 * bind name. Returns undefined if a placeholder has no value.
 */
export function fillClaimTemplate(
  template: string,
  values: MappedClaims['value'],
  known: Readonly<Record<string, string>> = {},
): string | undefined {
  let complete = true;
  const text = template.replace(placeholder, (_, expression: string) => {
    const name = expression.trim();
    const found = Object.hasOwn(known, name)
      ? known[name]
      : name.startsWith('value.')
        ? ownStringProperty(values, name.slice('value.'.length))
        : undefined;
    if (found === undefined) complete = false;
    return found ?? '';
  });
  return complete ? text : undefined;
}

/** Returns the syntax error in a binding rule's bind name template, if there is one. */
export function bindNameError(template: string): string | undefined {
  try {
    parseNameTemplate(template);
    return undefined;
  } catch (error) {
    return AppError.from(error).message;
  }
}

/** The policies and roles that binding rules grant to a login. */
interface LoginGrants {
  readonly management: boolean;
  readonly policies: readonly string[];
  readonly roles: readonly ACLTokenRoleLink[];
}

/** Applies binding rules to a login's claims. Returns undefined if they grant no existing policy or role. */
export function applyBindingRules(
  state: StateReader,
  rules: readonly ACLBindingRule[],
  mapped: MappedClaims,
): LoginGrants | undefined {
  const policies = new Set<string>();
  const roles = new Map<string, ACLTokenRoleLink>();
  for (const rule of rules) {
    if (!selects(rule.Selector, mapped)) continue;
    if (rule.BindType === 'management') return { management: true, policies: [], roles: [] };
    const lower = Object.entries(mapped.value).map(([name, text]) => [name, text.toLowerCase()] as const);
    const name = parseNameTemplate(rule.BindName)(Object.fromEntries(lower));
    if (name === undefined) continue;
    if (rule.BindType === 'policy' && aclPolicy(state, name)) policies.add(name);
    const role = rule.BindType === 'role' ? aclRoleByName(state, name) : undefined;
    if (role) roles.set(role.ID, { ID: role.ID, Name: role.Name });
  }
  if (policies.size + roles.size === 0) return undefined;
  return { management: false, policies: [...policies], roles: [...roles.values()] };
}

/** Whether a binding rule's selector matches a login. */
export function selects(selector: string, mapped: MappedClaims): boolean {
  if (selector === '') return true;
  try {
    return compileFilter(selector)(mapped);
  } catch {
    return false;
  }
}
