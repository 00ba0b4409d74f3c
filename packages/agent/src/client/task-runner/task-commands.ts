// SPDX-License-Identifier: MPL-2.0
// Runs a task's `post_start` and `pre_stop` commands inside the task.

import { type Allocation, formatDuration, type TaskCommand } from '@serai/api';
import { AppError, type Clock } from '#base';
import type { ExecSession } from '#drivers';
import { scriptResult } from '../checks/script-session.ts';
import { taskEvents } from '../task/task-events.ts';
import type { TaskProcess } from './task-process.ts';
import type { TaskRequests } from './task-requests.ts';
import { taskDefinition } from './task-runner-options.ts';
import type { TaskStateMachine } from './task-state.ts';

/** The exit code of a command that got SIGKILL. */
const killedExitCode = 137;
/** How long a driver may take to report that a task has exited, in milliseconds. */
const exitReportMs = 2_000;

/** What is needed to run a command inside a task. */
export interface CommandDependencies {
  readonly taskName: string;
  readonly alloc: () => Allocation;
  readonly process: TaskProcess;
  readonly clock: Clock;
  /** Interpolates a command, and starts it inside the task. */
  readonly exec: (command: TaskCommand) => Promise<ExecSession>;
  readonly machine: TaskStateMachine;
  readonly requests: TaskRequests;
}

/** How a command has ended. It is `interrupted` by its signal, or by the exit of its task. */
type CommandOutcome =
  | { readonly kind: 'done' | 'interrupted' }
  | { readonly kind: 'failed'; readonly problem: string; readonly output: string };

/** Runs one command until it exits or times out. `maxKillTimeoutMs` shortens its timeout. */
export async function runTaskCommand(
  command: TaskCommand,
  deps: CommandDependencies,
  {
    signal,
    maxKillTimeoutMs = Infinity,
  }: { readonly signal: AbortSignal; readonly maxKillTimeoutMs?: number },
): Promise<CommandOutcome> {
  const timeoutMs = Math.min(command.Timeout / 1e6, maxKillTimeoutMs);
  const late = new AbortController();
  const timer = deps.clock.after(timeoutMs, () => late.abort());
  const failed = (problem: string, output = ''): CommandOutcome => ({
    kind: 'failed',
    problem: `command ${JSON.stringify(command.Command)} ${problem}`,
    output,
  });
  try {
    const session = await deps.exec(command);
    const { exitCode, output } = await scriptResult(session, AbortSignal.any([late.signal, signal]));
    if (exitCode === 0) return { kind: 'done' };
    // A command that ends its task is killed with the task's container.
    if (exitCode === killedExitCode && (await exitsSoon(deps))) return { kind: 'interrupted' };
    return failed(`exited with code ${exitCode}`, output);
  } catch (error) {
    const limit = command.Timeout / 1e6 > maxKillTimeoutMs ? ", the client's max_kill_timeout" : '';
    if (late.signal.aborted) return failed(`timed out after ${formatDuration(timeoutMs * 1e6)}${limit}`);
    const { code, message } = AppError.from(error);
    if (signal.aborted || (code === 'not-found' && (await exitsSoon(deps)))) return { kind: 'interrupted' };
    return failed(`could not be run: ${message}`);
  } finally {
    timer.cancel();
  }
}

async function exitsSoon({ clock, process }: CommandDependencies): Promise<boolean> {
  const late = new AbortController();
  const timer = clock.after(exitReportMs, () => late.abort());
  const result = await process.wait(late.signal);
  timer.cancel();
  return result !== undefined;
}

interface PostStartDependencies extends CommandDependencies {
  /** Stores a failed command's output, and returns how to read it. */
  readonly saveOutput: (output: string) => Promise<string>;
  readonly fail: (reason: string) => void;
}

/**
 * Runs a task's `post_start` commands after each start of its process. Until they have all succeeded once, the task is
 * not healthy, and a failure fails it. A later failure is only reported, so that it doesn't turn a crash into an outage.
 */
export class PostStart {
  readonly #deps: PostStartDependencies;
  #ended = new AbortController();

  constructor(deps: PostStartDependencies) {
    this.#deps = deps;
  }

  /** Records the pending commands at once, and runs them. A recovered process continues with the interrupted one. */
  async run(start: 'first' | 'again' | 'recovered'): Promise<void> {
    const { alloc, taskName, machine, requests, saveOutput, fail } = this.#deps;
    const all = taskDefinition(alloc(), taskName).task?.PostStart ?? [];
    const pending = machine.state.PendingPostStarts ?? 0;
    const commands = start === 'recovered' ? all.slice(all.length - pending) : all;
    const isRequired = start === 'first' || pending > 0;
    if (isRequired) machine.setPendingPostStarts(commands.length);

    const signal = AbortSignal.any([this.#ended.signal, requests.signal]);
    for (const [at, command] of commands.entries()) {
      if (signal.aborted) return;
      machine.publish(
        taskEvents.hookMessage(`Running post_start command ${JSON.stringify(command.Command)}`),
      );
      const outcome = await runTaskCommand(command, this.#deps, { signal });
      if (outcome.kind === 'failed') {
        const problem = outcome.output
          ? `${outcome.problem}; ${await saveOutput(outcome.output)}`
          : outcome.problem;
        if (signal.aborted) return;
        if (isRequired) fail(`post_start ${problem}`);
        else machine.publish(taskEvents.hookFailed('post_start', problem));
      }
      if (outcome.kind !== 'done' || signal.aborted) return;
      if (isRequired) machine.setPendingPostStarts(commands.length - at - 1);
      await machine.changed({ urgent: true });
    }
  }

  processEnded(): void {
    this.#ended.abort();
    this.#ended = new AbortController();
  }
}
