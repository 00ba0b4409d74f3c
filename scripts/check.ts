// SPDX-License-Identifier: MPL-2.0
// Checks types, lint, formatting and unused code in the whole tree, and prints only problems. Type checks are incremental.
// `npm test` passes --quick, which leaves the search for unused code to test/arch/unused-code.test.ts.

import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const bin = join(root, 'node_modules/.bin');
const steps: readonly (readonly string[])[] = [
  ['tsc', '-p', 'packages/api'],
  ['tsc', '-p', 'packages/api/tsconfig.test.json'],
  ['tsc', '-p', 'packages/agent'],
  ['tsc', '-p', 'packages/ui'],
  ['tsc', '-p', 'packages/ui/tsconfig.test.json'],
];

let failed = 0;
for (const [command, ...args] of steps) {
  const known = join('.cache', `${args.join('-').replaceAll(/[^a-z]+/g, '-')}.tsbuildinfo`);
  const result = spawnSync(
    join(bin, command ?? ''),
    [...args, '--incremental', '--tsBuildInfoFile', join(root, known)],
    { cwd: root, stdio: 'inherit' },
  );
  if (result.status !== 0) {
    failed += 1;
    console.error(`failed: ${command} ${args.join(' ')}`);
  }
}
const biome = spawnSync(process.execPath, ['scripts/biome.mjs', 'check', '--error-on-warnings', '.'], {
  cwd: root,
  stdio: 'inherit',
});
if (biome.status !== 0) {
  failed += 1;
  console.error('failed: biome check (npm run fix fixes most of it)');
}
const isQuick = process.argv.includes('--quick');
if (
  !isQuick &&
  spawnSync(join(bin, 'knip'), ['--no-progress'], { cwd: root, stdio: 'inherit' }).status !== 0
) {
  failed += 1;
  console.error('failed: knip (remove what is unused, or list a new entry point in knip.json)');
}
process.exit(failed > 0 ? 1 : 0);
