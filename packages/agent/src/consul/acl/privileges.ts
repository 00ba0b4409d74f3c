// SPDX-License-Identifier: MPL-2.0
// The catalog permissions that requests without a token should never have.

import type { ConsulRuleSet, Resource } from './rule.ts';

/** Resources whose reads reveal keys, tokens or the cluster's setup. */
const sensitive: readonly Resource[] = ['keyring', 'acl', 'operator'];

/** Lists every write and every sensitive read that Consul ACL rules grant, such as `key:write` and `keyring:read`. */
export function privilegesOf(ruleSets: readonly ConsulRuleSet[]): string[] {
  const granted = ruleSets
    .flatMap(({ rules }) => rules)
    .flatMap(({ on, level, intentions }) => [
      ...(level === 'write' || (level !== 'deny' && sensitive.includes(on)) ? [`${on}:${level}`] : []),
      ...(intentions === 'write' ? ['intentions:write'] : []),
    ]);
  return [...new Set(granted)].sort();
}
