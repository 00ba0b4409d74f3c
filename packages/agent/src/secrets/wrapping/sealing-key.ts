// SPDX-License-Identifier: MPL-2.0
// The sealing key file format: one base64 key per line. The first key encrypts and all of them decrypt, so adding a
// line rotates the key or allows restoring another cluster's snapshot.

import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { AppError, type Random, type Secret, writeFileAtomic } from '#base';
import { dataKeyBytes, openBytes, sealBytes } from '../encryption.ts';
import type { KeyWrapper, SealingKeySource, SealingKeys } from './key-wrapper.ts';
import { makePrivateDirectory, readPrivateFile } from './private-file.ts';

/** Maximum number of sealing keys, each of which is tried when none matches by ID. More are rejected. */
export const maxSealingKeys = 16;
/** Length of a sealing key's ID, in hex digits of its SHA-256. */
const idDigits = 16;

/** Returns a key wrapper for a sealing key that is held in memory. */
function localKey(key: Uint8Array, random: Pick<Random, 'bytes'>): KeyWrapper {
  const id = createHash('sha256').update('serai sealing key\0').update(key).digest('hex').slice(0, idDigits);
  return {
    id,
    wrap: async (plain, purpose) => sealBytes(plain, { key, purpose }, random),
    unwrap: async (wrapped, purpose) => {
      const plain = openBytes(wrapped, { key, purpose });
      if (plain) return plain;
      throw new AppError(
        'invalid',
        `the ${purpose} cannot be decrypted: it was modified, or encrypted with another sealing key`,
      );
    },
    openOld: (sealed, purpose) => openBytes(sealed, { key, purpose }),
  };
}

/** Parses sealing keys, one base64 key per line. `where` names the source in errors. */
function readSealingKeys(text: string, where: string): Uint8Array[] {
  const keys = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => Buffer.from(line, 'base64'));
  if (keys.length > 0 && keys.every((key) => key.length === dataKeyBytes) && keys.length <= maxSealingKeys)
    return keys;
  throw new AppError(
    'invalid',
    `${where} does not hold ${dataKeyBytes} bytes in base64 on each line: restore it from a backup`,
  );
}

function wrappingOf(keys: readonly Uint8Array[], random: Pick<Random, 'bytes'>): SealingKeys {
  const all = keys.map((key) => localKey(key, random));
  const [active] = all;
  if (!active) throw new AppError('internal', 'there is no sealing key');
  return { active, all, exportKeys: () => linesOf(keys) };
}

const linesOf = (keys: readonly Uint8Array[]): string =>
  keys.map((key) => `${Buffer.from(key).toString('base64')}\n`).join('');

/**
 * Returns a loader for sealing keys (which encrypt the keyring's root keys) that are passed in directly, from the
 * environment or a test.
 */
export function staticSealingKeys(keys: Secret, random: Pick<Random, 'bytes'>): SealingKeySource {
  const read = (): SealingKeys =>
    wrappingOf(readSealingKeys(keys.reveal().replaceAll(',', '\n'), 'the provided sealing key'), random);
  return { open: async () => read() };
}

/**
 * Returns a loader for sealing keys (which encrypt the keyring's root keys) in a file that only the agent's user can
 * read. The file is created on the first start.
 */
export function sealingKeyFile(path: string, random: Pick<Random, 'bytes'>): SealingKeySource {
  const read = async (mayMake: boolean): Promise<readonly Uint8Array[]> => {
    await makePrivateDirectory(dirname(path));
    const stored = await readPrivateFile(path);
    if (stored !== undefined) return readSealingKeys(stored, `"${path}"`);
    if (!mayMake) {
      throw new AppError(
        'invalid',
        `"${path}" is missing, and the cluster's encrypted data, including its CA, cannot be decrypted without it: restore the file from a backup`,
      );
    }
    const key = random.bytes(dataKeyBytes);
    await writeFileAtomic(path, linesOf([key]));
    return [key];
  };
  return { open: async ({ mayMake }) => wrappingOf(await read(mayMake), random) };
}

/**
 * Stores the sealing keys (which encrypt the keyring's root keys) that another server exported, before a joining
 * server's first start.
 */
export async function installSealingKeys(path: string, text: string): Promise<void> {
  const keys = readSealingKeys(text, "the other server's response");
  await makePrivateDirectory(dirname(path));
  await writeFileAtomic(path, linesOf(keys));
}
