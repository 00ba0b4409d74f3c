// SPDX-License-Identifier: MPL-2.0
// Loads the images that were pushed to the servers into the daemon. No registry is ever asked for one.

import { list, str, struct } from '@serai/api';
import { AppError, type Clock, KeyedSemaphore, Semaphore } from '#base';
import { type DockerTaskConfig, parsePushedReference } from '#model';
import type { StartContext, TaskStart } from '../../contract.ts';
import type { PushedImages } from '../../driver-factory.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { ImageInspect } from '../engine/objects.ts';
import { loadImage } from './image-archive.ts';
import type { ImageOwners } from './image-owners.ts';
import { requireImageSpace } from './image-space.ts';
import { UnfinishedLoads } from './unfinished-loads.ts';

/** Maximum number of pushed images that a driver downloads and loads at once. Further ones wait. */
const maxPushedImageLoads = 8;
/** Milliseconds for which an interrupted load whose image can't be deleted makes other images load twice. */
const suspicionMs = 7 * 86_400_000;

const Listed = struct('Listed', { Id: str });
const StoreInfo = struct('StoreInfo', { DriverStatus: list(list(str)) });

async function hasContainerdStore(engine: EngineClient): Promise<boolean> {
  const call = { what: 'finding the image store' };
  const info = await engine.read(StoreInfo, 'GET', '/info', call).catch(() => undefined);
  return String(info?.DriverStatus).includes('io.containerd.snapshotter');
}

interface LoaderDependencies {
  readonly engine: EngineClient;
  readonly clock: Clock;
  readonly pushedImages?: PushedImages | undefined;
  readonly stateDir?: string | undefined;
  readonly statePrefix?: string;
  readonly owners: ImageOwners;
  /** Returns the ID again if the daemon has that image, and the namespace may use it. */
  readonly cached: (id: string, namespace: string) => Promise<string | undefined>;
  /** Returns the IDs of the operator's own images. */
  readonly preloaded: () => Promise<ReadonlySet<string>>;
}

interface LoadRequest {
  readonly task: Partial<Pick<TaskStart, 'allocId'>> & {
    readonly owner: Pick<TaskStart['owner'], 'namespace' | 'jobId'>;
  };
  readonly config: Pick<DockerTaskConfig, 'image' | 'image_pull_timeout'>;
  readonly context: StartContext;
}

/** Provides a daemon with pushed images. */
export class PushedImageLoader {
  readonly #deps: LoaderDependencies;
  /** Makes tasks with the same image share one load. */
  readonly #loads = new KeyedSemaphore({ total: maxPushedImageLoads, perKey: 1 });
  /** The daemon's IDs for the images whose ID it does not use, as with Docker's containerd store. */
  readonly #daemonIds = new Map<string, string>();
  readonly #repairs = new Semaphore(1);
  readonly #unfinished: UnfinishedLoads;

