// SPDX-License-Identifier: MPL-2.0
// Runs a command in a container, over one connection to the daemon. The daemon can't kill such a command, so its
// process is found and killed on the host.

import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { bool, float, ptr, type Static, str, struct } from '@serai/api';
import { AppError, type Clock, poll } from '#base';
import { descendantsOf } from '#supervisor';
import type { ExecSession, ExitResult, TaskExec, TerminalSize } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { ContainerInspect } from '../engine/objects.ts';
import { repeaterPath } from './check-repeater.ts';
import { killCommand } from './kill-command.ts';
import { ProcessStreams } from './process-streams.ts';

/** Interval in milliseconds between polls of an exec process. */
const pollIntervalMs = 10;
/**
 * Maximum number of polls of a Docker exec process, for its exit status or to resize its terminal. If no exit status
 * appears, the process is treated as killed.
 */
const maxPolls = 500;
/** How long a kill waits for the daemon to start the command's process, in milliseconds. */
const processStartMs = 30_000;
const killedCode = 137;
const notStartedCode = 126;

const ExecCreated = struct('ExecCreated', { Id: str });
const ExecInspect = struct('ExecInspect', { Running: bool, ExitCode: ptr(float), Pid: float });
type ExecInspect = Static<typeof ExecInspect>;

interface ExecDependencies {
  readonly engine: EngineClient;
  readonly clock: Clock;
}

/** Starts a command in a container and returns its exec session. @throws AppError if it can't be started */
export async function openExec(
  containerId: string,
  request: TaskExec,
  deps: ExecDependencies,
): Promise<ExecSession> {
  const { engine } = deps;
  const tty = request.terminal !== undefined;
  const what = `running ${JSON.stringify(request.command[0])}`;
  const { Id } = await engine.read(ExecCreated, 'POST', `/containers/${containerId}/exec`, {
    what,
    body: {
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      Tty: tty,
      // Supported since API 1.42. Older daemons get a resize right after the start.
      ...(request.terminal ? { ConsoleSize: [request.terminal.rows, request.terminal.columns] } : {}),
      Cmd: request.command,
      ...(request.container && { User: request.container.user, WorkingDir: request.container.workDir }),
      ...(request.container?.isPrivileged && { Privileged: true }),
      Env: Object.entries(request.env).map(([name, value]) => `${name}=${value}`),
    },
  });
  const { socket, head } = await engine.upgrade(`/exec/${Id}/start`, {
    what,
    body: { Detach: false, Tty: tty },
  });
  const isRepeater = request.command.includes(repeaterPath);
  // A repeater in a paused container can't exit, and the agent must not wait for that.
  if (isRepeater) socket.unref();
  const session = new ExecProcess({ id: Id, containerId, socket, tty, isRepeater }, deps);
  session.take(head);
  if (request.terminal) await session.size(request.terminal);
  return session;
}

interface ExecOf {
  readonly id: string;
  readonly containerId: string;
  readonly socket: Socket;
  readonly tty: boolean;
  /** Whether it is a check repeater, whose child is a command with a session of its own. */
  readonly isRepeater: boolean;
}

class ExecProcess extends ProcessStreams implements ExecSession {
  readonly #of: ExecOf;
  readonly #deps: ExecDependencies;
  readonly #ended: Promise<ExitResult>;
  #killed = false;
  #hasExited = false;
  /** Whether it still ran when it was killed. A script may then exit with 0, having lost only its child. */
  #isCutShort = false;

  constructor(of: ExecOf, deps: ExecDependencies) {
    super(of);
    this.#of = of;
    this.#deps = deps;
    this.#ended = this.closed.then(() => this.#end());
    // A caller need not wait for the exit, and an unhandled rejection would end the agent.
    this.#ended.catch(() => {});
  }

