// SPDX-License-Identifier: MPL-2.0
// Runs the short scripts of a recipe, which ask a running database about itself.

import { recipeScript } from '#backup';
import { AppError, type Clock, unlessAborted } from '#base';
import type { VolumeTask } from './volume-tasks.ts';

/** Timeout in milliseconds for a database to answer a recipe's questions, such as how many rows its tables have. */
const recipeQuestionTimeoutMs = 60_000;
/** Maximum number of bytes in a database's answer to a recipe's questions. */
export const maxAnswerBytes = 4 * 1024 * 1024;

/** A task whose database can be asked, or a rehearsal's copy of it. */
export interface AskedTask extends Pick<VolumeTask, 'block'> {
  readonly task: Pick<VolumeTask['task'], 'name' | 'exec'>;
}

/** The clock and signal of a command in a task. */
export interface CommandRun {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Runs a script of a task's recipe, and returns its output as Latin-1, which keeps any bytes. Without a recipe, that is ''.
 * @throws AppError if the script fails
 */
export async function askDatabase(
  { task, block }: AskedTask,
  [script, ...args]: readonly [Parameters<typeof recipeScript>[1], ...string[]],
  { clock, signal }: CommandRun,
): Promise<string> {
  const command = block && recipeScript(block, script);
  if (!command) return '';
  const session = await task.exec({ command: [...command, ...args] });
  session.stdin.end();
  session.stderr.resume();

  const failure = (why: string): AppError =>
    new AppError(
      'unavailable',
      `the ${script} of the database in task ${task.name} could not be read: ${why}`,
    );
  const read = async (): Promise<string> => {
    let text = '';
    for await (const chunk of session.stdout) {
      text += (chunk as Buffer).toString('latin1');
      if (text.length > maxAnswerBytes) throw failure('the answer is too long');
    }
    const { exitCode } = await session.wait();
    if (exitCode !== 0)
      throw failure(`the recipe exited with code ${exitCode}. Check that it can log in as the superuser`);
    return text;
  };

  const late = new AbortController();
  const timer = clock.after(recipeQuestionTimeoutMs, () => late.abort(failure('it took too long')));
  try {
    return await unlessAborted(read(), AbortSignal.any([signal, late.signal]));
  } finally {
    timer.cancel();
    session.kill();
  }
}

/** Returns the lines of a recipe's probe, or none if the database does not answer. */
export const probeDatabase = (of: AskedTask, run: CommandRun): Promise<string[]> =>
  askDatabase(of, ['probe'], run).then(
    (output) => output.split('\n'),
    () => [],
  );
