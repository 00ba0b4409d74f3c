// SPDX-License-Identifier: MPL-2.0
// Records which images the agent has pulled or loaded, and which namespaces may use each without pulling it again. The
// daemon's image cache has no access control of its own. Images without a record are the operator's.

import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { any, decode, list, map, str } from '@serai/api';
import { AppError, writeFileAtomic } from '#base';

/**
 * The Nomad namespaces whose jobs may run a Docker image cached on this node, because they pulled or loaded it
 * themselves. It is `all` if the image was pulled without a job's credentials.
 */
export type Owners = readonly string[] | 'all';

const StoredOwners = map(any);

function decodeOwners(value: unknown): Owners {
  return value === 'all' ? value : (decode(list(str), value, 'owners') ?? []);
}

/** Persists which namespaces may use each Docker image that the agent has pulled or loaded. */
export class ImageOwners {
  readonly #path: string | undefined;
  #records: Promise<Map<string, Owners>> | undefined;

  /** Without a directory, the records are kept in memory only. */
  constructor(stateDir: string | undefined, prefix = 'docker') {
    this.#path = stateDir === undefined ? undefined : join(stateDir, `${prefix}-images.json`);
  }

  /** By image ID. @throws AppError when the file is unreadable: treating it as empty would open private images. */
  async all(): Promise<ReadonlyMap<string, Owners>> {
    return await this.#loaded();
  }

  /** Returns an image's record from another driver or socket, which may lead to the same image store. */
  async elsewhere(id: string): Promise<Owners | undefined> {
    if (this.#path === undefined) return undefined;
    const directory = dirname(this.#path);
    for (const name of await readdir(directory).catch(() => [])) {
      const [, prefix] = /^(docker|podman\.[\w-]+)(?<!-unused)-images\.json$/.exec(name) ?? [];
      if (prefix === undefined || name === basename(this.#path)) continue;
      const owners = (await new ImageOwners(directory, prefix).all()).get(id);
      if (owners !== undefined) return owners;
    }
    return undefined;
  }

  async add(id: string, owners: Owners): Promise<void> {
    const records = await this.#loaded();
    const before = records.get(id) ?? [];
    if (before === 'all') return;
    records.set(id, owners === 'all' ? owners : [...new Set([...before, ...owners])]);
    await this.#save(records);
  }

  async forget(id: string): Promise<void> {
    const records = await this.#loaded();
    if (records.delete(id)) await this.#save(records);
  }

  #loaded(): Promise<Map<string, Owners>> {
    this.#records ??= this.#read().catch((error: unknown) => {
      this.#records = undefined;
      throw error;
    });
    return this.#records;
  }

  async #read(): Promise<Map<string, Owners>> {
    if (this.#path === undefined) return new Map();
    try {
      const stored = decode(StoredOwners, JSON.parse(await readFile(this.#path, 'utf8')), 'images');
      if (stored === null) throw new Error('it is not an object');
      return new Map(Object.entries(stored).map(([id, owners]) => [id, decodeOwners(owners)]));
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return new Map();
      throw new AppError(
        'internal',
        `the image records in ${this.#path} can't be read: ${AppError.from(cause).message}; restore the file, or delete it along with the node's private images`,
        { cause },
      );
    }
  }

  async #save(records: ReadonlyMap<string, Owners>): Promise<void> {
    if (this.#path === undefined) return;
    await writeFileAtomic(this.#path, JSON.stringify(Object.fromEntries(records)), { directoryMode: 0o700 });
  }
}