  resize(size: TerminalSize): void {
    if (this.#of.tty) void this.size(size);
  }

  /** Resizes the terminal, retrying until the process has started. */
  async size({ rows, columns }: TerminalSize): Promise<void> {
    const { engine, clock } = this.#deps;
    for (let attempt = 0; attempt < maxPolls && !this.#of.socket.destroyed; attempt++) {
      try {
        await engine.call('POST', `/exec/${this.#of.id}/resize`, {
          what: 'resizing the terminal',
          query: { h: rows, w: columns },
        });
        return;
      } catch (error) {
        if (hasErrorCode(error, 'not-found') || !(await this.#isRunning())) return;
        await clock.sleep(pollIntervalMs);
      }
    }
  }

  async #isRunning(): Promise<boolean> {
    const { Running, ExitCode } = await this.#inspect().catch(() => ({ Running: false, ExitCode: 0 }));
    return Running || ExitCode === null;
  }

  kill(): void {
    if (this.#killed || this.#hasExited) return;
    this.#killed = true;
    void this.#kill().catch(() => this.#of.socket.destroy());
  }

  async wait(): Promise<ExitResult> {
    return await this.#ended;
  }

  async #kill(): Promise<void> {
    const { Pid, Running } = await this.#untilStarted();
    if (!Running) return;
    // The daemon may be in another PID namespace.
    const isOurs = Pid > 0 && cgroupOf(Pid).includes(this.#of.containerId);
    if (isOurs) {
      const { State } = await this.#inspectContainer();
      this.#isCutShort = true;
      const check = this.#of.isRepeater ? descendantsOf(Pid, 1) : [];
      for (const pid of [...check, Pid]) await killCommand({ pid, initPid: State.Pid }, this.#deps.clock);
    } else this.#of.socket.destroy();
  }

  /** The daemon accepts the connection before it starts the process, and closing that does not cancel the start. */
  async #untilStarted(): Promise<ExecInspect> {
    const started = await poll(this.#deps, { everyMs: pollIntervalMs, forMs: processStartMs }, async () => {
      const state = await this.#inspect();
      return (state.Pid > 0 || state.ExitCode !== null || this.#of.socket.destroyed) && state;
    });
    if (!started) throw new AppError('timeout', 'the daemon did not start the command');
    return started;
  }

  async #end(): Promise<ExitResult> {
    const exitCode = await this.#exitCode();
    this.#hasExited = exitCode !== undefined;
    this.#of.socket.destroy();
    // The daemon does not report signals, so this exit code is taken to mean SIGKILL.
    const code = this.#isCutShort ? killedCode : (exitCode ?? killedCode);
    return { exitCode: code, signal: code === killedCode ? 9 : 0, oomKilled: false };
  }

  /** Returns undefined if the process was killed with its container. */
  async #exitCode(): Promise<number | undefined> {
    for (let attempt = 0; attempt < maxPolls; attempt++) {
      try {
        const { Running, ExitCode } = await this.#inspect();
        if (!Running && ExitCode !== null) return (await this.#wasCut(ExitCode)) ? undefined : ExitCode;
      } catch (error) {
        if (hasErrorCode(error, 'not-found', 'unavailable')) return undefined;
        throw AppError.from(error);
      }
      if (this.#killed) return undefined;
      await this.#deps.clock.sleep(pollIntervalMs);
    }
    return undefined;
  }

  /** Whether the container exited while the command was starting, which looks like a failed start. */
  async #wasCut(exitCode: number): Promise<boolean> {
    if (exitCode !== notStartedCode) return false;
    return !(await this.#inspectContainer()).State.Running;
  }

  async #inspectContainer(): Promise<Static<typeof ContainerInspect>> {
    return await this.#deps.engine.read(ContainerInspect, 'GET', `/containers/${this.#of.containerId}/json`, {
      what: 'inspecting the container',
      survivesClose: true,
    });
  }

  async #inspect(): Promise<ExecInspect> {
    return await this.#deps.engine.read(ExecInspect, 'GET', `/exec/${this.#of.id}/json`, {
      what: 'inspecting the exec process',
      // A command that is killed when the agent stops must still be found.
      survivesClose: true,
    });
  }
}

function cgroupOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, 'utf8');
  } catch {
    return '';
  }
}
