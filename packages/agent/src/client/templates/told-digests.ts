// SPDX-License-Identifier: MPL-2.0
// Persists digests of the rendered output that a task has been notified of, out of its reach. After an agent restart,
// the task is notified only of real changes. The digests are keyed, so that short secrets can't be guessed from them.

import { createHmac } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Random, writeFileAtomic } from '#base';

const fileName = 'templates.json';
const keyBytes = 32;

export class ToldDigests {
  readonly #path: string;
  readonly #key: Buffer;
  #told: Readonly<Record<string, string>>;

  private constructor(path: string, key: Buffer, told: Readonly<Record<string, string>>) {
    this.#path = path;
    this.#key = key;
    this.#told = told;
  }

  /** A file that is missing or broken counts as none. */
  static async load(stateDir: string, random: Random): Promise<ToldDigests> {
    const path = join(stateDir, fileName);
    try {
      const stored = JSON.parse(await readFile(path, 'utf8')) as {
        key: string;
        told: Record<string, string>;
      };
      const key = Buffer.from(stored.key, 'base64');
      if (key.length === keyBytes) return new ToldDigests(path, key, stored.told);
    } catch {
      // the first start
    }
    return new ToldDigests(path, Buffer.from(random.bytes(keyBytes)), {});
  }

  digest(data: Uint8Array): string {
    return createHmac('sha256', this.#key).update(data).digest('hex');
  }

  /** Of what the process has; undefined: it was told of nothing by that name. */
  of(name: string): string | undefined {
    return Object.hasOwn(this.#told, name) ? this.#told[name] : undefined;
  }

  async tell(digests: Readonly<Record<string, string>>): Promise<void> {
    this.#told = { ...this.#told, ...digests };
    const text = JSON.stringify({ key: this.#key.toString('base64'), told: this.#told });
    await writeFileAtomic(this.#path, text);
  }

  /** The seed of the task's random template functions; constant for the life of the allocation. */
  get seed(): Uint8Array {
    return this.#key;
  }
}
