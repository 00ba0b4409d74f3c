// SPDX-License-Identifier: MPL-2.0
// Compiles policies into an identity's permissions.

import { describeAction } from '../action-text.ts';
import type { Acl, Action, Decision } from '../contract.ts';
import type { ParsedPolicy } from '../policy.ts';
import { explainAction } from './explain.ts';
import { AclRuleSet } from './rule-set.ts';

class CompiledAcl implements Acl {
  readonly management = false;
  readonly #ruleSet: AclRuleSet;

  constructor(ruleSet: AclRuleSet) {
    this.#ruleSet = ruleSet;
  }

  allows(action: Action): boolean {
    return this.#ruleSet.grants(action);
  }

  explain(action: Action): Decision {
    return explainAction(action, this.#ruleSet);
  }

  namespacesWith(capabilities: readonly string[]): string[] | undefined {
    const { entries } = this.#ruleSet.namespaces;
    const granting = entries.filter(({ grants }) => capabilities.some((each) => grants.has(each)));
    return granting.every(({ exact }) => exact) ? granting.map(({ name }) => name.text) : undefined;
  }
}

/** Compiles policies, in any order, into an Acl. With no policies, everything is denied. */
export function compileAcl(policies: readonly ParsedPolicy[], own?: ParsedPolicy): Acl {
  return new CompiledAcl(new AclRuleSet(policies, own));
}

/** An Acl that denies everything, for identities without permissions. */
export const denyAll: Acl = compileAcl([]);

/** An Acl that allows everything, for management tokens and for all callers while ACLs are disabled. */
export const managementAcl: Acl = {
  management: true,
  allows: () => true,
  explain: (action) => ({ allowed: true, needed: describeAction(action), rule: undefined, remedy: '' }),
};
