// SPDX-License-Identifier: MPL-2.0
// `npm run bench -- report`: runs the benchmarks that docs/performance.md has a table for, and rewrites those tables.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Figure } from '../../packages/agent/test/bench/figures.ts';

const page = 'docs/performance.md';
/** A generated block: `<!-- bench: NAME… | TITLE OF THE PEER -->`, its table, and `<!-- end -->`. */
const block = /(<!-- bench: ([\w -]+?)(?: \| (.+?))? -->\n)[\s\S]*?(<!-- end -->)/g;
const runBlock = /(<!-- run -->\n)[\s\S]*?(<!-- end -->)/;

function formatValue(value: number | undefined, unit: string): string {
  if (value === undefined) return '';
  const digits = value.toLocaleString('en-US', { maximumSignificantDigits: value < 10 ? 2 : 3 });
  return /^[/%]/.test(unit) ? digits + unit : `${digits} ${unit}`;
}

function formatTarget({ value, unit, atMost, atLeast }: Figure): string {
  if (atMost === undefined && atLeast === undefined) return '';
  const isMet = value <= (atMost ?? value) && value >= (atLeast ?? value);
  return `${atMost === undefined ? '≥' : '≤'} ${formatValue(atMost ?? atLeast, unit)}${isMet ? '' : ', **missed**'}`;
}

function table(figures: readonly Figure[], peer: string | undefined): string {
  const columns: (readonly [string, (figure: Figure) => string])[] = [
    ['Measurement', ({ what }) => what],
    ['Serai', ({ value, unit }) => formatValue(value, unit)],
    [peer ?? '', (figure) => formatValue(figure.peer, figure.unit)],
    ['Ratio', ({ value, peer }) => (peer ? (value / peer).toPrecision(2).replace(/e.*/, '0') : '')],
    ['Target', formatTarget],
  ];
  const used = columns.filter(([, cell]) => figures.some((figure) => cell(figure) !== ''));
  const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`;
  const rule = `|---|${'--:|'.repeat(used.length - 1)}\n`;
  return [
    row(used.map(([title]) => title)),
    rule,
    ...figures.map((figure) => row(used.map(([, cell]) => cell(figure)))),
  ].join('');
}

/**
 * Rewrites the tables of the performance page. The page is left as it is if a benchmark fails or reports nothing.
 * @param run runs one benchmark with additional environment variables, and returns whether it succeeded
 */
export function writeReport(run: (name: string, env: Readonly<Record<string, string>>) => boolean): void {
  if (!process.env['PEER_NOMAD'])
    throw new Error('set PEER_NOMAD to the path of the Nomad program to compare with');
  if (readFileSync(page, 'utf8').search(block) < 0)
    throw new Error(`${page} has no <!-- bench: NAME --> blocks to fill`);
  const directory = mkdtempSync(join(tmpdir(), 'serai-report-'));
  const measure = (name: string): Figure[] => {
    const file = join(directory, name);
    if (!run(name, { SERAI_BENCH_FIGURES: file }) || !existsSync(file))
      throw new Error(`benchmark ${name} failed`);
    return readFileSync(file, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  };
  try {
    const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
    const machine = `${cpus().length} cores (${cpus()[0]?.model}), Node ${process.versions.node}`;
    const text = readFileSync(page, 'utf8')
      .replace(
        runBlock,
        `$1Measured on ${new Date().toISOString().slice(0, 10)} at commit \`${commit}\`: ${machine}.\n$2`,
      )
      .replace(block, (_, start: string, names: string, peer: string | undefined, end: string) =>
        [start, table(names.split(' ').flatMap(measure), peer), end].join('\n'),
      );
    writeFileSync(page, text);
    console.log(`\nwrote ${page}`);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
