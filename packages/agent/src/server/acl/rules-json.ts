// SPDX-License-Identifier: MPL-2.0
// The `RulesJSON` field of an ACL policy.

import type { ACLPolicy } from '@serai/api';
import { type ParsedPolicy, type PolicyRule, parsePolicy } from '#acl';

/** Returns a policy's rules in the JSON shape that Nomad's tools read, or null if this version can't parse them. */
export function rulesJson(policy: Pick<ACLPolicy, 'Name' | 'Rules'>): object | null {
  let parsed: ParsedPolicy;
  try {
    parsed = parsePolicy(policy.Rules, { name: policy.Name });
  } catch {
    return null;
  }
  const of = (on: PolicyRule['on']): readonly PolicyRule[] => parsed.rules.filter((rule) => rule.on === on);
  const named = (on: PolicyRule['on']): object[] | null =>
    orNull(of(on).map(({ name, grants }) => ({ Name: name, Policy: '', Capabilities: [...grants] })));
  const coarse = (on: PolicyRule['on']): object | null => {
    const [rule] = of(on);
    return rule ? { Policy: wordOf(rule.grants) } : null;
  };
  return {
    Namespaces: namespaces(of('namespace'), of('variable')),
    NodePools: named('node-pool'),
    HostVolumes: named('host-volume'),
    Agent: coarse('agent'),
    Node: coarse('node'),
    Operator: coarse('operator'),
    Quota: coarse('quota'),
    Plugin: coarse('plugin'),
  };
}

/** Builds the namespace entries, including those of namespaces that only have variable rules. */
function namespaces(rules: readonly PolicyRule[], variables: readonly PolicyRule[]): object[] | null {
  const names = new Set([...rules, ...variables].map(({ name }) => name));
  return orNull(
    [...names].map((name) => {
      const paths = variables
        .filter((rule) => rule.name === name)
        .map(({ path, grants }) => ({ PathSpec: path, Capabilities: [...grants] }));
      const grants = rules.find((rule) => rule.name === name)?.grants ?? [];
      const Variables = paths.length > 0 ? { Paths: paths } : null;
      return { Name: name, Policy: '', Capabilities: [...grants], Variables };
    }),
  );
}

const orNull = (items: object[]): object[] | null => (items.length > 0 ? items : null);

/** Returns the `policy` value, such as `read` or `write`, that summarizes these grants. */
function wordOf(grants: ReadonlySet<string>): string {
  return ['deny', 'write', 'read', 'list'].find((word) => grants.has(word)) ?? '';
}
