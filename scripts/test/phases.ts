// SPDX-License-Identifier: MPL-2.0
// The phases of `npm test`, and which of their files a command line selects.

import { matchesGlob, normalize } from 'node:path';

/** A group of test files that run together. Phases run one after another. */
export interface Phase {
  readonly name: string;
  /** Files start in the order of these globs. Long ones come first, so that none runs alone at the end. */
  readonly globs: readonly string[];
  /** Number of test processes that run at once. */
  readonly concurrency: number;
  /**
   * Number of files that share one process. Loading the sources takes longer than most unit tests, so they share;
   * suites that start agents or enter namespaces get a process per file.
   */
  readonly filesPerProcess: number;
  /** Whether the tests run system packages and peers, such as Docker or Vault. */
  readonly needsPrograms: boolean;
}

const tests = 'packages/agent/test';

export const phases: readonly Phase[] = [
  {
    name: 'architecture',
    globs: [`${tests}/arch/**/*.test.ts`],
    concurrency: 2,
    filesPerProcess: 6,
    needsPrograms: false,
  },
  {
    name: 'unit',
    globs: ['packages/*/src/**/*.test.ts', `${tests}/golden/**/*.test.ts`],
    concurrency: 2,
    filesPerProcess: 40,
    needsPrograms: false,
  },
  {
    name: 'conformance and fuzz',
    globs: [`${tests}/conformance/**/*.test.ts`, `${tests}/fuzz/**/*.test.ts`],
    concurrency: 2,
    filesPerProcess: 1,
    needsPrograms: false,
  },
  {
    name: 'integration',
    globs: [`${tests}/sim/**/*.test.ts`, `${tests}/integration/**/*.test.ts`],
    concurrency: 2,
    filesPerProcess: 1,
    needsPrograms: true,
  },
  {
    name: 'end to end',
    globs: [`${tests}/e2e/web-ui.test.ts`, `${tests}/e2e/*.test.ts`],
    concurrency: 2,
    filesPerProcess: 1,
    needsPrograms: true,
  },
  // Clusters in network namespaces. They mostly wait, so more of them run than there are cores.
  {
    name: 'several machines',
    globs: [`${tests}/e2e/machines/{upgrade,year}.test.ts`, `${tests}/e2e/machines/*.test.ts`],
    concurrency: 3,
    filesPerProcess: 1,
    needsPrograms: true,
  },
];

/** Whether a command-line argument (a file, a directory or a glob) selects a file. Both are relative to the repository. */
export function selects(argument: string, file: string): boolean {
  const path = normalize(argument).replace(/\/$/, '');
  return path === '.' || file === path || file.startsWith(`${path}/`) || matchesGlob(file, path);
}

/** Splits a list into consecutive batches of at most `size` items. */
export function batches<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, index) =>
    items.slice(index * size, (index + 1) * size),
  );
}
