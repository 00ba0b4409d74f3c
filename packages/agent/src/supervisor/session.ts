// SPDX-License-Identifier: MPL-2.0
// An interactive process under its own helper (native/session.h), with input, output, terminal size and exit status.

import type { Duplex, Readable, Writable } from 'node:stream';
import { AppError, type Clock } from '#base';
import type { Launcher } from './launcher.ts';
import { clampTerminalSize, type SessionSpec, type TerminalSize } from './spec.ts';
import { maxSupervisorReplyBytes, parseStartReply, startTimeoutError } from './start-reply.ts';
import { decodeStatus } from './state-files.ts';

/** How an interactive supervised process, such as an exec session, exited. */
export interface SessionExit {
  /** 128 + signal if a signal killed it, or -1 if unknown (see `error`). */
  readonly exitCode: number;
  /** The signal that killed it, or 0. */
  readonly signal: number;
  readonly error?: string;
}

/** The error of a session whose helper died before it reported an exit status. */
const sessionLostMessage = 'the helper of the session was killed; exit status unknown';

/** A supervised process whose input and output the agent is attached to. It dies with the agent. */
export class SupervisorSession {
  readonly pid: number;
  /** Write errors are ignored, since the process may close its input. */
  readonly stdin: Writable;
  /** Initially paused. The process blocks if it is not read. */
  readonly stdout: Readable;
  /** Empty with a terminal, which has only one output. */
  readonly stderr: Readable;
  readonly #control: Duplex;
  readonly #end: Promise<SessionExit>;

  constructor(pid: number, streams: SessionStreams, end: Promise<SessionExit>) {
    this.pid = pid;
    this.stdin = streams.stdin;
    this.stdout = streams.stdout;
    this.stderr = streams.stderr;
    this.#control = streams.control;
    this.#end = end;
  }

  /** Resizes the terminal, if there is one. The process receives SIGWINCH. */
  resize(size: TerminalSize): void {
    const rows = clampTerminalSize(size.rows);
    const columns = clampTerminalSize(size.columns);
    if (rows === 0 || columns === 0 || !this.#control.writable) return;
    const message = Buffer.alloc(5, 'W');
    message.writeUInt16BE(rows, 1);
    message.writeUInt16BE(columns, 3);
    this.#control.write(message);
  }

  /** Sends SIGKILL to the process and its descendants. */
  kill(): void {
    if (this.#control.writable) this.#control.write('K');
  }

  /** Resolves when all its processes have exited and all output is available. */
  wait(): Promise<SessionExit> {
    return this.#end;
  }
}

/** The standard streams and control channel of an exec session. */
export interface SessionStreams {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  readonly control: Duplex;
}

interface Opening {
  readonly launcher: Launcher;
  readonly helper: string;
  readonly spec: SessionSpec;
  /** The encoded specification. */
  readonly input: Buffer;
  readonly timeoutMs: number;
}

/**
 * Starts an interactive process, such as an exec session, under its own supervisor.
 * @throws AppError that says why it could not be started
 */
export async function openSession(opening: Opening, clock: Clock): Promise<SupervisorSession> {
  const { launcher, helper, spec, input, timeoutMs } = opening;
  const streams = await launcher.startSession({ helper, spec });
  const { control, stdin, stdout, stderr } = streams;
  const all = [stdin, stdout, stderr, control];
  for (const stream of all) stream.on('error', () => {});
  const late = Promise.withResolvers<never>();
  const timer = clock.after(timeoutMs, () => late.reject(startTimeoutError(spec, timeoutMs)));
  const lines = readLines(control);
  try {
    stdin.write(input);
    const answer = await Promise.race([lines.started, late.promise]);
    const { pid } = parseStartReply(answer, spec);
    return new SupervisorSession(pid, streams, lines.ended);
  } catch (error) {
    // A helper that has replied with an error is exiting. Wait, so that nothing is left.
    if (lines.hasAnswered()) await lines.ended;
    for (const stream of all) stream.destroy();
    throw error;
  } finally {
    timer.cancel();
  }
}

/** Reads the helper's two lines: the start result and the exit status. */
function readLines(control: Duplex): {
  readonly started: Promise<string>;
  readonly ended: Promise<SessionExit>;
  readonly hasAnswered: () => boolean;
} {
  const started = Promise.withResolvers<string>();
  const ended = Promise.withResolvers<SessionExit>();
  let text = '';
  control.on('data', (data: Buffer) => {
    if (text.length < maxSupervisorReplyBytes) text += data.toString('latin1');
    const end = text.indexOf('\n');
    if (end >= 0) started.resolve(text.slice(0, end + 1));
  });
  const onClose = (): void => {
    started.reject(new AppError('internal', 'the helper of the session exited without a reply'));
    const exit = /\nexit (\d+)\n$/.exec(text);
    const lost = { exitCode: -1, signal: 0, error: sessionLostMessage };
    ended.resolve(exit ? decodeStatus(Number(exit[1])) : lost);
  };
  if (control.destroyed) onClose();
  else control.on('close', onClose);
  started.promise.catch(() => {});
  return { started: started.promise, ended: ended.promise, hasAnswered: () => text.includes('\n') };
}
