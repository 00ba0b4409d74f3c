// SPDX-License-Identifier: MPL-2.0
// Settings and dependencies of the root keyring.

import type { Allocation } from '@serai/api';
import type { Clock, Logger, Metrics, Random } from '#base';
import type { SealingKeyOptions } from '#secrets';
import type { StateReader, StateStore, WriteLoop } from '#state';

/** Settings of the root keyring. Durations are in milliseconds. */
export interface KeyringOptions {
  /** Where the sealing key that wraps the root keys comes from. */
  readonly wrapping: SealingKeyOptions;
  /** Whether root keys include an RSA key, for relying parties that don't support EdDSA. */
  readonly rsa: boolean;
  /** Age at which the active key is rotated automatically. */
  readonly rotationThresholdMs: number;
  /** Interval between checks for keys to rotate or remove. */
  readonly gcIntervalMs: number;
  /** How long an unused key is kept after it was replaced. */
  readonly gcThresholdMs: number;
  /** The `iss` claim of workload identities. Empty disables OIDC discovery. */
  readonly issuer: string;
}

/** The services that a server's keyring needs to create, load and rotate the root keys that encrypt stored secrets. */
export interface KeyringDependencies {
  readonly store: StateStore;
  readonly writes: WriteLoop;
  /** Whether a lost allocation would continue if its node returned. */
  readonly mayResume: (state: StateReader, alloc: Allocation) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
}
