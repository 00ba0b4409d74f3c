// SPDX-License-Identifier: MPL-2.0
// Mounts CSI volumes for this node's allocations: claim at the servers, stage, publish, and the reverse to release
// them.

import { mkdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type CSIVolume, CSIVolume_Claim, CSIVolume_Unpublish, CSIVolumeClaim, make } from '@serai/api';
import { AppError, type Backoff, backoffMs, type Clock, type Logger, Notifier, TaskSet } from '#base';
import type { CsiRequest } from '#model';
import type { RpcCaller } from '#rpc';
import { type CsiVolumeUsage, csiWireCapability } from './capability.ts';
import { type CsiPlugins, pathSafeHash, type RunningCsiPlugin } from './csi-plugins.ts';
import { csiMethods } from './messages.ts';
import type { CsiMountRecord, CsiMountStore } from './mount-store.ts';

/** Timeout in milliseconds for an allocation to wait until another one releases a CSI volume. After it, the claim fails. */
const claimWaitTimeoutMs = 600_000;
const claimBackoff: Backoff = { minMs: 1_000, maxMs: 8_000 };
/** Timeout in milliseconds for a CSI volume claim, which includes attaching the volume. After it, the call fails. */
const claimTimeoutMs = 130_000;
/** Time in milliseconds that a mount waits for its plugin to start. */
const pluginWaitMs = 60_000;
/** Interval in milliseconds between searches for mounts whose allocation is gone. */
const tidyPeriodMs = 30_000;
/** Delay before a failed release of a volume is retried. */
const releaseBackoff: Backoff = { minMs: 500, maxMs: tidyPeriodMs };
/** Whether a plugin's error means that there is nothing to undo. */
const isGone = (error: unknown): boolean => error instanceof AppError && error.code === 'not-found';

/** Dependencies of `CsiMounts`, which claims and mounts CSI volumes for a node's allocations. */
export interface CsiMountsDependencies {
  readonly plugins: CsiPlugins;
  readonly store: CsiMountStore;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: () => { readonly region: string; readonly nodeId: string; readonly secretId: string };
  readonly bootId: string;
  /** Whether an allocation is running or about to run. */
  readonly isAlive: (allocId: string) => boolean;
  /** Records a node event. */
  readonly onEvent: (message: string, details: Readonly<Record<string, string>>) => void;
}

/** A request to mount a CSI volume for an allocation. */
export interface CsiMountRequest extends CsiRequest {
  readonly allocId: string;
  readonly namespace: string;
  readonly signal: AbortSignal;
  /** Reports progress to the user as a task event. */
  readonly report: (text: string) => void;
}

/** A request to expand the file system of a mounted CSI volume to `bytes`. */
export interface CsiExpandRequest {
  readonly bytes: number;
  readonly use: CsiVolumeUsage;
  readonly secrets: Readonly<Record<string, string>>;
}

interface Claimed {
  readonly volume: CSIVolume;
  readonly publishContext: Readonly<Record<string, string>>;
  /** Size to expand the file system to, or 0. */
  readonly expandBytes: number;
}

/** Claims, mounts, expands and releases the CSI volumes of this node's allocations. */
export class CsiMounts {
  readonly #deps: CsiMountsDependencies;
  readonly #work: TaskSet;
  /** Serializes operations per volume, so that its last user is known. */
  readonly #queues = new Map<string, Promise<unknown>>();
  /** Mounts whose failed release was already reported as a node event. */
  readonly #reportedFailures = new Set<string>();
  /** Whether a release has failed since the last cleanup. */
  #hasFailed = false;
  readonly #failed = new Notifier();

  constructor(dependencies: CsiMountsDependencies) {
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    await this.#deps.store.load();
    this.#work.run('CSI volumes', (signal) => this.#keepTidy(signal));
  }

  /** Runs the cleanup periodically, and with backoff after a failure, since other allocations may be waiting for the volume. */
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

  /** Returns the host path of a mounted volume. @throws AppError `unavailable` */
  mounted(allocId: string, name: string): { readonly path: string; readonly readOnly: boolean } {
    const { store, plugins, bootId } = this.#deps;
    const record = store.get(allocId, name);
    if (record?.mountedIn !== bootId)
      throw new AppError('unavailable', `CSI volume "${name}" is not mounted`);
    return { path: join(plugins.mountDir(record.pluginId), record.target), readOnly: record.readOnly };
  }

