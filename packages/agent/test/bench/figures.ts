// SPDX-License-Identifier: MPL-2.0
// The results that benchmarks contribute to docs/performance.md.

import { execFileSync } from 'node:child_process';
import { appendFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/** One row of a table in docs/performance.md. */
export interface Figure {
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  /** Selects the table, for a benchmark that fills several. */
  readonly topic?: string | undefined;
  /** The same measurement of the program that the table compares Serai with. */
  readonly peer?: number | undefined;
  /** That program's name and version. */
  readonly peerName?: string | undefined;
  /** Instead of `peer`: the measurements of several programs by name, which get a column each and no ratio. */
  readonly peers?: Readonly<Record<string, number>> | undefined;
  /** Targets for `value`. Times and rates depend on the machine, so they get only targets for a ratio. */
  readonly atMost?: number | undefined;
  readonly atLeast?: number | undefined;
  /** Targets for `value` divided by `peer`. */
  readonly ratioAtLeast?: number | undefined;
  readonly ratioAtMost?: number | undefined;
}

/** Passes a result to `npm run bench -- report`. Does nothing when a benchmark runs by itself. */
export function recordFigure(figure: Figure): void {
  const file = process.env['SERAI_BENCH_FIGURES'];
  if (file) appendFileSync(file, `${JSON.stringify(figure)}\n`);
}

/** Runs a program with the argument that prints its version, and returns the version number. */
export function programVersion(program: string, argument: string): string {
  const output = execFileSync(program, [argument], { encoding: 'utf8' });
  return /\d+(\.\d+)+/.exec(output)?.[0] ?? '(unknown version)';
}

/** Returns the name and version of conda-forge's Docker Compose, which itself reports its version as "dev". */
export function dockerComposeName(program: string): string {
  const packages = readdirSync(join(program, '../../conda-meta')).join();
  return `Docker Compose ${/docker-compose-([\d.]+)/.exec(packages)?.[1]}`;
}
