// SPDX-License-Identifier: MPL-2.0
// Explains why an action is allowed or denied.

import { describeAction } from '../action-text.ts';
import type { Action, Decision } from '../contract.ts';
import type { AclEntry, SourceRule } from './entry.ts';
import { remedyFor } from './remedy.ts';
import type { AclRuleSet } from './rule-set.ts';

/**
 * Checks whether ACL rules allow an action, and reports the deciding rule and, if denied, a policy that would allow it.
 */
export function explainAction(action: Action, ruleSet: AclRuleSet): Decision {
  const allowed = ruleSet.grants(action);
  const source = sourceOf(ruleSet.deciding(action), action);
  return {
    allowed,
    needed: describeAction(action),
    rule: source && {
      policy: source.policy,
      block: source.rule.block,
      line: source.rule.line,
      grants: [...source.rule.grants],
    },
    remedy: allowed ? '' : remedyFor(action, ruleSet),
  };
}

/** Picks the rule to report among those for one pattern: a denial, else a grant of the action, else the first. */
function sourceOf(entry: AclEntry | undefined, action: Action): SourceRule | undefined {
  if (!entry) return undefined;
  const word = 'capability' in action ? action.capability : 'access' in action ? action.access : '';
  return (
    entry.sources.find((each) => each.rule.grants.has('deny')) ??
    entry.sources.find((each) => each.rule.grants.has(word)) ??
    entry.sources[0]
  );
}
