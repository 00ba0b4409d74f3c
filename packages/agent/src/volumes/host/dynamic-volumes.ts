// SPDX-License-Identifier: MPL-2.0
// Persists this node's dynamic host volumes in a file, so that they survive agent restarts.

import { readFile } from 'node:fs/promises';
import {
  decode,
  float,
  type KeptHostVolume,
  list,
  NodeVolumeOrder,
  type Static,
  str,
  struct,
} from '@serai/api';
import { AppError, type Clock, type Logger, SerialQueue, writeFileAtomic } from '#base';
import type { CreatedHostVolume, HostVolumePlugins, HostVolumeRequest } from './volume-plugins.ts';
import { mkdirPlugin } from './volume-plugins.ts';

const StoredVolumes = list(
  struct('volume', { order: NodeVolumeOrder, made: struct('result', { path: str, bytes: float }) }),
);

interface MadeRecord {
  readonly order: HostVolumeRequest;
  readonly made: CreatedHostVolume;
}

/** Dependencies of `DynamicHostVolumes`, which creates, deletes and persists a node's dynamic host volumes. */
export interface DynamicHostVolumesDependencies {
  readonly plugins: HostVolumePlugins;
  readonly exists: (path: string) => Promise<boolean>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Time in milliseconds that agent startup waits for plugins to restore their volumes. */
const restoreWaitMs = 10_000;

/** Reads the file with a node's dynamic host volumes. @throws AppError if it is damaged */
export async function readDynamicVolumes(path: string): Promise<readonly MadeRecord[]> {
  const text = await readFile(path, 'utf8').catch(() => '');
  if (text === '') return [];
  try {
    return decode(StoredVolumes, JSON.parse(text)) ?? [];
  } catch (cause) {
    const message = `${path} is damaged: restore it, or delete it and register its volumes again`;
    throw new AppError('internal', message, { cause });
  }
}

/** Creates, deletes and persists this node's dynamic host volumes. */
export class DynamicHostVolumes {
  readonly #path: string;
  readonly #deps: DynamicHostVolumesDependencies;
  readonly #records = new Map<string, MadeRecord>();
  /** IDs of the volumes that are ready for use. */
  readonly #ready = new Set<string>();
  /** Serializes changes. */
  readonly #queue = new SerialQueue();

  constructor(path: string, dependencies: DynamicHostVolumesDependencies) {
    this.#path = path;
    this.#deps = dependencies;
  }

