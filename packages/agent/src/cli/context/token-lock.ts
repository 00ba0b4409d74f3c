// SPDX-License-Identifier: MPL-2.0
// Lets one command at a time replace saved secrets. Otherwise a slower rotation could overwrite a finished one's.

import { mkdir, rm, stat } from 'node:fs/promises';
import type { Clock } from '#base';

/** Age in milliseconds from which a lock counts as left by a killed command. */
const staleLockMs = 10_000;
const pollMs = 50;

/** Runs `work` while it holds the lock beside a token file. */
export async function withTokenLock(
  tokenFile: string,
  clock: Clock,
  work: () => Promise<void>,
): Promise<void> {
  const lock = `${tokenFile}.lock`;
  const remove = (): Promise<void> => rm(lock, { recursive: true, force: true });
  for (; ; await clock.sleep(pollMs)) {
    try {
      await mkdir(lock);
      break;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    const held = await stat(lock).catch(() => undefined);
    if (held && Math.abs(clock.nowMs() - held.mtimeMs) > staleLockMs) await remove();
  }
  await work().finally(remove);
}
