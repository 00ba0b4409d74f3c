// SPDX-License-Identifier: MPL-2.0
// Mounts CSI volumes for this node's allocations: claim at the servers, stage, publish, and the reverse to release
// them.

import { mkdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type CSIVolume, CSIVolume_Claim, CSIVolume_Unpublish, CSIVolumeClaim, make } from '@serai/api';
import { AppError, type Backoff, backoffMs, type Clock, type Logger, TaskSet } from '#base';
import { csiMethods, type VolumeUse, wireCapability } from '#csi';
import type { CsiRequest } from '#model';
import type { RpcCaller } from '#rpc';
import { Notifier } from '../../notifier.ts';
import { type CsiPlugins, type RunningPlugin, shortName } from './csi-plugins.ts';
import type { MountBook, MountRecord } from './mount-book.ts';

/** Timeout in milliseconds for an allocation to wait until another one releases a CSI volume. After it, the claim fails. */
const claimWaitTimeoutMs = 600_000;
const claimBackoff: Backoff = { minMs: 1_000, maxMs: 8_000 };
/** Timeout in milliseconds for a CSI volume claim, which includes attaching the volume. After it, the call fails. */
const claimTimeoutMs = 130_000;
/** How long a plugin may take to be there, for who wants to mount something. */
const pluginWaitMs = 60_000;
/** How often is looked for what is still mounted though its allocation is gone. */
const tidyPeriodMs = 30_000;
/** Delay before a failed release of a volume is retried. */
const releaseBackoff: Backoff = { minMs: 500, maxMs: tidyPeriodMs };
/** Answers by which a plugin says that there is nothing to undo. */
const isGone = (error: unknown): boolean => error instanceof AppError && error.code === 'not-found';

export interface CsiMountsDependencies {
  readonly plugins: CsiPlugins;
  readonly book: MountBook;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: () => { readonly region: string; readonly nodeId: string; readonly secretId: string };
  readonly bootId: string;
  /** its tasks run, or will */
  readonly isAlive: (allocId: string) => boolean;
  /** for the node's list of events */
  readonly onEvent: (message: string, details: Readonly<Record<string, string>>) => void;
}

export interface MountWish extends CsiRequest {
  readonly allocId: string;
  readonly namespace: string;
  readonly signal: AbortSignal;
  /** what it waits for */
  readonly tell: (text: string) => void;
}

export interface LargerVolume {
  readonly bytes: number;
  readonly use: VolumeUse;
  readonly secrets: Readonly<Record<string, string>>;
}

interface Claimed {
  readonly volume: CSIVolume;
  readonly publishContext: Readonly<Record<string, string>>;
  /** its file system has to be as large; 0: it is */
  readonly expandBytes: number;
}

export class CsiMounts {
  readonly #deps: CsiMountsDependencies;
  readonly #work: TaskSet;
  /** by volume: one after another, so that its last user is known */
  readonly #turns = new Map<string, Promise<unknown>>();
  /** what was told about mounts that stay */
  readonly #complaints = new Set<string>();
  /** something could not be given back since the last look */
  #hasFailed = false;
  readonly #failed = new Notifier();

  constructor(dependencies: CsiMountsDependencies) {
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    await this.#deps.book.load();
    this.#work.run('CSI volumes', (signal) => this.#keepTidy(signal));
  }

