// SPDX-License-Identifier: MPL-2.0
// Dynamic node metadata, which is set at run time. It overrides the configured metadata and persists across agent
// restarts.

import { readFile } from 'node:fs/promises';
import { AppError, SerialQueue, writeFileAtomic } from '#base';

/** Maximum number of dynamic node metadata keys. Updates that exceed it are rejected. */
export const maxDynamicKeys = 256;
/** Maximum length in characters of a dynamic node metadata key or value. Longer ones are rejected. */
const maxDynamicLength = 1_024;

/** A client node's metadata: the key-value pairs that jobs read as `${meta.*}`. */
export type Meta = Readonly<Record<string, string>>;
/** Changes to a node's metadata. A null value removes a key that the configuration sets. */
export type MetaChanges = Readonly<Record<string, string | null>>;

/** Keys must be usable in a constraint, like those in the configuration. */
const keyPattern = /^[^\s.${}"]+(\.[^\s.${}"]+)*$/;

/** A node's metadata: the configured values, overlaid with persistent changes made at run time. */
export class DynamicMeta {
  readonly #path: string;
  readonly #fixed: Meta;
  #dynamic: MetaChanges = {};
  /** Serializes writes. */
  readonly #saving = new SerialQueue();

  constructor(options: { readonly path: string; readonly fixed: Meta }) {
    this.#path = options.path;
    this.#fixed = options.fixed;
  }

  /** Loads the stored changes. @throws AppError if the file is damaged */
  async load(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw new AppError('internal', `can't read ${this.#path}: ${error.message}`, { cause: error });
    });
    if (text !== undefined) this.#dynamic = parse(text, this.#path);
  }

  get fixed(): Meta {
    return this.#fixed;
  }
  get dynamic(): MetaChanges {
    return this.#dynamic;
  }
  /** The effective metadata, as it is registered. */
  get merged(): Meta {
    const entries = Object.entries({ ...this.#fixed, ...this.#dynamic });
    return Object.fromEntries(entries.flatMap(([key, value]) => (value === null ? [] : [[key, value]])));
  }

  /** Applies and persists changes. Returns whether the effective metadata changed. */
  async apply(changes: MetaChanges): Promise<boolean> {
    check(changes);
    const before = JSON.stringify(this.merged);
    const next = Object.entries({ ...this.#dynamic, ...changes }).filter(
      // Only a configured key needs a tombstone.
      ([key, value]) => value !== null || Object.hasOwn(this.#fixed, key),
    );
    if (next.length > maxDynamicKeys) {
      throw new AppError('invalid', `more than ${maxDynamicKeys} keys of dynamic metadata: unset some first`);
    }
    this.#dynamic = Object.fromEntries(next);
    const text = JSON.stringify(this.#dynamic);
    await this.#saving.run(() => writeFileAtomic(this.#path, text));
    return JSON.stringify(this.merged) !== before;
  }
}

function check(changes: MetaChanges): void {
  const entries = Object.entries(changes);
  if (entries.length === 0) throw new AppError('invalid', 'missing required Meta object');
  for (const [key, value] of entries) {
    if (!keyPattern.test(key)) throw new AppError('invalid', `invalid metadata key ${JSON.stringify(key)}`);
    if (Math.max(key.length, value?.length ?? 0) > maxDynamicLength) {
      const shown = JSON.stringify(key.slice(0, 60));
      throw new AppError('invalid', `metadata ${shown} is longer than ${maxDynamicLength} characters`);
    }
  }
}

function parse(text: string, path: string): MetaChanges {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
      const entries = Object.entries(value);
      if (entries.every(([, item]) => item === null || typeof item === 'string')) return value as MetaChanges;
    }
  } catch {
    // Reported below.
  }
  throw new AppError(
    'invalid',
    `${path} does not contain valid node metadata; remove it to start without dynamic metadata`,
  );
}
