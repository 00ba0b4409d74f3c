// SPDX-License-Identifier: MPL-2.0
// Maps the result of a script check to an outcome. The caller runs the script.

import type { CheckConventions } from './conventions.ts';
import type { CheckOutcome } from './probe.ts';

/** The exit code and output of a script health check. */
export interface ScriptResult {
  readonly exitCode: number;
  /** Standard output and standard error, in the order of arrival. */
  readonly output: string;
}

/**
 * Converts a script health check's result to a status and output. Exit code 0 is passing, 1 a warning, and any other
 * critical.
 */
export function scriptOutcome({ exitCode, output }: ScriptResult, { text }: CheckConventions): CheckOutcome {
  const status = exitCode === 0 ? 'passing' : exitCode === 1 ? 'warning' : 'critical';
  return { status, output: text.script(exitCode, output) };
}
