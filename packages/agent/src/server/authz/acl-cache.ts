// SPDX-License-Identifier: MPL-2.0
// Compiles policy names into ACLs. Each policy version is parsed once, and each combination is compiled once.

import type { ACLPolicy } from '@serai/api';
import {
  type Acl,
  compileAcl,
  denyAll,
  type ParsedPolicy,
  parsePolicy,
  type WorkloadClaims,
  workloadAcl,
} from '#acl';
import { boundedCache, compareText } from '#base';
import { attachedPolicies, type StateReader } from '#state';

/** Maximum number of cached compiled ACLs. The least recently used is evicted first. */
const maxCompiledAcls = 1_000;

/** Compiles sets of stored policies into ACLs and caches them until a policy changes. */
export class AclCache {
  readonly #parsed = new WeakMap<ACLPolicy, ParsedPolicy | undefined>();
  readonly #compiled = boundedCache<Acl>(maxCompiledAcls);
  readonly #attached = new WeakMap<Acl, readonly string[]>();
  #table: unknown;

  /** Returns the ACL for the named policies, ignoring names that don't exist. */
  of(state: StateReader, names: Iterable<string>): Acl {
    const wanted = [...new Set(names)].sort();
    return this.#cached(state, wanted.join('\0'), () => {
      const policies = this.#parsedPolicies(state, wanted);
      return policies.length > 0 ? compileAcl(policies) : denyAll;
    });
  }

  /** Returns the named policies that exist, or none if one of them doesn't parse. */
  #parsedPolicies(state: StateReader, names: Iterable<string>): readonly ParsedPolicy[] {
    return this.#read([...new Set(names)].flatMap((name) => state.get('aclPolicies', name) ?? [])) ?? [];
  }

  /** Returns a task's ACL: access to its own variables, plus the policies attached to its job. */
  ofWorkload(state: StateReader, claims: Required<WorkloadClaims>): Acl {
    return this.#cached(state, JSON.stringify(claims), () => {
      const attached = attachedPolicies(state, claims).sort((a, b) => compareText(a.Name, b.Name));
      const policies = this.#read(attached);
      if (!policies) return denyAll;
      const acl = workloadAcl(claims, policies);
      this.#attached.set(
        acl,
        attached.map(({ Name }) => Name),
      );
      return acl;
    });
  }

  /** Names the policies that are attached to the task whose ACL `ofWorkload` returned. */
  attachedPolicies(acl: Acl): readonly string[] {
    return this.#attached.get(acl) ?? [];
  }

  #cached(state: StateReader, key: string, compile: () => Acl): Acl {
    const table = state.tables.aclPolicies;
    if (this.#table !== table) this.#compiled.clear();
    this.#table = table;
    const known = this.#compiled.get(key);
    if (known) return known;
    const acl = compile();
    this.#compiled.set(key, acl);
    return acl;
  }

  /** Returns undefined if any policy doesn't parse, since it might have denied something. */
  #read(rows: readonly ACLPolicy[]): ParsedPolicy[] | undefined {
    const policies: ParsedPolicy[] = [];
    for (const row of rows) {
      if (!this.#parsed.has(row)) this.#parsed.set(row, parsed(row.Rules, row.Name));
      const policy = this.#parsed.get(row);
      if (!policy) return undefined;
      policies.push(policy);
    }
    return policies;
  }
}

/** Returns undefined for a policy that another version stored and this one can't parse. */
function parsed(text: string, name: string): ParsedPolicy | undefined {
  try {
    return parsePolicy(text, { name });
  } catch {
    return undefined;
  }
}
