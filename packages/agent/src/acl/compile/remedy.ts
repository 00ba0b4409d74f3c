// SPDX-License-Identifier: MPL-2.0
// Suggests the minimal rule that would allow an action without removing other permissions. A rule for an exact name
// shadows the pattern that matched before, so it repeats that pattern's capabilities.

import { vocabularies } from '../capabilities.ts';
import type { Action } from '../contract.ts';
import { formatCoarseBlock, formatNamedBlock, namespaceText } from '../policy-text.ts';
import type { AclEntry } from './entry.ts';
import type { AclRuleSet } from './rule-set.ts';

type ActionOn<On extends Action['on']> = Extract<Action, { on: On }>;

/** Returns the policy text that would allow a denied action, or a comment that names the deny rules to remove. */
export function remedyFor(action: Action, ruleSet: AclRuleSet): string {
  const rule = ruleSet.deciding(action) ?? wildcardRule(action, ruleSet);
  if (rule?.denied) return removal(rule);
  switch (action.on) {
    case 'management':
      return '';
    case 'namespace':
    case 'any-of-namespace': {
      const word = action.on === 'namespace' ? action.capability : 'list-jobs';
      const capabilities = [...new Set([...hiddenBy(action.namespace, ruleSet), word])];
      return namespaceText({ name: action.namespace, capabilities, variables: new Map() });
    }
    case 'variable':
      return namespaceText({
        name: action.namespace,
        capabilities: hiddenBy(action.namespace, ruleSet),
        variables: new Map([[action.path, variableWords(action, ruleSet)]]),
      });
    case 'node-pool':
      return formatNamedBlock(
        'node_pool',
        action.name,
        rule?.exact ? [action.capability] : merged(action, ruleSet),
      );
    case 'host-volume':
      return formatNamedBlock(
        'host_volume',
        action.name,
        rule?.exact ? [action.capability] : merged(action, ruleSet),
      );
    default:
      return formatCoarseBlock(
        action.on,
        action.access === 'list' && action.on !== 'plugin' ? 'read' : action.access,
      );
  }
}

/** Finds a deny rule for `*`, which decides an action on all namespaces or variables. */
function wildcardRule(action: Action, ruleSet: AclRuleSet): AclEntry | undefined {
  const isDenied = (each: AclEntry, path: string): boolean =>
    each.denied && 'namespace' in action && each.name.text === action.namespace && each.path.text === path;
  return (
    ruleSet.namespaces.entries.find((each) => isDenied(each, '')) ??
    (action.on === 'variable'
      ? ruleSet.variables.entries.find((each) => isDenied(each, action.path))
      : undefined)
  );
}

function removal(rule: AclEntry): string {
  const lines = rule.sources
    .filter((each) => each.rule.grants.has('deny'))
    .map(
      (each) =>
        `# Policy ${JSON.stringify(each.policy)}, line ${each.rule.line}, denies it: ${each.rule.block}\n`,
    );
  return lines.join('');
}

/** Returns the capabilities that are granted now, plus the missing one. */
function merged(
  action: ActionOn<'namespace' | 'variable' | 'node-pool' | 'host-volume'>,
  ruleSet: AclRuleSet,
): string[] {
  return vocabularies[action.on].capabilities.filter(
    (word) => word === action.capability || ruleSet.grants({ ...action, capability: word } as Action),
  );
}

/** Returns the capabilities from a wildcard rule that an exact rule for the namespace would shadow. */
function hiddenBy(namespace: string, ruleSet: AclRuleSet): string[] {
  const rule = namespace === '*' ? undefined : ruleSet.namespaces.find(namespace);
  return rule && !rule.exact ? [...rule.grants] : [];
}

function variableWords(action: ActionOn<'variable'>, ruleSet: AclRuleSet): string[] {
  const ofAll = action.namespace === '*' || action.path === '*';
  return ofAll ? [action.capability] : merged(action, ruleSet);
}
