// SPDX-License-Identifier: MPL-2.0
// Records the loads of pushed images that may not have reached the disk. A daemon lists an image before its layers are
// synced, so a power cut can leave it with empty files.

import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { runProgram, syncDirectory, writeFileAtomic } from '#base';
import { readBootId } from '#supervisor';
import { dataRootOf } from '../engine/data-root.ts';
import type { EngineClient } from '../engine/engine-client.ts';

/** Keeps one file with the boot's ID for each image that is not synced. Without a state directory, it records nothing. */
export class UnfinishedLoads {
  readonly #engine: EngineClient;
  readonly #directory: string | undefined;
  /** Identifies each image's latest load, which an earlier sync does not cover. */
  readonly #latest = new Map<string, symbol>();
  /** The images that a power cut may have damaged, with the times of their loads in Unix milliseconds. */
  readonly suspects: Promise<Map<string, number>>;

  constructor(engine: EngineClient, stateDir: string | undefined, prefix = 'docker') {
    this.#engine = engine;
    this.#directory = stateDir && join(stateDir, `${prefix}-loads`);
    this.suspects = this.#read();
  }

  /** Records a load. Disposing of the result syncs it in the background. A suspect stays one until `forget`. */
  async begin(id: string): Promise<Disposable | undefined> {
    if (!this.#directory) return undefined;
    const isSuspect = (await this.suspects).has(id);
    this.#latest.set(id, Symbol());
    await writeFileAtomic(this.#pathOf(id), isSuspect ? '' : readBootId(), { directoryMode: 0o700 });
    return isSuspect ? undefined : { [Symbol.dispose]: () => void this.#sync(id).catch(() => {}) };
  }

  async forget(id: string): Promise<void> {
    (await this.suspects).delete(id);
    this.#latest.delete(id);
    await rm(this.#pathOf(id), { force: true });
    // A record that returned after a power cut would make the next start depend on the servers.
    await syncDirectory(dirname(this.#pathOf(id)));
  }

  async #read(): Promise<Map<string, number>> {
    const suspects = new Map<string, number>();
    const names = this.#directory ? await readdir(this.#directory).catch(() => []) : [];
    for (const name of names.filter((each) => /^image-[\da-f]+$/.test(each))) {
      const id = name.replace('image-', 'sha256:');
      const bootId = await readFile(this.#pathOf(id), 'utf8').catch(() => '');
      const file = await stat(this.#pathOf(id)).catch(() => undefined);
      if (bootId === readBootId()) this.#sync(id).catch(() => {});
      else if (file) suspects.set(id, file.mtimeMs);
    }
    return suspects;
  }

  /** An image that can't be synced is still usable. Docker's containerd store has a directory of its own. */
  async #sync(id: string): Promise<void> {
    const load = this.#latest.get(id);
    const root = await dataRootOf(this.#engine);
    if (root) await runProgram('sync', ['-f', root, '/var/lib/containerd']).catch(() => {});
    if (this.#latest.get(id) === load) await this.forget(id);
  }

  #pathOf(id: string): string {
    return join(this.#directory ?? '', `image-${id.replace('sha256:', '')}`);
  }
}
