// SPDX-License-Identifier: MPL-2.0
// What a policy of the scope `submit-job` sees without an import.

import { ACLToken, Job, Namespace } from '@serai/api';
import type { Value } from '../value/value.ts';
import { policyValue } from './objects.ts';

export interface Submission {
  readonly job: Job;
  /** the stored job of that name */
  readonly existing: Job | undefined;
  readonly namespace: Namespace | undefined;
  /** of who submits it, without its secret; undefined: it has none */
  readonly token: Omit<ACLToken, 'SecretID'> | undefined;
}

/** Secrets, and what policies can't know yet. */
const hiddenOfJob: ReadonlySet<string> = new Set(['VaultToken', 'ConsulToken']);

export function submissionGlobals({
  job,
  existing,
  namespace,
  token,
}: Submission): Readonly<Record<string, Value>> {
  return {
    job: policyValue(Job, job, hiddenOfJob),
    existing_job: existing ? policyValue(Job, existing, hiddenOfJob) : null,
    job_exists: existing !== undefined,
    namespace: namespace ? policyValue(Namespace, namespace) : null,
    nomad_acl_token: token ? policyValue(ACLToken, { ...token, SecretID: '<redacted>' }) : null,
  };
}
