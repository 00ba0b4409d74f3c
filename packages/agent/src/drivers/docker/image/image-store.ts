// SPDX-License-Identifier: MPL-2.0
// Reference counting and garbage collection of this node's Docker images.

import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, list, map, str, struct } from '@serai/api';
import { AppError, type Clock, type Logger, writeFileAtomic } from '#base';
import { splitDockerImage } from '#model';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { ImageConfig, ImageInspect } from '../engine/objects.ts';
import type { ImageOwners } from './image-owners.ts';

/** Maximum number of a repository's local images that a node tags to keep them. The oldest unused ones lose that tag. */
const maxProtectedImages = 10;

/** Milliseconds after which the removal of an image that a container still has, such as a kept one, is tried again. */
const removalRetryMs = 3_600_000;

const Container = struct('Container', { Id: str, Config: ImageConfig });

/** The Docker image that a task's container runs from. */
export interface UsedImage {
  readonly id: string;
  /** The name in the task's configuration. */
  readonly name: string;
  /** Whether it came from a registry or an archive, and so may be garbage collected. Locally built images are kept. */
  readonly isReplaceable: boolean;
  /** Its digest in the repository of `name`, or ''. Undefined if `ImageProvider.withDigest` has not read it. */
  readonly digest?: string;
}

interface Entry {
  readonly users: Set<string>;
  readonly names: Set<string>;
  timer: { cancel(): void } | undefined;
  removal: Promise<void> | undefined;
}

/** The docker plugin's image garbage collection settings: whether unused images are removed, and after what delay. */
export interface ImageStoreOptions {
  /** gc { image } */
  readonly removes: boolean;
  /** gc { image_delay } */
  readonly delayMs: number;
}

/** Tracks which tasks use each Docker image, and removes unused images after a delay. */
export class ImageStore {
  readonly #options: ImageStoreOptions;
  readonly #engine: EngineClient;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #owners: ImageOwners;
  readonly #entries = new Map<string, Entry>();
  /** The file that lists the names of the images that wait for removal, by ID. */
  readonly #unusedPath: string | undefined;
  /** Serializes access to that file. Undefined until `resume`, so that it is not overwritten before it is read. */
  #saving: Promise<void> | undefined;

  constructor(
    options: ImageStoreOptions,
    deps: {
      readonly engine: EngineClient;
      readonly clock: Clock;
      readonly log: Logger;
      readonly owners: ImageOwners;
      /** Without it, pending removals are lost when the agent restarts. */
      readonly stateDir?: string | undefined;
      readonly statePrefix?: string;
    },
  ) {
    this.#unusedPath =
      deps.stateDir && join(deps.stateDir, `${deps.statePrefix ?? 'docker'}-unused-images.json`);
    this.#owners = deps.owners;
    this.#options = options;
    this.#engine = deps.engine;
    this.#clock = deps.clock;
    this.#log = deps.log;
  }

