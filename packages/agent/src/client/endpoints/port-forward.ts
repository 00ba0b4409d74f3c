// SPDX-License-Identifier: MPL-2.0
// A TCP connection to a port of an allocation, in the form of an exec session: input goes to it, and output comes from it.

import { once } from 'node:events';
import { connect } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import type { Allocation } from '@serai/api';
import { AppError } from '#base';
import type { ExecSession } from '#drivers';

/**
 * Returns where a node reaches a port of an allocation, given by its label or by the number that the task listens on.
 * @throws AppError unless the port leads to the allocation
 */
export function forwardTarget(
  { AllocatedResources, NetworkStatus }: Pick<Allocation, 'AllocatedResources' | 'NetworkStatus'>,
  port: string,
): { readonly host: string; readonly port: number } {
  const ports = (AllocatedResources?.Shared.Ports ?? []).map((each) => ({
    ...each,
    inside: each.To > 0 ? each.To : each.Value,
  }));
  const known =
    ports.find(({ Label }) => Label === port) ?? ports.find(({ inside }) => String(inside) === port);
  const number = known?.inside ?? (/^\d{1,5}$/.test(port) ? Number(port) : 0);
  if (NetworkStatus?.Address && number > 0 && number <= 65_535)
    return { host: NetworkStatus.Address, port: number };
  if (known) return { host: known.HostIP, port: known.Value };
  throw new AppError(
    'invalid',
    `the allocation has no port ${JSON.stringify(port.slice(0, 32))}; use a port of its network block`,
  );
}

/** Connects to a port. The session's exit code is 1 if the connection was reset. @throws AppError */
export async function openPortSession(
  target: { readonly host: string; readonly port: number },
  signal: AbortSignal,
): Promise<ExecSession> {
  const socket = connect({ ...target, allowHalfOpen: true, noDelay: true });
  await once(socket, 'connect', { signal }).catch((error: unknown) => {
    socket.destroy();
    throw new AppError(
      'unavailable',
      `the allocation accepts no connection on port ${target.port}: ${AppError.from(error).message}`,
    );
  });
  // Reading the socket itself to its end would destroy it, while the caller may still be sending.
  const stdout = socket.pipe(new PassThrough());
  const closed = new Promise<boolean>((resolve) => socket.once('close', resolve));
  socket.on('error', () => stdout.end());
  return {
    stdin: socket,
    stdout,
    stderr: Readable.from([]),
    resize: () => {},
    kill: () => {
      socket.destroy();
      stdout.end();
    },
    wait: async () => ({ exitCode: Number(await closed), signal: 0, oomKilled: false }),
  };
}
