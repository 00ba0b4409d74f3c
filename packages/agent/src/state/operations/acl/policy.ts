// SPDX-License-Identifier: MPL-2.0
// Policies, and which of them come with a workload.

import type { ACLPolicy } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import { jobKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

/** Maximum number of ACL policies in a region, each of which is kept compiled. Creating more fails. */
export const maxAclPolicies = 20_000;

export const aclPolicy = (state: StateReader, name: string): ACLPolicy | undefined =>
  state.get('aclPolicies', name);

/** A task, or what stands for less than one: '' for the parts that it has not. */
export interface Workload {
  readonly namespace: string;
  /** of the parent, for a dispatched or periodic job */
  readonly jobId: string;
  readonly group: string;
  readonly task: string;
}

/** Policies that are attached to the workload: to exactly its job, group and task, or to all in one of them. */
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

export function upsertAclPolicies(tx: Tx, policies: readonly ACLPolicy[]): void {
  for (const policy of policies) {
    const existing = aclPolicy(tx, policy.Name);
    if (!existing && tx.count('aclPolicies') >= maxAclPolicies) {
      throw new AppError('limit', `there are ${maxAclPolicies} ACL policies already: delete some`);
    }
    tx.put('aclPolicies', {
      ...policy,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    });
  }
}

/** Tokens and roles may go on naming a policy that is gone; it grants nothing. */
export function deleteAclPolicies(tx: Tx, names: readonly string[]): void {
  for (const name of names) tx.delete('aclPolicies', name);
}
