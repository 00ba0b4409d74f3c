// SPDX-License-Identifier: MPL-2.0
// A write-ahead record of this node's CSI mounts, so that an agent killed at any point knows what to undo. It holds no
// secrets, since unmounting needs none.

import { readFile } from 'node:fs/promises';
import { AppError, writeFileAtomic } from '#base';

export interface MountRecord {
  readonly allocId: string;
  readonly namespace: string;
  /** as the group calls it */
  readonly name: string;
  readonly volumeId: string;
  /** '' : the servers have not answered yet, so nothing was mounted */
  readonly pluginId: string;
  readonly externalId: string;
  /** below the folder of the plugin */
  readonly staging: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** the plugin wants to be told when the last user is gone */
  readonly isStaged: boolean;
  /** boot in which all of it succeeded; '' : it may be half done */
  readonly mountedIn: string;
}

export class MountBook {
  readonly #path: string;
  readonly #records = new Map<string, MountRecord>();
  /** one write after another */
  #saving: Promise<void> = Promise.resolve();

  constructor(path: string) {
    this.#path = path;
  }

  async load(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    if (text === '') return;
    try {
      for (const record of JSON.parse(text) as readonly MountRecord[])
        this.#records.set(keyOf(record), record);
    } catch (cause) {
      const help = `${this.#path} is damaged: unmount what is below the folder "csi" beside it, then delete the file`;
      throw new AppError('internal', help, { cause });
    }
  }

  all(): readonly MountRecord[] {
    return [...this.#records.values()];
  }

  of(allocId: string): readonly MountRecord[] {
    return this.all().filter((record) => record.allocId === allocId);
  }

  get(allocId: string, name: string): MountRecord | undefined {
    return this.#records.get(keyOf({ allocId, name }));
  }

  /** Others that have the same volume on this node. */
  sharers(record: MountRecord): readonly MountRecord[] {
    return this.all().filter(
      (other) =>
        other.allocId !== record.allocId &&
        other.pluginId === record.pluginId &&
        other.externalId === record.externalId &&
        other.staging === record.staging,
    );
  }

  async put(record: MountRecord): Promise<void> {
    this.#records.set(keyOf(record), record);
    await this.#save();
  }

  async delete(record: MountRecord): Promise<void> {
    this.#records.delete(keyOf(record));
    await this.#save();
  }

  async #save(): Promise<void> {
    const next = this.#saving
      .catch(() => {})
      .then(() => writeFileAtomic(this.#path, JSON.stringify(this.all())));
    this.#saving = next;
    await next;
  }
}

const keyOf = ({ allocId, name }: Pick<MountRecord, 'allocId' | 'name'>): string => `${allocId}/${name}`;
