// SPDX-License-Identifier: MPL-2.0
// Persists the gossip keyring.

import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { AppError, decodeTextFile, makeDurableDirectory, writeFileAtomic } from '#base';
import { GossipKey } from './gossip-key.ts';
import type { KeyringStore } from './key-manager.ts';
import { Keyring } from './keyring.ts';

/** A gossip keyring stored in an owner-only file, as a JSON list of base64 keys with the primary first. */
export class KeyringFile implements KeyringStore {
  readonly #path: string;
  #ring: Keyring;

  private constructor(path: string, ring: Keyring) {
    this.#path = path;
    this.#ring = ring;
  }

  /** Loads the file, or returns undefined if it does not exist. @throws AppError `invalid` if it is corrupt */
  static async load(path: string): Promise<KeyringFile | undefined> {
    const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw new AppError('internal', `can't read the gossip keyring "${path}": ${error.message}`, {
        cause: error,
      });
    });
    return bytes === undefined ? undefined : new KeyringFile(path, parseKeyring(bytes, path));
  }

  static async create(path: string, ring: Keyring): Promise<KeyringFile> {
    await makeDurableDirectory(dirname(path), 0o700);
    const file = new KeyringFile(path, ring);
    await file.replace(ring);
    return file;
  }

  get ring(): Keyring {
    return this.#ring;
  }

  async replace(ring: Keyring): Promise<void> {
    const texts = ring.keys.map((key) => key.text.reveal());
    await writeFileAtomic(this.#path, JSON.stringify(texts, null, 2));
    this.#ring = ring;
  }
}

function parseKeyring(bytes: Uint8Array, path: string): Keyring {
  const text = decodeTextFile(bytes, `the gossip keyring "${path}"`);
  let keys: unknown;
  try {
    keys = JSON.parse(text);
  } catch {
    throw new AppError(
      'invalid',
      `the gossip keyring "${path}" is not a JSON list of keys: restore or remove it`,
    );
  }
  if (!Array.isArray(keys) || keys.some((key) => typeof key !== 'string'))
    throw new AppError(
      'invalid',
      `the gossip keyring "${path}" is not a JSON list of keys: restore or remove it`,
    );
  if (keys.length === 0) throw new AppError('invalid', `no keys present in keyring file: ${path}`);
  return new Keyring(keys.map((key: string) => GossipKey.fromText(key)));
}
