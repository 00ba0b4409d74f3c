// SPDX-License-Identifier: MPL-2.0
// Tunnels etcd peer traffic for members whose certificates do not cover their addresses, which etcd would reject. The
// agents authenticate each other by role and proxy the traffic: `unix://10.0.0.2:4650` is a local socket of that name
// that leads to the other member.

import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue, writeFileAtomic } from '#base';
import { lonePeerUrl } from './etcd-arguments.ts';

/**
 * Converts an etcd peer URL from `https:` to the `unix:` form whose traffic the agents tunnel, for members whose
 * certificates do not cover their addresses.
 */
export const tunneledUrl = (url: string): string => url.replace(/^https:/, 'unix:');

/** Returns the `host:port` of a tunneled peer URL, or undefined if the URL is not tunneled. */
export function tunneledAddress(url: string): string | undefined {
  return /^unix:\/\/([^/]+:[1-9]\d*)$/.exec(url)?.[1];
}

/** The etcd peers whose traffic is tunneled through this agent. */
export interface TunneledPeers {
  /** The absolute path of etcd's private directory. */
  readonly directory: string;
  /** The `https://ip:port` for incoming peers; undefined if they connect to etcd directly. */
  readonly listenUrl: string | undefined;
  /** The `host:port` of each peer, which is also the name of its socket. */
  readonly others: readonly string[];
  /** Returns the `host:port` to dial for a peer, which differs from its name if it has moved. */
  readonly route?: (address: string) => string | undefined;
}

/** Updates the tunnels for etcd peers: opens missing ones and closes those no longer needed. */
export type TunnelPeers = (peers: TunneledPeers) => Promise<void>;

/** The file with the last known peers. etcd lists its members only once it has a quorum. */
const fileName = 'carried-peers';

interface PeerRoutesOptions {
  readonly directory: string;
  readonly listenUrl: string;
}

/**
 * Keeps the tunnels through which this agent carries etcd's peer traffic in step with the etcd cluster's membership.
 */
export class PeerRoutes {
  readonly #options: PeerRoutesOptions;
  readonly #carry: TunnelPeers;
  #own = '';
  #known = '';
  readonly #queue = new SerialQueue();

  constructor(options: PeerRoutesOptions, carry: TunnelPeers) {
    this.#options = options;
    this.#carry = carry;
  }

  /** Opens the tunnels before etcd starts. `first` is used if no peers are stored. */
  async open(own: string, first: readonly string[]): Promise<void> {
    this.#own = own;
    if (tunneledAddress(own) === undefined) this.#known = own;
    // A lone member forgets its former peers.
    if (own === lonePeerUrl) return await rm(this.#path, { force: true });
    const stored = await readFile(this.#path, 'utf8').catch(() => '');
    await this.learn(stored === '' ? first : stored.split('\n'));
  }

  /** Updates the tunnels for the given members. Calls run one at a time, so that no socket is opened twice. */
  learn(urls: readonly string[]): Promise<void> {
    return this.#queue.run(() => this.#update(urls));
  }

  async #update(urls: readonly string[]): Promise<void> {
    const { directory, listenUrl } = this.#options;
    const others = [...new Set(urls)].sort().filter((url) => url !== this.#own && tunneledAddress(url));
    const known = [this.#own, ...others].join('\n');
    if (known === this.#known) return;
    await this.#carry({
      directory,
      listenUrl: tunneledAddress(this.#own) === undefined ? undefined : listenUrl,
      others: others.flatMap((url) => tunneledAddress(url) ?? []),
    });
    if (others.length > 0) await writeFileAtomic(this.#path, others.join('\n'));
    else await rm(this.#path, { force: true });
    this.#known = known;
  }

  get #path(): string {
    return join(this.#options.directory, fileName);
  }
}
