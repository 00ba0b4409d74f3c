// SPDX-License-Identifier: MPL-2.0
// Which steps a nightly run takes, whether a step has passed, and the table of results. Pure.

import { stripVTControlCharacters } from 'node:util';
import { table } from '../docs/page.ts';

/** The record of a step that has ended. An interrupted step has none. */
export interface StepResult {
  readonly outcome: 'passed' | 'failed' | 'skipped' | 'timed out' | 'found faults';
  /** What an exploring step has found, with the seeds or commands that repeat it. */
  readonly findings?: readonly string[];
  readonly skippedTests: number;
  readonly commit: string;
  readonly seconds: number;
  readonly log: string;
}

type Verdict = Pick<StepResult, 'outcome' | 'skippedTests' | 'findings'>;

/**
 * Returns the selected IDs. `only` lists some with commas, and the shard `2/4` is every fourth from the second on.
 * @throws if the selection is invalid
 */
export function selectSteps(
  ids: readonly string[],
  { only, shard = '1/1' }: { only?: string; shard?: string },
): string[] {
  const named = [...new Set(only?.split(',') ?? ids)];
  const unknown = named.find((id) => !ids.includes(id));
  if (unknown !== undefined)
    throw new Error(`there is no step "${unknown}": --list and --list --weekly show all`);
  const [, own = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(shard)?.map(Number) ?? [];
  if (own < 1 || own > count) throw new Error(`--shard ${shard}: expected a part such as 2/4`);
  return named.filter((_, index) => index % count === own - 1);
}

/** The summary of scripts/test.ts, or that of Node's test runner. */
const summary = /^(\d+) passed, \d+ failed, (\d+) skipped$|^[ℹ#] pass (\d+)\n.*\n.*\n[ℹ#] skipped (\d+)$/gm;

/** The lines in which the simulation, the month and the fuzzer name a fault or its seed. */
const finding =
  /^(seed \d+ FAILED|FAILED:|BROKEN |fuzz: ).*|^ +(replay: )?npm run .*|^ {2}[a-z][\w:\- ]* \(at \d+ s\): .*/gm;

/** Whether a step needs no repetition, and lets the run succeed. */
export const isAccepted = (result: StepResult | undefined): boolean =>
  result?.outcome === 'passed' || result?.outcome === 'found faults';

/** Judges a step that tries new seeds. */
export function judgeExploration(code: number | null, output: string): Verdict {
  const findings = code === 0 ? null : stripVTControlCharacters(output).match(finding);
  return findings ? { outcome: 'found faults', skippedTests: 0, findings } : judge(code, output);
}

/** Judges a step by its exit code and output. Test runners also exit with 0 if they have skipped everything. */
export function judge(code: number | null, output: string): Verdict {
  const last = [...stripVTControlCharacters(output).matchAll(summary)].at(-1);
  const [passed, skippedTests = 0] = last?.slice(1).filter(Boolean).map(Number) ?? [];
  if (code !== 0) return { outcome: 'failed', skippedTests };
  return { outcome: passed === 0 ? 'skipped' : 'passed', skippedTests };
}

/** Returns a Markdown table with aligned columns, the total, and what new seeds have found. */
export function resultsTable(
  ids: readonly string[],
  resultOf: (id: string) => StepResult | undefined,
): string {
  const head = ['step', 'result', 'skipped tests', 'minutes', 'commit', 'log'];
  const rows = ids.map((id) => {
    const result = resultOf(id);
    if (!result) return [id, 'not run'];
    const { outcome, skippedTests, seconds, commit, log } = result;
    return [id, outcome, `${skippedTests || ''}`, (seconds / 60).toFixed(1), commit, log];
  });
  const widths = head.map((_, column) => Math.max(...[head, ...rows].map((row) => row[column]?.length ?? 0)));
  const aligned = (row: readonly string[]): string[] =>
    widths.map((width, column) => (row[column] ?? '').padEnd(width));
  const passed = rows.filter(([, outcome]) => outcome === 'passed').length;
  const found = ids.map((id) => {
    const findings = resultOf(id)?.findings;
    return findings ? `\n${id} found:\n\n${findings.map((line) => `    ${line}\n`).join('')}` : '';
  });
  return `${table(aligned(head), rows.map(aligned))}\n\n${passed} of ${ids.length} steps passed.\n${found.join('')}`;
}
