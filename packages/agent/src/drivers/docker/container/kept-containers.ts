// SPDX-License-Identifier: MPL-2.0
// Keeps the containers of Compose services when they stop, and starts them again, also in a later allocation. Docker can't
// change a container's mounts, so those of an allocation go through links that are repointed before each start:
//
//   <state>/kept/<first allocation>/<container>/<number> → <alloc>/<task>/secrets, the network namespace, …

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readlink, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedSemaphore } from '#base';
import type { DiskFootprint, KeptTasks } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { type ContainerInspect, ContainerSummary } from '../engine/objects.ts';
import { containerFootprint } from './disk-footprint.ts';
import { definitionLabel, firstAllocLabel, stateDirLabel, taskIdLabel } from './labels.ts';

/** Maximum number of instances whose kept containers are changed at a time. Further ones wait. */
const maxConcurrentInstances = 256;
const unabortable = new AbortController().signal;

/** The place of a container among those that an instance keeps. */
export interface KeptSlot {
  readonly firstAllocId: string;
  /** The name that the container has in the first allocation. */
  readonly key: string;
}

/** A request for a kept container that is ready to start. */
interface KeptRequest {
  /** Its name in the current allocation. */
  readonly name: string;
  /** Everything that must be as it was when the container was created. */
  readonly definition: unknown;
  /** What its links lead to. */
  readonly targets: readonly string[];
  /** Creates the container with these labels, and returns its ID. */
  readonly create: (labels: Readonly<Record<string, string>>) => Promise<string>;
  /** Called if a container is removed because its definition is another. */
  readonly onOutdated?: () => void;
}

/** What this file needs of `Containers`. */
interface Containers {
  inspect(idOrName: string): Promise<ContainerInspect>;
  remove(idOrName: string): Promise<void>;
}

type Labels = Readonly<Record<string, string>> | null;

/** Whether a container is one that an agent keeps. Without its directory, it is a leftover of a deleted node. */
export const isKept = (labels: Labels): boolean =>
  labels?.[firstAllocLabel] !== undefined && existsSync(labels[stateDirLabel] ?? '');

/** The containers that this node keeps for instances of Compose services. */
export class KeptContainers implements KeptTasks {
  readonly #root: string;
  /** False if `gc { container }` leaves exited containers for debugging. */
  readonly #removes: boolean;
  readonly #engine: EngineClient;
  readonly #containers: Containers;
  readonly #turns = new KeyedSemaphore({ total: maxConcurrentInstances, perKey: 1 });

  constructor(
    options: { readonly stateDir: string; readonly removes: boolean },
    deps: { readonly engine: EngineClient; readonly containers: Containers },
  ) {
    this.#root = join(options.stateDir, 'kept');
    this.#removes = options.removes;
    this.#engine = deps.engine;
    this.#containers = deps.containers;
  }

  /** Returns the path of the link to the target with this index. */
  linkPath(slot: KeptSlot, index: number): string {
    return join(this.#directory(slot), String(index));
  }

  /** Returns what a container's mount source stands for. */
  async targetOf(source: string): Promise<string> {
    return source.startsWith(`${this.#root}/`) ? await readlink(source) : source;
  }

  /** Whether this agent keeps a container. One that uses a copy of its data directory does not. */
  owns(labels: Labels): boolean {
    return labels?.[stateDirLabel]?.startsWith(`${this.#root}/`) === true;
  }

  async has(slot: KeptSlot): Promise<boolean> {
    return (await this.#find(`${stateDirLabel}=${this.#directory(slot)}`)).length > 0;
  }

  /** Returns the ID of a slot's container, which is not running. It is a new one unless its definition is the same. */
  async provide(slot: KeptSlot, request: KeptRequest): Promise<string> {
    const directory = this.#directory(slot);
    const digest = createHash('sha256').update(JSON.stringify(request.definition)).digest('hex');
    return await this.#inTurn(slot.firstAllocId, async () => {
      let kept: string | undefined;
      for (const container of await this.#find(`${stateDirLabel}=${directory}`)) {
        if (kept === undefined && container.Labels?.[definitionLabel] === digest) {
          await this.#takeOver(container, request.name);
          kept = container.Id;
        } else {
          request.onOutdated?.();
          await this.#containers.remove(container.Id);
        }
      }

      await mkdir(directory, { recursive: true, mode: 0o700 });
      for (const [index, target] of request.targets.entries()) {
        await rm(this.linkPath(slot, index), { force: true });
        await symlink(target, this.linkPath(slot, index));
      }
      const labels = {
        [firstAllocLabel]: slot.firstAllocId,
        [stateDirLabel]: directory,
        [definitionLabel]: digest,
      };
      return kept ?? (await request.create(labels));
    });
  }

