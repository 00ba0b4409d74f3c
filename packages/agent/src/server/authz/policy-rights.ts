// SPDX-License-Identifier: MPL-2.0
// Names of policies → compiled rights. Each policy is read once per version, each combination of policies compiled once.

import type { ACLPolicy, JobACL } from '@serai/api';
import {
  type Acl,
  compileAcl,
  denyAll,
  type ParsedPolicy,
  parsePolicy,
  type WorkloadClaims,
  workloadAcl,
} from '#acl';
import type { StateReader } from '#state';

/** Combinations of policies that are kept ready; the oldest go first. */
export const maxCompiledAcls = 1_000;

export class PolicyRights {
  readonly #parsed = new WeakMap<ACLPolicy, ParsedPolicy | undefined>();
  readonly #compiled = new Map<string, Acl>();
  #table: unknown;

  /** Names of policies that are not there count for nothing. */
  of(state: StateReader, names: Iterable<string>): Acl {
    const wanted = [...new Set(names)].sort();
    return this.#kept(state, wanted.join('\0'), () => {
      const policies = this.#read(wanted.flatMap((name) => state.get('aclPolicies', name) ?? []));
      return policies && policies.length > 0 ? compileAcl(policies) : denyAll;
    });
  }

  /** Of a task: its own variables, and what the policies allow that are attached to its job. */
  ofWorkload(state: StateReader, claims: Required<WorkloadClaims>): Acl {
    return this.#kept(state, JSON.stringify(claims), () => {
      const attached = [...state.list('aclPolicies')].filter(({ JobACL }) => JobACL && fits(JobACL, claims));
      const policies = this.#read(attached);
      return policies ? workloadAcl(claims, policies) : denyAll;
    });
  }

  #kept(state: StateReader, key: string, compile: () => Acl): Acl {
    const table = state.tables.aclPolicies;
    if (this.#table !== table) this.#compiled.clear();
    this.#table = table;
    const known = this.#compiled.get(key);
    if (known) return known;
    const acl = compile();
    this.#compiled.set(key, acl);
    if (this.#compiled.size > maxCompiledAcls) {
      const oldest = this.#compiled.keys().next().value;
      if (oldest !== undefined) this.#compiled.delete(oldest);
    }
    return acl;
  }

  /** undefined: one can't be read, and may have denied something */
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

/** Each part that the policy names must be the task's, letter by letter. */
function fits(of: JobACL, claims: Required<WorkloadClaims>): boolean {
  const parts = [
    [of.Namespace, claims.namespace],
    [of.JobID, claims.jobId],
    [of.Group, claims.group],
    [of.Task, claims.task],
  ] as const;
  return of.Namespace !== '' && parts.every(([wanted, own]) => wanted === '' || wanted === own);
}

/** undefined: a text that this version refuses, from the state of another one */
function parsed(text: string, name: string): ParsedPolicy | undefined {
  try {
    return parsePolicy(text, { name });
  } catch {
    return undefined;
  }
}
