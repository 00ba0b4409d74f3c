// SPDX-License-Identifier: MPL-2.0
// Obtains a task's image from the node's cache, from an archive in the task directory, from the servers or from a
// registry.

import { realpath } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { AppError, type Clock, type Logger, SafeDir } from '#base';
import { type DockerTaskConfig, isPushedImage, podmanArchivePath, splitDockerImage } from '#model';
import type { ImagePull, PulledImage, StartContext, TaskStart } from '../../contract.ts';
import type { PushedImages } from '../../driver-factory.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { findRegistryLogin } from './credentials.ts';
import { loadImage, untaggedArchive } from './image-archive.ts';
import { ImageOwners } from './image-owners.ts';
import { ImagePuller } from './image-puller.ts';
import {
  type ImageReference,
  isIdPrefix,
  isMutableTag,
  parseImage,
  shortImageName,
} from './image-reference.ts';
import { requireImageSpace } from './image-space.ts';
import { ImageStore, type UsedImage } from './image-store.ts';
import { PushedImageLoader } from './pushed-image-loader.ts';

/**
 * Maximum number of attempts to obtain a Docker image that keeps being removed just before use. After that, the start
 * fails.
 */
const maxAttempts = 5;

/** How long an image that was pulled for a deployment is kept although no task uses it yet, in milliseconds. */
const pulledAheadMs = 30 * 60_000;

/** The options of a task's image that only the podman driver has. */
export interface ImageOptions {
  readonly skipsTlsVerification?: boolean;
}

/** The task and configuration for which a Docker image is needed. */
export interface ImageRequest {
  /** It has no `allocId` or `paths` before it has an allocation. */
  readonly task: Pick<TaskStart, 'id' | 'pinnedImage'> &
    Partial<Pick<TaskStart, 'allocId' | 'paths'>> & {
      readonly owner: Pick<TaskStart['owner'], 'namespace' | 'jobId'>;
    };
  /** Whether the registry is asked even if the node has the tag. */
  readonly refreshes?: boolean;
  readonly config: DockerTaskConfig & ImageOptions;
  readonly context: StartContext;
}

/** A pull with a job's own credentials whose image is not recorded yet. */
interface PrivatePull {
  readonly name: string;
  /** IDs of the images that were on the node before, and that the agent had not brought. */
  readonly preloaded: ReadonlySet<string>;
}

/** Obtains Docker images for tasks, without exposing one namespace's private images to another. */
export class ImageProvider {
  readonly #plugin: DockerPluginConfig;
  readonly #engine: EngineClient;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #puller: ImagePuller;
  readonly #pushed: PushedImageLoader;
  readonly #owners: ImageOwners;
  readonly #privatePulls = new Set<PrivatePull>();
  #pullsAhead = 0;
  readonly store: ImageStore;

