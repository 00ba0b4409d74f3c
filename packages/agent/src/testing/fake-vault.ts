// SPDX-License-Identifier: MPL-2.0
// A fake Vault. The tests in test/conformance/vault check the behavior of real ones.

import { AppError, type Clock, Secret } from '#base';
import type { VaultAuth, VaultCaller, VaultRequest, VaultResponse } from '#vault';

interface FakeToken {
  readonly accessor: string;
  readonly policies: readonly string[];
  /** Policies of the token's entity. */
  readonly identityPolicies?: readonly string[];
  /** TTL after each renewal, in seconds. 0 means it never expires. */
  readonly period: number;
  readonly renewable: boolean;
  readonly role: string;
  readonly meta: Readonly<Record<string, string>>;
  expiresMs: number;
}

type Handler = (call: VaultRequest, rest: string) => Partial<VaultResponse>;

const nothing: VaultResponse = {
  requestId: 'fake',
  data: {},
  auth: undefined,
  wrap: undefined,
  leaseId: '',
  leaseSeconds: 0,
  renewable: false,
  warnings: [],
};

const rootToken = 'root-token';

/** An in-memory Vault with tokens and KV secrets, for tests that need virtual time or thousands of tasks. */
export class FakeVault implements VaultCaller {
  readonly #clock: Clock;
  readonly #tokens = new Map<string, FakeToken>();
  readonly #wrapped = new Map<string, VaultAuth>();
  #count = 0;
  /** Every request, with its time. */
  readonly calls: { readonly path: string; readonly atMs: number }[] = [];
  /** If set, every request throws this error. */
  failure: AppError | undefined;
  /** Period of task tokens, in seconds. */
  period = 3_600;
  /** Whether task tokens are renewable. */
  renewable = true;
  /** The `data` of each secret, by path. */
  readonly secrets = new Map<string, Readonly<Record<string, unknown>>>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.add(rootToken, { policies: ['root'], period: 0 });
  }

  get root(): Secret {
    return new Secret(rootToken);
  }

  add(text: string, token: Partial<FakeToken>): FakeToken {
    const { period = this.period } = token;
    const made: FakeToken = {
      accessor: `accessor-${++this.#count}`,
      policies: ['default'],
      renewable: true,
      role: '',
      meta: {},
      period,
      expiresMs: period === 0 ? Number.POSITIVE_INFINITY : this.#clock.nowMs() + period * 1_000,
      ...token,
    };
    this.#tokens.set(text, made);
    return made;
  }

  /** The tokens that are currently valid. */
  get tokens(): ReadonlyMap<string, FakeToken> {
    for (const [text, { expiresMs }] of this.#tokens)
      if (expiresMs <= this.#clock.nowMs()) this.#tokens.delete(text);
    return this.#tokens;
  }

  revoke(text: string): void {
    this.#tokens.delete(text);
  }

  async call(call: VaultRequest): Promise<VaultResponse> {
    call.signal?.throwIfAborted();
    this.calls.push({ path: call.path, atMs: this.#clock.nowMs() });
    if (this.failure) throw this.failure;
    const found = Object.entries(this.#handlers).find(([path]) => call.path.startsWith(path));
    const [path, handler] = found ?? ['', this.#read];
    return { ...nothing, ...handler(call, call.path.slice(path.length)) };
  }

  readonly #handlers: Readonly<Record<string, Handler>> = {
    'auth/token/lookup-self': (call) => ({ data: this.#facts(this.#own(call)) }),
    'auth/token/lookup': (call) => {
      this.#own(call);
      const { token } = call.body as { readonly token: string };
      return { data: this.#facts(this.#known(token)) };
    },
    'auth/token/renew-self': (call) => {
      const token = this.#own(call);
      if (!token.renewable) throw new AppError('invalid', 'Vault returned 400: lease is not renewable');
      token.expiresMs = this.#clock.nowMs() + token.period * 1_000;
      return { auth: this.#auth(call.token?.reveal() ?? '') };
    },
    'auth/token/revoke-self': (call) => {
      this.#own(call);
      this.revoke(call.token?.reveal() ?? '');
      return {};
    },
    'auth/token/revoke-accessor': (call) => {
      this.#own(call);
      const { accessor } = call.body as { readonly accessor: string };
      const found = [...this.tokens].find(([, token]) => token.accessor === accessor);
      if (!found) throw new AppError('invalid', 'Vault returned 400: invalid accessor');
      this.revoke(found[0]);
      return {};
    },
    'auth/token/create': (call, rest) => {
      this.#own(call);
      const { policies = [], meta = {} } = call.body as Partial<FakeToken>;
      const wrapping = `wrapping-${++this.#count}`;
      const auth = this.#issue({ policies, meta, role: rest.replace('/', '') });
      this.#wrapped.set(wrapping, auth);
      return { wrap: { token: new Secret(wrapping), wrappedAccessor: auth.accessor } };
    },
    'sys/wrapping/unwrap': ({ token }) => {
      const auth = this.#wrapped.get(token?.reveal() ?? '');
      if (!auth)
        throw new AppError('invalid', 'Vault returned 400: wrapping token is not valid or does not exist');
      this.#wrapped.delete(token?.reveal() ?? '');
      return { auth };
    },
    'sys/capabilities-self': ({ body }) => {
      const { path } = body as { readonly path: string };
      return { data: { [path]: ['root'] } };
    },
    'auth/token/roles/': () => ({ data: { renewable: true, token_period: 3_600 } }),
    'auth/jwt-nomad/login': ({ body }) => {
      const { role = 'default' } = body as { readonly role?: string };
      return { auth: this.#issue({ role }) };
    },
    'sys/seal-status': () => ({ data: { version: '1.15.0', cluster_id: 'fake', cluster_name: 'fake' } }),
    'sys/internal/ui/mounts/': (_, rest) => ({
      data: { path: `${rest.split('/')[0]}/`, type: 'kv', options: { version: '2' } },
    }),
  };

  readonly #read: Handler = (call) => {
    this.#own(call);
    const data = this.secrets.get(call.path);
    if (data) return { data };
    throw new AppError('not-found', `Vault returned 404 for "${call.path}"`);
  };

  #issue(of: Partial<FakeToken>): VaultAuth {
    const text = `hvs.${++this.#count}`;
    this.add(text, { renewable: this.renewable, ...of });
    return this.#auth(text);
  }

  #auth(text: string): VaultAuth {
    const { accessor, policies, period, renewable, meta } = this.#known(text);
    return {
      token: new Secret(text),
      accessor,
      policies,
      metadata: meta,
      leaseSeconds: period,
      renewable,
    };
  }

  #facts({
    policies,
    identityPolicies = [],
    period,
    renewable,
    role,
    expiresMs,
  }: FakeToken): Readonly<Record<string, unknown>> {
    const ttl = period === 0 ? 0 : Math.round((expiresMs - this.#clock.nowMs()) / 1_000);
    return { policies, identity_policies: identityPolicies, renewable, role, ttl, creation_ttl: period };
  }

  #own({ token }: VaultRequest): FakeToken {
    return this.#known(token?.reveal() ?? '');
  }

  #known(text: string): FakeToken {
    const token = this.#tokens.get(text);
    if (token && token.expiresMs > this.#clock.nowMs()) return token;
    throw new AppError('denied', 'Vault returned 403: permission denied');
  }
}
