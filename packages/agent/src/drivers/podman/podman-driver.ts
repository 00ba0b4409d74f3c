// SPDX-License-Identifier: MPL-2.0
// The podman driver: the task options and plugin configuration of Nomad's Podman plugin, on the Docker driver's code. It
// passes each task to the Podman service of the socket that the task names.

import type { TaskImage, TaskResourceUsage } from '@serai/api';
import { AppError } from '#base';
import { defaultPodmanSocket, type PodmanTaskConfig, parsePodmanTaskConfig } from '#model';
import type {
  DiskFootprint,
  DriverCapabilities,
  DriverFingerprint,
  DriverNetwork,
  ExecSession,
  ExitResult,
  ImagePull,
  IsRecorded,
  NetworkNamespaceManager,
  PulledImage,
  StartContext,
  StartedTask,
  TaskDriver,
  TaskExec,
  TaskStart,
} from '../contract.ts';
import type { DockerDriver } from '../docker/docker-driver.ts';
import type { DriverDependencies, DriverFactory, PluginConfig } from '../driver-factory.ts';
import {
  type PodmanPluginConfig,
  parsePodmanPlugin,
  podmanAllowances,
  podmanSockets,
} from './plugin-config.ts';
import { type PodmanHost, PodmanService } from './podman-service.ts';
import { translatePodmanImage, translatePodmanTask, withoutUserModeNetwork } from './podman-task.ts';

/** The task driver for Podman containers. */
class PodmanDriver implements TaskDriver {
  readonly name = 'podman';
  readonly capabilities: DriverCapabilities = {
    sendSignals: true,
    exec: true,
    fsIsolation: 'image',
    mounts: true,
    networks: true,
  };
  #plugin: PodmanPluginConfig;
  /** By socket name. */
  readonly #services = new Map<string, PodmanService>();

  constructor(plugin: PodmanPluginConfig, deps: DriverDependencies) {
    this.#plugin = plugin;
    for (const [name, path] of podmanSockets(plugin, process.getuid?.() ?? 0))
      this.#services.set(name, new PodmanService({ name, path, plugin }, deps));
  }

  parseConfig(config: Readonly<Record<string, unknown>>): PodmanTaskConfig {
    return parsePodmanTaskConfig(config);
  }

