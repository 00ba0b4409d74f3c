// SPDX-License-Identifier: MPL-2.0
// Chooses a server's gossip keys: its keyring file, then the configuration, then a generated key.

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { AppError, type Logger, type Random, writeFileAtomic } from '#base';
import { GossipKey, Keyring, KeyringFile } from '#gossip';
import type { GossipSettings } from './settings.ts';

/**
 * Opens a server's gossip keyring. A key that a single server generated is replaced by the first configured one.
 * Other configured keys are ignored, because commands rotate keys and the configuration may be stale.
 * @throws AppError `invalid` if there is no key but other servers would need to share one
 */
export async function openKeyring(
  path: string,
  settings: GossipSettings,
  {
    log,
    random,
    isAlone = false,
  }: { readonly log: Logger; readonly random: Random; readonly isAlone?: boolean },
): Promise<KeyringFile> {
  const configured = settings.key && GossipKey.fromText(settings.key.reveal());
  const stored = await KeyringFile.load(path);
  const ownMark = `${path}.own`;
  if (stored) {
    if (!configured || stored.ring.has(configured)) return stored;
    // Servers that have joined keep the generated key, and could not read another.
    if (isAlone && existsSync(ownMark)) {
      await stored.replace(new Keyring([configured]));
      await rm(ownMark);
      log.info('the configured gossip key replaces the generated one', { keyring: path });
    } else log.warn('keyring exists but another key is configured: using the keyring', { keyring: path });
    return stored;
  }
  if (configured) return await KeyringFile.create(path, new Keyring([configured]));
  const { startJoin, retryJoin } = settings.join;
  if (settings.expect > 1 || startJoin.length + retryJoin.length > 0) {
    throw new AppError(
      'invalid',
      'several servers need the same gossip key: create one with "serai operator gossip keyring generate" and set server { encrypt = "…" } on each',
    );
  }
  log.info('generated a gossip key', { keyring: path });
  const made = await KeyringFile.create(path, new Keyring([GossipKey.generate(random)]));
  await writeFileAtomic(ownMark, 'The gossip key was generated. Setting "encrypt" replaces it.\n');
  return made;
}
