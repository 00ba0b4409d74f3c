// SPDX-License-Identifier: MPL-2.0
// Builds what a client needs to run tasks: supervisor, drivers, artifact downloader and device detection.

import { existsSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { dirname, join } from 'node:path';
import { ArtifactDownloader } from '#artifact';
import { AppError, type Clock, type Logger, nullLogger, type Random, systemRandom } from '#base';
import {
  type ClientDependencies,
  clientDefaults,
  coreMhzOf,
  nodeIdOf,
  OrphanReaper,
  parseCpuInfo,
  removeKeptTasks,
} from '#client';
import { DeviceDetector, DriverRegistry, namespaceManagerOf, type PushedImages } from '#drivers';
import { type ConfigProblem, DriverConfigError } from '#model';
import { AllocNetworks, networkHost } from '#network';
import { KeeperDirectory, Supervisor } from '#supervisor';
import type { AgentOptions } from './options.ts';

/** The data directory and services that task drivers are created with. */
interface TaskDriverContext {
  /** The agent's data directory. */
  readonly dataDir: string;
  /** Returns the node's ID. */
  readonly nodeId?: () => Promise<string>;
  readonly pushedImages?: PushedImages;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Creates a client's supervisor, task drivers, artifact downloader and device detector. */
export function createTaskServices(
  { drivers, artifacts, client }: Pick<AgentOptions, 'drivers' | 'artifacts' | 'client'>,
  { random, ...context }: TaskDriverContext & { readonly random: Random },
): Required<Pick<ClientDependencies, 'supervisor' | 'artifacts' | 'devices'>> & {
  readonly drivers: DriverRegistry;
} {
  const { dataDir, clock } = context;
  const supervisor = supervisorOf(context, client?.cgroupParent);
  const { inspect, ...options } = artifacts;
  const stateDir = join(dataDir, 'client');
  return {
    supervisor,
    artifacts: {
      downloader: new ArtifactDownloader({ ...options, stateDir }, { supervisor, clock, random }),
      inspect,
    },
    drivers: registryOf(drivers, supervisor, { ...context, totalMhz: client?.cpuTotalComputeMhz ?? 0 }),
    devices: new DeviceDetector(drivers.plugins, { log: context.log.child('device') }),
  };
}

/**
 * Validates the `plugin` blocks of the agent configuration by parsing them as a starting client would.
 * @throws AppError `invalid`
 */
export function checkPlugins({ drivers, dataDir }: AgentOptions, clock: Clock): void {
  const context = { dataDir, clock, log: nullLogger };
  registryOf(drivers, supervisorOf(context), context);
  new DeviceDetector(drivers.plugins, context);
}

/** Returns the mistakes in each plugin block of the agent configuration, with the keys that lead to them. */
export function pluginProblems(
  options: AgentOptions,
  clock: Clock,
): (ConfigProblem & { readonly plugin: string })[] {
  return Object.entries(options.drivers.plugins).flatMap(([plugin, config]) => {
    try {
      checkPlugins({ ...options, drivers: { ...options.drivers, plugins: { [plugin]: config } } }, clock);
      return [];
    } catch (error) {
      const problems =
        error instanceof DriverConfigError
          ? error.problems
          : [{ path: [], message: AppError.from(error).message }];
      return problems.map((problem) => ({ ...problem, plugin }));
    }
  });
}

/**
 * Returns the host's CPU clock speed in MHz, falling back to /proc/cpuinfo because Node reports 0 in virtual machines.
 */
export function hostCoreMhz(reportedMhz: number = cpus()[0]?.speed ?? 0): number {
  const file = '/proc/cpuinfo';
  return reportedMhz || coreMhzOf(parseCpuInfo(existsSync(file) ? readFileSync(file, 'utf8') : ''));
}

function registryOf(
  options: AgentOptions['drivers'],
  supervisor: Supervisor,
  {
    dataDir,
    clock,
    log,
    nodeId,
    pushedImages,
    totalMhz = 0,
  }: TaskDriverContext & { readonly totalMhz?: number },
): DriverRegistry {
  return new DriverRegistry(options, {
    supervisor,
    clock,
    log: log.child('driver'),
    // Tasks reserve shares of `cpu_total_compute`, so limits and usage are in the same unit.
    coreMhz: totalMhz > 0 ? totalMhz / Math.max(1, cpus().length) : hostCoreMhz(),
    stateDir: join(dataDir, 'client'),
    pushedImages,
    ...(nodeId ? { nodeId } : {}),
  });
}

/** The ingress, mesh and DNS proxies, which outlive the agent, by their paths in the data directory. */
const proxyDirectories = ['client/ingress', 'client/mesh/proxy', 'resolvers/proxy'];

/**
 * Stops the tasks and proxies that a stopped agent left in its data directory, and returns the number of tasks. With
 * `isFinal`, the node will not run again, so the containers of Compose services are removed too.
 */
export async function stopOrphanedTasks(
  { dataDir, clock, log }: TaskDriverContext,
  { isFinal = false } = {},
): Promise<number> {
  for (const path of proxyDirectories) {
    const keeper = new KeeperDirectory(join(dataDir, path), clock);
    await keeper.quit();
    keeper.clear();
  }
  const root = join(dataDir, 'client', 'tasks');
  if (!existsSync(root)) return 0;
  const nodeId = (): Promise<string> => nodeIdOf(dirname(root), systemRandom);
  const supervisor = supervisorOf({ dataDir, clock, log });
  const drivers = registryOf({ plugins: {} }, supervisor, { dataDir, nodeId, clock, log });
  let count = await new OrphanReaper({ supervisor, log }).sweep(root, () => false);
  const { kept } = drivers.get('docker');
  for (const id of (await kept?.list()) ?? [])
    count += (await kept?.stop(id, () => true).catch(() => 0)) ?? 0;
  await takeDownNetworks(dirname(root), drivers, log);
  if (isFinal) await removeKeptTasks(kept);
  for (const name of drivers.names) count += (await drivers.get(name).sweep?.(() => false)) ?? 0;
  return count;
}

async function takeDownNetworks(stateDir: string, drivers: DriverRegistry, log: Logger): Promise<void> {
  const makerOf = (driver: string) => namespaceManagerOf(drivers, driver);
  const networks = new AllocNetworks(
    { stateDir, ...clientDefaults.networks },
    { machine: networkHost, random: systemRandom, log, makerOf },
  );
  await networks.load();
  await networks.sweep(() => false);
}

/** Creates the supervisor of a data directory's tasks. */
export function supervisorOf({ dataDir, clock, log }: TaskDriverContext, cgroupParent = ''): Supervisor {
  const options = { cacheDir: join(dataDir, 'helper'), ...(cgroupParent === '' ? {} : { cgroupParent }) };
  return new Supervisor(options, { clock, log: log.child('supervisor') });
}

/** Creates the task drivers for a command that works on a client's tasks while its agent is stopped. */
export function offlineDrivers(options: AgentOptions, dataDir: string, clock: Clock): DriverRegistry {
  return createTaskServices(options, { dataDir, clock, log: nullLogger, random: systemRandom }).drivers;
}
