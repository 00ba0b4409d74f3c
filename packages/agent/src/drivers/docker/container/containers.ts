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
import { containerCreateRequest } from './create-request.ts';
import { withExtraHosts } from './hosts-file.ts';
import { containerLabels, containerName, stateDirLabel, taskIdLabel } from './labels.ts';
import { checkMountSources, withoutMissingTimeZones } from './mount-sources.ts';
import { containerMounts } from './mounts.ts';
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
    const config = task.config as DockerTaskConfig;
    const { plugin } = this.#options;
    const mounts = containerMounts(config, { task, plugin, hasSelinux: await this.hasSelinux() });
    const binds = await withExtraHosts(withoutMissingTimeZones(mounts.binds, report), { task, config });
    const { isPodman } = await this.#engine.info();
    // Podman reads a profile itself. Without the permission, the option is rejected below.
    const security_opt =
      plugin.allow_privileged && !isPodman
        ? await withSeccompProfiles(config.security_opt)
        : config.security_opt;
    const input = {
      ...this.#options,
      task,
      config: { ...config, security_opt },
      isPodman,
      cgroupParent: await this.cgroupParent(),
      // A shim can keep the OOM watch of a container that exits at once, so a crash loop must not reuse one.
      holderId: isPodman || task.isRestart ? undefined : await this.#holderId(task),
      mounts: { ...mounts, binds },
    };
    const body = containerCreateRequest({ ...input, image: image.id });
    await checkMountSources(binds, task.paths);
    for (const { type, source, volume_options } of [...config.mount, ...config.mounts])
      if (type === 'volume' && volume_options.external) await this.#checkVolumeExists(source);
    for (const mount of isPodman ? [] : task.mounts)
      await this.#newVolumes.fill(mount, (path) => this.#copyFromImage(task, image, mount.target, path));
    const attempts = config.container_exists_attempts || maxConflicts;
    const id = await this.#createFrom(image, {
      name: containerName(task.taskName, task.allocId),
      body,
      attempts,
      report,
    });
    try {
      // A container left by an earlier start was running until now, and could have swapped a source for a link.
      await checkMountSources(binds, task.paths);
    } catch (error) {
      await this.remove(id);
      throw error;
    }
    return id;
  }

  /** Returns the ID of a task's pause container. If that is gone, the task's start reports it. */
  async #holderId({ network }: TaskStart): Promise<string | undefined> {
    if (!network?.holder) return undefined;
    return (await this.inspect(network.holder).catch(() => undefined))?.Id;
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
    of: { readonly taskId: string; readonly stateDir: string },
  ): Promise<ContainerInspect> {
    const container = await this.inspect(containerId);
    const labels = container.Config.Labels ?? {};
    if (labels[taskIdLabel] === of.taskId && labels[stateDirLabel] === of.stateDir) return container;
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
