// SPDX-License-Identifier: MPL-2.0
// The resolved form of a service's health check.

import { createHash } from 'node:crypto';
import type { ServiceCheck } from '@serai/api';

/** A service's health check, interpolated and with its address resolved. */
export interface PlannedCheck {
  /** A hash of the check's whole definition. */
  readonly id: string;
  readonly check: ServiceCheck;
  readonly service: string;
  /** The service's provider, `nomad` or `consul`. */
  readonly provider: string;
  /** The allocation's name, such as `job.group[0]`, which Nomad's API reports as the group. */
  readonly group: string;
  /** The task that declares the service. Empty for a group service. */
  readonly task: string;
  readonly address: string;
  readonly port: number;
  /** The task in which a script runs and which `check_restart` restarts. Empty for all running tasks. */
  readonly target: string;
  /** Set if it shows the health check of its target's container, which follows Docker's rules. */
  readonly isOfContainer?: true;
}

/** Returns the ID of the check that these parts define. */
export function checkId(parts: object): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}
