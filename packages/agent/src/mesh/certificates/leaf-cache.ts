// SPDX-License-Identifier: MPL-2.0
// Makes the private keys of mesh certificates where they are used, and decides when to renew them.

import type { MeshLeaf, MeshTrust } from '@serai/api';
import { boundedCache, type Clock } from '#base';
import { certificateRequest, keyPem, newKey } from '#pki';

/** Maximum number of mesh certificates cached for services that do their own TLS. The least recently used is evicted. */
const maxCachedLeaves = 4_096;

/** A mesh certificate with its private key. */
export interface MeshCredential {
  readonly leaf: MeshLeaf;
  readonly keyPem: string;
}

/** Generates a key and has it certified for the mesh. Only the signing request leaves this process. */
export async function obtainMeshCredential(
  sign: (requestPem: string) => Promise<MeshLeaf>,
): Promise<MeshCredential> {
  const key = newKey();
  const leaf = await sign(await certificateRequest(key, 'mesh'));
  return { leaf, keyPem: keyPem(key, 'sec1').reveal() };
}

/**
 * Returns when a mesh certificate is due for renewal, in Unix milliseconds: after a third of its lifetime, so that two
 * thirds remain for an outage of the servers, or at once if its root has been replaced.
 */
export function meshRenewalMs({ RootID, IssuedMs, NotAfterMs }: MeshLeaf, trust: MeshTrust): number {
  if (RootID !== trust.ActiveRootID) return 0;
  return IssuedMs + Math.min(NotAfterMs - IssuedMs, trust.LeafTTL / 1e6) / 3;
}

/**
 * The RPCs with which an agent obtains a mesh service's certificate on behalf of one caller: a blocking query for the
 * CA, and a request to sign.
 */
export interface MeshLeafServers {
  /** A blocking query for the CA that also authorizes the caller, and returns the service's identity. */
  trust(
    index: number,
    waitMs: number,
  ): Promise<{ readonly Trust: MeshTrust; readonly Identity: string; readonly Index: number }>;
  readonly sign: (requestPem: string) => Promise<MeshLeaf>;
}

/** Caches mesh certificates by identity, so that polling and blocking queries cost no signature. */
export class MeshLeafCache {
  readonly #clock: Clock;
  readonly #credentials = boundedCache<MeshCredential>(maxCachedLeaves);
  readonly #signing = new Map<string, Promise<MeshCredential>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns a service's certificate as a blocking query: once its time of issue differs from `index`, or after `waitMs`.
   * The servers authorize the caller first, and again after each wait.
   */
  async next(
    servers: MeshLeafServers,
    { index, waitMs }: { readonly index: number; readonly waitMs: number },
  ): Promise<{ identity: string; trust: MeshTrust; credential: MeshCredential }> {
    const endMs = this.#clock.monotonicMs() + waitMs;
    for (let reply = await servers.trust(0, 0); ; ) {
      const credential = await this.#get(reply.Identity, reply.Trust, servers.sign);
      const leftMs = endMs - this.#clock.monotonicMs();
      if (credential.leaf.IssuedMs !== index || leftMs <= 0)
        return { identity: reply.Identity, trust: reply.Trust, credential };
      const dueMs = meshRenewalMs(credential.leaf, reply.Trust) - this.#clock.nowMs();
      reply = await servers.trust(reply.Index, Math.ceil(Math.max(1, Math.min(leftMs, dueMs))));
    }
  }

  async #get(
    key: string,
    trust: MeshTrust,
    sign: (requestPem: string) => Promise<MeshLeaf>,
  ): Promise<MeshCredential> {
    const known = this.#credentials.get(key);
    if (known && meshRenewalMs(known.leaf, trust) > this.#clock.nowMs()) return known;
    const signing =
      this.#signing.get(key) ?? obtainMeshCredential(sign).finally(() => this.#signing.delete(key));
    this.#signing.set(key, signing);
    const credential = await signing;
    this.#credentials.set(key, credential);
    return credential;
  }
}
