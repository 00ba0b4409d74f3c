// SPDX-License-Identifier: MPL-2.0
// Records every packet that passes a machine, by a raw socket: Node has none, so a few lines of Python hold it.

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

/** undefined: it can be done here. Where tests must run, a missing tool is a failure. */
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
