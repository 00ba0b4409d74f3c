// SPDX-License-Identifier: MPL-2.0
// Connections to an RPC listener, encrypted when TLS is on.

import { Socket } from 'node:net';
import { AppError, type Clock } from '#base';
import { type TlsConnected, type TlsStore, tlsConnect } from '#pki';
import { selector } from '../limits.ts';
import { connectionError } from '../wire-error.ts';
import { type Dial, dialTimeoutMs, tcpDial } from './dial.ts';

/** The clock and the agent's TLS configuration, which are needed to dial RPC connections to servers. */
export interface SecureDialDependencies {
  readonly clock: Clock;
  readonly store: TlsStore;
}

/**
 * Returns a dialer for the region's servers that uses TLS when it is enabled. A server's certificate must name the
 * region.
 */
export function secureDial(
  { region, timeoutMs = dialTimeoutMs }: { readonly region: string; readonly timeoutMs?: number },
  { clock, store }: SecureDialDependencies,
): Dial {
  const plain = tcpDial(clock, timeoutMs);
  return async (address, signal) => {
    const generation = store.generation;
    const raw = await plain(address, signal);
    if (!(raw instanceof Socket)) return raw;
    const connected = store.rpc === 'off' ? undefined : await handshake(raw, address, signal);
    const socket = connected?.socket ?? raw;
    const open = store.sessions.track({
      peer: connected?.peer,
      encrypted: connected !== undefined,
      generation: connected?.generation ?? generation,
      kind: 'rpc out',
      remote: address,
      // The pool dials a new connection. Calls in flight on this one may finish.
      drain: () => {},
      destroy: () => socket.destroy(),
    });
    socket.once('close', () => open.end());
    return socket;
  };

  async function handshake(raw: Socket, address: string, signal: AbortSignal): Promise<TlsConnected> {
    const late = new AbortController();
    const timer = clock.after(timeoutMs, () => late.abort(new AppError('timeout', 'i/o timeout')), {
      unref: true,
    });
    try {
      raw.write(Buffer.from([selector.tls]));
      return await tlsConnect(
        raw,
        { role: 'server', region },
        { store, signal: AbortSignal.any([signal, late.signal]) },
      );
    } catch (error) {
      const reason = AppError.from(error).message;
      throw connectionError('dial', `failed to get conn: ${reason}`, { cause: error, address });
    } finally {
      timer.cancel();
    }
  }
}
