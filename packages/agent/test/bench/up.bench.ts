// SPDX-License-Identifier: MPL-2.0
// Measures the time from nothing to a secured cluster that runs a job: `serai up` on an empty data directory, then
// `serai job run`, until the task is running. Then measures `serai up` again after `serai down`. Reports the medians of
// 3 runs.

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { systemClock } from '#base';
import { recordFigure } from './figures.ts';

const root = fileURLToPath(new URL('../../../../', import.meta.url));
const runs = 3;
/** Timeout for the task to start running, in milliseconds. */
const runningMs = 30_000;

function serai(directory: string, ...args: readonly string[]): Promise<void> {
  const env = { PATH: process.env['PATH'], HOME: directory };
  return new Promise((resolve, reject) => {
    const child = spawn(join(root, 'serai'), args, { cwd: directory, env, stdio: 'ignore' });
    child.once('error', reject);
    child.once('exit', (code) =>
      code === 0 ? resolve() : reject(new Error(`serai ${args.join(' ')} ended with ${code}`)),
    );
  });
}

const job = (mark: string): string => `job "bench" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "touch ${mark}; exec sleep 86400"]
      }
    }
  }
}
`;

interface Times {
  readonly up: number;
  readonly job: number;
  readonly again: number;
}

async function once(host: number): Promise<Times> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-bench-up-'));
  const data = `-data-dir=${join(directory, 'data')}`;
  const mark = join(directory, 'runs');
  writeFileSync(join(directory, 'bench.hcl'), job(mark));
  const clock = systemClock;
  try {
    const start = clock.monotonicMs();
    await serai(directory, 'up', data, `-bind=127.9.9.${host}`);
    const up = clock.monotonicMs();
    await serai(directory, 'job', 'run', '-detach', 'bench.hcl');
    while (!existsSync(mark)) {
      if (clock.monotonicMs() - up > runningMs) throw new Error('the task does not run');
      await sleep(2);
    }
    const running = clock.monotonicMs();
    await serai(directory, 'down', data);
    const down = clock.monotonicMs();
    await serai(directory, 'up', data);
    return { up: up - start, job: running - start, again: clock.monotonicMs() - down };
  } finally {
    await serai(directory, 'down', '-stop-tasks', data);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

const all: Times[] = [];
// The first run fills the compile cache.
await once(1);
for (let i = 0; i < runs; i++) all.push(await once(i + 2));
for (const [name, key] of [
  ['up: a secured cluster', 'up'],
  ['up and a job that runs', 'job'],
  ['up again, after down', 'again'],
] as const) {
  const times = all.map((each) => each[key]).sort((a, b) => a - b);
  const show = (ms: number | undefined): string => ((ms ?? 0) / 1000).toFixed(2);
  console.log(
    `${name.padEnd(24)} median ${show(times[Math.floor(runs / 2)])} s, fastest ${show(times[0])} s, slowest ${show(times.at(-1))} s`,
  );
}
const jobMs = all.map(({ job }) => job).sort((a, b) => a - b)[Math.floor(runs / 2)] ?? 0;
recordFigure({
  what: '`serai up` on an empty directory, until a first job runs',
  value: jobMs / 1_000,
  unit: 's',
});
