// SPDX-License-Identifier: MPL-2.0
// A write-ahead record of this node's CSI mounts, so that an agent killed at any point knows what to undo. It holds no
// secrets, since unmounting needs none.

import { readFile } from 'node:fs/promises';
import { bool, decode, list, str, struct } from '@serai/api';
import { AppError, writeFileAtomic } from '#base';

const StoredMounts = list(
  struct('mount', {
    allocId: str,
    namespace: str,
    name: str,
    volumeId: str,
    pluginId: str,
    externalId: str,
    staging: str,
    target: str,
    readOnly: bool,
    isStaged: bool,
    mountedIn: str,
  }),
);

/** The stored state of one CSI volume mount of one allocation. */
export interface CsiMountRecord {
  readonly allocId: string;
  readonly namespace: string;
  /** The label of the group's `volume` block. */
  readonly name: string;
  readonly volumeId: string;
  /** Empty until the claim has succeeded, in which case nothing is mounted. */
  readonly pluginId: string;
  readonly externalId: string;
  /** `staging` and `target` are relative to the plugin's mount directory. */
  readonly staging: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** Whether the volume must be unstaged after its last user is gone. */
  readonly isStaged: boolean;
  /** The boot ID under which the mount completed. Empty while it may be incomplete. */
  readonly mountedIn: string;
}

/** Persists this node's CSI mounts in a file. */
export class CsiMountStore {
  readonly #path: string;
  readonly #records = new Map<string, CsiMountRecord>();
  /** Serializes writes. */
  #saving: Promise<void> = Promise.resolve();

  constructor(path: string) {
    this.#path = path;
  }

  async load(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    if (text === '') return;
    try {
      for (const record of decode(StoredMounts, JSON.parse(text)) ?? [])
        this.#records.set(keyOf(record), record);
    } catch (cause) {
      const help = `${this.#path} is damaged: unmount everything under the "csi" directory next to it, then delete the file`;
      throw new AppError('internal', help, { cause });
    }
  }

  all(): readonly CsiMountRecord[] {
    return [...this.#records.values()];
  }

  of(allocId: string): readonly CsiMountRecord[] {
    return this.all().filter((record) => record.allocId === allocId);
  }

  get(allocId: string, name: string): CsiMountRecord | undefined {
    return this.#records.get(keyOf({ allocId, name }));
  }

  /** Returns the mounts of other allocations that share this one's staging directory. */
  sharers(record: CsiMountRecord): readonly CsiMountRecord[] {
    return this.all().filter(
      (other) =>
        other.allocId !== record.allocId &&
        other.pluginId === record.pluginId &&
        other.externalId === record.externalId &&
        other.staging === record.staging,
    );
  }

  async put(record: CsiMountRecord): Promise<void> {
    this.#records.set(keyOf(record), record);
    await this.#save();
  }

  async delete(record: CsiMountRecord): Promise<void> {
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

const keyOf = ({ allocId, name }: Pick<CsiMountRecord, 'allocId' | 'name'>): string => `${allocId}/${name}`;
