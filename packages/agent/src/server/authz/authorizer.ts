// SPDX-License-Identifier: MPL-2.0
// From the token of a request to who calls and what they may do: the one place where this is decided. Answers are kept as
// long as the tables they were read from are the same, so a change counts from its commit on.

import type { WorkloadClaims } from '#acl';
import { AppError, type Clock } from '#base';
import type { StateReader, StateStore } from '#state';
import type { Caller } from './caller.ts';
import { nodeAcl } from './node-acl.ts';
import { TokenHash } from './token-hash.ts';

/** Tokens whose rights are kept ready; the oldest go first. */
export const maxKnownCallers = 10_000;

/** What the state says about tokens. */
export interface Identities {
  /** Tables that decide: while these objects are the same, so are the answers. */
  tables(state: StateReader): readonly unknown[];
  anonymous(state: StateReader): Caller;
  /** `hash`: SHA-256 of the secret, in hex. undefined: no such token. */
  token(state: StateReader, hash: string): Caller | undefined;
  /** The same by the public half of the token. */
  accessor(state: StateReader, id: string): Caller | undefined;
  workload(state: StateReader, identity: WorkloadIdentity): Caller;
}

/** Tasks prove who they are with a signed text; undefined: it is none, or not valid any more. */
export interface WorkloadIdentity {
  readonly allocId: string;
  readonly claims: Required<WorkloadClaims>;
  /** Unix milliseconds; undefined: as long as the allocation runs */
  readonly expiresMs: number | undefined;
}
export type VerifyWorkload = (token: string) => WorkloadIdentity | undefined;

export interface AuthorityDependencies {
  readonly store: StateStore;
  readonly clock: Clock;
  /** undefined: the region has no ACLs */
  readonly identities: Identities | undefined;
  /** who everybody is then */
  readonly everybody: Caller;
  readonly verifyWorkload?: VerifyWorkload | undefined;
}

export class Authority {
  readonly #deps: AuthorityDependencies;
  readonly #hash = new TokenHash();
  readonly #known = new Map<string, Caller>();
  readonly #listeners = new Set<() => void>();
  #tables: readonly unknown[] = [];
  #anonymous: Caller | undefined;
  #version = 0;

  constructor(dependencies: AuthorityDependencies) {
    this.#deps = dependencies;
    if (!dependencies.identities) return;
    dependencies.store.onCommit(({ snapshot }) => {
      if (this.#forgetOld(snapshot)) for (const listener of [...this.#listeners]) listener();
    });
  }

  /** false: the region has no ACLs */
  get enabled(): boolean {
    return this.#deps.identities !== undefined;
  }

  /** Another number: whoever was resolved before must be resolved again. */
  get version(): number {
    return this.#version;
  }

  /** Calls back after each change of tokens, policies or roles. Returns the function that ends it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** @throws AppError `denied` for a token that is unknown or has expired */
  resolve(token: string): Caller {
    const { identities, everybody, store, clock } = this.#deps;
    if (!identities) return everybody;
    const state = store.snapshot();
    this.#forgetOld(state);
    if (token === '') {
      this.#anonymous ??= identities.anonymous(state);
      return this.#anonymous;
    }
    const caller = this.#find(identities, token);
    if (!caller) throw new AppError('denied', 'ACL token not found');
    if (caller.expiresMs !== undefined && caller.expiresMs <= clock.nowMs())
      throw new AppError('denied', 'ACL token expired');
    return caller;
  }

  /** Whoever has the token with this accessor; undefined: nobody. */
  byAccessor(id: string): Caller | undefined {
    const { identities, store } = this.#deps;
    return identities?.accessor(store.snapshot(), id);
  }

  #find(identities: Identities, token: string): Caller | undefined {
    const { store, verifyWorkload } = this.#deps;
    const state = store.snapshot();
    // A signed identity has dots, a secret has none.
    if (token.includes('.')) {
      const identity = verifyWorkload?.(token);
      return identity && identities.workload(state, identity);
    }
    const key = this.#hash.of(token);
    const known = this.#known.get(key);
    if (known) return known;
    const found = identities.token(state, key);
    if (!found) {
      const node = state.nodeBySecret(token);
      const acl = node && nodeAcl(node.ID, () => store.snapshot());
      return acl && { kind: 'node', id: node.ID, name: node.Name, acl };
    }
    this.#known.set(key, found);
    if (this.#known.size > maxKnownCallers) {
      const oldest = this.#known.keys().next().value;
      if (oldest !== undefined) this.#known.delete(oldest);
    }
    return found;
  }

  #forgetOld(state: StateReader): boolean {
    const tables = this.#deps.identities?.tables(state) ?? [];
    if (tables.length === this.#tables.length && tables.every((table, i) => table === this.#tables[i]))
      return false;
    this.#tables = tables;
    this.#known.clear();
    this.#anonymous = undefined;
    this.#version += 1;
    return true;
  }
}
