// SPDX-License-Identifier: MPL-2.0
// Connections to other servers. There is one pool per region, since the peer's certificate must name that region.

import type { Clock, Logger, Metrics } from '#base';
import type { TlsStore } from '#pki';
import {
  ConnectionPool,
  type Dial,
  type RpcCaller,
  secureDial,
  serverPool,
  tcpDial,
  type YamuxLimits,
} from '#rpc';

/** Timeout for connecting to another server, including the handshake, in milliseconds. */
const dialTimeoutMs = 3_000;

/** Services needed to connect to other servers. */
interface ServerCallsDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore | undefined;
}

/** The RPC client for calling other servers, with one connection pool per region. */
export class ServerCalls {
  readonly #yamux: Partial<YamuxLimits>;
  readonly #deps: ServerCallsDependencies;
  readonly #pools = new Map<string, ConnectionPool>();

  constructor(
    options: { readonly yamux?: Partial<YamuxLimits> | undefined },
    dependencies: ServerCallsDependencies,
  ) {
    this.#yamux = options.yamux ?? {};
    this.#deps = dependencies;
    dependencies.tls?.onReplace(() => {
      for (const pool of this.#pools.values()) pool.renew();
    });
  }

  to(server: { readonly region: string; readonly address: string }): RpcCaller {
    const known = this.#pools.get(server.region);
    if (known) return known.to(server.address);
    const { clock, log, metrics } = this.#deps;
    const pool = new ConnectionPool(
      { ...serverPool, yamux: this.#yamux },
      { clock, log: log.child('servers'), metrics, dial: this.#dial(server.region) },
    );
    this.#pools.set(server.region, pool);
    return pool.to(server.address);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#pools.values()].map((pool) => pool.stop()));
  }

  #dial(region: string): Dial {
    const { clock, tls } = this.#deps;
    return tls
      ? secureDial({ region, timeoutMs: dialTimeoutMs }, { clock, store: tls })
      : tcpDial(clock, dialTimeoutMs);
  }
}
