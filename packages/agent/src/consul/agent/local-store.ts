// SPDX-License-Identifier: MPL-2.0
// Persists the services and checks registered with this agent across restarts. They include tokens, so only the agent's
// user may read them.

import { readFile } from 'node:fs/promises';
import { decode, int, list, opt, str, struct } from '@serai/api';
import { AppError, writeFileAtomic } from '#base';
import { CheckDefinition, ServiceDefinition } from '../catalog/input/definitions.ts';

/** A Consul health check with its last result, as an agent persists it across restarts. */
export interface StoredCheck {
  readonly definition: CheckDefinition;
  readonly status: string;
  readonly output: string;
  /** When a TTL check's status expires, in Unix milliseconds. Older files lack it. */
  readonly expiresAtMs?: number | undefined;
}

/** The contents of the file that persists an agent's services and checks. */
export interface StoredRegistrations {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly StoredCheck[];
  /** Deregistrations that have not reached the servers yet, as `service/<id>` or `check/<id>`. */
  readonly removed: readonly string[];
  /** The keys (`service/<id>`, `check/<id>`) of registrations from configuration files. */
  readonly configured?: readonly string[];
}

const nothing: StoredRegistrations = { services: [], checks: [], removed: [] };

const fileSchema = struct('StoredRegistrations', {
  services: list(ServiceDefinition),
  checks: list(
    struct('StoredCheck', { definition: CheckDefinition, status: str, output: str, expiresAtMs: opt(int) }),
  ),
  removed: list(str),
  configured: list(str),
});

/**
 * Reads and writes the file in which an agent keeps its registered Consul services and health checks across restarts.
 */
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
      const { services, checks, removed, configured } = decode(fileSchema, JSON.parse(text));
      return {
        services: services ?? [],
        checks: checks ?? [],
        removed: removed ?? [],
        configured: configured ?? [],
      };
    } catch (cause) {
      throw new AppError(
        'internal',
        `${this.#path} is corrupt: remove it, and register the services of this agent again`,
        { cause },
      );
    }
  }

  /** Writes are serialized and atomic, so a crash leaves the previous contents. */
  write(registrations: StoredRegistrations): Promise<void> {
    const text = JSON.stringify(registrations);
    this.#writing = this.#writing
      .catch(() => {})
      .then(() => writeFileAtomic(this.#path, text, { directoryMode: 0o700 }));
    return this.#writing;
  }
}
