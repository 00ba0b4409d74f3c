// SPDX-License-Identifier: MPL-2.0
// Tells whether dist/ must be built again before tests run it. A build takes longer than most test files.

import { globSync, statSync } from 'node:fs';

/** What a build reads. Directories count too: their time changes when a file is removed. */
const inputs = [
  '{.,packages/*}/package*.json',
  '{.,packages/*}/tsconfig*.json',
  'scripts/bundle*.mjs',
  'packages/*/src/**',
];

/** The time of a file's last change or renaming, which unlike its modification time no program can set back. */
const changedMs = (path: string): number => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;

/** The working directory must be the repository's root. */
export function isBundleCurrent(): boolean {
  const builtMs = statSync('dist/build.json', { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return globSync(inputs).every((path) => path.endsWith('.test.ts') || changedMs(path) < builtMs);
}
