// SPDX-License-Identifier: MPL-2.0
// Tracks the agent's open TLS connections and their peers, so that a connection is closed when its identity or
// certificate is no longer valid.

import type { Clock, Logger } from '#base';
import type { PeerIdentity } from '../names/peer-identity.ts';

/**
 * Grace period in milliseconds for connections opened under a replaced TLS configuration. After it, they are closed.
 */
export const retireMs = 10_000;

/** Time in milliseconds that a revoked peer's connection gets to deliver its pending responses. */
export const revokedGraceMs = 2_000;

/** An open connection of the agent, tracked so that revocations and TLS changes can close it. */
export interface TlsSession {
  readonly peer: PeerIdentity | undefined;
  /** It uses TLS, with or without a client certificate. */
  readonly encrypted: boolean;
  /** The generation of the TLS setup that it was opened with. */
  readonly generation: number;
  /** For logs: `rpc`, `http` or `rpc out`. */
  readonly kind: string;
  readonly remote: string;
  /** Closes it once its current requests are done. */
  drain(): void;
  /**
   * Serves no further request, and closes it after its pending responses, so that a caller that revokes its own
   * certificate gets the result. Without this method, a revoked peer's connection is closed immediately.
   */
  finish?(): void;
  /** Closes it immediately. */
  destroy(): void;
}

/** The handle of a tracked connection. */
interface OpenSession {
  /** Stops tracking it, because it has closed. */
  end(): void;
}

/** Tracks an agent's open connections, and closes those of revoked peers or replaced TLS setups. */
export class TlsSessions {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #open = new Set<TlsSession>();
  /** Connections of earlier generations are retired. */
  #oldest = 0;

  constructor(dependencies: { readonly clock: Clock; readonly log: Logger }) {
    this.#clock = dependencies.clock;
    this.#log = dependencies.log;
  }

  get count(): number {
    return this.#open.size;
  }

  list(): readonly TlsSession[] {
    return [...this.#open];
  }

  track(session: TlsSession): OpenSession {
    this.#open.add(session);
    // Its handshake began before the change, and ended after it.
    if (session.generation < this.#oldest) this.#retire([session]);
    return { end: () => this.#open.delete(session) };
  }

  /** Closes every connection whose peer is denied, and returns their number. */
  sweep(refused: (peer: PeerIdentity) => string | undefined): number {
    let closed = 0;
    for (const session of [...this.#open]) {
      const reason = session.peer === undefined ? undefined : refused(session.peer);
      if (reason === undefined) continue;
      this.#log.warn('connection closed', { kind: session.kind, remote: session.remote, reason });
      if (session.finish) {
        session.finish();
        this.#clock.after(revokedGraceMs, () => session.destroy(), { unref: true });
      } else session.destroy();
      this.#open.delete(session);
      closed += 1;
    }
    return closed;
  }

  /** Drains the connections of earlier generations, and closes them after `retireMs`. */
  retireBefore(generation: number): void {
    this.#oldest = generation;
    this.#retire([...this.#open].filter((session) => session.generation < generation));
  }

  #retire(old: readonly TlsSession[]): void {
    for (const session of old) session.drain();
    if (old.length === 0) return;
    this.#clock.after(retireMs, () => this.#cut(old), { unref: true });
  }

  #cut(sessions: readonly TlsSession[]): void {
    for (const session of sessions) {
      if (!this.#open.delete(session)) continue;
      this.#log.info('connection with an old certificate closed', {
        kind: session.kind,
        remote: session.remote,
      });
      session.destroy();
    }
  }
}