  /** Others may wait for a volume that could not be given back: its plugin or the servers are often there in a moment. */
  async #keepTidy(signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted; failures = this.#hasFailed ? failures + 1 : 0) {
      if (!this.#hasFailed) await this.#untilNeeded(signal);
      await this.#deps.clock.sleep(backoffMs(releaseBackoff, failures), signal);
      this.#hasFailed = false;
      await this.tidy(signal);
    }
  }

  async #untilNeeded(signal: AbortSignal): Promise<void> {
    const late = new AbortController();
    const timer = this.#deps.clock.after(tidyPeriodMs, () => late.abort());
    await this.#failed.next(AbortSignal.any([signal, late.signal])).catch(() => {});
    timer.cancel();
  }

  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Where it is on the node. @throws AppError `unavailable` */
  mounted(allocId: string, name: string): { readonly path: string; readonly readOnly: boolean } {
    const { book, plugins, bootId } = this.#deps;
    const record = book.get(allocId, name);
    if (record?.mountedIn !== bootId)
      throw new AppError('unavailable', `CSI volume "${name}" is not mounted`);
    return { path: join(plugins.mountDir(record.pluginId), record.target), readOnly: record.readOnly };
  }

  /** Does nothing when it is mounted already: the agent was away, and the tasks go on. */
  async mount(wish: MountWish): Promise<void> {
    const { book, bootId } = this.#deps;
    const known = book.get(wish.allocId, wish.name);
    if (known?.mountedIn === bootId) return;
    const intent: MountRecord = known ?? {
      allocId: wish.allocId,
      namespace: wish.namespace,
      name: wish.name,
      volumeId: wish.volumeId,
      pluginId: '',
      externalId: '',
      staging: '',
      target: '',
      readOnly: wish.request.ReadOnly,
      isStaged: false,
      mountedIn: '',
    };
    await book.put(intent);
    const { volume, publishContext, expandBytes } = await this.#claim(wish);
    const { PluginID: pluginId } = volume;
    const { signal } = wish;
    const plugin = await this.#deps.plugins.untilMounter(pluginId, { timeoutMs: pluginWaitMs, signal });
    const place = shortName(`${wish.namespace}/${wish.volumeId}`);
    const { AccessMode, AttachmentMode, ReadOnly } = wish.request;
    const how = `${ReadOnly ? 'ro' : 'rw'}-${AttachmentMode}-${AccessMode}`;
    const record: MountRecord = {
      ...intent,
      pluginId,
      externalId: volume.ExternalID,
      staging: join('staging', place, how),
      target: join('per-alloc', wish.allocId, place, how),
      isStaged: plugin.facts.node?.RequiresNodeStageVolume ?? false,
    };
    await this.#inTurn(record, async () => {
      await book.put(record);
      await this.#publish(plugin, record, { volume, publishContext, request: wish.request, signal });
      if (expandBytes > 0)
        await this.#enlarge(plugin, record, {
          bytes: expandBytes,
          use: wish.request,
          secrets: volume.Secrets ?? {},
        }).catch((error: unknown) => wish.tell(`It is as large as before: ${AppError.from(error).message}`));
      await book.put({ ...record, mountedIn: bootId });
    });
  }

  /** For the servers: the storage has more room for it. Bytes that it has now. @throws AppError */
  async enlarge(allocId: string, volumeId: string, wish: LargerVolume): Promise<number> {
    const { book, bootId, plugins } = this.#deps;
    const record = book.of(allocId).find((each) => each.volumeId === volumeId);
    if (record?.mountedIn !== bootId)
      throw new AppError('unavailable', `allocation ${allocId} does not have volume ${volumeId} mounted yet`);
    return await this.#inTurn(record, () => this.#enlarge(plugins.mounter(record.pluginId), record, wish));
  }

  async #enlarge(plugin: RunningPlugin, record: MountRecord, wish: LargerVolume): Promise<number> {
    if (record.readOnly || !plugin.facts.node?.SupportsExpand) return 0;
    const { capacityBytes } = await plugin.caller.work(csiMethods.nodeExpand, {
      volumeId: record.externalId,
      volumePath: join(plugin.mountBase, record.target),
      stagingPath: record.isStaged ? join(plugin.mountBase, record.staging) : '',
      capacity: { requiredBytes: wish.bytes, limitBytes: 0 },
      capability: wireCapability(wish.use),
      secrets: wish.secrets,
    });
    return capacityBytes;
  }

  /** All that an allocation has. What fails is tried again later. */
  async release(allocId: string, signal?: AbortSignal): Promise<void> {
    for (const record of this.#deps.book.of(allocId)) await this.#release(record, signal);
  }

  /** For the servers, which ask for one that is over. @throws AppError when it is still there afterwards */
  async detach(allocId: string, volumeId: string): Promise<void> {
    if (this.#deps.isAlive(allocId))
      throw new AppError('conflict', `allocation ${allocId} still uses volume ${volumeId}`);
    for (const record of this.#deps.book.of(allocId))
      if (record.volumeId === volumeId) await this.#inTurn(record, () => this.#unmount(record));
  }

  /** What allocations have left that are gone, or ended while no agent was there. */
  async tidy(signal: AbortSignal): Promise<void> {
    const { book, isAlive } = this.#deps;
    for (const record of book.all())
      if (!signal.aborted && !isAlive(record.allocId)) await this.#release(record, signal);
  }

  async #release(record: MountRecord, signal?: AbortSignal): Promise<void> {
    const { log, onEvent } = this.#deps;
    const { volumeId, allocId } = record;
    const complaint = `${allocId}/${record.name}`;
    try {
      await this.#inTurn(record, async () => {
        // Somebody else may have done it while this waited.
        const now = this.#deps.book.get(allocId, record.name);
        // … or its agent was killed before it was noted, and it goes on.
        if (!now || this.#deps.isAlive(allocId)) return;
        await this.#unmount(now);
        await this.#unclaim(now, signal);
        await this.#deps.book.delete(now);
      });
      this.#complaints.delete(complaint);
    } catch (error) {
      if (signal?.aborted) return;
      this.#hasFailed = true;
      this.#failed.notify();
      const { message } = AppError.from(error);
      log.warn('CSI volume could not be released', {
        volume_id: volumeId,
        alloc_id: allocId,
        error: message,
      });
      if (this.#complaints.has(complaint)) return;
      this.#complaints.add(complaint);
      onEvent(`CSI volume "${volumeId}" is not released yet: ${message}`, {
        volume_id: volumeId,
        alloc_id: allocId,
      });
    }
  }

  async #claim(wish: MountWish): Promise<Claimed> {
    const { rpc, clock, node } = this.#deps;
    const { region, nodeId, secretId } = node();
    const { AccessMode, AttachmentMode, ReadOnly } = wish.request;
    const args = make(CSIVolume_Claim.request, {
      VolumeID: wish.volumeId,
      AllocationID: wish.allocId,
      NodeID: nodeId,
      Claim: ReadOnly ? 0 : 1,
      AccessMode,
      AttachmentMode,
      Region: region,
      Namespace: wish.namespace,
      AuthToken: secretId,
    });
    const endMs = clock.monotonicMs() + claimWaitTimeoutMs;
    for (let attempt = 0; ; attempt++) {
      try {
        const { Volume, PublishContext, NodeExpandBytes } = await rpc.call(CSIVolume_Claim, args, {
          signal: wish.signal,
          timeoutMs: claimTimeoutMs,
        });
        if (!Volume) throw new AppError('not-found', `volume not found: ${wish.volumeId}`);
        return { volume: Volume, publishContext: PublishContext ?? {}, expandBytes: NodeExpandBytes };
      } catch (error) {
        const { code, message } = AppError.from(error);
        const mayHelp = code === 'unavailable' || code === 'timeout';
        if (!mayHelp || wish.signal.aborted || clock.monotonicMs() >= endMs) throw error;
        if (attempt === 0) wish.tell(`Waiting for CSI volume "${wish.volumeId}": ${message}`);
        await clock.sleep(backoffMs(claimBackoff, attempt), wish.signal);
      }
    }
  }

  async #publish(
    plugin: RunningPlugin,
    record: MountRecord,
    of: {
      readonly volume: CSIVolume;
      readonly publishContext: Readonly<Record<string, string>>;
      readonly request: CsiRequest['request'];
      readonly signal: AbortSignal;
    },
  ): Promise<void> {
    const { volume, publishContext, signal } = of;
    const capability = wireCapability({ ...of.request, MountOptions: volume.MountOptions });
    const shared = {
      volumeId: volume.ExternalID,
      publishContext,
      capability,
      secrets: volume.Secrets ?? {},
      context: volume.Context ?? {},
    };
    const here = this.#deps.plugins.mountDir(plugin.pluginId);
    const stagingPath = record.isStaged ? join(plugin.mountBase, record.staging) : '';
    if (record.isStaged) {
      await mkdir(join(here, record.staging), { recursive: true, mode: 0o700 });
      await plugin.caller.work(csiMethods.stage, { ...shared, stagingPath }, signal);
    }
    await mkdir(dirname(join(here, record.target)), { recursive: true, mode: 0o711 });
    const targetPath = join(plugin.mountBase, record.target);
    await plugin.caller.work(
      csiMethods.publish,
      { ...shared, stagingPath, targetPath, readOnly: record.readOnly },
      signal,
    );
  }

  /** In the order of the specification. What was never mounted is gone at once, also when the plugin is. */
  async #unmount(record: MountRecord): Promise<void> {
    if (record.pluginId === '') return;
    const { plugins, book } = this.#deps;
    const { externalId: volumeId } = record;
    const { caller, mountBase } = plugins.mounter(record.pluginId);
    const here = plugins.mountDir(record.pluginId);
    await caller
      .work(csiMethods.unpublish, { volumeId, targetPath: join(mountBase, record.target) })
      .catch(unlessGone);
    await removeEmpty(join(here, record.target));
    await removeEmpty(dirname(join(here, record.target)));
    await removeEmpty(dirname(dirname(join(here, record.target))));
    if (!record.isStaged || book.sharers(record).length > 0) return;
    await caller
      .work(csiMethods.unstage, { volumeId, stagingPath: join(mountBase, record.staging) })
      .catch(unlessGone);
    await removeEmpty(join(here, record.staging));
    await removeEmpty(dirname(join(here, record.staging)));
  }

  async #unclaim(record: MountRecord, signal: AbortSignal | undefined): Promise<void> {
    const { region, nodeId, secretId } = this.#deps.node();
    const args = make(CSIVolume_Unpublish.request, {
      VolumeID: record.volumeId,
      Claim: make(CSIVolumeClaim, { AllocationID: record.allocId, NodeID: nodeId, Mode: 2, State: 1 }),
      Region: region,
      Namespace: record.namespace,
      AuthToken: secretId,
    });
    const options = { timeoutMs: claimTimeoutMs, ...(signal ? { signal } : {}) };
    await this.#deps.rpc.call(CSIVolume_Unpublish, args, options);
  }

  #inTurn<T>({ namespace, volumeId }: MountRecord, work: () => Promise<T>): Promise<T> {
    const key = `${namespace}/${volumeId}`;
    const result = (this.#turns.get(key) ?? Promise.resolve()).then(work);
    const settled = result.then(
      () => {},
      () => {},
    );
    this.#turns.set(key, settled);
    void settled.then(() => {
      if (this.#turns.get(key) === settled) this.#turns.delete(key);
    });
    return result;
  }
}

function unlessGone(error: unknown): void {
  if (!isGone(error)) throw error;
}

/** Never what is in it: a plugin that left something mounted there would lose its files. */
async function removeEmpty(path: string): Promise<void> {
  await rmdir(path).catch(async (error: NodeJS.ErrnoException) => {
    // the place of a block device is a file
    if (error.code === 'ENOTDIR') await rm(path).catch(() => {});
  });
}
