// SPDX-License-Identifier: MPL-2.0
// Compares what tokens did, according to the audit log, with what they are allowed to do.

import type { PostureFinding } from '@serai/api';
import { compileAcl, type ParsedPolicy, type PolicyRule, type UsedPermission } from '#acl';

/** Number of days of audit log that the security audit needs before it reports an ACL permission as unused. */
export const usageDays = 30;

/** The ACL tokens of a cluster and the policies that grant their permissions. */
interface GrantedPermissions {
  readonly tokens: readonly {
    readonly AccessorID: string;
    readonly Type: string;
    readonly Policies: readonly string[] | null;
  }[];
  readonly policies: readonly ParsedPolicy[];
}

/**
 * Finds policy rules that no token used, and management tokens that only did what a client token could.
 * @param rights The permissions that each token has used in the last `usageDays`, by accessor ID.
 */
export function unusedPermissionFindings(
  rights: ReadonlyMap<string, readonly UsedPermission[]>,
  { tokens, policies }: GrantedPermissions,
): readonly PostureFinding[] {
  const wide = policies.flatMap(({ name, rules }) => {
    const owners = tokens.filter(({ Policies }) => Policies?.includes(name));
    const needed = owners.flatMap(({ AccessorID }) => rights.get(AccessorID) ?? []);
    const idle = rules.filter((rule) => !rule.grants.has('deny') && !isNeeded(rule, needed));
    const [owner] = owners;
    if (!owner || idle.length === 0) return [];
    return [
      finding({
        Check: 'policy-wider-than-used',
        Title: 'Policies grant only what is used',
        Where: `policy ${name}`,
        What: `no token used ${[...new Set(idle.map(({ block }) => block))].join(', ')} in ${usageDays} days`,
        Why: 'a stolen token can do more than its owner ever did',
        Fix: `serai acl policy generate -token=${owner.AccessorID}`,
      }),
    ];
  });
  const managing = tokens.flatMap(({ AccessorID, Type }) => {
    const done = rights.get(AccessorID) ?? [];
    if (Type !== 'management' || done.length === 0 || done.some(({ on }) => on === 'management')) return [];
    return [
      finding({
        Check: 'management-token-in-use',
        Title: 'Routine work does not use management tokens',
        Where: `token ${AccessorID.slice(0, 8)}`,
        What: `what it did in ${usageDays} days needs no management token`,
        Why: 'a token in daily use is more likely to leak',
        Fix: `serai acl policy generate -token=${AccessorID}`,
      }),
    ];
  });
  return [...wide, ...managing];
}

function isNeeded(rule: PolicyRule, needed: readonly UsedPermission[]): boolean {
  const acl = compileAcl([{ name: '', rules: [rule], warnings: [] }]);
  return needed.some((action) => acl.allows(action));
}

const finding = (fields: Omit<PostureFinding, 'Severity' | 'Safe'>): PostureFinding => ({
  ...fields,
  Severity: 'low',
  Safe: false,
});
