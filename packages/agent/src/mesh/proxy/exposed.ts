// SPDX-License-Identifier: MPL-2.0
// The mesh proxy's plain HTTP listener for exposed checks and paths. It forwards requests for exactly those paths.

import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import type { IncomingHttpHeaders as Http2Headers, ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { openHttp } from '#base';
import type { ExposedRoute, ProxyListener } from './config.ts';
import { connectLocal, type ListenerContext, type ListenerServer } from './listener-context.ts';

/** Maximum number of connections to one exposed listener of the mesh. Further ones are closed at once. */
const maxExposedConnections = 128;
/** Maximum number of concurrent requests on one connection to an exposed listener of the mesh. */
const maxExposedStreams = 8;
/** Timeout in milliseconds after which an idle connection to an exposed listener of the mesh is closed. */
const exposedIdleTimeoutMs = 60_000;

type Exposed = ProxyListener & { readonly kind: 'exposed' };

/** Compared as sent, so that no encoding or dot segment can reach another path. */
const routeOf = ({ routes }: Exposed, target = ''): ExposedRoute | undefined =>
  routes.find(({ path }) => path === target.split('?', 1)[0]);

/**
 * Creates the mesh proxy's plain HTTP server for the paths, such as health checks, that a service exposes without mTLS.
 */
export function exposedServer(context: ListenerContext, listener: Exposed): ListenerServer {
  const server = listener.http2 ? http2Server(context, listener) : http1Server(context, listener);
  server.maxConnections = maxExposedConnections;
  server.on('connection', (socket: Socket) => {
    if (context.connections.admit(listener, socket) !== undefined) socket.destroy();
  });
  return { server };
}

function http1Server(context: ListenerContext, listener: Exposed): Server {
  const server = createServer((request, response) => {
    const route = routeOf(listener, request.url);
    if (!route) response.writeHead(404).end('this path is not exposed\n');
    else
      forward(context, route, { request, response }).catch((error: NodeJS.ErrnoException) => {
        if (response.headersSent) response.destroy();
        else if (error.code?.startsWith('HPE_'))
          response.writeHead(502).end(`the application's response is not valid HTTP (${error.message})\n`);
        else response.writeHead(503).end('the application does not respond\n');
      });
  });
  server.maxRequestsPerSocket = maxExposedStreams;
  return server.setTimeout(exposedIdleTimeoutMs);
}

function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const hopByHop = ['connection', 'keep-alive', 'proxy-connection', 'te', 'upgrade', 'expect'];
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !hopByHop.includes(name)));
}

async function forward(
  context: ListenerContext,
  { local }: ExposedRoute,
  { request, response }: { readonly request: IncomingMessage; readonly response: ServerResponse },
): Promise<void> {
  // An application that ignores the body of a GET would read it as a second request, for any path.
  const hasBody =
    request.headers['transfer-encoding'] !== undefined || Number(request.headers['content-length']) > 0;
  if (hasBody && ['GET', 'HEAD'].includes(request.method ?? '')) return void response.writeHead(400).end();
  const socket = await connectLocal(context, local);
  if (request.socket.destroyed) return void socket.destroy();
  response.once('close', () => socket.destroy());
  const answer = await openHttp({
    target: { socket, path: request.url ?? '' },
    method: request.method ?? 'GET',
    headers: { ...endToEnd(request.headers), connection: 'close' },
    body: hasBody ? request : undefined,
  });
  answer.on('error', () => response.destroy());
  answer.pipe(response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers)));
}

function http2Server(context: ListenerContext, listener: Exposed): Server {
  const server = process
    .getBuiltinModule('node:http2')
    .createServer({ settings: { maxConcurrentStreams: maxExposedStreams } });
  server.on('session', (session) =>
    session.on('error', () => {}).setTimeout(exposedIdleTimeoutMs, () => session.destroy()),
  );
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    const fail = (status: number): void => {
      if (stream.headersSent || stream.closed || stream.destroyed) stream.destroy();
      else stream.respond({ ':status': status }, { endStream: true });
    };
    stream.on('error', () => {});
    const route = routeOf(listener, headers[':path']);
    if (route) forwardStream(context, route, { stream, headers }).catch(() => fail(503));
    else fail(404);
  });
  return server;
}

async function forwardStream(
  context: ListenerContext,
  { local }: ExposedRoute,
  { stream, headers }: { readonly stream: ServerHttp2Stream; readonly headers: Http2Headers },
): Promise<void> {
  const socket = await connectLocal(context, local);
  if (stream.destroyed) return void socket.destroy();
  stream.once('close', () => socket.destroy());
  const session = process
    .getBuiltinModule('node:http2')
    .connect('http://localhost', { createConnection: () => socket });
  const request = session.on('error', () => {}).request(headers, { endStream: false });
  let trailers = {};
  stream.pipe(request).once('trailers', (received) => {
    trailers = received;
  });
  const response = await new Promise<Http2Headers>((resolve, reject) => {
    request.once('response', resolve).on('error', reject).once('close', reject);
  });
  // A gRPC error is a response of headers alone.
  if (response['grpc-status'] !== undefined) return stream.respond(response, { endStream: true });
  stream.respond(response, { waitForTrailers: true });
  stream.once('wantTrailers', () => stream.sendTrailers(trailers));
  request.on('error', () => stream.destroy()).pipe(stream);
}
