// SPDX-License-Identifier: MPL-2.0
// Summarizes line coverage per module.

/** Line counts of one source file, as Node's test runner reports them. */
export interface FileCoverage {
  readonly path: string;
  readonly totalLineCount: number;
  readonly coveredLineCount: number;
}

/** Returns one line per module (a directory below a package's `src`), followed by the total. */
export function coverageTable(files: readonly FileCoverage[]): string {
  const byModule = Map.groupBy(
    files,
    ({ path }) => /packages\/[^/]+\/src(\/[^/]+(?=\/))?/.exec(path)?.[0] ?? '',
  );
  const row = (name: string, group: readonly FileCoverage[]): string => {
    const lines = group.reduce((sum, file) => sum + file.totalLineCount, 0);
    const covered = group.reduce((sum, file) => sum + file.coveredLineCount, 0);
    const percent = ((100 * covered) / Math.max(lines, 1)).toFixed(1);
    return `${name.padEnd(36)} ${percent.padStart(5)} % of ${lines} lines`;
  };
  const modules = [...byModule].sort(([a], [b]) => a.localeCompare(b));
  return [...modules.map(([name, group]) => row(name, group)), row('all loaded files', files)].join('\n');
}
