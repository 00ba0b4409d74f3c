// SPDX-License-Identifier: MPL-2.0
// One Podman API service of a client, rootful or rootless, with the Docker driver that runs its containers.

import { statSync } from 'node:fs';
import { bool, list, opt, str, struct } from '@serai/api';
import { AppError } from '#base';
import type { TaskStart } from '../contract.ts';
import type { BindMount } from '../docker/container/mounts.ts';
import { DockerDriver } from '../docker/docker-driver.ts';
import { EngineClient } from '../docker/engine/engine-client.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { type PodmanPluginConfig, podmanAsDockerPlugin } from './plugin-config.ts';
import { PodmanContainers } from './podman-containers.ts';
import { RootlessMounts } from './rootless-mounts.ts';

/** What a Podman service reports about itself. */
export interface PodmanHost {
  readonly version: string;
  readonly isRootless: boolean;
  /** `v1` or `v2` */
  readonly cgroupVersion: string;
  /** Whether it can limit a container's memory, CPU and processes. */
  readonly hasLimits: boolean;
}

/** Podman's response to `GET /libpod/info`. */
const InfoResponse = struct('InfoResponse', {
  host: opt(
    struct('Host', {
      cgroupVersion: opt(str),
      cgroupControllers: opt(list(str)),
      security: opt(struct('Security', { rootless: opt(bool) })),
    }),
  ),
});

/** The Podman API service behind one socket. */
export class PodmanService {
  readonly driver: DockerDriver;
  readonly mounts: RootlessMounts;
  readonly #path: string;
  readonly #engine: EngineClient;
  #plugin: PodmanPluginConfig;
  #host: PodmanHost | undefined;
  #describing: Promise<PodmanHost> | undefined;

  constructor(
    {
      name,
      path,
      plugin,
    }: { readonly name: string; readonly path: string; readonly plugin: PodmanPluginConfig },
    deps: DriverDependencies,
  ) {
    this.#path = path;
    this.#plugin = plugin;
    this.#engine = new EngineClient(
      {
        endpoint: { text: `unix://${path}`, at: { kind: 'socket', path }, isPodman: true },
        tls: { cert: '', key: '', ca: '' },
        responseTimeoutMs: plugin.client_http_timeout,
      },
      deps,
    );
    this.mounts = new RootlessMounts(`${deps.stateDir}:${name}`);
    this.driver = new DockerDriver(podmanAsDockerPlugin(plugin), deps, {
      engine: this.#engine,
      statePrefix: `podman.${name}`,
      containers: (...parameters) => new PodmanContainers(this, ...parameters),
    });
  }

  get plugin(): PodmanPluginConfig {
    return this.#plugin;
  }

  /** Whether the service has ever responded. */
  get wasReached(): boolean {
    return this.#host !== undefined;
  }

  /** The ID of the user who owns the socket, which is 0 for the rootful service. */
  get ownerId(): number {
    try {
      return statSync(this.#path).uid;
    } catch {
      // After a reboot, a user's service may start later than the agent.
      return Number(/^\/(?:var\/)?run\/user\/(\d+)\//.exec(this.#path)?.[1] ?? 0);
    }
  }

  /** Applies a reloaded plugin configuration to the tasks that start from now on. */
  configure(plugin: PodmanPluginConfig): void {
    this.#plugin = plugin;
    this.driver.configure(podmanAsDockerPlugin(plugin));
  }

  /** Requests the service's current properties. @throws AppError if it is unreachable or can't run tasks */
  async check(): Promise<PodmanHost> {
    // Podman's route for its version queries the package manager, but this one does no work.
    const ping = await this.#engine.open('GET', '/_ping', {
      what: 'checking Podman',
      responseTimeoutMs: this.#plugin.client_http_timeout,
    });
    ping.destroy();
    const version = ping.headers['libpod-api-version'];
    if (typeof version !== 'string')
      throw new AppError('unsupported', `${this.#path} is not a socket of Podman; use the docker driver`);
    // Describing the host starts several processes, so it is repeated only if the result may have to change.
    if (this.#host?.version === version && this.#isUsable(this.#host)) return this.#host;
    // A check that times out leaves the request running for the next one.
    this.#describing ??= this.#describe(version).finally(() => {
      this.#describing = undefined;
    });
    return this.#usable(await this.#describing);
  }

  async #describe(version: string): Promise<PodmanHost> {
    const call = { what: 'reading Podman system information' };
    const { host } = await this.#engine.read(InfoResponse, 'GET', '/libpod/info', call);
    const isRootless = host?.security?.rootless === true;
    const cgroupVersion = host?.cgroupVersion ?? '';
    const isDelegated = ['cpu', 'memory', 'pids'].every((name) => host?.cgroupControllers?.includes(name));
    const hasLimits = !isRootless || (cgroupVersion === 'v2' && isDelegated);
    this.#host = { version, isRootless, cgroupVersion, hasLimits };
    return this.#host;
  }

  /** Returns the service's last known properties. @throws AppError as `check` does */
  async usableHost(): Promise<PodmanHost> {
    return this.#host ? this.#usable(this.#host) : await this.check();
  }

  /** Returns a task's mounts with sources that the service's user can reach until `mounts.release`. */
  async reachable(task: TaskStart, binds: readonly BindMount[]): Promise<readonly BindMount[]> {
    const { ownerId } = this;
    return ownerId !== 0 && process.getuid?.() === 0 ? await this.mounts.expose(task, binds, ownerId) : binds;
  }

  #isUsable({ hasLimits }: PodmanHost): boolean {
    return hasLimits || this.#plugin.allow_missing_cgroups;
  }

  #usable(host: PodmanHost): PodmanHost {
    if (this.#isUsable(host)) return host;
    throw new AppError(
      'unsupported',
      `rootless Podman at ${this.#path} can't limit memory, CPU and processes: use cgroups v2 and delegate the cpu, memory and pids controllers to its user, or set allow_missing_cgroups = true in the config of plugin "podman"`,
    );
  }
}
