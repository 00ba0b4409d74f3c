// SPDX-License-Identifier: MPL-2.0
// What the operations on a local agent need from the calling process.

import type { Clock } from '#base';

/** The clock, environment and progress output for operations that change a local agent. */
export interface BootstrapDependencies {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly ui: { output(line: string): void };
}
