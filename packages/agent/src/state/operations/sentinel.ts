// SPDX-License-Identifier: MPL-2.0

import type { SentinelPolicy } from '@serai/api';
import { AppError } from '#base';
import type { Tx } from '../tx.ts';

/** Maximum number of Sentinel policies in a region, each of which is evaluated for every job. Creating more fails. */
const maxSentinelPolicies = 1_000;

/** Creates or updates Sentinel policies. */
export function upsertSentinelPolicies(tx: Tx, policies: readonly SentinelPolicy[]): void {
  for (const policy of policies) {
    const existing = tx.get('sentinelPolicies', policy.Name);
    if (!existing && tx.count('sentinelPolicies') >= maxSentinelPolicies)
      throw new AppError('limit', `there are ${maxSentinelPolicies} Sentinel policies already: delete some`);
    const CreateIndex = existing?.CreateIndex ?? tx.index;
    tx.put('sentinelPolicies', { ...policy, CreateIndex, ModifyIndex: tx.index });
  }
}

/** Deletes Sentinel policies. @throws AppError `not-found` */
export function deleteSentinelPolicies(tx: Tx, names: readonly string[]): void {
  for (const name of names) {
    if (!tx.get('sentinelPolicies', name))
      throw new AppError('not-found', `Sentinel policy ${JSON.stringify(name)} not found`);
    tx.delete('sentinelPolicies', name);
  }
}
