// SPDX-License-Identifier: MPL-2.0
// The permissions that a task has through its workload identity.

import { compileAcl } from './compile/compile-acl.ts';
import type { Acl } from './contract.ts';
import type { ParsedPolicy, PolicyRule } from './policy.ts';

/** The claims of a verified workload identity that determine its permissions. */
export interface WorkloadClaims {
  readonly namespace: string;
  /** For a dispatched or periodic job, the ID of its parent. */
  readonly jobId: string;
  /** Absent where the identity belongs to more than one group or task. */
  readonly group?: string;
  readonly task?: string;
}

/**
 * Returns a task's permissions. It may read the variables of its job, its group and itself, and `nomad/jobs`, which the
 * namespace's jobs share. Everything else comes from policies attached to the job. Names are matched exactly, so job
 * `web` has no access to `web-admin`.
 */
export function workloadAcl(claims: WorkloadClaims, attached: readonly ParsedPolicy[]): Acl {
  const rules = pathsOf(claims).map((path) => ownRule(claims.namespace, path));
  return compileAcl(attached, { name: 'workload identity', rules, warnings: [] });
}

function pathsOf({ jobId, group, task }: WorkloadClaims): string[] {
  const paths = ['nomad/jobs'];
  for (const name of [jobId, group, task]) {
    // No variable has a `*` in its path, and in a rule it would open those of other jobs.
    if (name === undefined || name === '' || name.includes('*')) break;
    paths.push(`${paths.at(-1)}/${name}`);
  }
  return paths;
}

function ownRule(namespace: string, path: string): PolicyRule {
  return {
    on: 'variable',
    name: namespace,
    path,
    grants: new Set(['list', 'read']),
    block: `variable path ${JSON.stringify(path)} of namespace ${JSON.stringify(namespace)}`,
    line: 0,
  };
}