  get ready(): readonly {
    readonly id: string;
    readonly name: string;
    readonly path: string;
    readonly readOnly: boolean;
  }[] {
    return [...this.#records.values()]
      .filter(({ order }) => this.#ready.has(order.ID))
      .map(({ order, made }) => ({
        id: order.ID,
        name: order.Name,
        path: made.path,
        readOnly: order.ReadOnly,
      }));
  }

  /** Returns the volumes that were created for another node, which this machine was before it was reset. */
  keptFrom(nodeId: string): Static<typeof KeptHostVolume>[] {
    return [...this.#records.values()]
      .filter(({ order }) => order.NodeID !== '' && order.NodeID !== nodeId)
      .map(({ order, made }) => ({ Order: order, HostPath: made.path }));
  }

  /** Records that the servers have given these volumes to this node. */
  async adopted(ids: readonly string[], NodeID: string): Promise<void> {
    await this.#queue.run(async () => {
      const moved = ids
        .flatMap((id) => this.#records.get(id) ?? [])
        .filter(({ order }) => order.NodeID !== NodeID);
      for (const { order, made } of moved) this.#records.set(order.ID, { order: { ...order, NodeID }, made });
      if (moved.length > 0) await this.#save();
    });
  }

  /** Has the plugins restore all volumes, since a reboot removes mounts. Calls `onLate` if they finish after this returns. */
  async restore(onLate: () => void): Promise<void> {
    for (const record of await readDynamicVolumes(this.#path)) this.#records.set(record.order.ID, record);
    const restored = Promise.all([...this.#records.values()].map((record) => this.#prepare(record)));
    if (this.#records.size === 0) return;
    const waited = new AbortController();
    const late = this.#deps.clock.sleep(restoreWaitMs, waited.signal).then(
      () => true,
      () => false,
    );
    const isLate = await Promise.race([restored.then(() => false), late]);
    waited.abort();
    if (isLate) void restored.then(onLate);
  }

  async put(order: HostVolumeRequest): Promise<CreatedHostVolume> {
    return await this.#queue.run(async () => {
      const before = this.#records.get(order.ID);
      const taken = [...this.#records.values()].find(
        ({ order: other }) => other.Name === order.Name && other.ID !== order.ID,
      );
      if (taken)
        throw new AppError('conflict', `the node already has a volume named ${JSON.stringify(order.Name)}`);
      let made: CreatedHostVolume | undefined;
      try {
        made = await this.#make(order, before?.made);
        if (before) await this.#deps.plugins.update(order, before.order, made);
        this.#records.set(order.ID, { order, made });
        await this.#save();
      } catch (error) {
        if (before) this.#records.set(order.ID, before);
        else {
          this.#records.delete(order.ID);
          await this.#undo(order, made);
        }
        throw error;
      }
      this.#ready.add(order.ID);
      return made;
    });
  }

  /** Returns the plugin and path of a volume, whether it is ready or not. */
  find(id: string): { readonly pluginId: string; readonly path: string } | undefined {
    const record = this.#records.get(id);
    return record && { pluginId: record.order.PluginID, path: record.made.path };
  }

  /** Deletes a volume, or with `keepsData` only forgets it. An unknown ID is ignored, so the call can be retried. */
  async delete(id: string, { keepsData = false } = {}): Promise<void> {
    await this.#queue.run(async () => {
      const record = this.#records.get(id);
      if (!record) return;
      const { order, made } = record;
      // The data of a registered volume is left in place.
      if (order.PluginID !== '' && !keepsData) await this.#deps.plugins.delete(order, made.path);
      this.#records.delete(id);
      this.#ready.delete(id);
      await this.#save();
    });
  }

  async #make(order: HostVolumeRequest, existing: CreatedHostVolume | undefined): Promise<CreatedHostVolume> {
    if (order.PluginID !== '') {
      const made = await this.#deps.plugins.create(order, existing);
      if (existing) await this.#requireSameData(existing.path, made.path);
      return made;
    }
    if (!(await this.#deps.exists(order.HostPath)))
      throw new AppError('invalid', `${order.HostPath} does not exist on the node`);
    return { path: order.HostPath, bytes: 0 };
  }

  /** An update must not point a volume at a missing directory, or away from its data. */
  async #requireSameData(before: string, now: string): Promise<void> {
    const { exists } = this.#deps;
    if (!(await exists(now)))
      throw new AppError(
        'conflict',
        `${now} does not exist on the node: restore it, or delete the volume and create it again`,
      );
    if (now !== before && (await exists(before)))
      throw new AppError(
        'conflict',
        `the volume's data is in ${before}, but its plugin now returns ${now}: move the data there first`,
      );
  }

  /** Cleans up after a failed creation. It only logs its own failure, so that the original error is reported. */
  async #undo(order: HostVolumeRequest, made: CreatedHostVolume | undefined): Promise<void> {
    if (order.PluginID === '') return;
    await this.#deps.plugins.delete(order, made?.path ?? '').catch((error: unknown) => {
      this.#deps.log.warn('failed to clean up a partially created volume', { volume: order.Name, error });
    });
  }

  async #prepare({ order, made }: MadeRecord): Promise<void> {
    const { plugins } = this.#deps;
    try {
      const now = order.PluginID === '' ? made : await plugins.create(order, made);
      if (order.PluginID === mkdirPlugin) this.#records.set(order.ID, { order, made: now });
      this.#ready.add(order.ID);
    } catch (error) {
      this.#deps.log.error('failed to restore a volume', { volume: order.Name, error });
    }
  }

  async #save(): Promise<void> {
    await writeFileAtomic(this.#path, JSON.stringify([...this.#records.values()]));
  }
}
