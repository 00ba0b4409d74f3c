// SPDX-License-Identifier: MPL-2.0
// Formats the report of a failing run: the violations, the relevant trace lines and how to reproduce it.

import type { SimOptions } from './options.ts';
import { describeStep, stepOf } from './projects/steps.ts';
import type { SimResult } from './simulation.ts';

export function report(options: SimOptions, result: SimResult): string {
  const lines: string[] = [];
  for (const { rule, detail, atMs } of result.violations)
    lines.push(`  ${rule} (at ${Math.round(atMs / 1000)} s): ${detail}`);
  const [first] = result.violations;
  const steps = options.steps?.map((number) => describeStep(stepOf(options.seed, number)));
  const shown = steps ? [...steps, '', ...result.trace.story()] : first && result.trace.excerpt(first);
  if (shown) lines.push('', ...shown.map((line) => `  ${line}`));
  lines.push('', `  replay: ${replay(options)}`);
  return lines.join('\n');
}

export function replay(options: SimOptions): string {
  const { seed, nodes, jobs, busyMs, faults, workloads, steps } = options;
  if (steps) return `npm run sim -- --projects --seed ${seed} --trace --steps "${steps.join(',')}"`;
  return (
    `npm run sim -- --seed ${seed} --trace --nodes ${nodes} --jobs ${jobs} --minutes ${busyMs / 60_000} ` +
    `--faults "${[...faults].join(',')}" --workloads "${[...workloads].join(',')}"`
  );
}
