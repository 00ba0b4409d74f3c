// SPDX-License-Identifier: MPL-2.0
// Load generator with and without TLS, a process of its own:
//   node load.ts <json: port, path, connections, seconds, fresh, ca?, cert?, key?>   prints a number: per second
// `fresh`: a new connection for each request.

import { Agent as PlainAgent, request as plainRequest } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';

interface Wanted {
  readonly port: number;
  readonly path: string;
  readonly connections: number;
  readonly seconds: number;
  readonly fresh: boolean;
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

const wanted = JSON.parse(await text(process.stdin)) as Wanted;
const warmUpMs = 500;
const sockets = { keepAlive: !wanted.fresh, maxSockets: wanted.connections, maxCachedSessions: 0 };
// All connections share one TLS context, because only the server is being measured.
const agent = wanted.tls
  ? new Agent({ ...sockets, secureContext: createSecureContext(wanted.tls) })
  : new PlainAgent(sockets);
const ask = wanted.tls ? request : plainRequest;
let answered = 0;

function once(): Promise<void> {
  return new Promise((resolve, reject) => {
    const sent = ask(
      { agent, host: '127.0.0.1', port: wanted.port, path: wanted.path, servername: 'localhost' } as object,
      (response) => {
        if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`));
        response.resume();
        response.on('end', resolve);
      },
    );
    sent.on('error', reject);
    sent.end();
  });
}

const end = performance.now() + warmUpMs + wanted.seconds * 1_000;
async function work(): Promise<void> {
  while (performance.now() < end) {
    await once();
    answered += 1;
  }
}
const running = Array.from({ length: wanted.connections }, work);
await new Promise((resolve) => setTimeout(resolve, warmUpMs));
const before = answered;
const start = performance.now();
await Promise.all(running);
console.log(((answered - before) / (performance.now() - start)) * 1_000);
agent.destroy();
