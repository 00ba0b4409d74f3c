// SPDX-License-Identifier: MPL-2.0
// Suggests the minimal rule that would allow an action without removing other permissions. A rule for an exact name
// shadows the pattern that matched before, so it repeats that pattern's capabilities.

import { vocabularies } from '../capabilities.ts';
import type { Action } from '../contract.ts';
import { coarseText, namedText, namespaceText } from '../policy-text.ts';
import type { Entry } from './entry.ts';
import type { RuleBook } from './rule-set.ts';

type ActionOn<On extends Action['on']> = Extract<Action, { on: On }>;

/** Returns the policy text that would allow a denied action, or a comment that names the deny rules to remove. */
export function remedyFor(action: Action, book: RuleBook): string {
  const rule = book.deciding(action) ?? wildcardRule(action, book);
  if (rule?.denied) return removal(rule);
  switch (action.on) {
    case 'management':
      return '';
    case 'namespace':
    case 'any-of-namespace': {
      const word = action.on === 'namespace' ? action.capability : 'list-jobs';
      const capabilities = [...new Set([...hiddenBy(action.namespace, book), word])];
      return namespaceText({ name: action.namespace, capabilities, variables: new Map() });
    }
    case 'variable':
      return namespaceText({
        name: action.namespace,
        capabilities: hiddenBy(action.namespace, book),
        variables: new Map([[action.path, variableWords(action, book)]]),
      });
    case 'node-pool':
      return namedText('node_pool', action.name, rule?.exact ? [action.capability] : merged(action, book));
    case 'host-volume':
      return namedText('host_volume', action.name, rule?.exact ? [action.capability] : merged(action, book));
    default:
      return coarseText(
        action.on,
        action.access === 'list' && action.on !== 'plugin' ? 'read' : action.access,
      );
  }
}

/** Finds a deny rule for `*`, which decides an action on all namespaces or variables. */
function wildcardRule(action: Action, book: RuleBook): Entry | undefined {
  const isDenied = (each: Entry, path: string): boolean =>
    each.denied && 'namespace' in action && each.name.text === action.namespace && each.path.text === path;
  return (
    book.namespaces.entries.find((each) => isDenied(each, '')) ??
    (action.on === 'variable'
      ? book.variables.entries.find((each) => isDenied(each, action.path))
      : undefined)
  );
}

function removal(rule: Entry): string {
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
  book: RuleBook,
): string[] {
  return vocabularies[action.on].capabilities.filter(
    (word) => word === action.capability || book.grants({ ...action, capability: word } as Action),
  );
}

/** Returns the capabilities from a wildcard rule that an exact rule for the namespace would shadow. */
function hiddenBy(namespace: string, book: RuleBook): string[] {
  const rule = namespace === '*' ? undefined : book.namespaces.find(namespace);
  return rule && !rule.exact ? [...rule.grants] : [];
}

function variableWords(action: ActionOn<'variable'>, book: RuleBook): string[] {
  const ofAll = action.namespace === '*' || action.path === '*';
  return ofAll ? [action.capability] : merged(action, book);
}
