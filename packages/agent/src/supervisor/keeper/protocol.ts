// SPDX-License-Identifier: MPL-2.0
// What an agent, the socket keeper (native/keeper.c) and a kept worker exchange. Workers and keepers outlive upgrades of
// the agent, so these formats may only gain optional fields.

import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import { AppError, parseIp } from '#base';

/**
 * Permission for an unprivileged worker process, such as the mesh proxy, to have its native parent (the socket keeper)
 * open one socket for it. All kinds but `udp`, which is bound and kept, are TCP.
 */
export interface SocketGrant {
  readonly kind: 'listen' | 'connect' | 'udp';
  /** An IP address. `::` listens on both address families. */
  readonly address: string;
  readonly port: number;
  /** The path of a network namespace. Without it, the socket is in the agent's. */
  readonly netns?: string;
}

/**
 * The file names in the directory of a socket keeper, the native helper that keeps a proxy worker process serving while
 * the agent is down.
 */
export const keeperFiles = {
  command: 'command',
  control: 'ctl',
  sockets: 'sockets',
  config: 'config.json',
  configKeyId: 'config-key-id',
  agentSocket: 'agent.sock',
  log: 'worker.log',
  sharedMemory: 'shared-memory',
} as const;

/**
 * A message from the agent to a network worker process that outlives it, such as the mesh proxy: a new configuration,
 * an order to drain, or a reply to a report.
 */
export interface AgentMessage<Config> {
  readonly revision?: number;
  readonly config?: Config;
  /** Stop accepting connections, and exit after the last one. */
  readonly drain?: true;
  /** The response to one of the worker's reports. */
  readonly reply?: unknown;
}

/**
 * A message to the agent from a network worker process that outlives it, such as the mesh proxy: a greeting, the result
 * of applying a configuration, or a report.
 */
export interface WorkerMessage<Report> {
  readonly hello?: { readonly pid: number; readonly build: string; readonly draining: boolean };
  readonly applied?: { readonly revision: number; readonly problems: Readonly<Record<string, string>> };
  readonly report?: Report;
}

/** Maximum size in characters of one message between an agent and a kept worker. A longer one closes their connection. */
const maxMessageLength = 64 * 1024 * 1024;
const addressFamilies = { ipv4: 2, ipv6: 10, unix: 1 };
/** The size of `struct grant` in keeper.c before its namespace path. */
const grantHeadBytes = 128;

/**
 * Encodes the description of a socket that a proxy worker process may use as the C `struct grant` of the native helper
 * that opens it (the socket keeper). Both supported architectures are little-endian.
 */
export function encodeSocketGrant({ kind, address, port, netns = '' }: SocketGrant): Buffer {
  const ip = parseIp(address);
  if (!ip) throw new AppError('invalid', `${JSON.stringify(address)} is not an IP address`);
  const isIpv4 = ip.length === 4;
  const head = Buffer.alloc(grantHeadBytes);
  head.write({ listen: 'L', connect: 'C', udp: 'U' }[kind]);
  head[1] = isIpv4 ? 16 : 28;
  head.writeUInt16LE(isIpv4 ? addressFamilies.ipv4 : addressFamilies.ipv6, 2);
  head.writeUInt16BE(port, 4);
  head.set(ip, isIpv4 ? 6 : 10);
  return Buffer.concat([head, Buffer.from(netns)]);
}

/**
 * Returns the name by which an unprivileged proxy worker process asks its native parent (the socket keeper) to open a
 * permitted socket. Equal permissions have equal names.
 */
export function socketGrantName(grant: SocketGrant): string {
  return createHash('sha256').update(encodeSocketGrant(grant)).digest('hex').slice(0, 32);
}

/**
 * The name by which an unprivileged proxy worker process asks its native parent (the socket keeper) for a connection to
 * the agent.
 */
export const agentGrantName = '0'.repeat(32);

/**
 * Encodes the permission for an unprivileged proxy worker process to connect to the agent's Unix socket, for the native
 * helper that opens its sockets (the socket keeper).
 */
export function encodeAgentGrant(): Buffer {
  const head = Buffer.alloc(grantHeadBytes);
  head.write('C');
  head[1] = 2 + keeperFiles.agentSocket.length + 1;
  head.writeUInt16LE(addressFamilies.unix, 2);
  head.write(keeperFiles.agentSocket, 4);
  return head;
}

/**
 * Calls back with each JSON line on the connection between the agent and a network worker process that outlives it,
 * such as the mesh proxy. A bad line closes the connection.
 */
export function onKeeperMessages<T>(socket: Socket, onMessage: (message: T) => void): void {
  let rest = '';
  socket.setEncoding('utf8');
  socket.on('error', () => socket.destroy());
  socket.on('data', (text: string) => {
    const lines = text.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    try {
      if (rest.length > maxMessageLength) throw new AppError('limit', 'the message is too long');
      for (const line of lines) onMessage(JSON.parse(line));
    } catch (error) {
      socket.destroy(AppError.from(error));
    }
  });
}
