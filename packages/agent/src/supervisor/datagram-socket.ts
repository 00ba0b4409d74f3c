// SPDX-License-Identifier: MPL-2.0
// Sends messages to a Unix datagram socket such as /dev/log. Node has no such sockets, so the native helper
// (native/datagrams.h) sends them and reports each result.

import { type ChildProcess, spawn } from 'node:child_process';
import { AppError } from '#base';
import { type HelperBinaryOptions, locateHelper } from './helper-binary.ts';
import { helperArgv0 } from './start-reply.ts';

/** The path of a Unix datagram socket, and where to find the native helper that sends to it. */
export interface DatagramSocketOptions extends HelperBinaryOptions {
  /** Absolute path of the socket. */
  readonly path: string;
}

/**
 * Maximum size in bytes of one message sent to a Unix datagram socket such as /dev/log (bufferBytes in native/base.h).
 * Sending a larger one fails.
 */
export const maxDatagramBytes = 64 * 1024;
/** Maximum size in bytes of a datagram socket's path (maxSocketPath in native/base.h). Longer paths are rejected. */
const maxPathBytes = 107;

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: AppError) => void;
}

const reasons: Readonly<Record<number, string>> = {
  2: 'there is no such socket',
  13: 'permission denied',
  90: 'the message is too long',
  91: 'it is not a datagram socket',
  111: 'connection refused',
};

/** A client for a Unix datagram socket, such as /dev/log. */
export class DatagramSocket {
  readonly #options: DatagramSocketOptions;
  #child: ChildProcess | undefined;
  /** One for each unacknowledged message. */
  #waiters: Waiter[] = [];

  constructor(options: DatagramSocketOptions) {
    this.#options = options;
  }

  /** Starts the helper. The socket itself is opened by the first message. */
  async open(): Promise<void> {
    const { path } = this.#options;
    if (Buffer.byteLength(path) > maxPathBytes)
      throw new AppError('invalid', `the path of the socket ${path} is longer than ${maxPathBytes} bytes`);
    if (this.#child) return;
    const helper = await locateHelper(this.#options);
    const child = spawn(helper, ['datagrams'], {
      argv0: helperArgv0,
      cwd: '/',
      env: {},
      // Ctrl-C must not kill the helper, since the agent sends messages until it exits.
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    this.#child = child;
    const gone = (): void => {
      if (this.#child === child) this.#child = undefined;
      for (const waiter of this.#waiters.splice(0))
        waiter.reject(this.#failure('its helper process has exited'));
    };
    child.on('error', gone).on('exit', gone);
    child.stdin.on('error', () => {});
    child.stdout.on('data', (answers: Buffer) => this.#settle(answers));
    const field = Buffer.from(`D${path}\0`);
    child.stdin.write(Buffer.concat([Buffer.from(String(field.length).padStart(8, '0')), field]));
  }

  /** Resolves when the socket has accepted the message. */
  async send(message: Uint8Array): Promise<void> {
    if (message.length > maxDatagramBytes) throw this.#failure(reasons[90] ?? '');
    await this.open();
    const header = Buffer.alloc(4);
    header.writeUInt32BE(message.length);
    await new Promise<void>((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      this.#child?.stdin?.write(Buffer.concat([header, message]));
    });
  }

  async close(): Promise<void> {
    const child = this.#child;
    if (!child) return;
    const ended = new Promise<void>((resolve) => child.on('exit', () => resolve()));
    child.stdin?.end();
    await ended;
  }

  #settle(answers: Buffer): void {
    for (const code of answers) {
      const waiter = this.#waiters.shift();
      if (code === 0) waiter?.resolve();
      else waiter?.reject(this.#failure(reasons[code] ?? `error ${code}`));
    }
  }

  #failure(reason: string): AppError {
    return new AppError('unavailable', `can't send to the socket ${this.#options.path}: ${reason}`);
  }
}
