// SPDX-License-Identifier: MPL-2.0
// What a server knows of the vaults that tasks get secrets from.

import type { Secret } from '#base';
import type { VaultServer } from '#vault';

/** The identity by which tasks log in. Its name is `vault_<cluster>`. */
export interface VaultIdentity {
  readonly audience: readonly string[];
  /** 0: it does not expire */
  readonly ttlMs: number;
  readonly env: boolean;
  readonly file: boolean;
  readonly extraClaims: Readonly<Record<string, string>>;
}

export interface VaultClusterOptions {
  /** of its block: `default`, or what `vault { cluster }` of a job says */
  readonly name: string;
  readonly server: VaultServer;
  /** Tasks log in themselves, or servers have tokens made for them. */
  readonly way: VaultWay;
  /** the way of before, for jobs that were submitted then */
  readonly legacy?: TokenWay | undefined;
}

export type VaultWay =
  | { readonly kind: 'identity'; readonly identity: VaultIdentity }
  | {
      readonly kind: 'token';
      readonly token: Secret;
      /** token role that tasks' tokens are made from; '' : the one that the server's own is from */
      readonly role: string;
      /** false: whoever submits a job shows a token that has its policies */
      readonly allowUnauthenticated: boolean;
      readonly taskTokenTtlMs: number;
    };

export type TokenWay = Extract<VaultWay, { kind: 'token' }>;
