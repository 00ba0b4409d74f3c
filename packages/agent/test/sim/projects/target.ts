// SPDX-License-Identifier: MPL-2.0
// The backup target, as restic presents it to servers and nodes. It can hang or be full.

import type { Repository, Snapshot } from '#backup';
import { AppError, type Clock } from '#base';
import { backupStallTimeoutMs } from '../../../src/backup/command.ts';
import type { BackupTools } from '../../../src/server/backup/context.ts';

export interface StoredSnapshot extends Snapshot {
  readonly rows: readonly number[];
}

const fault = (restic: string, text: string): AppError =>
  new AppError('unavailable', text, { context: { restic } });

/** A process that runs restic. */
interface Access {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
}

export class Target {
  condition: 'healthy' | 'hanging' | 'full' = 'healthy';
  /** The rows of every snapshot that was ever made, by ID. */
  readonly history = new Map<string, readonly number[]>();
  readonly #repositories = new Map<string, { readonly password: string; snapshots: StoredSnapshot[] }>();

  has(path: string, id: string): boolean {
    return this.#repositories.get(path)?.snapshots.some((each) => each.id === id) ?? false;
  }

  /** Returns the tools of one run of the server. */
  tools(clock: Clock): BackupTools {
    return {
      directory: '',
      prepareState: async () => ({ paths: [], [Symbol.asyncDispose]: async () => {} }),
      restic: {
        init: async ({ path, password }, signal) => {
          await this.#reach({ clock, signal });
          this.#requireSpace();
          this.#repositories.set(path, { password: password.reveal(), snapshots: [] });
        },
        snapshots: async (repository, signal) => [
          ...(await this.open(repository, { clock, signal })).snapshots,
        ],
        backup: (repository, _input, { tags, signal }) =>
          this.add(repository, { tags, rows: [] }, { clock, signal }),
        forget: async (repository, ids) => {
          const found = await this.open(repository, { clock, signal: undefined });
          found.snapshots = found.snapshots.filter(({ id }) => !ids.includes(id));
        },
        pack: () => Promise.reject(new Error('the simulated target holds no files')),
        check: async (repository) => void (await this.open(repository, { clock, signal: undefined })),
      },
    };
  }

  async open({ path, password }: Repository, access: Access): Promise<{ snapshots: StoredSnapshot[] }> {
    await this.#reach(access);
    const found = this.#repositories.get(path);
    if (!found) throw fault('no-repository', 'the target has no such repository');
    if (found.password !== password.reveal()) throw fault('wrong-key', 'wrong key');
    return found;
  }

  async add(repository: Repository, { tags, rows }: Pick<StoredSnapshot, 'tags' | 'rows'>, access: Access) {
    const found = await this.open(repository, access);
    this.#requireSpace();
    const id = String(this.history.size + 1).padStart(8, '0');
    found.snapshots.push({ id, tags, rows: [...rows], timeMs: access.clock.nowMs() });
    this.history.set(id, [...rows]);
    return { id, bytes: rows.length };
  }

  #requireSpace(): void {
    if (this.condition === 'full') throw fault('other', 'no space left on the backup target');
  }

  async #reach({ clock, signal }: Access): Promise<void> {
    await clock.sleep(300, signal);
    if (this.condition !== 'hanging') return;
    await clock.sleep(backupStallTimeoutMs, signal);
    throw fault('other', 'the backup target did not respond in time');
  }
}
