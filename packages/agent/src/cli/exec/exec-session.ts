// SPDX-License-Identifier: MPL-2.0
// A program beside a task, with this terminal as its own: keys there, output back, its exit code at the end.

import type { WebSocket } from 'ws';
import type { CommandContext } from '../command.ts';
import { EscapeFilter } from './escape-filter.ts';
import { type LocalTerminal, processTerminal } from './local-terminal.ts';
import { dialWebSocket, type SocketTarget, untilOpen } from './socket.ts';

/** How often a quiet session says that it is there. */
const heartbeatMs = 10_000;
/**
 * Maximum number of input bytes of an exec session waiting to be sent to the agent. Beyond it, the CLI pauses reading
 * input.
 */
const maxUnsentBytes = 256 * 1024;
/** Exit code after Ctrl-C without a terminal of its own, as shells have it. */
const interruptedCode = 130;

export interface ExecOptions {
  readonly target: SocketTarget;
  readonly tty: boolean;
  /** pass standard input on */
  readonly interactive: boolean;
  readonly escapeKey: string;
}

interface Output {
  readonly stdout?: { readonly data?: string };
  readonly stderr?: { readonly data?: string };
  readonly exited?: boolean;
  readonly result?: { readonly exit_code?: number };
}

/** The exit code of the program; 1 when it never ran or nobody knows. */
export async function runExec(context: CommandContext, options: ExecOptions): Promise<number> {
  const terminal = context.terminal ?? processTerminal();
  const socket = dialWebSocket(options.target);
  const end = untilEnd(context, socket);
  const stop = (): void => socket.close(1000);
  context.signal.addEventListener('abort', stop, { once: true });
  try {
    await untilOpen(socket, options.target.address);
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
  const tellSize = (): void => {
    const { rows, columns } = terminal.size();
    tell(socket, { tty_size: { height: rows, width: columns } });
  };
  const heartbeat = context.clock.every(heartbeatMs, () => tell(socket, {}));
  let forgetSize = (): void => {};
  if (options.tty) {
    tellSize();
    forgetSize = terminal.onResize(tellSize);
  }
  try {
    if (raw) terminal.setRaw(true);
    passInput(wiring, raw);
    return await end;
  } finally {
    heartbeat.cancel();
    forgetSize();
    if (raw) terminal.setRaw(false);
  }
}

function passInput({ terminal, socket, options }: Wiring, raw: boolean): void {
  const { input } = terminal;
  if (!options.interactive) {
    tell(socket, { stdin: { close: true } });
    return;
  }
  const filter = new EscapeFilter(raw ? options.escapeKey : 'none');
  input.on('data', (chunk: Buffer) => {
    const { data, leave } = filter.push(chunk);
    if (data.length > 0) {
      tell(socket, { stdin: { data: data.toString('base64') } }, () => input.resume());
      if (socket.bufferedAmount > maxUnsentBytes) input.pause();
    }
    if (leave) socket.close(1000);
  });
  input.on('end', () => {
    const rest = filter.end();
    if (rest.length > 0) tell(socket, { stdin: { data: rest.toString('base64') } });
    tell(socket, { stdin: { close: true } });
  });
  input.on('error', () => tell(socket, { stdin: { close: true } }));
}

function tell(socket: WebSocket, message: unknown, sent: () => void = () => {}): void {
  if (socket.readyState === socket.OPEN) socket.send(JSON.stringify(message), sent);
}

/** Prints what comes, in order, as fast as this terminal takes it. Resolves with the exit code. */
function untilEnd({ ui, signal }: CommandContext, socket: WebSocket): Promise<number> {
  return new Promise((resolve) => {
    let code: number | undefined;
    let printed = Promise.resolve();
    const print = async (message: Output): Promise<void> => {
      if (message.stdout?.data) await ui.write(Buffer.from(message.stdout.data, 'base64'));
      if (message.stderr?.data) await ui.writeError(Buffer.from(message.stderr.data, 'base64'));
      if (message.exited) code = message.result?.exit_code ?? 0;
      socket.resume();
    };
    socket.on('message', (data) => {
      socket.pause();
      printed = printed.then(() => print(JSON.parse(String(data)) as Output));
      // a closed output has nothing to say to; a message that is none says that the agent is no agent
      printed.catch(() => socket.terminate());
    });
    socket.on('close', (status, reason) => {
      const finish = (): void => {
        if (code === undefined && status !== 1000 && !signal.aborted)
          ui.error(`failed to exec into task: ${reason.toString() || 'the connection to the agent broke'}`);
        resolve(code ?? (signal.aborted ? interruptedCode : 1));
      };
      printed.then(finish, finish);
    });
  });
}
