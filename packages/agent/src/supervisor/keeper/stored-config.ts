// SPDX-License-Identifier: MPL-2.0
// Encrypts a kept worker's stored configuration, which has private keys and passwords. Only a worker or agent that
// restarts reads it, and only until the next boot, so the key is in shared memory. The configuration itself is not,
// because containers in the host's IPC namespace can read and change that.

import { createCipheriv, createDecipheriv } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '#base';
import { keeperFiles } from './protocol.ts';
import { createSharedBytes, readSharedBytes } from './shared-memory.ts';

/** Also starts an encrypted file. Agents that can't decrypt such a file ignore it, since it is not JSON. */
const algorithm = 'aes-256-gcm';
const keyBytes = 32;
const nonceBytes = 12;

/** Encrypts a configuration for a keeper's directory. Returns undefined if shared memory can't hold the key. */
export function encryptConfig(directory: string, json: string, random: Random): string | undefined {
  const idFile = join(directory, keeperFiles.configKeyId);
  let key: Uint8Array | undefined = readSharedBytes(idFile);
  if (key?.length !== keyBytes) {
    key = random.bytes(keyBytes);
    if (!createSharedBytes(idFile, Buffer.from(random.bytes(8)).toString('hex'), key)) return undefined;
  }

  const nonce = Buffer.from(random.bytes(nonceBytes));
  const cipher = createCipheriv(algorithm, key, nonce);
  const data = Buffer.concat([cipher.update(json), cipher.final()]);
  return [algorithm, ...[nonce, cipher.getAuthTag(), data].map((part) => part.toString('base64'))].join(' ');
}

/** Returns the configuration in a keeper's directory as JSON, or '' if it is missing or can't be decrypted. */
export function readConfigText(directory: string): string {
  try {
    const text = readFileSync(join(directory, keeperFiles.config), 'utf8');
    if (!text.startsWith(algorithm)) return text;

    const key = readSharedBytes(join(directory, keeperFiles.configKeyId));
    const [, nonce, tag, data] = text.split(' ').map((part) => Buffer.from(part, 'base64'));
    if (!key || !nonce || !tag || !data) return '';

    const decipher = createDecipheriv(algorithm, key, nonce).setAuthTag(tag);
    return Buffer.concat([decipher.update(data), decipher.final()]).toString();
  } catch {
    return '';
  }
}
