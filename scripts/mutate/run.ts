// SPDX-License-Identifier: MPL-2.0
// Runs a mutant's tests up to the first failure, and checks that the mutant caused it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { descendantsOf } from '../../packages/agent/src/supervisor/system/proc.ts';
import { root } from '../docs/page.ts';
import type { Mutant } from './mutant.ts';

/** A process in which no test ends for this long has failed. That is how a test that waits for a limit fails. */
const silenceTimeoutMs = 30_000;
/** A process that runs for this long has failed. */
const processTimeoutMs = 300_000;

interface Failure {
  readonly files: readonly string[];
  /** The failed test. Absent if the process hung or crashed. */
  readonly test?: string;
  readonly text: string;
}

/** `unclear`: the tests fail without the mutant too. */
export interface Outcome {
  readonly result: 'killed' | 'survived' | 'unclear';
  readonly detail: string;
}

/** Kills a process group, and the descendants of its leader that are in other groups, as restic is. */
function killTree(pid: number): void {
  for (const target of [-pid, ...descendantsOf(pid, Number.POSITIVE_INFINITY)]) {
    try {
      process.kill(target, 'SIGKILL');
    } catch {
      // It has already ended.
    }
  }
}

async function firstFailure(
  { files, test }: Omit<Failure, 'text'>,
  mutant?: Mutant,
): Promise<Failure | undefined> {
  const only = test === undefined ? [] : [`--test-name-pattern=${test.replace(/\W/g, '.')}`];
  const flags = ['--test-reporter=tap', '--max-old-space-size=1024', ...only];
  const child = spawn(process.execPath, [...flags, 'scripts/mutate/test-process.ts', ...files], {
    cwd: root,
    env: {
      ...process.env,
      NODE_COMPILE_CACHE: join(root, '.cache/mutate'),
      SERAI_MUTANT: mutant ? JSON.stringify(mutant) : '',
    },
    stdio: ['ignore', 'pipe', 'ignore'],
    // In a process group of its own, so that what the tests started ends with them.
    detached: true,
  });
  let failure: Failure | undefined;
  const fail = (found: Failure): void => {
    if (failure) return;
    failure = found;
    if (child.pid && child.exitCode === null && !child.signalCode) killTree(child.pid);
  };
  const timers = [silenceTimeoutMs, processTimeoutMs].map((ms) =>
    setTimeout(() => fail({ files, text: 'timeout' }), ms),
  );
  let file = '';
  createInterface(child.stdout).on('line', (line) => {
    timers[0]?.refresh();
    file = /^# Subtest: (.+)/.exec(line)?.[1] ?? file;
    const name = /^\s+not ok \d+ - (.+)/.exec(line)?.[1]?.replace(/\\(.)/g, '$1');
    if (name) fail({ files: [file], test: name, text: `${file}: ${name}` });
  });
  const [code, signal] = await once(child, 'close');
  for (const timer of timers) clearTimeout(timer);
  return failure ?? (code === 0 ? undefined : { files, text: `exit with ${code ?? signal}` });
}

/** Whether tests pass without a mutant, by files and test name. */
const passing = new Map<string, boolean>();

export async function runMutant(mutant: Mutant, files: readonly string[]): Promise<Outcome> {
  const failure = await firstFailure({ files }, mutant);
  if (!failure) return { result: 'survived', detail: `${files.length} test files` };
  const key = `${failure.files} ${failure.test}`;
  if (!passing.has(key)) passing.set(key, (await firstFailure(failure)) === undefined);
  return { result: passing.get(key) ? 'killed' : 'unclear', detail: failure.text };
}