  constructor(
    plugin: DockerPluginConfig,
    deps: {
      readonly engine: EngineClient;
      readonly clock: Clock;
      readonly log: Logger;
      readonly stateDir: string | undefined;
      readonly statePrefix?: string;
      readonly pushedImages?: PushedImages | undefined;
    },
  ) {
    this.#plugin = plugin;
    this.#engine = deps.engine;
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.#puller = new ImagePuller(deps);
    this.#owners = new ImageOwners(deps.stateDir, deps.statePrefix);
    this.#pushed = new PushedImageLoader({
      ...deps,
      owners: this.#owners,
      cached: (id, namespace) => this.#cached(parseImage(id), namespace),
      preloaded: () => this.#preloaded(),
    });
    this.store = new ImageStore(
      { removes: plugin.gc.image, delayMs: plugin.gc.image_delay },
      { ...deps, owners: this.#owners },
    );
  }

  /** Returns a task's image, which is kept until `store.release`. @throws AppError if it can't be obtained */
  async provide(request: ImageRequest): Promise<UsedImage> {
    for (let attempt = 1; attempt <= maxAttempts; attempt++) {
      const image = await this.#find(request);
      if (!(await this.store.keep(image, request.task.id))) continue;
      if (request.task.pinnedImage !== undefined) await this.store.protect(image);
      return image;
    }
    throw new AppError(
      'unavailable',
      `the image ${request.config.image} keeps being removed before it can be used`,
    );
  }

  /** Obtains an image for a deployment, and returns what its tasks can be pinned to. */
  async pullAhead({
    namespace,
    jobId,
    pinnedImage,
    refreshes,
    signal,
    ...request
  }: ImagePull): Promise<PulledImage> {
    const config = request.config as ImageRequest['config'];
    const task = { id: `pull/${++this.#pullsAhead}`, owner: { namespace, jobId }, pinnedImage };
    const image = await this.provide({ task, config, refreshes, context: { signal, report: () => {} } });
    this.#clock.after(pulledAheadMs, () => this.store.release(image, task.id), { unref: true });
    const Config = await this.store.settings(image.id);
    const own = parseImage(config.image);
    const command = Config?.Cmd?.[0]?.startsWith('-') === false ? Config.Cmd : Config?.Entrypoint;
    const declared = { volumes: Object.keys(Config?.Volumes ?? {}), ...(command && { command }) };
    if (isPushedImage(config.image)) return { references: [`${own.repository}@${own.digest}`], ...declared };
    const references: string[] = [];
    for (const { digest } of await this.#digestsOf(image.id, own)) {
      const reference = `${own.repository}@${digest}`;
      if ((await this.store.find(reference))?.Id === image.id) references.push(reference);
    }
    return { references: references.length > 0 ? references : [image.id], ...declared };
  }

  /** Adds an image's registry digest. Of several, it is the one that its name or `pin` has. Never rejects. */
  async withDigest(image: UsedImage, pin = ''): Promise<UsedImage> {
    if (image.digest !== undefined || image.name === image.id) return image;
    try {
      const own = parseImage(image.name);
      // Podman gives its own builds a digest too, which no registry has.
      const digests = (await this.#digestsOf(image.id, own))
        .filter(({ repository }) => !repository.startsWith('localhost/'))
        .map(({ digest }) => digest);
      const named = digests.find((digest) => digest === own.digest || pin.endsWith(`@${digest}`));
      return { ...image, digest: named ?? digests[0] ?? '' };
    } catch (error) {
      this.#log.warn('the digest of an image could not be read', { id: image.id, error });
      return image;
    }
  }

  /** Returns an image's digests in one repository. Those in others may be another namespace's. */
  async #digestsOf(
    id: string,
    own: ImageReference,
  ): Promise<Pick<ImageReference, 'repository' | 'digest'>[]> {
    const { RepoDigests } = (await this.store.find(id)) ?? {};
    return (RepoDigests ?? [])
      .flatMap((each) => splitDockerImage(each) ?? [])
      .filter(({ repository }) => shortImageName({ ...own, repository }) === shortImageName(own));
  }

  /** Only the digest is taken from a pin, so that the node that reported it can't choose another repository. */
  async #findPinned(pin: string, request: ImageRequest): Promise<UsedImage> {
    const { task, config } = request;
    const own = parseImage(config.image);
    const [, digest] = pin.split('@');
    const image = { ...config, image: `${own.repository}@${digest}` };
    // In Docker's containerd store, a local build has a digest too, which is its ID. No registry knows it.
    let id =
      digest && config.force_pull
        ? undefined
        : await this.#cached(parseImage(digest ?? pin), task.owner.namespace);
    if (digest)
      id ??= (await this.#find({ ...request, task: { ...task, pinnedImage: '' }, config: image })).id;
    if (id === undefined)
      throw new AppError(
        'not-found',
        `${own.name} is pinned to ${pin}, which is in no registry and not on this node: push it, or build it here and use "compose up -pull" for a Compose project, and "serai job run -pull" for a job file`,
      );
    for (const name of digest ? [own.name, image.image] : [own.name])
      if ((await this.store.find(name))?.Id === id) return await this.#used(id, name);
    return await this.#used(id, id);
  }

  async #find(request: ImageRequest): Promise<UsedImage> {
    const { config, task, refreshes } = request;
    // The name of a pushed image has its ID already.
    if (task.pinnedImage && !isPushedImage(config.image))
      return await this.#findPinned(task.pinnedImage, request);
    // Only the podman driver's schema lets `image` name an archive, and it checks paths of the host.
    const archive = podmanArchivePath(config.image);
    if (archive !== undefined || config.load !== '') {
      const id = await this.#load(archive === undefined ? parseImage(config.image) : undefined, request);
      return await this.#used(id, id);
    }
    if (isPushedImage(config.image)) {
      const id = await this.#pushed.provide(request);
      return await this.#used(id, id);
    }
    const image = parseImage(config.image);
    const cached = await this.#cached(image, task.owner.namespace);
    if (cached !== undefined && !config.force_pull && !refreshes && !isMutableTag(image))
      return await this.#used(cached, image.name);
    try {
      return await this.#used(await this.#pull(image, request), image.name);
    } catch (error) {
      // A locally built image is in no registry.
      if (cached === undefined || config.force_pull || request.context.signal.aborted) throw error;
      if (refreshes && (await this.#owners.all()).has(cached)) throw error;
      const reason = AppError.from(error).message;
      request.context.report(`Using the local image: ${reason}`, { image: image.name });
      return await this.#used(cached, image.name);
    }
  }

  async #used(id: string, name: string): Promise<UsedImage> {
    return { id, name, isReplaceable: (await this.#owners.all()).has(id) };
  }

  /** Returns the ID of the image on this node, if there is one that the namespace may use without pulling it. */
  async #cached(image: ImageReference, namespace: string): Promise<string | undefined> {
    const id = (await this.store.find(image.name))?.Id;
    if (id === undefined || isIdPrefix(image, id)) return undefined;
    const pulls = [...this.#privatePulls];
    const owners = (await this.#owners.all()).get(id) ?? (await this.#owners.elsewhere(id));
    if (owners !== undefined) return owners === 'all' || owners.includes(namespace) ? id : undefined;
    for (const { name, preloaded } of pulls)
      if (!preloaded.has(id) && (await this.store.find(name))?.Id === id) return undefined;
    return id;
  }

  /** IDs of the images that the operator built or pulled. They are open to all namespaces and never removed. */
  async #preloaded(): Promise<ReadonlySet<string>> {
    const recorded = [...(await this.#owners.all()).keys()];
    const ids = new Set(await this.store.ids());
    for (const id of [...recorded, ...(await this.#owners.all()).keys()]) ids.delete(id);
    return ids;
  }

  /** Returns the image's ID. */
  async #pull(image: ImageReference, { task, config, context }: ImageRequest): Promise<string> {
    const login = await findRegistryLogin(image, config, { sources: this.#plugin.auth, log: this.#log });
    const isPrivate = config.auth.username !== '' || config.auth.password !== '';
    const details = { image: image.name };
    context.report('Downloading image', details);
    const pull = { name: image.name, preloaded: await this.#preloaded() };
    if (isPrivate) this.#privatePulls.add(pull);
    try {
      await this.#puller.pull({
        image,
        login,
        skipsTlsVerification: config.skipsTlsVerification === true,
        timeoutMs: config.image_pull_timeout,
        stallTimeoutMs: this.#plugin.pull_activity_timeout,
        signal: context.signal,
        report: (message) => context.report(message, details),
      });
      const id = (await this.store.find(image.name))?.Id;
      if (id === undefined)
        throw new AppError('invalid', `there is no image ${image.name} after pulling it from the registry`);
      if (!pull.preloaded.has(id)) await this.#owners.add(id, isPrivate ? [task.owner.namespace] : 'all');
      return id;
    } finally {
      this.#privatePulls.delete(pull);
    }
  }

  /** Returns the image's ID. The path begins in the task's `local`; tasks may have put links there. */
  async #load(image: ImageReference | undefined, { task, config, context }: ImageRequest): Promise<string> {
    const archive = config.load || (podmanArchivePath(config.image) ?? '');
    if (!task.paths) throw new AppError('invalid', 'an archive can only be loaded for an allocation');
    const allocDir = dirname(task.paths.sharedDir);
    const [root, path] =
      config.load === ''
        ? ['/', relative('/', await realpath(archive))]
        : [allocDir, `${relative(allocDir, task.paths.localDir)}/${archive.replace(/^\/?local\//, '')}`];
    const preloaded = await this.#preloaded();
    await using file = await new SafeDir(root).openRead(path);
    context.report('Loading image', { archive });
    const what = `the archive ${JSON.stringify(archive)}`;
    await requireImageSpace(this.#engine, (await file.stat()).size, what);
    const call = { what: `loading the image from ${JSON.stringify(archive)}`, signal: context.signal };
    return await loadImage(this.#engine, untaggedArchive(file, { image, what }), call, async (id) => {
      if (!preloaded.has(id)) await this.#owners.add(id, [task.owner.namespace]);
    });
  }
}
