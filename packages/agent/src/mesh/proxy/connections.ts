// SPDX-License-Identifier: MPL-2.0
// The mesh proxy's open connections: their limits, the copying of their bytes, and their counters.

import { readSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { MeshTraffic } from '@serai/api';
import type { Clock } from '#base';
import { splitMeshKey } from '../identity.ts';
import type { ProxyListener } from './config.ts';
import { MeshTrafficTable } from './traffic.ts';

/** Maximum number of inbound, and of outbound, mesh connections of one allocation. Further ones are closed at once. */
export const maxAllocConnections = 4_096;
/** Maximum number of mesh connections of one namespace on a node. Further ones are closed at once. */
const maxNamespaceConnections = 12_288;
/** Maximum number of mesh connections on a node, at about 70 KB each. Further ones are closed at once. */
export const maxNodeConnections = 49_152;

const tlsRecordBytes = 16_384;
/** Delay in milliseconds before an application's reset is passed on, which would discard a response that is still under way. */
const resetDelayMs = 500;

const isOutbound = ({ kind }: ProxyListener): boolean => kind === 'upstream' || kind === 'transparent';

/** A mesh connection whose bytes are being copied. */
export interface MeshConnection {
  readonly listener: ProxyListener;
  /** The identity at the other end. */
  readonly peer: string;
  /** The connection to or from the local application. */
  readonly plain: Socket;
  readonly secure: Socket;
  /** The TCP connection that carries `secure`, which Node can't reset itself. Undefined if the peer has already reset it. */
  readonly transport: Socket | undefined;
}

/**
 * Ends a connection with a reset, so that its peer can't take a cut-off stream for a complete one. If the kernel already
 * has the whole stream, the connection is closed normally, because a reset would discard what is not yet delivered.
 */
export function resetConnection(socket: Socket, transport: Socket = socket): void {
  const isComplete = socket.writableEnded && socket.writableLength === 0;
  if (!isComplete && !socket.destroyed && !transport.destroyed) transport.resetAndDestroy();
  socket.destroy();
}

/** Whether a stream that has ended was really reset. Node can report a reset right after data as a normal end. */
function wasReset(socket: Socket | undefined): boolean {
  const fd = (socket as { _handle?: { fd?: number } } | undefined)?._handle?.fd ?? -1;
  try {
    if (fd >= 0) readSync(fd, Buffer.alloc(1));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ECONNRESET';
  }
}

/** Tracks, limits and counts the connections of a mesh proxy. */
export class ConnectionTable {
  readonly #clock: Clock;
  readonly #used = new Map<string, number>();
  /** With the bytes of `plain` that are already counted. */
  readonly #open = new Map<MeshConnection, { read: number; written: number }>();
  #traffic = new MeshTrafficTable();
  #hadOpen = false;
  readonly #onCount: () => void;

  /** @param onCount called whenever there is something new to report */
  constructor(clock: Clock, onCount = (): void => {}) {
    this.#clock = clock;
    this.#onCount = onCount;
  }

  /** The number of accepted sockets, including those that are not connected through yet. */
  get size(): number {
    return this.#used.get('') ?? 0;
  }

  get open(): Iterable<MeshConnection> {
    return this.#open.keys();
  }

  /** Counts a socket until it closes. Returns the limit that it exceeds instead, if any. */
  admit(listener: ProxyListener, socket: Socket): string | undefined {
    const limits = [
      {
        key: `${listener.allocId} ${isOutbound(listener) ? 'outbound' : listener.kind}`,
        limit: maxAllocConnections,
        of: 'the allocation',
      },
      {
        key: splitMeshKey(listener.identity).namespace,
        limit: maxNamespaceConnections,
        of: 'its namespace on this node',
      },
      { key: '', limit: maxNodeConnections, of: 'the node' },
    ];
    const full = limits.find(({ key, limit }) => (this.#used.get(key) ?? 0) >= limit);
    if (full) return `${full.of} has reached its limit of ${full.limit} mesh connections`;
    const count = (by: number): void => {
      for (const { key } of limits) {
        const used = (this.#used.get(key) ?? 0) + by;
        if (used === 0) this.#used.delete(key);
        else this.#used.set(key, used);
      }
    };
    count(1);
    socket.once('close', () => count(-1));
    return undefined;
  }

  /** Copies bytes in both directions, with backpressure and half-closes, until both ends are done or one fails. */
  join(connection: MeshConnection): void {
    const { plain, secure, transport } = connection;
    if (plain.destroyed || secure.destroyed) {
      this.cut(connection);
      return;
    }
    const fail = (socket: Socket): void => {
      socket.destroy();
      if (socket === secure) resetConnection(plain);
      else if (!secure.destroyed) {
        const timer = this.#clock.after(resetDelayMs, () => this.cut(connection));
        secure.once('close', () => timer.cancel());
      }
    };
    this.#countersOf(connection).Connections += 1;
    this.#open.set(connection, { read: 0, written: 0 });
    const onClose = (socket: Socket) => (): void => {
      if (!socket.readableEnded || !socket.writableFinished) fail(socket);
      if (!plain.destroyed || !secure.destroyed) return;
      this.#countBytes(connection);
      this.#open.delete(connection);
    };
    const forwardEnd = (from: Socket, tcp: Socket | undefined, to: Socket): void => {
      const onEnd = (): unknown => (wasReset(tcp) ? fail(from) : to.end());
      if (from.readableEnded) onEnd();
      else from.once('end', onEnd);
    };
    plain.on('close', onClose(plain)).pipe(secure, { end: false });
    // TLS delivers bulk data one record at a time. Those of one turn of the event loop share a system call.
    secure.on('data', ({ length }: Buffer) => {
      if (length < tlsRecordBytes || plain.writableCorked > 0) return;
      plain.cork();
      setImmediate(() => plain.uncork());
    });
    secure.on('close', onClose(secure)).pipe(plain, { end: false });
    forwardEnd(plain, plain, secure);
    forwardEnd(secure, transport, plain);
  }

  /** Aborts a connection. The applications at both ends see a reset. */
  cut({ plain, secure, transport }: MeshConnection): void {
    resetConnection(plain);
    if (transport) resetConnection(secure, transport);
    else secure.destroy();
  }

  /** Counts a connection that was denied or failed. `peer` is '' if it is unknown. */
  refuse(
    of: Pick<MeshConnection, 'listener' | 'peer'>,
    why: {
      readonly kind: 'Denied' | 'Failed';
      readonly reason: string;
      readonly address?: string | undefined;
    },
  ): void {
    const counters = this.#countersOf(of);
    counters[why.kind] += 1;
    counters.LastError = why.reason;
    counters.LastErrorMs = this.#clock.nowMs();
    counters.LastAddress = why.address ?? '';
  }

  /**
   * Passes the counts since the last accepted report to `send`. If it returns false, they are kept for the next one.
   * Returns whether another report is needed, even without new connections.
   */
  report(send: (traffic: readonly MeshTraffic[]) => boolean): boolean {
    for (const counters of this.#traffic.list()) counters.Open = 0;
    for (const connection of this.#open.keys()) {
      this.#countBytes(connection);
      this.#countersOf(connection).Open += 1;
    }
    const traffic = this.#traffic.list();
    if (traffic.length === 0 && !this.#hadOpen) return false;
    if (!send(traffic)) return true;
    this.#traffic = new MeshTrafficTable();
    this.#hadOpen = this.#open.size > 0;
    return this.#hadOpen;
  }

  #countersOf({ listener, peer }: Pick<MeshConnection, 'listener' | 'peer'>) {
    const { identity } = listener;
    this.#onCount();
    return isOutbound(listener)
      ? this.#traffic.of('outbound', identity, peer)
      : this.#traffic.of('inbound', peer, identity);
  }

  #countBytes(connection: MeshConnection): void {
    const counted = this.#open.get(connection);
    if (!counted) return;
    const { bytesRead: read, bytesWritten: written } = connection.plain;
    const counters = this.#countersOf(connection);
    const isCaller = isOutbound(connection.listener);
    counters[isCaller ? 'BytesSent' : 'BytesReceived'] += read - counted.read;
    counters[isCaller ? 'BytesReceived' : 'BytesSent'] += written - counted.written;
    Object.assign(counted, { read, written });
  }
}
