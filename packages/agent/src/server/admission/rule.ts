// SPDX-License-Identifier: MPL-2.0
// The interface of a job admission rule.

import type { Job } from '@serai/api';
import type { SlicedWork } from '#base';
import type { StateReader } from '#state';
import type { VaultClusters } from '#vault';
import type { CoreOptions } from '../core/options.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { VaultTokenLookups } from './vault-token-lookup.ts';

/** The result of one check that a submitted job must pass before it is stored. */
export interface AdmissionResult {
  /** Any error rejects the job. */
  readonly errors?: readonly string[];
  readonly warnings?: readonly string[];
  /** Set if the errors are no mistakes, but refusals by these policies of the cluster. The audit log names them. */
  readonly deniedBy?: readonly string[];
}

/** The caller that submits a job, as the job admission rules see it. */
export interface Submitter {
  /** Accessor ID of the caller's token. */
  readonly accessorId: string;
  /** Whether the caller requested, and is allowed, to override soft-mandatory Sentinel policies. */
  readonly overrides: boolean;
  /** Whether the caller has `alloc-node-exec` in a namespace. Absent for the servers themselves. */
  readonly controlsNodes?: (namespace: string) => boolean;
}

/** The cluster state and request details that a job admission rule can inspect. */
export interface AdmissionInput {
  readonly state: StateReader;
  readonly options: CoreOptions;
  readonly submitter: Submitter;
  readonly nowMs: number;
  readonly vaults: Pick<VaultClusters, 'find' | 'all'>;
  /** Without it, the content of variables is not checked. */
  readonly keyring?: Keyring | undefined;
  /** Undefined for a job derived from a stored one without a Vault token. */
  readonly vaultLookups: VaultTokenLookups | undefined;
}

/** A check that a job must pass before it is stored. */
export interface AdmissionRule {
  /** Logged when the rule rejects a job. */
  readonly name: string;
  /** If true, the rule is skipped for jobs derived from a stored one. */
  readonly skipForDerivedJobs?: boolean;
  /** If true, the rule's errors end admission and are returned as a plain 400 response, as Nomad does. */
  readonly standaloneError?: boolean;
  /** Checks a job, which is already canonicalized. */
  readonly check: (job: Job, cluster: AdmissionInput) => AdmissionResult | SlicedWork<AdmissionResult>;
}
