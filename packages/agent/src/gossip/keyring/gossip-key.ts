// SPDX-License-Identifier: MPL-2.0
// A gossip encryption key. It is redacted in logs, and its value must be requested explicitly.

import { createSecretKey, type KeyObject, timingSafeEqual } from 'node:crypto';
import { AppError, type Random, Secret } from '#base';

/** The AES-GCM variant that encrypts gossip traffic, one for each key length. */
export type GossipCipher = 'aes-128-gcm' | 'aes-192-gcm' | 'aes-256-gcm';

const ciphers: Readonly<Record<number, GossipCipher>> = {
  16: 'aes-128-gcm',
  24: 'aes-192-gcm',
  32: 'aes-256-gcm',
};

/** An AES key that encrypts gossip traffic. */
export class GossipKey {
  readonly #bytes: Buffer;
  readonly cipher: GossipCipher;
  readonly object: KeyObject;

  /** @throws AppError `invalid` when it has not 16, 24 or 32 bytes */
  constructor(bytes: Uint8Array) {
    const cipher = ciphers[bytes.length];
    if (!cipher) {
      throw new AppError('invalid', `key size must be 16, 24 or 32 bytes, this one has ${bytes.length}`);
    }
    this.#bytes = Buffer.from(bytes);
    this.cipher = cipher;
    this.object = createSecretKey(this.#bytes);
  }

  /** @throws AppError `invalid` */
  static fromText(text: string): GossipKey {
    const trimmed = text.trim();
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(trimmed) || trimmed.length % 4 !== 0) {
      throw new AppError(
        'invalid',
        'a gossip key is 16, 24 or 32 bytes in base64; "operator gossip keyring generate" makes one',
      );
    }
    return new GossipKey(Buffer.from(trimmed, 'base64'));
  }

  static generate(random: Random): GossipKey {
    return new GossipKey(random.bytes(32));
  }

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** Standard base64, as files and the API have it. */
  get text(): Secret {
    return new Secret(this.#bytes.toString('base64'));
  }

  equals(other: GossipKey): boolean {
    return this.#bytes.length === other.#bytes.length && timingSafeEqual(this.#bytes, other.#bytes);
  }
}
