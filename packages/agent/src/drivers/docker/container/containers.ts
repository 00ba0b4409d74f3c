// SPDX-License-Identifier: MPL-2.0
// Creates, inspects and removes containers.

import { existsSync } from 'node:fs';
import { list, opt, str, struct } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import type { DockerTaskConfig } from '#model';
import { defaultCgroupParent, hasTaskUnit } from '#supervisor';
import type { StartContext, TaskStart } from '../../contract.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { ContainerInspect, SystemInfo } from '../engine/objects.ts';
import type { UsedImage } from '../image/image-store.ts';
import { type CreateInput, containerCreateRequest, keptDefinition } from './create-request.ts';
import { withExtraHosts } from './hosts-file.ts';
import type { KeptContainers, KeptSlot } from './kept-containers.ts';
import { containerLabels, containerName, stateDirLabel, taskIdLabel } from './labels.ts';
import { checkMountSources, withoutMissingTimeZones } from './mount-sources.ts';
import { type ContainerMounts, containerMounts } from './mounts.ts';
import { NewVolumes } from './new-volumes.ts';
import { withSeccompProfiles } from './seccomp.ts';

/**
 * Maximum number of times that a container with a conflicting name is removed to create a new one, unless the task sets
 * `container_exists_attempts`. After that, the start fails.
 */
const maxConflicts = 5;

interface CreateOptions {
  readonly attempts?: number;
  readonly route?: string;
  /** Receives the limits that the daemon has discarded. */
  readonly report?: StartContext['report'];
}

const ContainerCreated = struct('ContainerCreated', { Id: str, Warnings: opt(list(str)) });

/** Whether a warning of the daemon says that the kernel can't enforce one of a container's limits. */
const isLostLimit = (warning: string): boolean =>
  /support (memory limit|swap limit|CPU|PIDs limit)/i.test(warning);

const createOptions = (
  task: TaskStart,
  report: StartContext['report'],
): { readonly name: string } & CreateOptions => ({
  name: containerName(task.taskName, task.allocId),
  attempts: (task.config as DockerTaskConfig).container_exists_attempts || maxConflicts,
  report,
});

/**
 * Whether a kept container shares the shim of its pause container, which is then restarted with it. A crash loop must not
 * reuse a shim, and other tasks would keep it alive.
 */
export const renewsShim = ({ siblings }: TaskStart): boolean => siblings === 0;

/** Creates, inspects and removes Docker containers. */
export class Containers {
  readonly #options: { readonly plugin: DockerPluginConfig; readonly coreMhz: number };
  readonly #engine: EngineClient;
  readonly #log: Logger;
  readonly #newVolumes = new NewVolumes();

  constructor(
    options: { readonly plugin: DockerPluginConfig; readonly coreMhz: number },
    deps: { readonly engine: EngineClient; readonly clock: Clock; readonly log: Logger },
  ) {
    this.#options = options;
    this.#engine = deps.engine;
    this.#log = deps.log;
  }

