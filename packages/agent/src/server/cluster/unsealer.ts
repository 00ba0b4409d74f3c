// SPDX-License-Identifier: MPL-2.0
// A server must decrypt the root keys, and with them the CA keys, before it serves requests. The first leader creates
// them. Every other server fetches the sealing key once from a peer, over mTLS.

import { existsSync } from 'node:fs';
import { make, ServerJoin_SealingKeys } from '@serai/api';
import { AppError, type Clock, type Logger, SerialQueue } from '#base';
import { installSealingKeys, type SealingKeyOptions } from '#secrets';
import { rootKeys, type StateStore } from '#state';
import type { Peer } from './peers.ts';
import type { ServerCalls } from './server-calls.ts';

/** Services that `Unsealer` needs. */
interface UnsealerDependencies {
  readonly store: StateStore;
  readonly calls: ServerCalls;
  readonly livePeers: () => readonly Peer[];
  /** Starts the keyring and the CA. It is called again if it fails. */
  readonly start: () => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Timeout for fetching the sealing key from one server, in milliseconds. */
const fetchTimeoutMs = 5_000;
/** Delay between attempts to unseal the root keys, in milliseconds. */
const retryMs = 250;

/**
 * Decrypts the keyring's root keys and the CA keys when a server starts. If necessary, it first obtains the sealing
 * key, which encrypts the root keys.
 */
export class Unsealer {
  readonly #wrapping: SealingKeyOptions;
  readonly #deps: UnsealerDependencies;
  #open = false;
  readonly #queue = new SerialQueue();

  constructor(wrapping: SealingKeyOptions, dependencies: UnsealerDependencies) {
    this.#wrapping = wrapping;
    this.#deps = dependencies;
  }

  /** Unseals the keys, creating any that are missing. */
  async asLeader(signal: AbortSignal): Promise<void> {
    await this.#queue.run(() => this.#start(signal));
  }

  /** Resolves once a leader has created the keys and this server has decrypted them. */
  async asFollower(signal: AbortSignal): Promise<void> {
    const { store, clock, log } = this.#deps;
    while (!this.#open && !signal.aborted) {
      try {
        if (rootKeys(store.snapshot()).length > 0) await this.#queue.run(() => this.#start(signal));
      } catch (error) {
        log.warn('root keys are not unsealed yet', { error });
      }
      if (!this.#open) await clock.sleep(retryMs, signal);
    }
  }

  async #start(signal: AbortSignal): Promise<void> {
    if (this.#open || signal.aborted) return;
    const sealed = rootKeys(this.#deps.store.snapshot()).length > 0;
    if (sealed && this.#wrapping.kind === 'file' && !existsSync(this.#wrapping.path)) {
      await this.#obtain(this.#wrapping.path, signal);
    }
    await this.#deps.start();
    this.#open = true;
  }

  async #obtain(path: string, signal: AbortSignal): Promise<void> {
    const { calls, livePeers, log } = this.#deps;
    let failure = new AppError('unavailable', 'no known server has the sealing key');
    for (const peer of livePeers()) {
      try {
        const args = make(ServerJoin_SealingKeys.request, { Region: peer.region });
        const { Keys } = await calls
          .to(peer)
          .call(ServerJoin_SealingKeys, args, { signal, timeoutMs: fetchTimeoutMs });
        if (Keys === '') continue;
        await installSealingKeys(path, Keys);
        log.info('sealing key received', { from: peer.name });
        return;
      } catch (error) {
        const { code, message } = AppError.from(error);
        failure = new AppError(code, `failed to fetch the sealing key from ${peer.name}: ${message}`, {
          cause: error,
        });
      }
    }
    throw failure;
  }
}
