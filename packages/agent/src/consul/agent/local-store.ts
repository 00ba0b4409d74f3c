// SPDX-License-Identifier: MPL-2.0
// Persists the services and checks registered with this agent across restarts. They include tokens, so only the agent's
// user may read them.

import { readFile } from 'node:fs/promises';
import { AppError, writeFileAtomic } from '#base';
import type { CheckDefinition, ServiceDefinition } from '../catalog/input/definitions.ts';

export interface StoredCheck {
  readonly definition: CheckDefinition;
  readonly status: string;
  readonly output: string;
}

export interface StoredRegistrations {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly StoredCheck[];
  /** what the servers have not heard of yet: service, or `check/` and a check */
  readonly removed: readonly string[];
  /** `service/` or `check/` and the ID of what came from configuration files */
  readonly configured?: readonly string[];
}

const nothing: StoredRegistrations = { services: [], checks: [], removed: [] };

export class LocalStore {
  readonly #path: string;
  #writing: Promise<void> = Promise.resolve();

  constructor(path: string) {
    this.#path = path;
  }

  async read(): Promise<StoredRegistrations> {
    let text: string;
    try {
      text = await readFile(this.#path, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return nothing;
      throw error;
    }
    try {
      return { ...nothing, ...(JSON.parse(text) as StoredRegistrations) };
    } catch (cause) {
      throw new AppError(
        'internal',
        `${this.#path} is damaged: remove it, and register the services of this agent again`,
        { cause },
      );
    }
  }

  /** One after another; a crash leaves the one before. */
  write(registrations: StoredRegistrations): Promise<void> {
    const text = JSON.stringify(registrations);
    this.#writing = this.#writing
      .catch(() => {})
      .then(() => writeFileAtomic(this.#path, text, { directoryMode: 0o700 }));
    return this.#writing;
  }
}
