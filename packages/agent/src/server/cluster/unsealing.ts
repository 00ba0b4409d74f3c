// SPDX-License-Identifier: MPL-2.0
// What is sealed in the state must be open before this server can answer: root keys, and the CA's keys below them. The
// first leader makes them. Every other server gets the sealing key from one that has it, once, over mutual TLS.

import { existsSync } from 'node:fs';
import { make, ServerJoin_SealingKeys } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { installSealingKeys, type SealingKeyOptions } from '#secrets';
import { rootKeys, type StateStore } from '#state';
import type { Peer } from './peers.ts';
import type { ServerCalls } from './server-calls.ts';

export interface UnsealingDependencies {
  readonly store: StateStore;
  readonly calls: ServerCalls;
  readonly neighbours: () => readonly Peer[];
  /** Keyring and CA: everything that needs the sealing key. May fail, and be called again. */
  readonly start: () => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** For the answer of one server. Milliseconds. */
const askTimeoutMs = 5_000;
/** Between two attempts. Milliseconds. */
const retryMs = 250;

export class Unsealing {
  readonly #wrapping: SealingKeyOptions;
  readonly #with: UnsealingDependencies;
  #open = false;
  #running: Promise<void> = Promise.resolve();

  constructor(wrapping: SealingKeyOptions, dependencies: UnsealingDependencies) {
    this.#wrapping = wrapping;
    this.#with = dependencies;
  }

  /** This server writes: what is missing is made. */
  async asLeader(signal: AbortSignal): Promise<void> {
    await this.#inOrder(() => this.#start(signal));
  }

  /** Resolves once a leader has made the keys and this server can open them. */
  async asFollower(signal: AbortSignal): Promise<void> {
    const { store, clock, log } = this.#with;
    while (!this.#open && !signal.aborted) {
      try {
        if (rootKeys(store.snapshot()).length > 0) await this.#inOrder(() => this.#start(signal));
      } catch (error) {
        log.warn('sealed keys not opened yet', { error });
      }
      if (!this.#open) await clock.sleep(retryMs, signal);
    }
  }

  #inOrder(work: () => Promise<void>): Promise<void> {
    const next = this.#running.then(work);
    this.#running = next.catch(() => {});
    return next;
  }

  async #start(signal: AbortSignal): Promise<void> {
    if (this.#open || signal.aborted) return;
    const sealed = rootKeys(this.#with.store.snapshot()).length > 0;
    if (sealed && this.#wrapping.kind === 'file' && !existsSync(this.#wrapping.path)) {
      await this.#obtain(this.#wrapping.path, signal);
    }
    await this.#with.start();
    this.#open = true;
  }

  async #obtain(path: string, signal: AbortSignal): Promise<void> {
    const { calls, neighbours, log } = this.#with;
    let failure = new AppError('unavailable', 'no other server is known that has the sealing key');
    for (const peer of neighbours()) {
      try {
        const args = make(ServerJoin_SealingKeys.request, { Region: peer.region });
        const { Keys } = await calls
          .to(peer)
          .call(ServerJoin_SealingKeys, args, { signal, timeoutMs: askTimeoutMs });
        if (Keys === '') continue;
        await installSealingKeys(path, Keys);
        log.info('sealing key received', { from: peer.name });
        return;
      } catch (error) {
        const { code, message } = AppError.from(error);
        failure = new AppError(code, `${peer.name} did not give the sealing key: ${message}`, {
          cause: error,
        });
      }
    }
    throw failure;
  }
}
