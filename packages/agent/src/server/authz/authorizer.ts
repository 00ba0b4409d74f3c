// SPDX-License-Identifier: MPL-2.0
// Resolves a request's token to a caller and its ACL. Results are cached until the ACL tables change, so a change takes
// effect at its commit.

import { hash, timingSafeEqual } from 'node:crypto';
import { zeroTime } from '@serai/api';
import type { Acl, Action, WorkloadClaims } from '#acl';
import { AppError, boundedCache, type Clock } from '#base';
import { hasTaskEnded } from '#model';
import { type CallerReference, findCertSubject, type StateReader, type StateStore } from '#state';
import type { Principal } from './principal.ts';

// Tokens are looked up by hash, often several times per request, so the last hash is cached.

/** Maximum size of the cached token, in bytes. Secrets are UUIDs. */
const keptBytes = 64;

/** Hashes token secrets and caches the most recent result. */
export class TokenHasher {
  readonly #last = Buffer.alloc(keptBytes);
  readonly #given = Buffer.alloc(keptBytes);
  #lastLength = 0;
  #lastHash = '';

  /** Returns the hex SHA-256. The cached token is compared in constant time. */
  of(token: string): string {
    if (token.length > keptBytes || Buffer.byteLength(token) > keptBytes) return hash('sha256', token);
    this.#given.fill(0);
    const length = this.#given.write(token);
    const isLast = timingSafeEqual(this.#given, this.#last) && length === this.#lastLength;
    if (isLast && this.#lastHash !== '') return this.#lastHash;
    this.#lastHash = hash('sha256', token);
    this.#given.copy(this.#last);
    this.#lastLength = length;
    return this.#lastHash;
  }
}

/** A workload identity is a JWT and contains dots. An ACL secret does not. */
const isJwt = (token: string): boolean => token.includes('.');

/** Maximum number of cached resolved tokens. The least recently used is evicted first. */
const maxCachedCallers = 10_000;

/** Finds the identity and ACL permissions behind a request's credentials in the server's state. */
export interface CallerLookup {
  /** The tables that lookups depend on. Results stay valid while these objects are identical. */
  tables(state: StateReader): readonly unknown[];
  anonymous(state: StateReader): Principal;
  /** Finds a caller by the hex SHA-256 of its token's secret. */
  token(state: StateReader, hash: string): Principal | undefined;
  /** Finds a caller by its token's accessor ID. */
  accessor(state: StateReader, id: string): Principal | undefined;
  workload(state: StateReader, identity: VerifiedWorkload): Principal;
}

/** A task's verified workload identity. */
export interface VerifiedWorkload {
  readonly allocId: string;
  readonly claims: Required<WorkloadClaims>;
  /** Expiration in Unix milliseconds. If undefined, it is valid while the allocation runs. */
  readonly expiresMs: number | undefined;
}
/** Verifies a workload identity JWT. Returns undefined if it is invalid or expired. */
type VerifyWorkload = (token: string) => VerifiedWorkload | undefined;

/** Services that the `RegionAuthorizer` needs. */
interface AuthorizerDependencies {
  readonly store: StateStore;
  readonly clock: Clock;
  /** Undefined when ACLs are disabled. */
  readonly identities: CallerLookup | undefined;
  /** The caller of every request when ACLs are disabled. */
  readonly defaultCaller: Principal;
  readonly verifyWorkload?: VerifyWorkload | undefined;
}

/** Resolves ACL tokens, node secrets and workload identities to callers with their permissions. */
export class RegionAuthorizer {
  readonly #deps: AuthorizerDependencies;
  readonly #hash = new TokenHasher();
  readonly #known = boundedCache<Principal>(maxCachedCallers);
  /** The callers that this server is acting for, by the hash of a secret that only it knows. */
  readonly #lent = new Map<string, CallerReference>();
  readonly #listeners = new Set<() => void>();
  #tables: readonly unknown[] = [];
  #anonymous: Principal | undefined;
  #version = 0;

  constructor(dependencies: AuthorizerDependencies) {
    this.#deps = dependencies;
    if (!dependencies.identities) return;
    dependencies.store.onCommit(({ snapshot }) => {
      if (this.#forgetOld(snapshot)) for (const listener of [...this.#listeners]) listener();
    });
  }

  /** Whether ACLs are enabled. */
  get enabled(): boolean {
    return this.#deps.identities !== undefined;
  }

  /** Changes whenever previously resolved callers must be resolved again. */
  get version(): number {
    return this.#version;
  }

  /** Subscribes to changes of tokens, policies and roles. Returns the unsubscribe function. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns the caller for a token. @throws AppError `denied` if the token is unknown or expired */
  resolve(token: string): Principal {
    const { identities, defaultCaller, store } = this.#deps;
    if (!identities) return defaultCaller;
    const state = store.snapshot();
    this.#forgetOld(state);
    if (token === '') {
      this.#anonymous ??= identities.anonymous(state);
      return this.#anonymous;
    }
    return this.#requireValid(this.#find(identities, token));
  }

  /** Whether this is a secret, other than a workload identity, that this server's tables don't have. */
  isUnknownSecret(token: string): boolean {
    const { identities } = this.#deps;
    return identities !== undefined && token !== '' && !isJwt(token) && !this.#find(identities, token);
  }

  #requireValid(caller: Principal | undefined): Principal {
    if (!caller) throw new AppError('denied', 'ACL token not found');
    if (caller.expiresMs !== undefined && caller.expiresMs <= this.#deps.clock.nowMs())
      throw new AppError('denied', 'ACL token expired');
    return caller;
  }

  /** Returns a stored caller with the permissions that it has now. @throws AppError `denied` if its token is gone */
  byReference(reference: CallerReference): Principal {
    const { identities, store } = this.#deps;
    if (!identities || reference.Kind === 'anonymous') return this.resolve('');
    if (reference.Kind === 'token') return this.#requireValid(this.byAccessor(reference.ID));
    const state = store.snapshot();
    const alloc = state.alloc(reference.ID);
    if (!alloc || hasTaskEnded(alloc, reference.Claims.task, state.node(alloc.NodeID)))
      throw new AppError('denied', 'its task has ended');
    return identities.workload(state, {
      allocId: reference.ID,
      claims: reference.Claims,
      expiresMs: undefined,
    });
  }

  /** Makes a random secret stand for a stored caller, on this server and while `work` runs. */
  async lend<T>(secret: string, caller: CallerReference, work: () => Promise<T>): Promise<T> {
    const key = this.#hash.of(secret);
    this.#lent.set(key, caller);
    try {
      return await work();
    } finally {
      this.#lent.delete(key);
    }
  }

  /** Finds the caller for a token's accessor ID. */
  byAccessor(id: string): Principal | undefined {
    const { identities, store } = this.#deps;
    return identities?.accessor(store.snapshot(), id);
  }

  #find(identities: CallerLookup, token: string): Principal | undefined {
    const { store, verifyWorkload } = this.#deps;
    const state = store.snapshot();
    if (isJwt(token)) {
      const identity = verifyWorkload?.(token);
      return identity && identities.workload(state, identity);
    }
    const key = this.#hash.of(token);
    const known = this.#known.get(key);
    if (known) return known;
    const lent = this.#lent.get(key);
    if (lent) return this.byReference(lent);
    const found = identities.token(state, key);
    if (!found) {
      const node = state.nodeBySecret(token);
      const revoked = node && findCertSubject(state, 'client', node.ID)?.Revoked;
      if (revoked && revoked !== zeroTime) return undefined;
      const acl = node && nodeAcl(node.ID, () => store.snapshot());
      return acl && { kind: 'node', id: node.ID, name: node.Name, acl };
    }
    this.#known.set(key, found);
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

/**
 * Returns a node's ACL: `read-job` in namespaces where it has allocations, and read access to nodes, node pools and those
 * operator methods that are open to clients, such as the trust bundle.
 */
function nodeAcl(nodeId: string, state: () => StateReader): Acl {
  const allows = (action: Action): boolean => {
    if (action.on === 'operator') return action.access === 'read';
    if (action.on === 'node') return action.access === 'read';
    if (action.on === 'node-pool') return action.capability === 'read';
    if (action.on !== 'namespace' || action.capability !== 'read-job') return false;
    const { namespace } = action;
    return state()
      .allocsByNode(nodeId)
      .some((alloc) => namespace === '*' || alloc.Namespace === namespace);
  };
  const needed = 'a token: a node may read what its own allocations need';
  return {
    management: false,
    allows,
    explain: (action) => ({ allowed: allows(action), needed, rule: undefined, remedy: '' }),
  };
}
