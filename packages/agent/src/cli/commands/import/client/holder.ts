// SPDX-License-Identifier: MPL-2.0
// The process that holds the tasks of a Nomad client until they end.

import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { AdoptedTask } from '#agent';
import { AppError } from '#base';
import { launch } from '../../../background/launch.ts';
import { runningProcess } from '../../../background/pid-file.ts';
import type { CommandContext } from '../../../command.ts';

/**
 * Timeout in milliseconds for the process that takes over a Nomad client's tasks to start. It inspects each process
 * first, which usually takes a second. After the timeout, the step fails.
 */
const startTimeoutMs = 30_000;
const lookMs = 20;

const names = { pid: 'taken-over.pid', tasks: 'taken-over.json', errors: 'taken-over.err' } as const;

/** In place of one that a command has left that was interrupted. */
export async function startHolder(
  context: CommandContext,
  stateDir: string,
  { processes, notes }: { readonly processes: readonly AdoptedTask[]; readonly notes: readonly string[] },
): Promise<void> {
  await endHolder(context, stateDir);
  if (processes.length === 0) return;
  const { program } = context;
  if (program === undefined) throw new AppError('internal', 'the program does not know where it lies');
  for (const path of notes) await rm(path, { force: true });
  const file = join(stateDir, names.tasks);
  await writeFile(file, JSON.stringify(processes), { mode: 0o600 });
  const args = ['import', 'client', `-hold=${file}`];
  await launch(
    {
      argv: /\.m?[jt]s$/.test(program) ? [process.execPath, program, ...args] : [program, ...args],
      env: context.env,
      pidFile: join(stateDir, names.pid),
      errorFile: join(stateDir, names.errors),
      ready: async () => notes.every((path) => existsSync(path)),
      timeoutMs: startTimeoutMs,
    },
    context,
  );
}

/** The tasks run on. An agent of ours that runs would take them for lost. */
export async function endHolder({ clock, signal }: CommandContext, stateDir: string): Promise<void> {
  const pidFile = join(stateDir, names.pid);
  for (let known = await runningProcess(pidFile); known; known = await runningProcess(pidFile)) {
    process.kill(known.pid, 'SIGKILL');
    await clock.sleep(lookMs, signal);
  }
  for (const name of Object.values(names)) await rm(join(stateDir, name), { force: true });
}
