// SPDX-License-Identifier: MPL-2.0
// The CLI side of `alloc port-forward`: each local connection gets a WebSocket session of its own.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { decode, ExecSocketOutput } from '@serai/api';
import { AppError } from '#base';
import type { CommandContext } from '../command.ts';
import { dialWebSocket, type SocketTarget, waitUntilOpen } from './socket.ts';

/** Interval between heartbeats that keep an idle connection open, in milliseconds. */
const heartbeatMs = 10_000;

/** The local port to listen on, and the session to open for each connection. */
export interface PortForward {
  /** Called for each connection, so that it goes to a server that is reachable then. */
  readonly target: () => Promise<SocketTarget>;
  readonly local: number;
  /** Names the remote port for the user. */
  readonly what: string;
}

/** Forwards connections until the command is interrupted, and returns its exit code. */
export async function forwardPort(
  context: CommandContext,
  { target, local, what }: PortForward,
): Promise<number> {
  const open = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    open.add(socket);
    socket.on('error', () => {}).on('close', () => open.delete(socket));
    relay(context, socket, target).catch((error: unknown) => {
      if (socket.destroyed) return;
      context.ui.error(`failed to forward a connection: ${AppError.from(error).message}`);
      socket.resetAndDestroy();
    });
  });
  await once(server.listen(local, '127.0.0.1'), 'listening').catch((error: unknown) => {
    throw new AppError(
      'unavailable',
      `${AppError.from(error).message}: choose another local port, as in 15432:5432`,
    );
  });
  context.ui.output(`Forwarding 127.0.0.1:${(server.address() as AddressInfo).port} to ${what}`);
  if (!context.signal.aborted) await once(context.signal, 'abort');
  server.close();
  for (const socket of open) socket.destroy();
  return 0;
}

async function relay({ clock }: CommandContext, socket: Socket, find: PortForward['target']): Promise<void> {
  const target = await find();
  if (socket.destroyed) return;
  const session = dialWebSocket(target);
  const closed = Promise.withResolvers<string>();
  socket.on('close', () => session.terminate()).on('drain', () => session.resume());
  session.on('close', (status, reason) =>
    closed.resolve(status === 1000 ? '' : String(reason) || 'the connection to the agent was lost'),
  );
  session.on('message', (data) => {
    const { stdout, result } = decode(ExecSocketOutput, JSON.parse(String(data)));
    if (stdout.data && !socket.write(Buffer.from(stdout.data, 'base64'))) session.pause();
    if (stdout.close) socket.end();
    if (result.exit_code) closed.resolve('the allocation reset the connection');
  });
  await waitUntilOpen(session, target.address);
  const send = (message: object): void => session.send(JSON.stringify(message), () => socket.resume());
  const heartbeat = clock.every(heartbeatMs, () => session.send('{}', () => {}));
  socket.on('end', () => send({ stdin: { close: true } }));
  socket.on('data', (chunk: Buffer) => {
    socket.pause();
    send({ stdin: { data: chunk.toString('base64') } });
  });
  const problem = await closed.promise;
  heartbeat.cancel();
  if (problem !== '') throw new AppError('unavailable', problem);
  socket.end();
}