  /** Stops the container with this name if it is kept, and otherwise removes it. */
  async release(name: string): Promise<void> {
    const inspect = () =>
      this.#containers.inspect(name).catch((error: unknown) => {
        if (!hasErrorCode(error, 'not-found')) throw error;
      });
    const found = await inspect();
    if (!found) return;
    const { Labels } = found.Config;
    if (!this.owns(Labels)) return await this.#containers.remove(name);
    await this.#inTurn(Labels?.[firstAllocLabel] ?? '', async () => {
      // The next allocation may have renamed and started it meanwhile.
      if (await inspect()) await this.#kill(found.Id);
    });
  }

  async list(): Promise<string[]> {
    return existsSync(this.#root) ? await readdir(this.#root) : [];
  }

  async stop(firstAllocId: string, isIdle: () => boolean): Promise<number> {
    return await this.#inTurn(firstAllocId, async () => {
      const running = (await this.#ofInstance(firstAllocId)).filter(isRunning);
      if (!isIdle()) return 0;
      for (const { Id } of running) await this.#kill(Id);
      return running.filter(({ Labels }) => Labels?.[taskIdLabel] !== undefined).length;
    });
  }

  async footprints(firstAllocId: string, device: number): Promise<DiskFootprint[]> {
    const stopped = (await this.#ofInstance(firstAllocId)).filter((container) => !isRunning(container));
    return await Promise.all(stopped.map(({ Id }) => containerFootprint(this.#engine, Id, device)));
  }

  async remove(firstAllocId: string, isIdle: () => boolean): Promise<void> {
    await this.#inTurn(firstAllocId, async () => {
      if (!isIdle()) return;
      for (const { Id } of await this.#ofInstance(firstAllocId))
        await (this.#removes ? this.#containers.remove(Id) : this.#kill(Id));
      await rm(join(this.#root, firstAllocId), { recursive: true, force: true });
    });
  }

  /** Stops a container that an agent started but never recorded, and gives it its name in the current allocation. */
  async #takeOver(container: ContainerSummary, name: string): Promise<void> {
    if (isRunning(container)) await this.#kill(container.Id);
    if (container.Names?.includes(`/${name}`)) return;
    await this.#containers.remove(name);
    const call = { what: 'renaming the container', query: { name } };
    await this.#engine.call('POST', `/containers/${container.Id}/rename`, call);
  }

  /** Resolves once the container has exited. */
  async #kill(id: string): Promise<void> {
    try {
      await this.#engine.call('POST', `/containers/${id}/kill`, { what: 'killing the container' });
    } catch (error) {
      if (!hasErrorCode(error, 'not-found', 'conflict')) throw error;
    }
  }

  async #ofInstance(firstAllocId: string): Promise<ContainerSummary[]> {
    return (await this.#find(`${firstAllocLabel}=${firstAllocId}`)).filter(({ Labels }) => this.owns(Labels));
  }

  async #find(label: string): Promise<readonly ContainerSummary[]> {
    return await this.#engine.list(ContainerSummary, '/containers/json', {
      what: 'listing the containers of a service',
      query: { all: true, filters: JSON.stringify({ label: [label] }) },
    });
  }

  #directory({ firstAllocId, key }: KeptSlot): string {
    return join(this.#root, firstAllocId, key);
  }

  #inTurn<T>(firstAllocId: string, work: () => Promise<T>): Promise<T> {
    return this.#turns.for(firstAllocId).run(unabortable, work);
  }
}

const isRunning = ({ State }: ContainerSummary): boolean => State === 'running' || State === 'paused';
