// SPDX-License-Identifier: MPL-2.0
// What tokens were used for, held against what they may: from the audit log, which no server reads.

import type { PostureFinding } from '@serai/api';
import { compileAcl, type ParsedPolicy, type PolicyRule, type UsedPermission } from '#acl';
import { dayMs } from './check.ts';

/** Days of log that must be there before nothing says something. */
export const usageDays = 30;

export interface TokenUsage {
  /** when the log begins, in Unix milliseconds */
  readonly sinceMs: number;
  /** by accessor id: what each needed in that time */
  readonly rights: ReadonlyMap<string, readonly UsedPermission[]>;
  readonly nowMs: number;
}

export interface HeldRights {
  readonly tokens: readonly {
    readonly AccessorID: string;
    readonly Type: string;
    readonly Policies: readonly string[] | null;
  }[];
  readonly policies: readonly ParsedPolicy[];
}

/** Rules that nobody needed, and management tokens that did what others may do. */
export function unusedRights(usage: TokenUsage, { tokens, policies }: HeldRights): readonly PostureFinding[] {
  if (usage.nowMs - usage.sinceMs < usageDays * dayMs) return [];
  const wide = policies.flatMap(({ name, rules }) => {
    const holders = tokens.filter(({ Policies }) => Policies?.includes(name));
    const needed = holders.flatMap(({ AccessorID }) => usage.rights.get(AccessorID) ?? []);
    const idle = rules.filter((rule) => !rule.grants.has('deny') && !isNeeded(rule, needed));
    const [holder] = holders;
    if (!holder || idle.length === 0) return [];
    return [
      finding({
        Check: 'policy-wider-than-used',
        Title: 'Policies allow what is done with them',
        Where: `policy ${name}`,
        What: `nobody needed ${[...new Set(idle.map(({ block }) => block))].join(', ')} in ${usageDays} days`,
        Why: 'a stolen token may do more than its owner ever did',
        Fix: `serai acl policy generate -token=${holder.AccessorID}`,
      }),
    ];
  });
  const managing = tokens.flatMap(({ AccessorID, Type }) => {
    const done = usage.rights.get(AccessorID) ?? [];
    if (Type !== 'management' || done.length === 0 || done.some(({ on }) => on === 'management')) return [];
    return [
      finding({
        Check: 'management-token-in-use',
        Title: 'Who needs little has no management token',
        Where: `token ${AccessorID.slice(0, 8)}`,
        What: `what it did in ${usageDays} days needs no management token`,
        Why: 'it lies where daily work is done',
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
