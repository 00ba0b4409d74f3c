// SPDX-License-Identifier: MPL-2.0
// State operations for ACL policies, including the lookup of policies attached to a workload.

import type { ACLPolicy } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import { jobKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { recordHolderExposure } from './token-exposure.ts';

/** Maximum number of ACL policies in a region, each of which is kept compiled. Creating more fails. */
const maxAclPolicies = 20_000;

/** Finds an ACL policy by name. */
export const aclPolicy = (state: StateReader, name: string): ACLPolicy | undefined =>
  state.get('aclPolicies', name);

/**
 * The namespace, job, group and task by which a workload is matched with the ACL policies attached to it. Parts that do
 * not apply are ''.
 */
export interface Workload {
  readonly namespace: string;
  /** The parent's ID for a dispatched or periodic job. */
  readonly jobId: string;
  readonly group: string;
  readonly task: string;
}

/** Returns the ACL policies attached to a workload, either to its exact task or to an enclosing scope. */
export function attachedPolicies(state: StateReader, workload: Workload): ACLPolicy[] {
  const { namespace, jobId, group, task } = workload;
  if (namespace === '') return [];
  const ofAll = state.byIndex('aclPolicies', 'job', jobKey(namespace, ''));
  const ofJob = jobId === '' ? [] : state.byIndex('aclPolicies', 'job', jobKey(namespace, jobId));
  const fits = (wanted: string, has: string): boolean => wanted === '' || wanted === has;
  return [...ofAll, ...ofJob].filter(
    ({ JobACL }) => JobACL !== null && fits(JobACL.Group, group) && fits(JobACL.Task, task),
  );
}

/** Creates or updates ACL policies. */
export function upsertAclPolicies(tx: Tx, policies: readonly ACLPolicy[]): void {
  for (const policy of policies) {
    const existing = aclPolicy(tx, policy.Name);
    if (!existing && tx.count('aclPolicies') >= maxAclPolicies) {
      throw new AppError('limit', `there are ${maxAclPolicies} ACL policies already: delete some`);
    }
    if (existing && existing.Rules !== policy.Rules) recordHolderExposure(tx, 'policy', policy.Name);
    tx.put('aclPolicies', {
      ...policy,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    });
  }
}
