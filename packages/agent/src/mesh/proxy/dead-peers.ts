// SPDX-License-Identifier: MPL-2.0
// Ends a proxy's connections to machines that have died. TCP keepalive covers only idle connections: one with unacknowledged
// data is retransmitted for 15 minutes. TCP_USER_TIMEOUT would also end connections to a live peer that reads slowly.

import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { AppError, type Clock, parseIp, Ticker } from '#base';

/** Idle time in milliseconds after which a proxy probes a connection, so that a lost node does not hold it forever. */
export const proxyKeepAliveMs = 30_000;
/** Interval in milliseconds at which connections that have sent data, and received none, are looked up in the kernel. */
const checkMs = 10_000;
/** Number of checks in a row at which a peer has acknowledged nothing, after which its connection is ended. */
const checksUntilDead = 4;
/** Number of retransmissions or window probes that must be unanswered by then. A lost window probe is repeated only slowly. */
const missesUntilDead = 3;

interface Watched {
  bytesRead: number;
  /** The bytes that had been written when the kernel last had nothing left to deliver. */
  bytesDelivered: number;
  misses: number;
  failedChecks: number;
}

/** Returns, by `keyOf`, the unanswered retransmissions or window probes of each TCP socket that has data to deliver. */
async function undelivered(): Promise<Map<string, number>> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  );
  const row = /^ *\d+: \w+:(\w+ \S+) \S+ (?!0{8})\S+ \S+ (\S+) +\d+ +(\d+)/gm;
  return new Map(
    Array.from(tables.join('').matchAll(row), ([, key = '', retransmissions = '', probes]) => [
      key,
      Math.max(Number.parseInt(retransmissions, 16), Number(probes)),
    ]),
  );
}

/** Returns a socket's local port and its peer as /proc/net/tcp writes them: an address is in little-endian words. */
function keyOf({ localPort = 0, remoteAddress = '', remotePort = 0 }: Socket): string {
  const hex = (port: number): string => port.toString(16).padStart(4, '0');
  const address = Buffer.from(parseIp(remoteAddress) ?? [])
    .swap32()
    .toString('hex');
  return `${hex(localPort)} ${address}:${hex(remotePort)}`.toUpperCase();
}

class DeadPeerWatch {
  readonly #sockets = new Map<Socket, Watched>();
  readonly #ticker: Ticker;

  constructor(clock: Clock) {
    this.#ticker = new Ticker(clock, checkMs, () => {
      this.#check().catch(() => {});
      return this.#sockets.size > 0;
    });
  }

  add(socket: Socket): void {
    this.#sockets.set(socket, { bytesRead: 0, bytesDelivered: 0, misses: 0, failedChecks: 0 });
    socket.once('close', () => this.#sockets.delete(socket));
    this.#ticker.wake();
  }

  async #check(): Promise<void> {
    const waiting: [Socket, Watched, number][] = [];
    for (const [socket, watched] of this.#sockets) {
      const { bytesRead, bytesWritten } = socket;
      if (bytesRead !== watched.bytesRead) Object.assign(watched, { bytesRead, misses: 0, failedChecks: 0 });
      else if (bytesWritten !== watched.bytesDelivered) waiting.push([socket, watched, bytesWritten]);
    }
    if (waiting.length === 0) return;
    const pending = await undelivered();
    for (const [socket, watched, bytesWritten] of waiting) {
      const misses = pending.get(keyOf(socket));
      if (misses === undefined) watched.bytesDelivered = bytesWritten;
      watched.failedChecks = misses && misses >= watched.misses ? watched.failedChecks + 1 : 0;
      watched.misses = misses ?? 0;
      if (watched.failedChecks >= checksUntilDead && watched.misses >= missesUntilDead)
        socket.destroy(new AppError('timeout', 'its machine stopped responding'));
    }
  }
}

const watches = new WeakMap<Clock, DeadPeerWatch>();

/** Makes a TCP socket fail within about a minute after its peer's machine has stopped responding. Returns the socket. */
export function failWhenPeerDies(socket: Socket, clock: Clock): Socket {
  const watch = watches.get(clock) ?? new DeadPeerWatch(clock);
  watches.set(clock, watch);
  watch.add(socket);
  return socket.setKeepAlive(true, proxyKeepAliveMs);
}
