// SPDX-License-Identifier: MPL-2.0
// Cluster-wide gossip key operations.

import { AppError, type Logger } from '#base';
import { PacketError } from '../codec/packet-error.ts';
import type { QueryOptions } from '../serf/queries.ts';
import { type KeyOperation, type KeyRequest, keyQueries } from '../serf/query-handler.ts';
import { decodeSerf, encodeSerf, type KeyResponse } from '../serf/serf-messages.ts';
import { GossipKey } from './gossip-key.ts';
import type { Keyring } from './keyring.ts';

/** Holds the gossip keyring. A replacement takes effect once it is persisted. */
export interface KeyringStore {
  readonly ring: Keyring;
  replace(ring: Keyring): Promise<void>;
}

/** The combined responses of all gossip members to a request to install, use, remove or list encryption keys. */
export interface KeyReport {
  /** members that were asked */
  readonly members: number;
  readonly answered: number;
  /** Names of the members that did not respond. */
  readonly silent: readonly string[];
  /** Error messages by member. */
  readonly problems: ReadonlyMap<string, string>;
  /** Informational messages from members that succeeded. */
  readonly notes: ReadonlyMap<string, string>;
  /** by key in base64: members that have it; only for `list` */
  readonly keys: ReadonlyMap<string, number>;
  /** by key in base64: members that encrypt with it; only for `list` */
  readonly primary: ReadonlyMap<string, number>;
}

/**
 * Maximum number of unresponsive members for which a keyring query is repeated, since their names must fit in one
 * packet. With more, it is not repeated.
 */
const maxRetriedMembers = 8;

/**
 * What pool-wide gossip key operations need: the local keyring, a way to send Serf queries, and the members that should
 * respond.
 */
export interface KeyManagerDependencies {
  readonly store: KeyringStore;
  readonly log: Logger;
  readonly query: (options: Omit<QueryOptions, 'timeoutMs'>) => () => void;
  /** names of the members that should answer */
  readonly expected: () => readonly string[];
}

/** Installs, activates, removes and lists gossip keys on all members, and serves such requests from others. */
export class KeyManager {
  readonly #deps: KeyManagerDependencies;
  /** one change after the other */
  #changing: Promise<unknown> = Promise.resolve();

  constructor(deps: KeyManagerDependencies) {
    this.#deps = deps;
  }

  /** Runs a key operation on all members, including this one. Resolves when all have responded or on timeout. */
  async run(operation: KeyOperation, key?: GossipKey): Promise<KeyReport> {
    const silent = new Set(this.#deps.expected());
    const members = silent.size;
    const problems = new Map<string, string>();
    const notes = new Map<string, string>();
    const keys = new Map<string, number>();
    const primary = new Map<string, number>();
    const responded = new Set<string>();
    const onAnswer = (from: string, payload: Buffer): void => {
      // A member may respond to both the query and its retry.
      if (responded.has(from)) return;
      responded.add(from);
      silent.delete(from);
      const response = readResponse(payload);
      if (!response.Result) problems.set(from, response.Message || 'failed');
      else if (response.Message !== '') notes.set(from, response.Message);
      for (const each of response.Keys ?? []) keys.set(each, (keys.get(each) ?? 0) + 1);
      const first = response.PrimaryKey;
      if (first !== '') primary.set(first, (primary.get(first) ?? 0) + 1);
    };
    const question = {
      name: keyQueries[operation],
      payload: encodeSerf('keyRequest', { Key: key?.bytes ?? null }),
    };
    await this.#ask(question, { silent, onAnswer });
    // Queries are single packets that can be lost. Repeating one is safe, because key operations are idempotent.
    if (silent.size > 0 && silent.size <= maxRetriedMembers)
      await this.#ask({ ...question, nodes: [...silent] }, { silent, onAnswer });
    return { members, answered: responded.size, silent: [...silent], problems, notes, keys, primary };
  }

  /** Sends a query, and resolves when all members have responded or it times out. */
  #ask(
    question: Pick<QueryOptions, 'name' | 'payload' | 'nodes'>,
    { silent, onAnswer }: Pick<QueryOptions, 'onAnswer'> & { readonly silent: ReadonlySet<string> },
  ): Promise<void> {
    return new Promise((resolve) => {
      let finish: (() => void) | undefined;
      finish = this.#deps.query({
        ...question,
        onAnswer: (from, payload) => {
          onAnswer(from, payload);
          if (silent.size === 0) finish?.();
        },
        onDone: resolve,
      });
      if (silent.size === 0) finish();
    });
  }

  /** Applies a key request from any member to the local keyring, and responds to it. */
  handle({ operation, key, answer }: KeyRequest): void {
    const { store, log } = this.#deps;
    const change = async (): Promise<KeyResponse> => {
      if (operation === 'list') {
        const texts = store.ring.keys.map((each) => each.text.reveal());
        return { Result: true, Message: '', Keys: texts, PrimaryKey: texts[0] ?? '' };
      }
      const before = store.ring;
      const after = before[operation](new GossipKey(key));
      if (after !== before) await store.replace(after);
      log.info('gossip keyring changed', { operation, keys: after.keys.length });
      return { Result: true, Message: '', Keys: null, PrimaryKey: '' };
    };
    this.#changing = this.#changing
      .then(change)
      .catch((error: unknown) => {
        const { message } = AppError.from(error);
        log.warn('gossip keyring not changed', { operation, error });
        return { Result: false, Message: message, Keys: null, PrimaryKey: '' };
      })
      .then(answer);
  }
}

function readResponse(payload: Buffer): KeyResponse {
  try {
    return decodeSerf('keyResponse', payload);
  } catch (error) {
    if (!(error instanceof PacketError)) throw error;
    const message = `Failed to decode key query response: ${error.message}`;
    return { Result: false, Message: message, Keys: null, PrimaryKey: '' };
  }
}
