// SPDX-License-Identifier: MPL-2.0
// This member's gossip keys, primary first. A keyring is immutable, so changes are atomic.

import { AppError } from '#base';
import type { GossipKey } from './gossip-key.ts';

/**
 * Maximum number of keys in a gossip keyring. Further ones are rejected, because each key costs a decryption attempt
 * per invalid packet.
 */
export const maxKeys = 16;

/** An immutable list of gossip keys. The first encrypts, and all of them decrypt. */
export class Keyring {
  readonly keys: readonly GossipKey[];

  /** @throws AppError `invalid` without a key, or with too many */
  constructor(keys: readonly GossipKey[]) {
    const unique = keys.filter((key, i) => keys.findIndex((each) => each.equals(key)) === i);
    if (unique.length === 0) throw new AppError('invalid', 'a gossip keyring needs a key');
    if (unique.length > maxKeys) {
      throw new AppError('limit', `a gossip keyring holds at most ${maxKeys} keys: remove old ones first`);
    }
    this.keys = unique;
  }

  get primary(): GossipKey {
    const [first] = this.keys;
    if (!first) throw new Error('empty keyring');
    return first;
  }

  has(key: GossipKey): boolean {
    return this.keys.some((each) => each.equals(key));
  }

  /** The same keys in the same order. */
  sameAs(other: Keyring): boolean {
    const { keys } = other;
    return (
      keys.length === this.keys.length &&
      this.keys.every((key, i) => keys[i] !== undefined && key.equals(keys[i]))
    );
  }

  /** Returns a keyring that also contains `key`. */
  install(key: GossipKey): Keyring {
    return this.has(key) ? this : new Keyring([...this.keys, key]);
  }

  /** Returns a keyring with `key` as the primary. @throws AppError `invalid` if it is not installed */
  use(key: GossipKey): Keyring {
    if (!this.has(key)) throw new AppError('invalid', 'requested key is not in the keyring');
    return new Keyring([key, ...this.keys.filter((each) => !each.equals(key))]);
  }

  /** Returns a keyring without `key`. @throws AppError `invalid` if it is the primary */
  remove(key: GossipKey): Keyring {
    if (this.primary.equals(key)) throw new AppError('invalid', 'removing the primary key is not allowed');
    return this.has(key) ? new Keyring(this.keys.filter((each) => !each.equals(key))) : this;
  }
}
