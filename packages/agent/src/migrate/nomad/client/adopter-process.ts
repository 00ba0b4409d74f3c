// SPDX-License-Identifier: MPL-2.0
// The adopter: a background process that supervises a migrated Nomad client's tasks until they exit.

import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, int, list, ptr, str, struct } from '@serai/api';
import type { Clock } from '#base';
import { type LaunchDependencies, launchInBackground, runningProcess, selfCommand } from '#bootstrap';
import type { AdoptedTask } from '#supervisor';
import { superviseAdoptedTasks } from '#supervisor';

/**
 * Timeout in milliseconds for the process that adopts a Nomad client's tasks to start. It inspects each process
 * first, which usually takes a second. After the timeout, the step fails.
 */
const startTimeoutMs = 30_000;
const pollMs = 20;

const names = { pid: 'taken-over.pid', tasks: 'taken-over.json', errors: 'taken-over.err' } as const;

/**
 * Starts the background process that supervises the tasks migrated from a Nomad client, replacing one that an
 * interrupted command left.
 */
export async function startAdopter(
  context: AdopterDependencies,
  stateDir: string,
  { processes, notes }: { readonly processes: readonly AdoptedTask[]; readonly notes: readonly string[] },
): Promise<void> {
  await stopAdopter(context, stateDir);
  if (processes.length === 0) return;
  for (const path of notes) await rm(path, { force: true });
  const file = join(stateDir, names.tasks);
  await writeFile(file, JSON.stringify(processes), { mode: 0o600 });
  await launchInBackground(
    {
      argv: selfCommand(context.program, ['import', 'client', `-hold=${file}`]),
      env: context.env,
      pidFile: join(stateDir, names.pid),
      errorFile: join(stateDir, names.errors),
      ready: async () => notes.every((path) => existsSync(path)),
      timeoutMs: startTimeoutMs,
    },
    context,
  );
}

/**
 * Kills the background process that supervises the tasks migrated from a Nomad client. The tasks keep running, but a
 * running Serai agent would consider them lost.
 */
export async function stopAdopter({ clock, signal }: LaunchDependencies, stateDir: string): Promise<void> {
  const pidFile = join(stateDir, names.pid);
  for (let known = await runningProcess(pidFile); known; known = await runningProcess(pidFile)) {
    try {
      process.kill(known.pid, 'SIGKILL');
    } catch (error) {
      // It may have exited since the lookup, typically from the previous signal.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    await clock.sleep(pollMs, signal);
  }
  for (const name of Object.values(names)) await rm(join(stateDir, name), { force: true });
}

/** What starting the adopter process needs from the calling process. */
interface AdopterDependencies extends LaunchDependencies {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of the Serai launcher or script. */
  readonly program?: string | undefined;
}

const processFields = { pid: int, startTicks: int };
const TasksFile = list(
  struct('AdoptedTask', {
    ...processFields,
    stateDir: str,
    executor: struct('Executor', { ...processFields, socket: str }),
    logger: ptr(struct('Logger', processFields)),
    cgroup: str,
  }),
);

/**
 * Runs the background process that takes over the running tasks of a migrated Nomad client: supervises the tasks listed
 * in a file, and resolves when all have exited.
 */
export async function runAdopter(tasksFile: string, clock: Clock): Promise<void> {
  const tasks = decode(TasksFile, JSON.parse(await readFile(tasksFile, 'utf8')), tasksFile) ?? [];
  await superviseAdoptedTasks(
    tasks.map((task) => ({ ...task, logger: task.logger ?? undefined })),
    clock,
  );
}
