// SPDX-License-Identifier: MPL-2.0
// Captures all of a machine's packets with a raw socket. Node has no raw sockets, so a short Python script opens it.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import type { Machine } from './machine.ts';

const script = `
import socket, sys
tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
tap.setsockopt(socket.SOL_SOCKET, 33, 64 * 1024 * 1024)
with open(sys.argv[1], 'wb', buffering=0) as out:
    print('recording', flush=True)
    while True:
        out.write(tap.recv(262144))
`;

/** Returns why packets can't be captured here, or undefined if they can. In CI, a missing tool throws. */
export function whyNoCapture(): string | undefined {
  try {
    execFileSync('python3', ['-c', 'import socket; socket.AF_PACKET'], { stdio: 'ignore' });
    return undefined;
  } catch {
    const reason = 'needs python3 to record packets';
    if (process.env['CI'] === 'true') throw new Error(reason);
    return reason;
  }
}

export class Capture {
  readonly #child: ChildProcess;
  readonly #path: string;

  private constructor(child: ChildProcess, path: string) {
    this.#child = child;
    this.#path = path;
  }

  static async start(machine: Machine, path: string): Promise<Capture> {
    const [program = '', ...words] = machine.enter('network');
    const child = spawn(program, [...words, 'python3', '-c', script, path], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    let said = '';
    child.stdout?.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    await eventually('packets are recorded', waitTimeoutMs, () =>
      said.includes('recording') ? true : undefined,
    );
    return new Capture(child, path);
  }

  bytes(): Promise<Buffer> {
    return readFile(this.#path);
  }

  async stop(): Promise<void> {
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    if (this.#child.kill('SIGKILL')) await ended;
  }
}
