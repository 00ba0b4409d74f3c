// SPDX-License-Identifier: MPL-2.0
// Checks a stored job version that is about to run again without being submitted.

import type { Job } from '@serai/api';
import { runToCompletion } from '#base';
import { checkJobInNamespace } from '#model';
import type { StateReader } from '#state';
import { evaluateSentinelPolicies } from './sentinel-policies.ts';

/**
 * Returns the reasons why a stored job version may not run again: its namespace and the Sentinel policies may have
 * changed since it was submitted. An override given at submission holds until a soft-mandatory policy changes.
 * `accessorId` identifies the token that the policies see.
 */
export function rerunErrors(
  state: StateReader,
  { job, accessorId, nowMs }: { readonly job: Job; readonly accessorId: string; readonly nowMs: number },
): readonly string[] {
  const namespace = state.namespace(job.Namespace);
  const overrides = [...state.list('sentinelPolicies')].every(
    (policy) => policy.EnforcementLevel !== 'soft-mandatory' || policy.ModifyIndex < job.JobModifyIndex,
  );
  const { errors = [] } = runToCompletion(
    evaluateSentinelPolicies({ job, state, submitter: { accessorId, overrides }, nowMs }),
  );
  return [
    ...(namespace ? checkJobInNamespace(job, namespace) : []),
    // A Sentinel error is a multi-line trace that starts with the policy's name.
    ...errors.map((trace) => `Sentinel policy ${trace.split(' ', 1)[0]} rejects it`),
  ];
}
