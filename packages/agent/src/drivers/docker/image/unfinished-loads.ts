// SPDX-License-Identifier: MPL-2.0
// Records the loads of pushed images that may not have reached the disk. A daemon lists an image before its layers are
// synced, so a power cut can leave it with empty files.

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { runProgram, syncDirectory, writeFileAtomic } from '#base';
import { dataRootOf } from '../engine/data-root.ts';
import type { EngineClient } from '../engine/engine-client.ts';

/** Keeps one file for each image that is being loaded. Without a state directory, it records nothing. */
export class UnfinishedLoads {
  readonly #engine: EngineClient;
  readonly #directory: string | undefined;

  constructor(engine: EngineClient, stateDir: string | undefined, prefix = 'docker') {
    this.#engine = engine;
    this.#directory = stateDir && join(stateDir, `${prefix}-loads`);
  }

  has(id: string): boolean {
    const path = this.#pathOf(id);
    return path !== undefined && existsSync(path);
  }

  async begin(id: string): Promise<void> {
    const path = this.#pathOf(id);
    if (path) await writeFileAtomic(path, '', { directoryMode: 0o700 });
  }

  /** Syncs the daemon's data, and drops the record. An image that can't be synced is still usable. */
  async finish(id: string, signal: AbortSignal): Promise<void> {
    const path = this.#pathOf(id);
    if (!path) return;

    const root = await dataRootOf(this.#engine);
    if (root) await runProgram('sync', ['-f', root], { signal }).catch(() => signal.throwIfAborted());
    await rm(path, { force: true });
    // A record that returned after a power cut would make the next start depend on the servers.
    await syncDirectory(dirname(path));
  }

  #pathOf(id: string): string | undefined {
    return this.#directory && join(this.#directory, `image-${id.replace('sha256:', '')}`);
  }
}