  /** Claims, stages and publishes a volume. Does nothing if it is still mounted from before an agent restart. */
  async mount(mount: CsiMountRequest): Promise<void> {
    const { store, bootId } = this.#deps;
    const known = store.get(mount.allocId, mount.name);
    if (known?.mountedIn === bootId) return;
    const intent: CsiMountRecord = known ?? {
      allocId: mount.allocId,
      namespace: mount.namespace,
      name: mount.name,
      volumeId: mount.volumeId,
      pluginId: '',
      externalId: '',
      staging: '',
      target: '',
      readOnly: mount.request.ReadOnly,
      isStaged: false,
      mountedIn: '',
    };
    await store.put(intent);
    const { volume, publishContext, expandBytes } = await this.#claim(mount);
    const { PluginID: pluginId } = volume;
    const { signal } = mount;
    const plugin = await this.#deps.plugins.waitForNodePlugin(pluginId, { timeoutMs: pluginWaitMs, signal });
    const place = pathSafeHash(`${mount.namespace}/${mount.volumeId}`);
    const { AccessMode, AttachmentMode, ReadOnly } = mount.request;
    const how = `${ReadOnly ? 'ro' : 'rw'}-${AttachmentMode}-${AccessMode}`;
    const record: CsiMountRecord = {
      ...intent,
      pluginId,
      externalId: volume.ExternalID,
      staging: join('staging', place, how),
      target: join('per-alloc', mount.allocId, place, how),
      isStaged: plugin.info.node?.RequiresNodeStageVolume ?? false,
    };
    await this.#serialized(record, async () => {
      await store.put(record);
      await this.#publish(plugin, record, { volume, publishContext, request: mount.request, signal });
      if (expandBytes > 0)
        await this.#enlarge(plugin, record, {
          bytes: expandBytes,
          use: mount.request,
          secrets: volume.Secrets ?? {},
        }).catch((error: unknown) =>
          mount.report(`Failed to expand the volume: ${AppError.from(error).message}`),
        );
      await store.put({ ...record, mountedIn: bootId });
    });
  }

  /** Expands a mounted volume's file system after the storage has grown. Returns its size in bytes. @throws AppError */
  async enlarge(allocId: string, volumeId: string, request: CsiExpandRequest): Promise<number> {
    const { store, bootId, plugins } = this.#deps;
    const record = store.of(allocId).find((each) => each.volumeId === volumeId);
    if (record?.mountedIn !== bootId)
      throw new AppError('unavailable', `allocation ${allocId} does not have volume ${volumeId} mounted yet`);
    return await this.#serialized(record, () =>
      this.#enlarge(plugins.mounter(record.pluginId), record, request),
    );
  }

  async #enlarge(
    plugin: RunningCsiPlugin,
    record: CsiMountRecord,
    request: CsiExpandRequest,
  ): Promise<number> {
    if (record.readOnly || !plugin.info.node?.SupportsExpand) return 0;
    const { capacityBytes } = await plugin.caller.work(csiMethods.nodeExpand, {
      volumeId: record.externalId,
      volumePath: join(plugin.mountBase, record.target),
      stagingPath: record.isStaged ? join(plugin.mountBase, record.staging) : '',
      capacity: { requiredBytes: request.bytes, limitBytes: 0 },
      capability: csiWireCapability(request.use),
      secrets: request.secrets,
    });
    return capacityBytes;
  }

  /** Releases all volumes of an allocation. Failures are retried later. */
  async release(allocId: string, signal?: AbortSignal): Promise<void> {
    for (const record of this.#deps.store.of(allocId)) await this.#release(record, signal);
  }

  /** Unmounts a terminal allocation's volume at the servers' request. @throws AppError if it stays mounted */
  async detach(allocId: string, volumeId: string): Promise<void> {
    if (this.#deps.isAlive(allocId))
      throw new AppError('conflict', `allocation ${allocId} still uses volume ${volumeId}`);
    for (const record of this.#deps.store.of(allocId))
      if (record.volumeId === volumeId) await this.#serialized(record, () => this.#unmount(record));
  }

  /** Releases the volumes of allocations that are gone, or that stopped while the agent was down. */
  async tidy(signal: AbortSignal): Promise<void> {
    const { store, isAlive } = this.#deps;
    for (const record of store.all())
      if (!signal.aborted && !isAlive(record.allocId)) await this.#release(record, signal);
  }

  async #release(record: CsiMountRecord, signal?: AbortSignal): Promise<void> {
    const { log, onEvent } = this.#deps;
    const { volumeId, allocId } = record;
    const complaint = `${allocId}/${record.name}`;
    try {
      await this.#serialized(record, async () => {
        // It may have been released while this call waited.
        const now = this.#deps.store.get(allocId, record.name);
        // The allocation may also turn out to be running after an agent restart.
        if (!now || this.#deps.isAlive(allocId)) return;
        await this.#unmount(now);
        await this.#unclaim(now, signal);
        await this.#deps.store.delete(now);
      });
      this.#reportedFailures.delete(complaint);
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
      if (this.#reportedFailures.has(complaint)) return;
      this.#reportedFailures.add(complaint);
      onEvent(`CSI volume "${volumeId}" is not released yet: ${message}`, {
        volume_id: volumeId,
        alloc_id: allocId,
      });
    }
  }

  async #claim(mount: CsiMountRequest): Promise<Claimed> {
    const { rpc, clock, node } = this.#deps;
    const { region, nodeId, secretId } = node();
    const { AccessMode, AttachmentMode, ReadOnly } = mount.request;
    const args = make(CSIVolume_Claim.request, {
      VolumeID: mount.volumeId,
      AllocationID: mount.allocId,
      NodeID: nodeId,
      Claim: ReadOnly ? 0 : 1,
      AccessMode,
      AttachmentMode,
      Region: region,
      Namespace: mount.namespace,
      AuthToken: secretId,
    });
    const endMs = clock.monotonicMs() + claimWaitTimeoutMs;
    for (let attempt = 0; ; attempt++) {
      try {
        const { Volume, PublishContext, NodeExpandBytes } = await rpc.call(CSIVolume_Claim, args, {
          signal: mount.signal,
          timeoutMs: claimTimeoutMs,
        });
        if (!Volume) throw new AppError('not-found', `volume not found: ${mount.volumeId}`);
        return { volume: Volume, publishContext: PublishContext ?? {}, expandBytes: NodeExpandBytes };
      } catch (error) {
        const { code, message } = AppError.from(error);
        const mayHelp = code === 'unavailable' || code === 'timeout';
        if (!mayHelp || mount.signal.aborted || clock.monotonicMs() >= endMs) throw error;
        if (attempt === 0) mount.report(`Waiting for CSI volume "${mount.volumeId}": ${message}`);
        await clock.sleep(backoffMs(claimBackoff, attempt), mount.signal);
      }
    }
  }

  async #publish(
    plugin: RunningCsiPlugin,
    record: CsiMountRecord,
    of: {
      readonly volume: CSIVolume;
      readonly publishContext: Readonly<Record<string, string>>;
      readonly request: CsiRequest['request'];
      readonly signal: AbortSignal;
    },
  ): Promise<void> {
    const { volume, publishContext, signal } = of;
    const capability = csiWireCapability({ ...of.request, MountOptions: volume.MountOptions });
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

  /** Unpublishes, then unstages. A volume that was never mounted needs no plugin. */
  async #unmount(record: CsiMountRecord): Promise<void> {
    if (record.pluginId === '') return;
    const { plugins, store } = this.#deps;
    const { externalId: volumeId } = record;
    const { caller, mountBase } = plugins.mounter(record.pluginId);
    const here = plugins.mountDir(record.pluginId);
    await caller
      .work(csiMethods.unpublish, { volumeId, targetPath: join(mountBase, record.target) })
      .catch(unlessGone);
    await removeEmpty(join(here, record.target));
    await removeEmpty(dirname(join(here, record.target)));
    await removeEmpty(dirname(dirname(join(here, record.target))));
    if (!record.isStaged || store.sharers(record).length > 0) return;
    await caller
      .work(csiMethods.unstage, { volumeId, stagingPath: join(mountBase, record.staging) })
      .catch(unlessGone);
    await removeEmpty(join(here, record.staging));
    await removeEmpty(dirname(join(here, record.staging)));
  }

  async #unclaim(record: CsiMountRecord, signal: AbortSignal | undefined): Promise<void> {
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

  #serialized<T>({ namespace, volumeId }: CsiMountRecord, work: () => Promise<T>): Promise<T> {
    const key = `${namespace}/${volumeId}`;
    const result = (this.#queues.get(key) ?? Promise.resolve()).then(work);
    const settled = result.then(
      () => {},
      () => {},
    );
    this.#queues.set(key, settled);
    void settled.then(() => {
      if (this.#queues.get(key) === settled) this.#queues.delete(key);
    });
    return result;
  }
}

function unlessGone(error: unknown): void {
  if (!isGone(error)) throw error;
}

/** Removes a directory only if it is empty, so that a volume that is still mounted keeps its files. */
async function removeEmpty(path: string): Promise<void> {
  await rmdir(path).catch(async (error: NodeJS.ErrnoException) => {
    // A block device's target is a file.
    if (error.code === 'ENOTDIR') await rm(path).catch(() => {});
  });
}
