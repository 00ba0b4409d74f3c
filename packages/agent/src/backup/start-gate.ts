// SPDX-License-Identifier: MPL-2.0
// Blocks a restic backup between opening its repository, which takes most of a second, and reading the first file. Its
// exclude file is a named pipe, which stays open and empty until the backup may go on.

import { constants, type FileHandle, open } from 'node:fs/promises';
import type { Clock } from '#base';

const pollMs = 20;

/** Waits until restic reads the named pipe, and returns the end whose closing lets it go on. */
export async function untilAtGate(pipe: string, clock: Clock, signal: AbortSignal): Promise<FileHandle> {
  for (;;) {
    try {
      return await open(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO') throw error;
    }
    await clock.sleep(pollMs, signal);
  }
}