  constructor(dependencies: LoaderDependencies) {
    this.#deps = dependencies;
    this.#unfinished = new UnfinishedLoads(
      dependencies.engine,
      dependencies.stateDir,
      dependencies.statePrefix,
    );
  }

  /** Returns the daemon's ID of a task's image, which it loads unless the task's namespace has it there already. */
  async provide(request: LoadRequest): Promise<string> {
    const id = parsePushedReference(request.config.image)?.id ?? '';
    const suspects = await this.#unfinished.suspects;
    const find = async (): Promise<string | undefined> =>
      id === '' || suspects.has(id)
        ? undefined
        : this.#deps.cached(this.#daemonIds.get(id) ?? id, request.task.owner.namespace);
    const load = async (): Promise<string> => {
      if (suspects.size > 0) await this.#repairs.run(request.context.signal, () => this.#repair(id, request));
      return await this.#load(id, request);
    };
    return (
      (await find()) ??
      (await this.#loads.for(id).run(request.context.signal, async () => (await find()) ?? load()))
    );
  }

  /** A load reuses the layers that a power cut has damaged. They are deleted only with all images that have them. */
  async #repair(id: string, request: LoadRequest): Promise<void> {
    const suspects = await this.#unfinished.suspects;
    if (suspects.size === 0) return;
    const nowMs = this.#deps.clock.nowMs();
    suspects.set(id, nowMs);
    const loaded = await this.#load(id, request);

    // An image that the daemon does not list may still have left layers.
    for (const [other, loadedMs] of suspects)
      if (other !== id && ((await this.#discard(other)) || nowMs - loadedMs > suspicionMs))
        await this.#unfinished.forget(other);
    await this.#discard(loaded);
    await this.#unfinished.forget(id);
  }

  /** Deletes an image and its tasks' stopped containers, unless it has a tag. Returns false if that was not possible. */
  async #discard(daemonId: string): Promise<boolean> {
    const { engine } = this.#deps;
    const call = { what: 'removing an image whose load was interrupted' };
    const filters = JSON.stringify({
      ancestor: [daemonId],
      label: ['serai.task_id'],
      status: ['created', 'exited'],
    });
    try {
      const { RepoTags } = await engine.read(ImageInspect, 'GET', `/images/${daemonId}/json`, call);
      if (RepoTags?.length) return true;

      for (const { Id } of await engine.list(Listed, '/containers/json', {
        ...call,
        query: { all: 1, filters },
      }))
        await engine.call('DELETE', `/containers/${Id}`, call).catch(() => {});
      await engine.call('DELETE', `/images/${daemonId}`, call);
      return true;
    } catch (error) {
      if (hasErrorCode(error, 'conflict', 'not-found')) return false;
      throw error;
    }
  }

  async #load(id: string, { task, config, context }: LoadRequest): Promise<string> {
    const { engine, clock, pushedImages, owners } = this.#deps;
    const { image: reference, image_pull_timeout: timeoutMs } = config;
    if (!pushedImages) throw new AppError('unsupported', 'this client cannot run pushed images');
    // The daemon lists an image before it has unpacked it, and keeps it if that fails.
    this.#daemonIds.delete(id);
    const late = new AbortController();
    const timer = clock.after(timeoutMs, () => late.abort());
    const signal = AbortSignal.any([context.signal, late.signal]);
    const name = parsePushedReference(reference)?.name ?? reference;
    try {
      const { namespace, jobId } = task.owner;
      const user = task.allocId ? { allocId: task.allocId } : { namespace, jobId };
      const request = { ...user, reference, signal, report: context.report };
      return await pushedImages.withArchive(request, async (archive, partial, bytes = 0) => {
        // The daemon stores the archive, and then unpacks it.
        await requireImageSpace(engine, 2 * bytes, `the image ${name}`);
        const preloaded = await this.#deps.preloaded();
        using _recorded = await this.#unfinished.begin(id);
        context.report('Loading image', { image: reference });
        const call = { what: `loading the image ${name}`, signal };
        const own = async (listed: string): Promise<void> => {
          if (!preloaded.has(listed)) await owners.add(listed, [namespace]);
        };
        // Docker opens only the files of the layers that it lacks. Podman may need them all.
        const changed = partial?.[(await hasContainerdStore(engine)) ? 'containerd' : 'classic'];
        let loaded = changed && (await loadImage(engine, changed, call, own).catch(() => undefined));
        if (loaded === undefined) {
          signal.throwIfAborted();
          if (partial) await requireImageSpace(engine, 2 * partial.wholeBytes, `the image ${name}`);
          loaded = await loadImage(engine, archive, call, own);
        }
        if (loaded !== id) this.#daemonIds.set(id, loaded);
        return loaded;
      });
    } catch (error) {
      if (!late.signal.aborted) throw error;
      throw new AppError(
        'timeout',
        `getting ${name} took longer than image_pull_timeout, ${timeoutMs / 1000} s`,
      );
    } finally {
      timer.cancel();
    }
  }
}