  async find(name: string): Promise<ImageInspect | undefined> {
    try {
      return await this.#engine.read(ImageInspect, 'GET', `/images/${name}/json`, {
        what: `inspecting the image ${name}`,
      });
    } catch (error) {
      if (hasErrorCode(error, 'not-found')) return undefined;
      throw error;
    }
  }

  /**
   * Returns an image's settings. The containerd store skips a layer that it has in another compression, and Docker
   * before 29.1.2 then reports neither platform nor settings. A container of the image still gets them.
   */
  async settings(Image: string): Promise<ImageInspect['Config']> {
    const found = await this.find(Image);
    if (found?.Os !== '') return found?.Config;

    const what = `reading the settings of the image ${Image}`;
    const read = async (Cmd?: string[]): Promise<ImageInspect['Config']> => {
      const { Id } = await this.#engine.read(Container, 'POST', '/containers/create', {
        what,
        body: { Image, Cmd },
      });
      try {
        return (await this.#engine.read(Container, 'GET', `/containers/${Id}/json`, { what })).Config;
      } finally {
        await this.#engine.call('DELETE', `/containers/${Id}`, { what, query: { v: 1 } });
      }
    };
    return await read().catch(async (error: unknown) => {
      if (!hasErrorCode(error, 'invalid')) throw error;
      // The image has no command.
      return { ...(await read(['/never-started'])), Cmd: null };
    });
  }

  /** IDs of all images on the node. */
  async ids(): Promise<ReadonlySet<string>> {
    const all = await this.#engine.list(ImageInspect, '/images/json', {
      what: 'listing the images',
    });
    return new Set(all.map(({ Id }) => Id));
  }

  /** Marks an image as used by a task. Returns false if it was just being removed, and must be obtained again. */
  async keep(image: UsedImage, taskId: string): Promise<boolean> {
    const entry = this.#entryOf(image.id);
    if (entry.removal) {
      await entry.removal;
      return false;
    }
    if (entry.timer) this.#saveUnused();
    entry.timer?.cancel();
    entry.timer = undefined;
    entry.users.add(taskId);
    entry.names.add(image.name);
    return true;
  }

  /**
   * Gives an image that can't be obtained again a tag of the agent's own. Docker's containerd store deletes an image when
   * a build takes its last tag, even while a container runs it.
   */
  async protect({ id, name, isReplaceable }: UsedImage): Promise<void> {
    if (isReplaceable || name === id) return;
    const source = createHash('sha256').update(splitDockerImage(name)?.repository ?? name);
    const repo = `serai.invalid/kept-${source.digest('hex').slice(0, 12)}`;
    const tag = id.replace('sha256:', '');
    try {
      const { RepoTags, RepoDigests } = (await this.find(id)) ?? {};
      // Only in that store is an image's ID also its digest.
      if (!RepoDigests?.some((each) => each.endsWith(`@${id}`)) || RepoTags?.includes(`${repo}:${tag}`))
        return;
      await this.#engine.call('POST', `/images/${id}/tag`, { what: `tagging ${name}`, query: { repo, tag } });
      await this.#untagOldest(repo);
    } catch (error) {
      this.#log.warn('failed to update the tags that keep local images', { image: name, error });
    }
  }

  async #untagOldest(repository: string): Promise<void> {
    const what = 'removing the tag of an old image';
    const tagged = [];
    for (const { Id, RepoTags } of await this.#engine.list(ImageInspect, '/images/json', { what })) {
      const name = RepoTags?.find((each) => each.startsWith(`${repository}:`));
      if (name)
        tagged.push({ Id, name, atMs: Date.parse((await this.find(Id))?.Metadata?.LastTagTime ?? '') });
    }
    for (const { Id, name } of tagged.sort((a, b) => b.atMs - a.atMs).slice(maxProtectedImages))
      if (!this.#entries.has(Id)) await this.#engine.call('DELETE', `/images/${name}`, { what });
  }

  /** Drops a task's reference, and schedules removal after the last one. */
  release(image: UsedImage, taskId: string): void {
    const entry = this.#entries.get(image.id);
    if (!entry?.users.delete(taskId) || entry.users.size > 0) return;
    if (!this.#options.removes || !image.isReplaceable) {
      this.#entries.delete(image.id);
      return;
    }
    this.#scheduleRemoval(image.id, entry);
    this.#saveUnused();
  }

  /** Schedules the removal of the images that were unused when the agent stopped. Their delay restarts. */
  async resume(): Promise<void> {
    if (this.#saving || !this.#unusedPath || !this.#options.removes) return;
    // Without a readable list, the images stay.
    const unused = await readFile(this.#unusedPath, 'utf8')
      .then((text) => decode(map(list(str)), JSON.parse(text)))
      .catch(() => null);
    for (const [id, names] of Object.entries(unused ?? {})) {
      if (this.#entries.has(id)) continue;
      const entry = this.#entryOf(id);
      for (const name of names ?? []) entry.names.add(name);
      this.#scheduleRemoval(id, entry);
    }
    this.#saving = Promise.resolve();
    if (unused || this.#entries.size > 0) this.#saveUnused();
  }

  #scheduleRemoval(id: string, entry: Entry, delayMs = this.#options.delayMs): void {
    const remove = (): void => {
      entry.removal = this.#remove(id, entry).then((isInUse) => {
        entry.removal = undefined;
        if (isInUse) this.#scheduleRemoval(id, entry, removalRetryMs);
        else this.#entries.delete(id);
        this.#saveUnused();
      });
    };
    entry.timer = this.#clock.after(delayMs, remove, { unref: true });
  }

  #saveUnused(): void {
    const path = this.#unusedPath;
    if (!path) return;
    this.#saving = this.#saving
      ?.then(async () => {
        const unused = [...this.#entries].filter(([, { timer }]) => timer);
        const text = JSON.stringify(Object.fromEntries(unused.map(([id, { names }]) => [id, [...names]])));
        await writeFileAtomic(path, text, { directoryMode: 0o700, durable: false });
      })
      .catch((error: unknown) => this.#log.warn('failed to save the list of unused images', { error }));
  }

  #entryOf(id: string): Entry {
    const known = this.#entries.get(id);
    if (known) return known;
    const entry: Entry = { users: new Set(), names: new Set(), timer: undefined, removal: undefined };
    this.#entries.set(id, entry);
    return entry;
  }

  /** Removes an image by the names that tasks used, and then by ID if it has no tags left. Returns whether a container prevents that. */
  async #remove(id: string, { names }: Entry): Promise<boolean> {
    const what = 'removing an image that no task uses';
    try {
      for (const name of names)
        if ((await this.find(name))?.Id === id)
          await this.#engine.call('DELETE', `/images/${name}`, { what });
      const left = await this.find(id);
      // Deleting by ID would also remove a tag that somebody else has set.
      if (left?.RepoTags?.length) return false;
      if (left) await this.#engine.call('DELETE', `/images/${id}`, { what });
      await this.#owners.forget(id);
      this.#log.info('removed an image that no task uses', { image: [...names].join(', ') });
      return false;
    } catch (error) {
      // Other containers or tags still refer to it.
      this.#log.debug('failed to remove an unused image', {
        image: id,
        reason: AppError.from(error).message,
      });
      return hasErrorCode(error, 'conflict');
    }
  }
}
