// SPDX-License-Identifier: MPL-2.0
// Explains why no node can run some services of a Compose project. Pure.

import type { AllocMetric } from '@serai/api';
import { counted } from '#base';
import { defaultCpuMhz } from '#compose';
import { failedGroups } from '../../sections/placement-failures.ts';

/** Returns the reasons for each service. Of those that lack CPU, only the first has its own. */
export function unplacedLines(
  unplaced: Readonly<Record<string, AllocMetric>>,
  job?: Parameters<typeof failedGroups>[1],
): string[] {
  const all = Object.entries(unplaced);
  const short = all.filter(
    ([, { DimensionExhausted }]) => Object.keys(DimensionExhausted ?? {}).join() === 'cpu',
  );
  const shown = Object.fromEntries(all.filter((each) => !short.includes(each, 1)));
  const lines = failedGroups(shown, job, true).map(({ title, reasons }) => [title, ...reasons].join('\n  '));
  if (short.length === 0) return lines;

  return [
    ...lines,
    `No node has unreserved CPU for ${counted(short.length, 'service')}. Each reserves ${defaultCpuMhz} MHz by default, even while idle: lower that with "deploy.resources.reservations.cpus", such as "0.02" for 20 MHz`,
  ];
}
