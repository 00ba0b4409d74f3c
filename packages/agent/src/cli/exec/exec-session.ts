// SPDX-License-Identifier: MPL-2.0
// The CLI side of `alloc exec`: connects the local terminal to a process inside a task over a WebSocket.

import { decode, ExecSocketOutput } from '@serai/api';
import type { WebSocket } from 'ws';
import type { CommandContext } from '../command.ts';
import type { LocalTerminal, Ui } from '../terminal.ts';
import { EscapeFilter } from './escape-filter.ts';
import { processTerminal } from './local-terminal.ts';
import { dialWebSocket, type SocketTarget, waitUntilOpen } from './socket.ts';

/** Interval between heartbeats that keep an idle session open, in milliseconds. */
const heartbeatMs = 10_000;
/**
 * Maximum number of input bytes of an exec session waiting to be sent to the agent. Beyond it, the CLI pauses reading
 * input.
 */
const maxUnsentBytes = 256 * 1024;
/** Exit code after Ctrl-C in a session without a TTY, following shell convention. */
const interruptedCode = 130;

/** The task to run a command in, and the terminal options, for an `alloc exec` session in the CLI. */
export interface ExecOptions {
  readonly target: SocketTarget;
  readonly tty: boolean;
  /** Whether to forward standard input. */
  readonly interactive: boolean;
  readonly escapeKey: string;
  /** Takes the output instead of the terminal. */
  readonly output?: Pick<Ui, 'write' | 'writeError' | 'error'>;
}

/**
 * Runs an exec session. Returns the remote process's exit code, or 1 if it never started or the code is unknown.
 */
export async function runExec(context: CommandContext, options: ExecOptions): Promise<number> {
  const terminal = context.terminal ?? processTerminal();
  const socket = dialWebSocket(options.target);
  const end = untilEnd(options.output ?? context.ui, context.signal, socket);
  const stop = (): void => socket.close(1000);
  context.signal.addEventListener('abort', stop, { once: true });
  try {
    await waitUntilOpen(socket, options.target.address);
    return await withTerminal(context, { terminal, socket, options }, end);
  } finally {
    context.signal.removeEventListener('abort', stop);
    socket.terminate();
    terminal.release();
  }
}

interface Wiring {
  readonly terminal: LocalTerminal;
  readonly socket: WebSocket;
  readonly options: ExecOptions;
}

async function withTerminal(context: CommandContext, wiring: Wiring, end: Promise<number>): Promise<number> {
  const { terminal, socket, options } = wiring;
  const raw = options.tty && options.interactive && terminal.isTty;
  const sendSize = (): void => {
    const { rows, columns } = terminal.size();
    sendMessage(socket, { tty_size: { height: rows, width: columns } });
  };
  const heartbeat = context.clock.every(heartbeatMs, () => sendMessage(socket, {}));
  let unsubscribeResize = (): void => {};
  if (options.tty) {
    sendSize();
    unsubscribeResize = terminal.onResize(sendSize);
  }
  try {
    if (raw) terminal.setRaw(true);
    passInput(wiring, raw);
    return await end;
  } finally {
    heartbeat.cancel();
    unsubscribeResize();
    if (raw) terminal.setRaw(false);
  }
}

function passInput({ terminal, socket, options }: Wiring, raw: boolean): void {
  const { input } = terminal;
  if (!options.interactive) {
    sendMessage(socket, { stdin: { close: true } });
    return;
  }
  const filter = new EscapeFilter(raw ? options.escapeKey : 'none');
  input.on('data', (chunk: Buffer) => {
    const { data, leave } = filter.push(chunk);
    if (data.length > 0) {
      sendMessage(socket, { stdin: { data: data.toString('base64') } }, () => input.resume());
      if (socket.bufferedAmount > maxUnsentBytes) input.pause();
    }
    if (leave) socket.close(1000);
  });
  input.on('end', () => {
    const rest = filter.end();
    if (rest.length > 0) sendMessage(socket, { stdin: { data: rest.toString('base64') } });
    sendMessage(socket, { stdin: { close: true } });
  });
  input.on('error', () => sendMessage(socket, { stdin: { close: true } }));
}

function sendMessage(socket: WebSocket, message: unknown, sent: () => void = () => {}): void {
  if (socket.readyState === socket.OPEN) socket.send(JSON.stringify(message), sent);
}

/** Prints the session's output in order, with backpressure. Resolves with the exit code. */
function untilEnd(
  ui: NonNullable<ExecOptions['output']>,
  signal: AbortSignal,
  socket: WebSocket,
): Promise<number> {
  return new Promise((resolve) => {
    let code: number | undefined;
    let printed = Promise.resolve();
    const print = async (message: ExecSocketOutput): Promise<void> => {
      if (message.stdout.data) await ui.write(Buffer.from(message.stdout.data, 'base64'));
      if (message.stderr.data) await ui.writeError(Buffer.from(message.stderr.data, 'base64'));
      if (message.exited) code = message.result.exit_code;
      socket.resume();
    };
    socket.on('message', (data) => {
      socket.pause();
      printed = printed.then(() => print(decode(ExecSocketOutput, JSON.parse(String(data)))));
      // The output is closed or the message is malformed, so the session cannot continue.
      printed.catch(() => socket.terminate());
    });
    socket.on('close', (status, reason) => {
      const finish = (): void => {
        if (code === undefined && status !== 1000 && !signal.aborted)
          ui.error(
            `failed to exec into task: ${reason.toString() || 'the connection to the agent was lost'}`,
          );
        resolve(code ?? (signal.aborted ? interruptedCode : 1));
      };
      printed.then(finish, finish);
    });
  });
}
