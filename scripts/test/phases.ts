// SPDX-License-Identifier: MPL-2.0
// The phases of `npm test` and `npm run test:system`, and which of their files a command line selects.

import { globSync } from 'node:fs';
import { matchesGlob, normalize } from 'node:path';
import type { JobKind } from './pool.ts';

/** A group of test files with similar needs. All phases share one pool of workers. */
export interface Phase {
  readonly name: string;
  /** Files start in the order of these globs, after `longFiles`. */
  readonly globs: readonly string[];
  readonly kind: JobKind;
  /** Maximum number of files that share one process. Loading the sources takes longer than most test files. */
  readonly filesPerProcess: number;
  /** `quick` is `npm test`, which needs only `npm ci`. `system` may need root, system packages and peers. */
  readonly suite: 'quick' | 'system';
  /** Whether the tests run the bundle, which is then built first. */
  readonly runsBundle?: true;
}

const tests = 'packages/agent/test';

/** These files take minutes. They start first, in this order, so that none runs alone at the end. */
export const longFiles: readonly string[] = [
  'hosts/machines',
  'e2e/machines/upgrade',
  'e2e/machines/tutorial',
  'e2e/up',
  'e2e/machines/database',
  'hosts/systemd',
  'e2e/replay',
  'e2e/web-ui',
  'e2e/machines/stored-machines',
  'e2e/compose-commands',
  'integration/backup/recipes',
  'e2e/machines/mesh',
  'e2e/compose-migration',
  'e2e/backups',
  'e2e/compose',
  'e2e/compose-keys',
  'e2e/compose-ui',
  'integration/mesh/interception',
  'e2e/stolen-server',
  'conformance/operations/interruptions',
  'conformance/backup/backups',
].map((name) => `${tests}/${name}.test.ts`);

/** The phases in the order in which they start. A file belongs to the first phase that lists it. */
export const phases: readonly Phase[] = [
  {
    name: 'first job',
    globs: [`${tests}/e2e/first-job.test.ts`],
    kind: 'waiting',
    filesPerProcess: 1,
    suite: 'quick',
    runsBundle: true,
  },
  {
    name: 'hosts',
    globs: [`${tests}/hosts/*.test.ts`],
    kind: 'waiting',
    filesPerProcess: 1,
    suite: 'system',
    runsBundle: true,
  },
  {
    name: 'several machines',
    globs: [`${tests}/e2e/machines/*.test.ts`],
    kind: 'waiting',
    filesPerProcess: 1,
    suite: 'system',
    runsBundle: true,
  },
  {
    name: 'end to end',
    globs: [
      `${tests}/conformance/{csi,drivers,nomad}/*.test.ts`,
      `${tests}/integration/{docker,network}/*.test.ts`,
      `${tests}/e2e/*.test.ts`,
    ],
    kind: 'waiting',
    // Some of these files run themselves again inside namespaces, so they can't share a process.
    filesPerProcess: 1,
    suite: 'system',
    runsBundle: true,
  },
  {
    name: 'integration',
    globs: [`${tests}/integration/{engine,client}/*.test.ts`, `${tests}/integration/**/*.test.ts`],
    kind: 'waiting',
    filesPerProcess: 5,
    suite: 'system',
    runsBundle: true,
  },
  {
    name: 'tooling',
    globs: [
      `${tests}/arch/{month-model,month-runner,mutants,nightly,suites,test-runner,unused-code}.test.ts`,
    ],
    kind: 'compute',
    filesPerProcess: 20,
    suite: 'system',
  },
  {
    name: 'architecture',
    globs: [`${tests}/arch/**/*.test.ts`],
    kind: 'compute',
    filesPerProcess: 20,
    suite: 'quick',
  },
  {
    name: 'simulation',
    globs: [`${tests}/sim/**/*.test.ts`],
    kind: 'compute',
    filesPerProcess: 1,
    suite: 'system',
  },
  {
    name: 'exhaustive',
    globs: [`${tests}/conformance/{backup,operations,security}/*.test.ts`, `${tests}/model-check/*.test.ts`],
    kind: 'compute',
    filesPerProcess: 9,
    suite: 'system',
  },
  {
    // Many of these start a whole server in memory, which makes them too slow for `npm test`.
    name: 'server and commands',
    globs: ['packages/agent/src/{server,cli}/**/*.test.ts', `${tests}/golden/cli/*.test.ts`],
    kind: 'compute',
    filesPerProcess: 120,
    suite: 'system',
  },
  {
    name: 'unit',
    // The slowest first, so that both cores are busy until the end.
    globs: [
      'packages/agent/src/state/**/*.test.ts',
      `${tests}/golden/**/*.test.ts`,
      'packages/*/src/**/*.test.ts',
    ],
    kind: 'compute',
    filesPerProcess: 120,
    suite: 'quick',
  },
  {
    name: 'conformance',
    globs: [`${tests}/conformance/**/*.test.ts`],
    kind: 'compute',
    filesPerProcess: 15,
    suite: 'system',
  },
  {
    name: 'fuzz',
    globs: [`${tests}/fuzz/**/*.test.ts`],
    kind: 'compute',
    filesPerProcess: 15,
    suite: 'system',
  },
];

export const phaseNames: readonly string[] = phases.map(({ name }) => name);

/** Returns every phase with its test files, relative to the working directory. */
export function filesByPhase(): { phase: Phase; files: string[] }[] {
  let taken = new Set<string>();
  return phases.map((phase) => {
    const files = new Set(phase.globs.flatMap((glob) => globSync(glob).sort())).difference(taken);
    taken = taken.union(files);
    return { phase, files: [...files] };
  });
}

/** Whether a command-line argument (a file, a directory or a glob) selects a file. Both are relative to the repository. */
export function selects(argument: string, file: string): boolean {
  const path = normalize(argument).replace(/\/$/, '');
  return path === '.' || file === path || file.startsWith(`${path}/`) || matchesGlob(file, path);
}

/** Splits a list into consecutive batches of at most `size` items, all of about the same length. */
export function batches<T>(items: readonly T[], size: number): T[][] {
  const count = Math.ceil(items.length / size);
  const start = (index: number): number => Math.ceil((index * items.length) / count);
  return Array.from({ length: count }, (_, index) => items.slice(start(index), start(index + 1)));
}
