// SPDX-License-Identifier: MPL-2.0
// Compares the ingress's HTTP/1.1 client and response parser with node:http: CPU time per forwarded request with a 1 KB
// response. Each runs in a minimal proxy process with the same node:http server, and they take turns under the same load.

import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { Agent, createServer, type RequestListener, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import {
  type ConnectionPool,
  Http1Connection,
  type ResponseHandler,
  requestHead,
} from '../../src/ingress/proxy/http1-connection.ts';

const host = '127.0.0.1';
const connections = 16;
const warmUpRequests = 32_000;
const roundRequests = 6_000;
const rounds = 5;
const body = 'x'.repeat(1_024);
const authority = 'shop.test';
const headers = { accept: '*/*', 'user-agent': 'bench', 'x-forwarded-for': host };

function ownClient(port: number): RequestListener {
  const idle = new Set<Http1Connection>();
  const pool: ConnectionPool = { put: (each) => idle.add(each), remove: (each) => idle.delete(each) };
  return ({ url: path = '/' }, response) => {
    const [connection = new Http1Connection(connect({ host, port, noDelay: true }), pool)] = idle;
    idle.delete(connection);
    const head = { method: 'GET', path, authority, headers, hasBody: false, upgrade: undefined };
    const handler: ResponseHandler = {
      onHead: (status, received) => response.writeHead(status, received),
      onBody: (chunk) => response.write(chunk),
      onEnd: (last) => response.end(last),
      onSwitch: () => response.destroy(),
      onError: (error) => response.destroy(error),
    };
    connection.send(requestHead(head), handler, head);
  };
}

function nodeClient(port: number): RequestListener {
  const agent = new Agent({ keepAlive: true });
  return ({ url: path }, response) => {
    request({ host, port, path, agent, headers: { host: authority, ...headers } }, (received) => {
      response.writeHead(received.statusCode ?? 502, received.headers);
      // Cheaper than `pipe`. Neither proxy handles backpressure.
      received.on('data', (chunk) => response.write(chunk)).on('end', () => response.end());
    })
      .on('error', (error) => response.destroy(error))
      .end();
  };
}

async function listen(listener: RequestListener): Promise<number> {
  const server = createServer({ keepAliveTimeout: 0 }, listener).listen(0, host).unref();
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Runs a proxy. It reports its port, and then answers each message with its CPU time in microseconds. */
async function serve(listener: RequestListener): Promise<void> {
  process.on('disconnect', () => process.exit());
  process.on('message', () => {
    const { user, system } = process.cpuUsage();
    process.send?.(user + system);
  });
  process.send?.(await listen(listener));
}

/** Sends requests one after another on one connection. A bare socket leaves more of the CPU to the proxies. */
async function load(port: number, count: number): Promise<void> {
  const socket = connect({ host, port }).setEncoding('latin1');
  const ask = (): boolean => socket.write(`GET / HTTP/1.1\r\nhost: ${authority}\r\n\r\n`);
  let answered = 0;
  let response = '';
  ask();
  for await (const chunk of socket) {
    response += chunk;
    if (!response.endsWith(body)) continue;
    assert.match(response, /^HTTP\/1.1 200 /);
    if (++answered === count) return;
    response = '';
    ask();
  }
  assert.fail('the proxy closed the connection');
}

const nextNumber = async (child: ChildProcess): Promise<number> => (await once(child, 'message'))[0];

/** Starts a proxy, and returns a function that sends it requests and returns its CPU microseconds for each. */
async function start(client: string, backendPort: number): Promise<(count: number) => Promise<number>> {
  const child = fork(import.meta.filename, [client, String(backendPort)]);
  const port = await nextNumber(child);
  const cpuUs = (): Promise<number> => {
    child.send('');
    return nextNumber(child);
  };
  return async (count) => {
    const before = await cpuUs();
    await Promise.all(Array.from({ length: connections }, () => load(port, count / connections)));
    return ((await cpuUs()) - before) / count;
  };
}

async function compare(): Promise<void> {
  const backendPort = await listen((_, response) => {
    response.setHeader('content-type', 'text/html').setHeader('cache-control', 'no-cache').end(body);
  });
  const own = await start('own', backendPort);
  const node = await start('node', backendPort);
  await own(warmUpRequests);
  await node(warmUpRequests);
  for (let round = 1; round <= rounds; round++) {
    const ownUs = await own(roundRequests);
    const nodeUs = await node(roundRequests);
    const ratio = (nodeUs / ownUs).toFixed(2);
    console.log(
      `round ${round}: own ${ownUs.toFixed(0)} µs, node:http ${nodeUs.toFixed(0)} µs, ratio ${ratio}`,
    );
  }
  process.exit();
}

const [client, backendPort] = process.argv.slice(2);
if (client === undefined) await compare();
else await serve((client === 'own' ? ownClient : nodeClient)(Number(backendPort)));
