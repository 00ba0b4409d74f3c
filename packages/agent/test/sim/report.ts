// SPDX-License-Identifier: MPL-2.0
// Formats the report of a failing run: the violations, the relevant trace lines and how to reproduce it.

import type { SimOptions } from './options.ts';
import type { SimResult } from './simulation.ts';

export function report(options: SimOptions, result: SimResult): string {
  const lines: string[] = [];
  for (const { rule, detail, atMs } of result.violations)
    lines.push(`  ${rule} (at ${Math.round(atMs / 1000)} s): ${detail}`);
  const [first] = result.violations;
  if (first) lines.push('', ...result.trace.excerpt(first).map((line) => `  ${line}`));
  lines.push('', `  replay: ${replay(options)}`);
  return lines.join('\n');
}

export function replay(options: SimOptions): string {
  const { seed, nodes, jobs, busyMs, faults, workloads } = options;
  return (
    `npm run sim -- --seed ${seed} --trace --nodes ${nodes} --jobs ${jobs} --minutes ${busyMs / 60_000} ` +
    `--faults "${[...faults].join(',')}" --workloads "${[...workloads].join(',')}"`
  );
}
