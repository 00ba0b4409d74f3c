// SPDX-License-Identifier: MPL-2.0
// Load on two servers in turn, a few milliseconds each, so that whatever else the machine does weighs on both. Raw sockets
// with keep-alive, one request at a time on each. Runs as a process of its own:
//   node pair-load.ts <json: { sides: [{ port, path, token, hosts }, …], turns, turnMs }>   prints [{ requests, ms }, …]

import { connect, type Socket } from 'node:net';

interface Side {
  readonly port: number;
  readonly path: string;
  /** The ACL token, or '' for none. */
  readonly token: string;
  /** Hosts that are queried concurrently. Defaults to this machine. */
  readonly hosts?: readonly string[];
}

const { sides, turns, turnMs } = JSON.parse(process.argv[2] ?? '') as {
  readonly sides: readonly Side[];
  readonly turns: number;
  readonly turnMs: number;
};
/** Number of connections to each host of a side. */
const connections = 8;
const headEnd = Buffer.from('\r\n\r\n');

class Client {
  readonly #socket: Socket;
  readonly #request: Buffer;
  #left = 0;
  #onAnswer = (): void => {};

  constructor({ port, path, token }: Side, host: string) {
    const tokenLine = token === '' ? '' : `X-Nomad-Token: ${token}\r\n`;
    this.#request = Buffer.from(`GET ${path} HTTP/1.1\r\nHost: bench\r\n${tokenLine}\r\n`);
    this.#socket = connect(port, host);
    this.#socket.on('data', (chunk: Buffer) => {
      this.#left -= this.#left === 0 ? -remainingOf(chunk) : chunk.length;
      if (this.#left === 0) this.#onAnswer();
    });
  }

  ask(): Promise<void> {
    return new Promise((resolve) => {
      this.#onAnswer = resolve;
      this.#socket.write(this.#request);
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Returns the number of bytes still to come, given the first chunk of a response. */
function remainingOf(chunk: Buffer): number {
  const head = chunk.indexOf(headEnd);
  const text = chunk.toString('latin1', 0, head);
  if (head < 0 || !text.startsWith('HTTP/1.1 200'))
    throw new Error(`unexpected answer: ${text.slice(0, 200)}`);
  return Number(/content-length: (\d+)/i.exec(text)?.[1]) + head + headEnd.length - chunk.length;
}

/** Sends requests until the time is up. Requests still in flight are awaited and counted. */
async function turn(clients: readonly Client[]): Promise<{ readonly requests: number; readonly ms: number }> {
  const start = performance.now();
  let requests = 0;
  await Promise.all(
    clients.map(async (client) => {
      while (performance.now() - start < turnMs) {
        await client.ask();
        requests += 1;
      }
    }),
  );
  return { requests, ms: performance.now() - start };
}

const all = sides.map((side) =>
  (side.hosts ?? ['127.0.0.1']).flatMap((host) =>
    Array.from({ length: connections }, () => new Client(side, host)),
  ),
);
const sums = sides.map(() => ({ requests: 0, ms: 0 }));
for (let i = 0; i < turns; i++) {
  for (const [at, clients] of all.entries()) {
    const { requests, ms } = await turn(clients);
    const sum = sums[at];
    if (!sum) continue;
    sum.requests += requests;
    sum.ms += ms;
  }
}
for (const client of all.flat()) client.close();
console.log(JSON.stringify(sums));
