// SPDX-License-Identifier: MPL-2.0
// Persists digests of the rendered output that a task has been notified of, out of its reach. After an agent restart,
// the task is notified only of real changes. The digests are keyed, so that short secrets can't be guessed from them.

import { createHmac } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { bool, decode, list, map, str, struct } from '@serai/api';
import { type Random, writeFileAtomic } from '#base';

const fileName = 'templates.json';
const keyBytes = 32;

const StoredDigests = struct('digests', {
  key: str,
  told: map(str),
  lasting: map(bool),
  missingKeys: map(list(str)),
});

/**
 * Persists digests of the template output that a task was last notified of, so that `change_mode` applies to changes
 * across an agent restart.
 */
export class NotifiedDigests {
  readonly #path: string;
  readonly #key: Buffer;
  #digests: Readonly<Record<string, string>>;
  #lasting: Readonly<Record<string, boolean>>;
  /** The keys that each template's latest output lacks. They are stored with the next digests. */
  readonly missingKeys = new Map<string, readonly string[]>();

  private constructor(
    path: string,
    key: Buffer,
    digests: Readonly<Record<string, string>>,
    lasting: Readonly<Record<string, boolean>> = {},
  ) {
    this.#lasting = lasting;
    this.#path = path;
    this.#key = key;
    this.#digests = digests;
  }

  /** Loads the digests. A missing or damaged file counts as empty. */
  static async load(stateDir: string, random: Random): Promise<NotifiedDigests> {
    const path = join(stateDir, fileName);
    try {
      const stored = decode(StoredDigests, JSON.parse(await readFile(path, 'utf8')));
      const key = Buffer.from(stored.key, 'base64');
      if (key.length === keyBytes) {
        const loaded = new NotifiedDigests(path, key, stored.told ?? {}, stored.lasting ?? {});
        for (const [name, keys] of Object.entries(stored.missingKeys ?? {}))
          loaded.missingKeys.set(name, keys ?? []);
        return loaded;
      }
    } catch {
      // There is no file before the first start.
    }
    return new NotifiedDigests(path, Buffer.from(random.bytes(keyBytes)), {});
  }

  digest(data: Uint8Array): string {
    return createHmac('sha256', this.#key).update(data).digest('hex');
  }

  /** Returns the recorded digest of a template, if any. */
  of(name: string): string | undefined {
    return Object.hasOwn(this.#digests, name) ? this.#digests[name] : undefined;
  }

  /** Whether a template's output is known to hold no secret that can stop working. */
  isLasting(name: string): boolean {
    return this.#lasting[name] === true;
  }

  async record(
    digests: Readonly<Record<string, string>>,
    lasting: Readonly<Record<string, boolean>> = {},
  ): Promise<void> {
    this.#lasting = { ...this.#lasting, ...lasting };
    this.#digests = { ...this.#digests, ...digests };
    const text = JSON.stringify({
      key: this.#key.toString('base64'),
      told: this.#digests,
      lasting: this.#lasting,
      missingKeys: Object.fromEntries(this.missingKeys),
    });
    await writeFileAtomic(this.#path, text);
  }

  /** The seed of the task's random template functions; constant for the life of the allocation. */
  get seed(): Uint8Array {
    return this.#key;
  }
}
