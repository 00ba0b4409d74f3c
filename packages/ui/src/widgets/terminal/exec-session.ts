// SPDX-License-Identifier: MPL-2.0
// The WebSocket client for running a command in a task.

import { decode, ExecSocketOutput } from '@serai/api';

/** Heartbeat interval in milliseconds, which keeps proxies from closing an idle connection. */
const heartbeatMs = 10_000;

/** How a command run in a task from the web UI's terminal ended: its exit code, or why the connection closed. */
export interface ExecResult {
  /** Undefined if the connection closed before an exit code arrived. */
  readonly exitCode: number | undefined;
  /** The agent's reason for closing the session, or '' if the connection was lost. */
  readonly reason: string;
}

/** The WebSocket URL and callbacks with which the web UI's terminal runs a command in a task. */
export interface ExecSessionOptions {
  readonly address: string;
  readonly onOpen: () => void;
  readonly onOutput: (bytes: Uint8Array) => void;
  readonly onEnd: (end: ExecResult) => void;
}

/** A command running in a task, with its input, output and terminal size carried over a WebSocket. */
export class ExecSession {
  readonly #socket: WebSocket;
  readonly #heartbeat: ReturnType<typeof setInterval>;
  #exitCode: number | undefined;

  constructor({ address, onOpen, onOutput, onEnd }: ExecSessionOptions) {
    this.#socket = new WebSocket(address);
    this.#heartbeat = setInterval(() => this.#sendFrame({}), heartbeatMs);
    this.#socket.onopen = onOpen;
    this.#socket.onmessage = ({ data }: MessageEvent<string>) => {
      const message = decode(ExecSocketOutput, JSON.parse(data));
      const text = message.stdout.data || message.stderr.data;
      if (text) onOutput(Uint8Array.from(atob(text), (sign) => sign.charCodeAt(0)));
      if (message.exited) this.#exitCode = message.result.exit_code;
    };
    this.#socket.onclose = ({ reason }) => {
      clearInterval(this.#heartbeat);
      onEnd({ exitCode: this.#exitCode, reason });
    };
  }

  type(text: string): void {
    const bytes = new TextEncoder().encode(text);
    // Spreading a long paste would exceed the argument limit.
    let binary = '';
    for (const byte of bytes) binary += String.fromCharCode(byte);
    this.#sendFrame({ stdin: { data: btoa(binary) } });
  }

  resize(size: { readonly rows: number; readonly cols: number }): void {
    this.#sendFrame({ tty_size: { height: size.rows, width: size.cols } });
  }

  close(): void {
    this.#socket.onclose = null;
    clearInterval(this.#heartbeat);
    this.#socket.close(1000);
  }

  #sendFrame(message: unknown): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message));
  }
}
