// SPDX-License-Identifier: MPL-2.0
// The three kinds of volume on a node, as backups see them: a directory that can be found, created and retired.

import { basename } from 'node:path';
import type { BackupOrder, BackupOrderResult, OrderedVolume } from '@serai/api';
import { backupError, type VolumeStore } from '#backup';
import { AppError } from '#base';
import type { NamedVolumes } from '#drivers';
import type { HostVolumes } from '#volumes';
import type { TaskDrivers } from '../options.ts';

type Installed = Pick<BackupOrderResult, 'HostPath' | 'CapacityBytes' | 'KeptPath'>;

/** Finds, replaces and retires the directories of this node's volumes. */
export class NodeVolumes {
  readonly #host: HostVolumes;
  readonly #drivers: TaskDrivers;
  readonly #store: VolumeStore;

  constructor(host: HostVolumes, drivers: TaskDrivers, store: VolumeStore) {
    this.#host = host;
    this.#drivers = drivers;
    this.#store = store;
  }

  /** Returns a volume's directory, which may be missing, or undefined if the node has no such volume. */
  async find({ ID, Kind, Name }: OrderedVolume): Promise<string | undefined> {
    if (Kind === 'docker') return await this.#docker.find(Name);
    return Kind === 'host' ? this.#host.findDynamic(ID)?.path : this.#host.staticPath(Name);
  }

  /** Returns a directory on the disk that would get a volume that the node lacks, if that is known. */
  async rootFor({ Kind }: OrderedVolume): Promise<string | undefined> {
    return Kind === 'docker' ? await this.#docker.root() : undefined;
  }

  /** Whether a container has the volume mounted, which need not be a task's. */
  async isMounted({ Kind, Name }: OrderedVolume): Promise<boolean> {
    return Kind === 'docker' && (await this.#docker.isMounted(Name));
  }

  /** @throws AppError if the node has such a volume */
  async requireNew(volume: OrderedVolume): Promise<void> {
    if ((await this.find(volume)) !== undefined)
      throw backupError('volume-exists', `the node already has another volume named ${volume.Name}`);
  }

  /** Gives a volume staged contents, and creates it if necessary. */
  async install(volume: OrderedVolume, order: BackupOrder, staged: string): Promise<Installed> {
    const { Create, CopyID, Backup, MustBeNew } = order;
    if (MustBeNew) await this.requireNew(volume);
    const path =
      (await this.find(volume)) ??
      (Create ? (await this.offer(volume, order)).HostPath : await this.#createNamed(volume));
    if (Backup === 'empty') await this.#store.copyOwnerAndMode(staged, path);
    await this.#store.install(staged, { path, canRename: this.#owns(volume, path) }, CopyID);
    return await this.offer(volume, order);
  }

  /** Offers a volume at once, even if its directory had been missing, and returns where it and its old contents are. */
  async offer(volume: OrderedVolume, { Create, CopyID }: BackupOrder): Promise<Installed> {
    const { path, bytes } = Create
      ? await this.#host.put({ ...Create, AuthToken: '' })
      : { path: await this.find(volume), bytes: 0 };
    if (path === undefined) throw new AppError('not-found', `the node has no volume named ${volume.Name}`);
    return { HostPath: path, CapacityBytes: bytes, KeptPath: this.#store.findKept(CopyID) };
  }

  /** Stops offering a volume that is now on another node. Returns where its files remain, or '' if there are none. */
  async retire(volume: OrderedVolume, copyId: string): Promise<string> {
    const path = await this.find(volume);
    if (path === undefined) return this.#store.findKept(copyId);
    // A plugin's storage or an operator's directory could be shared with the volume's new node.
    if (!this.#owns(volume, path)) {
      await this.#host.delete(volume.ID, { keepsData: true });
      return path;
    }
    const kept = await this.#store.keep(path, copyId);
    if (volume.Kind === 'docker') await this.#docker.remove(volume.Name);
    else await this.#host.delete(volume.ID);
    return kept;
  }

  /** Whether the directory is a plain one that Docker or the `mkdir` plugin has made. */
  #owns({ ID, Kind }: OrderedVolume, path: string): boolean {
    return (
      Kind === 'docker' ||
      (Kind === 'host' && this.#host.findDynamic(ID)?.pluginId === 'mkdir' && basename(path) === ID)
    );
  }

  async #createNamed({ Kind, Name }: OrderedVolume): Promise<string> {
    if (Kind === 'docker') return await this.#docker.create(Name);
    throw new AppError('not-found', `the node has no host volume named ${Name}`);
  }

  get #docker(): NamedVolumes {
    const { volumes } = this.#drivers.get('docker');
    if (!volumes) throw new AppError('unsupported', "the node's docker driver has no volumes");
    return volumes;
  }
}
