// SPDX-License-Identifier: MPL-2.0
// The node identity that the servers sign and return with heartbeats.

import { join } from 'node:path';
import { HeldNodeIdentity, make } from '@serai/api';
import { AppError, writeFileAtomic } from '#base';
import { readUnverifiedJwt } from '#secrets';

/** Holds this node's signed identity, and publishes it in the state directory for other software on the host. */
export class NodeIdentityToken {
  readonly #path: string;
  #claims: Readonly<Record<string, unknown>> | undefined;
  #held = make(HeldNodeIdentity, {});

  constructor(stateDir: string) {
    this.#path = join(stateDir, 'node_identity.jwt');
  }

  /** What a heartbeat reports, from which the servers decide whether a new identity is due. */
  get held(): HeldNodeIdentity {
    return this.#held;
  }

  /** The identity's claims. @throws AppError `not-found` if the servers have not signed one */
  claims(): Readonly<Record<string, unknown>> {
    if (this.#claims) return this.#claims;
    throw new AppError(
      'not-found',
      'the node has no identity yet: it gets one with its next heartbeat to a server of Serai',
    );
  }

  /** Makes the next heartbeat request a new identity. */
  requestRenewal(): void {
    this.#held = make(HeldNodeIdentity, {});
  }

  /** Replaces the identity and its file. If the file can't be written, the next heartbeat requests another one. */
  async accept(token: string): Promise<void> {
    const read = readUnverifiedJwt(token);
    if (!read) return;
    const { keyId, claims } = read;
    this.#claims = claims;
    this.#held = {
      KeyID: keyId,
      IssuedAt: Number(claims['iat']) || 0,
      ExpiresAt: Number(claims['exp']) || 0,
    };
    try {
      await writeFileAtomic(this.#path, token);
    } catch (error) {
      this.requestRenewal();
      throw error;
    }
  }
}