  /** Creates a task's container and returns its ID. One from an earlier start is removed, so a task never runs twice. */
  async create(task: TaskStart, image: UsedImage, report: StartContext['report']): Promise<string> {
    const mounts = await this.#mountsOf(task, report);
    const { isPodman } = await this.#engine.info();
    // A shim can keep the OOM watch of a container that exits at once, so a crash loop must not reuse one.
    const holderId = isPodman || task.isRestart ? undefined : (await this.#holderOf(task))?.Id;
    const body = await this.#requestOf(task, { image: image.id, mounts, holderId });
    await this.#prepareMounts(task, image, mounts);
    const id = await this.#createFrom(image, { ...createOptions(task, report), body });
    try {
      // A container left by an earlier start was running until now, and could have swapped a source for a link.
      await checkMountSources(mounts.binds, task.paths);
    } catch (error) {
      await this.remove(id);
      throw error;
    }
    return id;
  }

  /** Returns the ID of the container that is kept for a task, after the same checks. It creates one if there is none. */
  async reuse(
    task: TaskStart,
    image: UsedImage,
    {
      kept,
      firstAllocId,
      report,
    }: {
      readonly kept: KeptContainers;
      readonly firstAllocId: string;
      readonly report: StartContext['report'];
    },
  ): Promise<string> {
    const slot: KeptSlot = { firstAllocId, key: containerName(task.taskName, firstAllocId) };
    const mounts = await this.#mountsOf(task, report);
    // The order of the client's mounts can vary, and the engine sorts them itself.
    const sorted = mounts.binds.toSorted((a, b) => (a.target < b.target ? -1 : 1));
    const own = sorted.filter((bind) => bind.inside !== undefined || bind.isOfAllocation);
    const binds = sorted.map((bind) =>
      own.includes(bind) ? { ...bind, source: kept.linkPath(slot, own.indexOf(bind)) } : bind,
    );
    const holder = await this.#holderOf(task);
    // The engine stores the ID of the pause container, whose name changes with each allocation.
    const network = task.network && holder ? { ...task.network, holder: holder.Id } : task.network;
    const holderId = holder && renewsShim(task) && kept.owns(holder.Config.Labels) ? holder.Id : undefined;
    const body = await this.#requestOf(
      { ...task, network },
      { image: image.id, mounts: { ...mounts, binds }, holderId },
    );
    await this.#prepareMounts(task, image, mounts);

    const options = createOptions(task, report);
    const id = await kept.provide(slot, {
      name: options.name,
      definition: keptDefinition(body, task),
      targets: own.map(({ source }) => source),
      create: (labels) =>
        this.#createFrom(image, {
          ...options,
          body: { ...body, Labels: { ...(body['Labels'] as object), ...labels } },
        }),
      onOutdated: () =>
        report(
          'The container is replaced, without its files outside volumes: its settings or its network on this node have changed',
        ),
    });
    // As in `create`.
    await checkMountSources(mounts.binds, task.paths);
    return id;
  }

  async #mountsOf(task: TaskStart, report: StartContext['report']): Promise<ContainerMounts> {
    const config = task.config as DockerTaskConfig;
    const { plugin } = this.#options;
    const mounts = containerMounts(config, { task, plugin, hasSelinux: await this.hasSelinux() });
    const binds = await withExtraHosts(withoutMissingTimeZones(mounts.binds, report), { task, config });
    return { ...mounts, binds };
  }

  async #requestOf(
    task: TaskStart,
    parts: Pick<CreateInput, 'image' | 'mounts' | 'holderId'>,
  ): Promise<Readonly<Record<string, unknown>>> {
    const config = task.config as DockerTaskConfig;
    const { plugin } = this.#options;
    const { isPodman } = await this.#engine.info();
    // Podman reads a profile itself. Without the permission, the option is rejected below.
    const security_opt =
      plugin.allow_privileged && !isPodman
        ? await withSeccompProfiles(config.security_opt)
        : config.security_opt;
    return containerCreateRequest({
      ...this.#options,
      ...parts,
      task,
      config: { ...config, security_opt },
      isPodman,
      cgroupParent: await this.cgroupParent(),
    });
  }

  /** Checks the sources of a task's mounts, and fills its new volumes. */
  async #prepareMounts(task: TaskStart, image: UsedImage, { binds }: ContainerMounts): Promise<void> {
    const config = task.config as DockerTaskConfig;
    await checkMountSources(binds, task.paths);
    for (const { type, source, volume_options } of [...config.mount, ...config.mounts])
      if (type === 'volume' && volume_options.external) await this.#checkVolumeExists(source);
    for (const mount of (await this.#engine.info()).isPodman ? [] : task.mounts)
      await this.#newVolumes.fill(mount, (path) => this.#copyFromImage(task, image, mount.target, path));
  }

  /** Returns a task's pause container. If that is gone, the task's start reports it. */
  async #holderOf({ network }: TaskStart): Promise<ContainerInspect | undefined> {
    if (!network?.holder) return undefined;
    return await this.inspect(network.holder).catch((error: unknown) => {
      // A kept container would be replaced, since it names another pause container then.
      if (!hasErrorCode(error, 'not-found')) throw error;
      return undefined;
    });
  }

  /**
   * Gives a directory the image's files and owner. The daemon does that only for its own volumes, when it creates a
   * container. So a container that never starts gets the directory as such a volume, whose removal leaves the files.
   */
  async #copyFromImage(task: TaskStart, image: UsedImage, Target: string, device: string): Promise<void> {
    const DriverConfig = { Name: 'local', Options: { type: 'none', o: 'bind', device } };
    const Mounts = [{ Type: 'volume', Target, VolumeOptions: { DriverConfig } }];
    const id = await this.createAs(`${containerName(task.taskName, task.allocId)}-volumes`, {
      Image: image.id,
      Entrypoint: ['/never-started'],
      Labels: containerLabels(task, { own: {}, extra: [] }),
      HostConfig: { NetworkMode: 'none', Mounts },
    });
    await this.remove(id);
  }

  /** Whether the engine confines containers with SELinux. It is asked only on a host that has SELinux. */
  protected async hasSelinux(): Promise<boolean> {
    if (!existsSync('/sys/fs/selinux/enforce')) return false;
    const info = await this.#engine.read(SystemInfo, 'GET', '/info', { what: 'reading system information' });
    return info.SecurityOptions?.includes('name=selinux') === true;
  }

  /**
   * Returns the parent cgroup that makes containers siblings of the other drivers' tasks, so that `cpu` shares compare.
   * Without the tasks' unit, systemd would disable the slice's controllers when its last container stops.
   */
  protected async cgroupParent(): Promise<string | undefined> {
    if (this.#engine.endpoint.at.kind !== 'socket' || !hasTaskUnit()) return undefined;
    const call = { what: 'reading Docker system information' };
    const { CgroupDriver, SecurityOptions } = await this.#engine.read(SystemInfo, 'GET', '/info', call);
    if (SecurityOptions?.includes('name=rootless')) return undefined;
    return CgroupDriver === 'systemd' ? defaultCgroupParent : `/${defaultCgroupParent}`;
  }

  /** The daemon would create a missing volume, and the task would start without its data. */
  async #checkVolumeExists(name: string): Promise<void> {
    try {
      await this.#engine.call('GET', `/volumes/${encodeURIComponent(name)}`, { what: 'inspecting a volume' });
    } catch (error) {
      if (!hasErrorCode(error, 'not-found')) throw error;
      throw new AppError(
        'invalid',
        `the external volume ${JSON.stringify(name)} does not exist on this node: create it, or correct its name`,
      );
    }
  }

  /** Creates it by the image's name, which `docker ps` shows, unless the name has moved to another image. */
  async #createFrom(
    image: UsedImage,
    { name, body, ...options }: { readonly name: string; readonly body: object } & CreateOptions,
  ): Promise<string> {
    if (image.name !== image.id) {
      try {
        const id = await this.createAs(name, { ...body, Image: image.name }, options);
        if ((await this.inspect(id)).Image === image.id) return id;
        await this.remove(id);
      } catch (error) {
        if (!hasErrorCode(error, 'not-found')) throw error;
      }
    }
    return await this.createAs(name, body, options);
  }

  async createAs(
    name: string,
    body: unknown,
    { attempts = maxConflicts, route = '/containers/create', report }: CreateOptions = {},
  ): Promise<string> {
    for (let conflicts = 0; ; conflicts++) {
      try {
        const created = await this.#engine.read(ContainerCreated, 'POST', route, {
          what: 'creating the container',
          query: { name },
          body,
        });
        for (const warning of (created.Warnings ?? []).filter(isLostLimit))
          report?.(`A limit is not enforced on this node: ${warning}`);
        return created.Id;
      } catch (error) {
        if (!hasErrorCode(error, 'conflict') || conflicts === attempts) throw error;
        this.#log.warn('removing a container left by an earlier start', { container: name });
        await this.remove(name);
      }
    }
  }

  /** Inspects a task's container. @throws AppError `not-found` if it is gone or belongs to another task */
  async find(
    containerId: string,
    of: { readonly taskId: string; readonly stateDir: string; readonly kept?: KeptContainers | undefined },
  ): Promise<ContainerInspect> {
    const container = await this.inspect(containerId);
    const labels = container.Config.Labels ?? {};
    if (labels[taskIdLabel] === of.taskId && labels[stateDirLabel] === of.stateDir) return container;
    // The labels of a kept container are those of its first start, but its name has the allocation that uses it.
    if (of.kept?.owns(labels) && container.Name.endsWith(`-${of.taskId.split('/')[0]}`)) return container;
    throw new AppError('not-found', 'its container belongs to another task; the directory may be a copy');
  }

  async inspect(containerId: string): Promise<ContainerInspect> {
    const what = 'inspecting the task container';
    return await this.#engine.read(ContainerInspect, 'GET', `/containers/${containerId}/json`, { what });
  }

  /** Kills and removes a container. Succeeds if it is already gone. */
  async remove(idOrName: string): Promise<void> {
    try {
      await this.#engine.call('DELETE', `/containers/${idOrName}`, {
        what: 'removing the container',
        query: { force: 1, v: 1 },
      });
    } catch (error) {
      // It is gone, or is already being removed.
      if (!hasErrorCode(error, 'not-found', 'conflict')) throw error;
    }
  }
}
