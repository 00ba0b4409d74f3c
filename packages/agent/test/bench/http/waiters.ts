// SPDX-License-Identifier: MPL-2.0
// Thousands of blocking queries on raw sockets, in a process of its own. Told `{ index }`, it sends them all; told `go`, it
// registers a job over one more connection and answers with the milliseconds from there to the first and the last answer.
//   fork of waiters.ts <port> <connections> <job as JSON> [<path to wait on> <path to write to>]

import { connect, type Socket } from 'node:net';

const [port = '0', connections = '10', job = '{}', reads = '/v1/jobs', writes = '/v1/jobs'] =
  process.argv.slice(2);
const count = Number(connections);
const headEnd = '\r\n\r\n';
/** Number of connections that are opened concurrently. A listener's backlog is small. */
const opening = 200;

let startedAt = 0;
let firstMs = 0;
let bytes = 0;
let answered = 0;
const times: number[] = [];

function open(): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), '127.0.0.1', () => resolve(socket));
    socket.once('error', reject);
  });
}

function onAnswer(): void {
  const ms = performance.now() - startedAt;
  if (answered === 0) firstMs = ms;
  answered += 1;
  times.push(ms);
  if (answered < count) return;
  const median = times[count >> 1] ?? 0;
  process.send?.({ firstMs, medianMs: median, lastMs: ms, bytes });
}

function ask(socket: Socket, index: string): void {
  let left = -1;
  socket.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (left < 0) {
      const head = chunk.indexOf(headEnd);
      const text = chunk.toString('latin1', 0, head);
      if (!text.startsWith('HTTP/1.1 200')) throw new Error(`unexpected answer: ${text.slice(0, 200)}`);
      left = Number(/content-length: (\d+)/i.exec(text)?.[1]) + head + headEnd.length;
    }
    left -= chunk.length;
    if (left === 0) onAnswer();
  });
  socket.write(`GET ${reads}?index=${index}&wait=300s HTTP/1.1\r\nHost: bench\r\n\r\n`);
}

const sockets: Socket[] = [];
const openAll = async (): Promise<void> => {
  while (sockets.length < count) {
    const more = Math.min(opening, count - sockets.length);
    sockets.push(...(await Promise.all(Array.from({ length: more }, open))));
  }
};
await openAll();
process.send?.('open');
process.on('message', (message: { index?: string } | 'go') => {
  if (message !== 'go') {
    for (const socket of sockets) ask(socket, message.index ?? '0');
    return;
  }
  startedAt = performance.now();
  const head = `PUT ${writes} HTTP/1.1\r\nHost: bench\r\nContent-Length: ${Buffer.byteLength(job)}\r\n\r\n`;
  open().then(
    (socket) => {
      socket.on('data', (chunk: Buffer) => {
        const text = chunk.toString('latin1');
        if (!text.startsWith('HTTP/1.1 200')) throw new Error(`the job was refused: ${text}`);
      });
      socket.write(head + job);
    },
    (error: unknown) => {
      throw error;
    },
  );
});
