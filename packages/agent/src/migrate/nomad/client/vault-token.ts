// SPDX-License-Identifier: MPL-2.0
// Takes over the Vault token that Nomad obtained for a running task. A new token would trigger the task's change mode.

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { SafeDir, Secret } from '#base';
import { fileTokenStore } from '#vault';

/** Where Nomad keeps the token in a task's directory. Releases before 1.6 have only the second. */
const tokenFiles = ['private/vault_token', 'secrets/vault_token'];
/** Nomad does not store the lease. This one applies until the agent renews the token, which it does when it starts. */
const assumedLeaseMs = 60_000;

/** Stores a task's token from Nomad as its token in Serai. A task without a readable one logs in again. */
export async function adoptVaultToken(
  of: {
    readonly allocRoot: string;
    readonly stateDir: string;
    readonly allocId: string;
    readonly task: string;
  },
  nowMs: number,
): Promise<void> {
  // The task can replace these files with links to files of the host.
  const files = new SafeDir(of.allocRoot);
  for (const name of tokenFiles) {
    const text = await files.readFile(join(of.allocId, of.task, name)).then(String, () => '');
    if (text.trim() === '') continue;
    const directory = join(of.stateDir, 'tasks', of.allocId, of.task);
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const lease = { leaseMs: assumedLeaseMs, firstLeaseMs: assumedLeaseMs, renewable: true, sinceMs: nowMs };
    return await fileTokenStore.store(directory, { ...lease, token: new Secret(text.trim()) });
  }
}
