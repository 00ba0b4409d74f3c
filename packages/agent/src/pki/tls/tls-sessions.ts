// SPDX-License-Identifier: MPL-2.0
// Tracks the agent's open TLS connections and their peers, so that a connection is closed when its identity or
// certificate is no longer valid.

import type { Clock, Logger } from '#base';
import type { PeerIdentity } from '../names/peer-identity.ts';

/**
 * Grace period in milliseconds for connections opened under a replaced TLS configuration. After it, they are closed.
 */
export const retireMs = 10_000;

export interface TlsSession {
  readonly peer: PeerIdentity | undefined;
  /** its bytes are encrypted, whether or not the peer showed a certificate */
  readonly encrypted: boolean;
  /** of the setup it was opened with */
  readonly generation: number;
  /** what it is, for the log: `rpc`, `http`, `rpc out` */
  readonly kind: string;
  readonly remote: string;
  /** Ends it when its work is done: no new calls, no keep-alive. */
  drain(): void;
  /** Ends it now. */
  destroy(): void;
}

export interface OpenSession {
  /** The connection is closed. */
  end(): void;
}

export class TlsSessions {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #open = new Set<TlsSession>();
  /** sessions of setups before this one are retired */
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

  /** Cuts every connection whose peer is refused. */
  sweep(refused: (peer: PeerIdentity) => string | undefined): number {
    let closed = 0;
    for (const session of [...this.#open]) {
      const reason = session.peer === undefined ? undefined : refused(session.peer);
      if (reason === undefined) continue;
      this.#log.warn('connection closed', { kind: session.kind, remote: session.remote, reason });
      session.destroy();
      this.#open.delete(session);
      closed += 1;
    }
    return closed;
  }

  /** Lets older connections end their work, and cuts them after `retireMs`. */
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
