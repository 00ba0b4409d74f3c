// SPDX-License-Identifier: MPL-2.0
// Merges the rules of all of an identity's policies for one pattern.

import { compareText } from '#base';
import { deny, type ResourceType } from '../capabilities.ts';
import { Pattern } from '../pattern.ts';
import type { ParsedPolicy, PolicyRule } from '../policy.ts';

/** An ACL rule with the name of the policy that contains it. */
export interface SourceRule {
  readonly policy: string;
  readonly rule: PolicyRule;
}

/** The merged ACL rules of all of an identity's policies for one name and path pattern. */
export class AclEntry {
  readonly name: Pattern;
  readonly path: Pattern;
  readonly sources: readonly SourceRule[];
  /** Whether any policy denies, which overrides all grants. */
  readonly denied: boolean;
  /** Empty when denied. */
  readonly grants: ReadonlySet<string>;

  /** The number of non-wildcard characters. More means more specific. */
  readonly literals: number;
  readonly exact: boolean;
  /** Identifies the pattern. Entries with the same key are merged. */
  readonly key: string;

  /** All rules are for the same pattern; there is at least one. */
  constructor(sources: readonly SourceRule[]) {
    const rules = sources.map((each) => each.rule);
    const [first] = rules;
    this.name = new Pattern(first?.name ?? '');
    this.path = new Pattern(first?.path ?? '');
    this.literals = this.name.literals + this.path.literals;
    this.exact = this.name.exact && this.path.exact;
    this.key = `${first?.on}\0${this.name.text}\0${this.path.text}`;
    this.sources = sources;
    this.denied = rules.some((each) => each.grants.has(deny));
    this.grants = grantsOf(rules, this.denied);
  }
}

const nothing: ReadonlySet<string> = new Set();

function grantsOf(rules: readonly PolicyRule[], denied: boolean): ReadonlySet<string> {
  if (denied) return nothing;
  // Most patterns occur in only one policy, whose set is then shared by all its identities.
  if (rules.length === 1) return rules[0]?.grants ?? nothing;
  return new Set(rules.flatMap((each) => [...each.grants]));
}

const known = new WeakMap<ParsedPolicy, readonly AclEntry[]>();

/** Returns a policy's entries. They are cached, because many identities share a policy. */
function entriesOfPolicy(policy: ParsedPolicy): readonly AclEntry[] {
  let entries = known.get(policy);
  if (!entries) {
    entries = policy.rules.map((rule) => new AclEntry([{ policy: policy.name, rule }]));
    known.set(policy, entries);
  }
  return entries;
}

/** Merges the rules of several ACL policies into one entry per name or path pattern, grouped by resource type. */
export function mergeAclEntries(policies: readonly ParsedPolicy[]): Map<ResourceType, AclEntry[]> {
  const groups = new Map<string, AclEntry[]>();
  for (const policy of policies) {
    for (const entry of entriesOfPolicy(policy)) {
      const group = groups.get(entry.key);
      if (group) group.push(entry);
      else groups.set(entry.key, [entry]);
    }
  }
  const joined = new Map<ResourceType, AclEntry[]>();
  for (const [first, ...others] of groups.values()) {
    const on = first?.sources[0]?.rule.on;
    if (!first || on === undefined) continue;
    const entry =
      others.length === 0 ? first : new AclEntry([first, ...others].flatMap((each) => each.sources));
    const list = joined.get(on);
    if (list) list.push(entry);
    else joined.set(on, [entry]);
  }
  return joined;
}

/**
 * Comparator that sorts ACL entries most specific first. Ties put denials first and then sort by text, so the order of
 * policies does not matter.
 */
export function mostSpecificFirst(a: AclEntry, b: AclEntry): number {
  if (a.literals !== b.literals) return b.literals - a.literals;
  if (a.denied !== b.denied) return a.denied ? -1 : 1;
  return compareText(a.name.text, b.name.text) || compareText(a.path.text, b.path.text);
}
