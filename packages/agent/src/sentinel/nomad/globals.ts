// SPDX-License-Identifier: MPL-2.0
// The global variables of policies with the scope `submit-job`.

import { ACLToken, Job, Namespace } from '@serai/api';
import type { Value } from '../value/value.ts';
import { toPolicyValue } from './objects.ts';

/** A job submission as Sentinel policies evaluate it. */
export interface JobSubmissionInput {
  readonly job: Job;
  /** The currently registered version of the job, if any. */
  readonly existing: Job | undefined;
  readonly namespace: Namespace | undefined;
  /** The submitter's ACL token without its secret, if there is one. */
  readonly token: Omit<ACLToken, 'SecretID'> | undefined;
}

/** Job fields that hold secrets, which policies must not see. */
const hiddenOfJob: ReadonlySet<string> = new Set(['VaultToken', 'ConsulToken']);

/**
 * Returns the global variables (`job`, `namespace` and so on) that a Sentinel policy with the `submit-job` scope sees.
 */
export function submissionGlobals({
  job,
  existing,
  namespace,
  token,
}: JobSubmissionInput): Readonly<Record<string, Value>> {
  return {
    job: toPolicyValue(Job, job, hiddenOfJob),
    existing_job: existing ? toPolicyValue(Job, existing, hiddenOfJob) : null,
    job_exists: existing !== undefined,
    namespace: namespace ? toPolicyValue(Namespace, namespace) : null,
    nomad_acl_token: token ? toPolicyValue(ACLToken, { ...token, SecretID: '<redacted>' }) : null,
  };
}
