// SPDX-License-Identifier: MPL-2.0
// What the operations on a local agent need from the calling process.

import type { Clock } from '#base';

/**
 * The clock, abort signal, environment variables and progress output with which CLI commands such as `serai up` set up
 * or change the agent on this machine.
 */
export interface BootstrapDependencies {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly ui: { output(line: string): void };
}
