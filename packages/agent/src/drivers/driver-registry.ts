// SPDX-License-Identifier: MPL-2.0
// The drivers of this client, made from the agent's `plugin` blocks.

import { isDeepStrictEqual } from 'node:util';
import { AppError, closestMatch } from '#base';
import { buildDriver } from './build/build-driver.ts';
import type { NetworkNamespaceManager, TaskDriver } from './contract.ts';
import { parsePluginConfig } from './docker/config/plugin-config.ts';
import { dockerDriver, reloadableDockerKeys } from './docker/docker-driver.ts';
import type { DriverDependencies, DriverFactory, PluginConfig } from './driver-factory.ts';
import { execDriver } from './exec/exec-driver.ts';
import { javaDriver } from './java/java-driver.ts';
import { mockDriver } from './mock/mock-driver.ts';
import { parsePodmanPlugin, reloadablePodmanKeys } from './podman/plugin-config.ts';
import { podmanDriver } from './podman/podman-driver.ts';
import { qemuDriver } from './qemu/qemu-driver.ts';
import { rawExecDriver } from './raw-exec/raw-exec-driver.ts';

/** All drivers, in the order in which they are listed to users. */
const factories: Readonly<Record<string, DriverFactory>> = {
  build: buildDriver,
  docker: dockerDriver,
  exec: execDriver,
  java: javaDriver,
  mock_driver: mockDriver,
  podman: podmanDriver,
  qemu: qemuDriver,
  raw_exec: rawExecDriver,
};

/** The `plugin` blocks and client settings from which a client's task drivers are created. */
export interface DriverRegistryOptions
  extends Pick<DriverDependencies, 'chroot' | 'clientOptions' | 'privatePaths'> {
  /** Plugin configuration by driver name. Unknown names are ignored. */
  readonly plugins: Readonly<Record<string, PluginConfig>>;
}

/** The names of all built-in task drivers. */
export const driverNames: readonly string[] = Object.keys(factories);

/** Returns the driver that a `plugin` block configures. Nomad names the block of an external driver after its binary. */
function driverOfPlugin(plugin: string): string {
  return plugin === 'nomad-driver-podman' ? 'podman' : plugin;
}

/**
 * Returns the configurations of `plugin` blocks by driver name.
 * @throws AppError `invalid` if a driver has a block under each of its names
 */
export function pluginsByDriver(
  blocks: readonly (readonly [string, PluginConfig])[],
): Record<string, PluginConfig> {
  if (blocks.filter(([plugin]) => driverOfPlugin(plugin) === 'podman').length > 1)
    throw new AppError(
      'invalid',
      'plugin "podman" and plugin "nomad-driver-podman" are the same driver; remove one',
    );
  return Object.fromEntries(blocks.map(([plugin, config]) => [driverOfPlugin(plugin), config]));
}

/** Returns what creates a group's network namespace for a task driver, given as `<name>` or `<name>/<scope>`. */
export function namespaceManagerOf(
  drivers: { get(name: string): TaskDriver },
  maker: string,
): NetworkNamespaceManager | undefined {
  const [name = '', scope] = maker.split('/');
  const driver = drivers.get(name);
  return scope === undefined ? driver.namespaces : driver.namespacesIn?.(scope);
}

/** The drivers that apply only some keys of a reloaded plugin block. */
const reloadableKeys: ReadonlyMap<string, readonly string[]> = new Map([
  ['docker', reloadableDockerKeys],
  ['podman', reloadablePodmanKeys],
]);

/**
 * Returns a task driver's plugin configuration as it is in effect after the agent reloads its configuration. Keys that
 * need a restart keep their running value.
 */
export function reloadedPluginConfig<T extends PluginConfig>(plugin: string, running: T, next: T): T {
  const name = driverOfPlugin(plugin);
  if (!driverNames.includes(name)) return running;
  const keys = reloadableKeys.get(name);
  if (!keys) return next;
  return Object.fromEntries([
    ...Object.entries(running).filter(([key]) => !keys.includes(key)),
    ...Object.entries(next).filter(([key]) => keys.includes(key)),
  ]) as T;
}

/** Returns the files with registry credentials and keys that `plugin` blocks name. @throws AppError `invalid` */
export function pluginCredentialFiles(plugins: DriverRegistryOptions['plugins']): string[] {
  const docker = parsePluginConfig(plugins['docker'] ?? {});
  const podman = parsePodmanPlugin(plugins['podman'] ?? {});
  return [docker.auth.config, docker.tls.key, podman.auth.config].filter((path) => path !== '');
}

/** A client's task drivers by name, created from its `plugin` blocks. */
export class DriverRegistry {
  readonly #drivers = new Map<string, TaskDriver>();
  /** The instances that reloads have replaced, which may still have tasks. */
  readonly #replaced: TaskDriver[] = [];
  readonly #deps: DriverDependencies;
  #plugins: DriverRegistryOptions['plugins'];

  /** @throws AppError `invalid` for an invalid plugin block */
  constructor(options: DriverRegistryOptions, deps: DriverDependencies) {
    const { plugins, ...shared } = options;
    const privatePaths = [...(shared.privatePaths ?? []), ...pluginCredentialFiles(plugins)];
    this.#deps = { ...deps, ...shared, privatePaths };
    this.#plugins = plugins;
    for (const [name, make] of Object.entries(factories))
      this.#drivers.set(name, make(plugins[name] ?? {}, this.#depsOf(name)));
  }

  /**
   * Checks new plugin blocks and changes nothing; the returned function applies them to tasks started from then on.
   * A running task stays with the driver instance that started it.
   * @throws AppError `invalid`
   */
  prepare(plugins: DriverRegistryOptions['plugins']): () => void {
    const commits = Object.entries(factories).flatMap(([name, make]) => {
      const config = plugins[name] ?? {};
      if (isDeepStrictEqual(config, this.#plugins[name] ?? {})) return [];
      const running = this.get(name);
      if (running.prepareConfig) return [running.prepareConfig(config)];
      const next = make(config, this.#depsOf(name));
      const replace = (): void => {
        this.#replaced.push(running);
        this.#drivers.set(name, next);
      };
      return [replace];
    });
    return () => {
      for (const commit of commits) commit();
      this.#plugins = plugins;
    };
  }

  /** Ends the background work and connections of all drivers. Their tasks keep running. */
  async close(): Promise<void> {
    await Promise.all([...this.#replaced, ...this.#drivers.values()].map((driver) => driver.close?.()));
  }

  #depsOf(name: string): DriverDependencies {
    return { ...this.#deps, log: this.#deps.log.child(name) };
  }

  get names(): readonly string[] {
    return [...this.#drivers.keys()];
  }

  /** Returns a driver. @throws AppError `not-found` that lists the available drivers */
  get(name: string): TaskDriver {
    const driver = this.#drivers.get(name);
    if (driver) return driver;
    const near = closestMatch(name, this.names);
    const hint = near === undefined ? '' : `; did you mean "${near}"?`;
    throw new AppError(
      'not-found',
      `unknown driver ${JSON.stringify(name)}: this client has ${this.names.join(', ') || 'none'}${hint}`,
    );
  }
}
