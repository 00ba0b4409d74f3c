// SPDX-License-Identifier: MPL-2.0
// A thread that runs simulations for seeds.test.ts. The test runner tracks every promise of the main thread, which makes a
// simulation there half again as slow.

import { parentPort } from 'node:worker_threads';
import type { SimOptions } from './options.ts';
import { report } from './report.ts';
import { simulate } from './simulation.ts';

/** The result of one simulation, as the simulation thread sends it. */
export interface SeedOutcome {
  /** The hash of the run's trace. */
  readonly hash: string;
  readonly violations: number;
  readonly counts: ReadonlyMap<string, number>;
  /** The violations, with an excerpt of the trace and the command that repeats the run. */
  readonly report: string;
}

parentPort?.on('message', (options: SimOptions) => {
  void simulate(options).then((result) => {
    const outcome: SeedOutcome = {
      hash: result.hash,
      counts: result.counts,
      violations: result.violations.length,
      report: report(options, result),
    };
    parentPort?.postMessage(outcome);
  });
});
