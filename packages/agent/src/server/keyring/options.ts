// SPDX-License-Identifier: MPL-2.0
// What the root keyring needs beside the state.

import type { Clock, Logger, Metrics, Random } from '#base';
import type { SealingKeyOptions } from '#secrets';
import type { StateStore, WriteLoop } from '#state';

export interface KeyringOptions {
  /** what wraps the root keys */
  readonly wrapping: SealingKeyOptions;
  /** root keys get an RSA key too, for relying parties that know no EdDSA */
  readonly rsa: boolean;
  /** age at which the active key is replaced by itself */
  readonly rotationThresholdMs: number;
  /** pause between two looks at the keys */
  readonly gcIntervalMs: number;
  /** a key that nothing needs any more is kept this long after it was replaced */
  readonly gcThresholdMs: number;
  /** `iss` of workload identities, and where relying parties find the keys; '' : discovery is off */
  readonly issuer: string;
}

export interface KeyringDependencies {
  readonly store: StateStore;
  readonly writes: WriteLoop;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
}