  prepareConfig(config: PluginConfig): () => void {
    const plugin = parsePodmanPlugin(config);
    return () => {
      this.#plugin = plugin;
      for (const service of this.#services.values()) service.configure(plugin);
    };
  }

  async fingerprint(): Promise<DriverFingerprint> {
    const hosts = new Map<string, PodmanHost>();
    const failures: string[] = [];
    const checks = [...this.#services].map(async ([name, service]) => ({
      name,
      result: await service.check().catch((error: unknown) => AppError.from(error).message),
    }));
    for (const { name, result } of await Promise.all(checks))
      if (typeof result === 'string') failures.push(result);
      else hosts.set(name, result);
    const host = hosts.get(defaultPodmanSocket) ?? [...hosts.values()][0];
    if (!host) {
      const wasReached = [...this.#services.values()].some((service) => service.wasReached);
      return {
        health: wasReached ? 'unhealthy' : 'undetected',
        description: failures.join('; '),
        attributes: {},
      };
    }
    const modes = [...hosts].map(([name, each]) => [
      `driver.podman.${name}.rootless`,
      String(each.isRootless),
    ]);
    return {
      health: 'healthy',
      description: ['Healthy', ...failures].join('; '),
      attributes: {
        ...Object.fromEntries(modes),
        'driver.podman': '1',
        'driver.podman.version': host.version,
        'driver.podman.rootless': String(host.isRootless),
        'driver.podman.cgroupVersion': host.cgroupVersion,
        ...podmanAllowances(this.#plugin, [...hosts.keys()]),
      },
    };
  }

  /** A rootless container can join only a namespace of its own user, so a pause container on its socket creates it. */
  namespaceScope(config: Readonly<Record<string, unknown>>): string | undefined {
    const socket = String(config['socket'] || defaultPodmanSocket);
    return this.#services.get(socket)?.ownerId ? socket : undefined;
  }

  namespacesIn(socket: string): NetworkNamespaceManager | undefined {
    return this.#services.get(socket)?.driver.namespaces;
  }

  async start(task: TaskStart, context?: StartContext): Promise<StartedTask> {
    const { socket, service, translated } = this.#prepare(task);
    const { hasLimits, cgroupVersion, isRootless } = await service.usableHost();
    const allowed = context?.isConfined && !isRootless ? withoutUserModeNetwork(translated) : translated;
    if (allowed !== translated)
      context?.report("A confined task gets Podman's bridge instead of a user-mode network");
    if (!hasLimits)
      context?.report('Memory, CPU and process limits are not enforced: rootless Podman has no cgroups');
    else if (cgroupVersion === 'v2' && (task.config as PodmanTaskConfig).memory_swappiness >= 0)
      context?.report('memory_swappiness has no effect with cgroups v2');
    try {
      const { handle } = await service.driver.start(allowed, context);
      return { handle: { ...(handle as object), socket } };
    } finally {
      await service.mounts.release(task.id);
    }
  }

  checkAllowed(task: TaskStart, options: { readonly withoutHostAccess: boolean }): void {
    const { service, translated } = this.#prepare(task);
    service.driver.checkAllowed(translated, options);
  }

  async prefetch(task: TaskStart, context: StartContext): Promise<void> {
    const { service, translated } = this.#prepare(task);
    await service.driver.prefetch(translated, context);
  }

  async pullImage(request: ImagePull): Promise<PulledImage> {
    const client = { plugin: this.#plugin, sockets: [...this.#services.keys()] };
    const config = translatePodmanImage(request.config as PodmanTaskConfig, client);
    const service = this.#service(config.podman.socket || defaultPodmanSocket);
    return await service.driver.pullImage({ ...request, config });
  }

  async recover(task: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean> {
    const socket = (handle as { readonly socket?: unknown } | null)?.socket;
    if (typeof socket !== 'string')
      throw new AppError('not-found', 'the task has no valid handle to reattach to');
    return await this.#service(socket).driver.recover(task, handle);
  }

  async wait(taskId: string, signal: AbortSignal): Promise<ExitResult> {
    return await this.#driverOf(taskId).wait(taskId, signal);
  }

  async stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void> {
    await this.#driverOf(taskId).stop(taskId, options);
  }

  async signal(taskId: string, signal: string): Promise<void> {
    await this.#driverOf(taskId).signal(taskId, signal);
  }

  async stats(taskId: string): Promise<TaskResourceUsage> {
    const service = this.#serviceOf(taskId);
    // Podman would report the usage of the cgroup that its service runs in.
    if (!(await service.usableHost()).hasLimits)
      throw new AppError('not-found', `task ${taskId} has no statistics: rootless Podman has no cgroups`);
    return await service.driver.stats(taskId);
  }

  async diskFootprint(taskId: string, device: number): Promise<DiskFootprint> {
    return await this.#driverOf(taskId).diskFootprint(taskId, device);
  }

  imageOf(taskId: string): TaskImage | undefined {
    return [...this.#services.values()].find(({ driver }) => driver.has(taskId))?.driver.imageOf(taskId);
  }

  async freezer(taskId: string): Promise<string | undefined> {
    return await this.#driverOf(taskId).freezer(taskId);
  }

  async network(taskId: string): Promise<DriverNetwork | string> {
    return await this.#driverOf(taskId).network(taskId);
  }

  async exec(taskId: string, request: TaskExec): Promise<ExecSession> {
    return await this.#driverOf(taskId).exec(taskId, request);
  }

  async destroy(taskId: string): Promise<void> {
    for (const { driver } of this.#services.values()) await driver.destroy(taskId);
  }

  async sweep(isKnown: (allocId: string) => boolean, isRecorded?: IsRecorded): Promise<number> {
    let count = 0;
    for (const { driver, mounts } of this.#services.values()) {
      await mounts.sweep();
      count += await driver.sweep(isKnown, isRecorded);
    }
    return count;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#services.values()].map(({ driver }) => driver.close()));
  }

  #prepare(task: TaskStart): { socket: string; service: PodmanService; translated: TaskStart } {
    const translated = translatePodmanTask(task, {
      plugin: this.#plugin,
      sockets: [...this.#services.keys()],
    });
    const socket = translated.config.podman.socket || defaultPodmanSocket;
    return { socket, service: this.#service(socket), translated };
  }

  #service(socket: string): PodmanService {
    const service = this.#services.get(socket);
    if (service) return service;
    throw new AppError('not-found', `the config of plugin "podman" has no socket ${JSON.stringify(socket)}`);
  }

  #driverOf(taskId: string): DockerDriver {
    return this.#serviceOf(taskId).driver;
  }

  #serviceOf(taskId: string): PodmanService {
    for (const service of this.#services.values()) if (service.driver.has(taskId)) return service;
    throw new AppError('not-found', `driver podman does not know task ${taskId}`);
  }
}

/** Creates the podman driver. */
export const podmanDriver: DriverFactory = (config, deps) =>
  new PodmanDriver(parsePodmanPlugin(config), deps);
