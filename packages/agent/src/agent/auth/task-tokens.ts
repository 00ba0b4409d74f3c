// SPDX-License-Identifier: MPL-2.0
// Authenticates tasks by their workload identity, which the task API requires even without ACLs.

import { Keyring_ListPublic, make } from '@serai/api';
import { AppError, type Clock } from '#base';
import type { RpcCaller } from '#rpc';
import { defaultAudience, type PublicSigningKey, verifyToken } from '#secrets';

/** How long the public keys are cached, in milliseconds. */
const keysTtlMs = 60_000;
/** Minimum time in milliseconds before an unverifiable token causes a refetch, in case there is a new key. */
const keysRefetchMs = 1_000;

/** Verifies workload identity tokens against the region's cached public keys. */
export class TaskTokenVerifier {
  readonly #region: string;
  readonly #deps: { readonly rpc: RpcCaller; readonly clock: Clock };
  #keys = new Map<string, PublicSigningKey>();
  #fetchedMs = Number.NEGATIVE_INFINITY;

  constructor(region: string, dependencies: { readonly rpc: RpcCaller; readonly clock: Clock }) {
    this.#region = region;
    this.#deps = dependencies;
  }

  /** Resolves if the token is a valid workload identity. @throws AppError `denied` */
  readonly check = async (token: string): Promise<void> => {
    const { clock } = this.#deps;
    const ageMs = clock.monotonicMs() - this.#fetchedMs;
    if (ageMs > keysTtlMs) await this.#fetchKeys();
    if (this.#isValid(token)) return;
    if (ageMs > keysRefetchMs && ageMs <= keysTtlMs) {
      await this.#fetchKeys();
      if (this.#isValid(token)) return;
    }
    throw new AppError('denied', 'Permission denied');
  };

  #isValid(token: string): boolean {
    const nowMs = this.#deps.clock.nowMs();
    const key = (id: string): PublicSigningKey | undefined => this.#keys.get(id);
    return verifyToken(token, { key, nowMs, audience: defaultAudience }).kind === 'valid';
  }

  async #fetchKeys(): Promise<void> {
    const { rpc, clock } = this.#deps;
    const args = make(Keyring_ListPublic.request, { Region: this.#region, AllowStale: true });
    const { PublicKeys } = await rpc.call(Keyring_ListPublic, args);
    const keys = (PublicKeys ?? []).flatMap((jwk) => {
      const { kid: id, alg: algorithm } = jwk ?? {};
      const known = typeof id === 'string' && (algorithm === 'EdDSA' || algorithm === 'RS256');
      return known && jwk ? [{ id, algorithm, jwk } as const] : [];
    });
    this.#keys = new Map(keys.map((each) => [each.id, each]));
    this.#fetchedMs = clock.monotonicMs();
  }
}
