// SPDX-License-Identifier: MPL-2.0
// Where a server keeps the secret of its machine token: in a file in memory, to which a link in its data directory leads.
// The file outlives the agent, so that commands can go to other servers while it restarts, but not a reboot.

import { existsSync, readFileSync, statfsSync } from 'node:fs';
import { readlink, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { type Random, replaceSymlink, writeFileAtomic } from '#base';
import { secretHash } from '#state';

const prefix = 'serai-token-';
/** The `statfs` type of tmpfs. */
const tmpfsType = 0x01021994;

/** Returns the path of the link. */
export const machineTokenLink = (dataDir: string): string => join(dataDir, 'machine-token');
/** Returns the path of the file in which releases up to 0.6.0 kept a lasting management token. */
export const operatorTokenFile = (dataDir: string): string => join(dataDir, 'operator-token');

/** Returns the secret in a file, or '' if it can't be read. */
export function readSecret(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}

/** /run comes first, because containers that share the host's IPC namespace see /dev/shm. */
function memoryDirectory(): string | undefined {
  const candidates = process.getuid?.() === 0 ? ['/run', '/dev/shm'] : ['/dev/shm'];
  return candidates.find((path) => existsSync(path) && statfsSync(path).type === tmpfsType);
}

/** Stores a secret in a new file, whose name nobody could foresee. Without a tmpfs, it is in the data directory. */
export async function storeMachineSecret(dataDir: string, secret: string, random: Random): Promise<void> {
  const path = join(memoryDirectory() ?? dataDir, prefix + random.uuid());
  const previous = await linkedFile(dataDir);
  await writeFile(path, `${secret}\n`, { flag: 'wx', mode: 0o600 });
  await replaceSymlink(machineTokenLink(dataDir), path);
  // This may fail: after a reboot, another user may own a file with the previous name.
  if (previous) await rm(previous, { force: true }).catch(() => {});
}

/** Deletes the secret and its link. */
export async function deleteMachineSecret(dataDir: string): Promise<void> {
  const file = await linkedFile(dataDir);
  if (file) await rm(file, { force: true }).catch(() => {});
  await rm(machineTokenLink(dataDir), { force: true });
}

async function linkedFile(dataDir: string): Promise<string | undefined> {
  const path = await readlink(machineTokenLink(dataDir)).catch(() => '');
  return basename(path).startsWith(prefix) ? path : undefined;
}

/** Deletes the token file of earlier releases. Its hash stays, so that the CLI recognizes a saved copy of that token. */
export async function retireOperatorToken(dataDir: string): Promise<void> {
  const file = operatorTokenFile(dataDir);
  await writeFileAtomic(`${file}.sha256`, secretHash(readSecret(file)));
  for (const suffix of ['.rejected', '.request', '']) await rm(file + suffix, { force: true });
}
