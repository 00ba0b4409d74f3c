// SPDX-License-Identifier: MPL-2.0
// Allocations.Exec: runs an interactive command or a job action in a task, or connects to a port of its allocation.

import { type Allocation, Allocations_Exec, type RequestOf } from '@serai/api';
import { AppError, type Logger, SharedSlots } from '#base';
import type { ExecSession } from '#drivers';
import { findTaskGroup } from '#model';
import type { Router, RpcContext, RpcStream } from '#rpc';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { confinedId } from '../task/confined-account.ts';
import type { TaskRunner } from '../task-runner/task-runner.ts';
import { serveExec } from './exec-session.ts';
import { forwardTarget, openPortSession } from './port-forward.ts';
import type { Timed } from './timed.ts';

/**
 * Maximum number of concurrent exec sessions on a client, each of which uses two processes. One namespace gets three
 * quarters of what the others leave. Further ones are rejected.
 */
const maxExecSessions = 192;
/** Maximum number of arguments of an exec command, including the command itself. Commands with more are rejected. */
const maxExecArguments = 4_096;
/** The terminal size until the caller sends its own. */
const firstSize = { rows: 24, columns: 80 };

/** Dependencies of the client's `alloc exec` endpoint. */
export interface ExecDependencies {
  readonly timed: Timed;
  readonly log: Logger;
  readonly runner: (allocId: string) => AllocRunner;
  /** client.disable_remote_exec */
  readonly disabled: boolean;
}

type ExecRequest = RequestOf<typeof Allocations_Exec>;

/** Serves `Allocations.Exec`: interactive commands and job actions in tasks. */
export class ExecEndpoint {
  readonly #deps: ExecDependencies;
  readonly #sessions = new SharedSlots(maxExecSessions);

  constructor(dependencies: ExecDependencies) {
    this.#deps = dependencies;
  }

  register(router: Router): void {
    router.handleStream(Allocations_Exec, (request, stream, context) =>
      this.#deps.timed('allocations.exec', () => this.#serve(request, stream, context)),
    );
  }

  async #serve(request: ExecRequest, stream: RpcStream, context: RpcContext): Promise<void> {
    if (this.#deps.disabled) throw new AppError('denied', 'Permission denied');
    try {
      await this.#run(request, stream, context.signal);
    } catch (error) {
      // If the caller has disconnected, there is nobody to report the error to.
      if (!context.signal.aborted) throw error;
    }
  }

  async #run(request: ExecRequest, stream: RpcStream, signal: AbortSignal): Promise<void> {
    const { AllocID, Task, Tty, Action, Port, Container } = request;
    if (AllocID === '') throw new AppError('invalid', 'must provide a valid alloc id');
    if (Task === '') throw new AppError('invalid', 'must provide task name');
    const runner = this.#deps.runner(AllocID);
    const task = runner.tasks.get(Task);
    if (!task) throw new AppError('invalid', `unknown task name "${Task}"`);
    const given = Action === '' ? ((Container ?? request).Cmd ?? []) : actionCommand(runner.alloc, request);
    const command = Port ? [`port-forward ${Port}`] : given;
    if ((command[0] ?? '') === '') throw new AppError('invalid', 'command is not present');
    if (command.length > maxExecArguments)
      throw new AppError('invalid', `a command may have ${maxExecArguments} arguments at most`);
    const isReachable = Port
      ? [...runner.tasks.values()].some(({ isRunning }) => isRunning)
      : task.isRunning || Container?.Attach;
    if (!isReachable) throw new AppError('not-found', `task "${Task}" is not running.`);
    if (!Port && mustBeConfined(runner.alloc, Task) && !task.isConfined)
      throw new AppError('conflict', `task "${Task}" was started without its confinement: restart it first`);
    const { Namespace } = runner.alloc;
    using slot = this.#sessions.take(Namespace);
    if (!slot)
      throw new AppError(
        'limit',
        `namespace "${Namespace}" already uses its share of this client's ${maxExecSessions} exec sessions; close some, or try again later`,
      );
    const log = this.#deps.log.child('exec', { alloc_id: AllocID, task: Task });
    const session = Port
      ? await openPortSession(
          forwardTarget({ ...runner.alloc, NetworkStatus: runner.setup.networkStatus }, Port),
          signal,
        )
      : await openSession(task, { ...request, Cmd: command });
    log.info('task exec session starting', { program: command[0], tty: Tty, action: Action });
    try {
      const { exitCode } = await serveExec(session, stream, signal);
      log.info('task exec session ended', { program: command[0], exit_code: exitCode });
    } catch (error) {
      log.info('task exec session interrupted', { program: command[0] });
      throw error;
    }
  }
}

async function openSession(task: TaskRunner, { Cmd, Tty, Container }: ExecRequest): Promise<ExecSession> {
  if (Container?.Attach) return task.attach();
  const container = Container && { user: Container.User, workDir: Container.WorkDir };
  return await task.exec({
    command: Cmd ?? [],
    terminal: Tty ? firstSize : undefined,
    ...(container && { container }),
  });
}

/** Whether the servers take a command in a task to be confined, and so allow it without `alloc-node-exec`. */
function mustBeConfined({ Job: job, TaskGroup }: Allocation, taskName: string): boolean {
  const group = findTaskGroup(job, TaskGroup);
  const isRawExec = group?.Tasks?.some(({ Name, Driver }) => Name === taskName && Driver === 'raw_exec');
  return Boolean(job && group && isRawExec && confinedId(job, group) !== undefined);
}

/** Returns an action's command from the allocation's job, never from the request. */
function actionCommand(alloc: Allocation, { Task, Action, JobID }: ExecRequest): readonly string[] {
  if (JobID !== '' && JobID !== alloc.JobID)
    throw new AppError('invalid', `allocation "${alloc.ID}" does not belong to job "${JobID}"`);
  const task = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks?.find(({ Name }) => Name === Task);
  const action = task?.Actions?.find(({ Name }) => Name === Action);
  if (!action) throw new AppError('not-found', `action "${Action}" not found in task "${Task}"`);
  return [action.Command, ...(action.Args ?? [])];
}
