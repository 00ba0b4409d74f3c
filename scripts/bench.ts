// SPDX-License-Identifier: MPL-2.0
// `npm run bench [-- name…]`: runs the files of packages/agent/test/bench one after another, each in a process of its own.
// `npm run bench -- report [name…]` runs those that docs/performance.md shows, and rewrites its tables.

import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { cpus } from 'node:os';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeBenchmarkReport } from './bench/report.ts';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
process.chdir(root);
const directory = 'packages/agent/test/bench';

function run(name: string): boolean {
  console.log(`\n## ${name}`);
  const args = ['--expose-gc', `${directory}/${name}.bench.ts`];
  return spawnSync(process.execPath, args, { stdio: 'inherit' }).status === 0;
}

const wanted = process.argv.slice(2);
console.log(`node ${process.version}, ${cpus().length} x ${cpus()[0]?.model ?? 'unknown cpu'}`);
if (wanted[0] === 'report') {
  const problems = writeBenchmarkReport(wanted.slice(1));
  for (const problem of problems) console.error(problem);
  process.exitCode = problems.length > 0 ? 1 : 0;
} else {
  const names = globSync(`${directory}/*.bench.ts`)
    .map((file) => basename(file, '.bench.ts'))
    .sort()
    .filter((name) => wanted.length === 0 || wanted.some((prefix) => name.startsWith(prefix)));
  if (names.length === 0) console.error(`no benchmark matches ${wanted.join(' ')}`);
  const failed = names.filter((name) => !run(name));
  process.exitCode = names.length === 0 || failed.length > 0 ? 1 : 0;
}
