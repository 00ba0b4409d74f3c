// SPDX-License-Identifier: MPL-2.0
// Lint warnings for rules that probably match something unintended. Before Consul 1.4 every name was a prefix, and many
// guides still assume that.

import type { Resource } from './rule.ts';

const plural: Readonly<Record<string, string>> = {
  service: 'services',
  node: 'nodes',
  agent: 'agents',
  key: 'keys',
  session: 'nodes',
  event: 'events',
  query: 'queries',
};

/**
 * Returns a lint warning if a Consul ACL rule for an exact name was probably meant as something else, such as a prefix.
 * Otherwise returns undefined.
 */
export function lintRule(on: Resource, name: string): string | undefined {
  const written = `${on} ${JSON.stringify(name)}`;
  const many = plural[on] ?? on;
  if (name === '')
    return `${written} matches nothing: no name is empty. To match all ${many}, use ${on}_prefix "".`;
  if (name.includes('*')) {
    const start = name.slice(0, name.indexOf('*'));
    return `${written} matches only that exact name: "*" is not a wildcard. To match all ${many} with that prefix, use ${on}_prefix ${JSON.stringify(start)}.`;
  }
  if (on === 'key' && (!name.includes('/') || name.endsWith('/')))
    return `${written} matches that one key and none below it. To match all ${many} with that prefix, use key_prefix ${JSON.stringify(name)}.`;
  return undefined;
}
