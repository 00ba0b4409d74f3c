// SPDX-License-Identifier: MPL-2.0
// What a rule about jobs is.

import type { Job } from '@serai/api';
import type { SlicedWork } from '#base';
import type { StateReader } from '#state';
import type { VaultClusters } from '#vault';
import type { CoreOptions } from '../core/options.ts';
import type { VaultRights } from './vault-rights.ts';

export interface Findings {
  /** for any of them the job is refused */
  readonly errors?: readonly string[];
  readonly warnings?: readonly string[];
}

/** Who brings the job. */
export interface Submitter {
  /** of their token */
  readonly accessorId: string;
  /** They may, and want to, get past policies that allow it. */
  readonly overrides: boolean;
}

/** The cluster that the job comes into, as it is when the rule is asked. */
export interface Cluster {
  readonly state: StateReader;
  readonly options: CoreOptions;
  readonly submitter: Submitter;
  readonly nowMs: number;
  readonly vaults: Pick<VaultClusters, 'find' | 'all'>;
  /** undefined: a server makes the job of a stored one, and nobody shows a Vault token */
  readonly vaultRights: VaultRights | undefined;
}

export interface AdmissionRule {
  /** for the log: which rule refused a job */
  readonly name: string;
  /** True: what it says of a specification stays true, so a copy of a stored job is not checked again. */
  readonly once?: boolean;
  /** True: Nomad answers with its error alone, as a bad request. */
  readonly alone?: boolean;
  /** The job is canonicalized. */
  readonly check: (job: Job, cluster: Cluster) => Findings | SlicedWork<Findings>;
}
