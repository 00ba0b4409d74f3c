// SPDX-License-Identifier: MPL-2.0
// Tracks the CSI plugins that run as tasks on this node, with their health and capabilities.

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type CSIInfo, CSIInfo as CSIInfoSchema, make } from '@serai/api';
import { AppError, type Clock, type Logger, Notifier, TaskSet } from '#base';
import { CsiPluginClient, sanitizePluginMessage } from './plugin-client.ts';
import { type CsiPluginInfo, fingerprintCsiPlugin } from './plugin-info.ts';

/** Interval in milliseconds between health probes of a CSI plugin. */
const healthPeriodMs = 30_000;
/** Delay in milliseconds between probes of a plugin that is starting. */
const startPauseMs = 250;

/** The task that runs a CSI plugin. */
export interface CsiPluginTask {
  /** The ID from the job's `csi_plugin` block. */
  readonly pluginId: string;
  readonly type: 'node' | 'controller' | 'monolith';
  readonly allocId: string;
  /** Absolute host path of the plugin's socket. */
  readonly socket: string;
  /** The mount directory as the plugin sees it. */
  readonly mountBase: string;
}

/** A CSI plugin that is running on this node. */
export interface RunningCsiPlugin extends CsiPluginTask {
  readonly caller: CsiPluginClient;
  info: CsiPluginInfo;
  /** Why the plugin is unhealthy. Empty if it is healthy. */
  problem: string;
  /** When its health last changed, in RFC 3339. */
  sinceIso: string;
}

/** Dependencies of `CsiPlugins`, the registry of the CSI plugins that run on a node. */
export interface CsiPluginsDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  /** Called when the node must be registered again. */
  readonly onChange: () => void;
}

type Infos = Readonly<Record<string, CSIInfo>>;

/** Registry of the CSI plugins that run on this node. It probes their health. */
export class CsiPlugins {
  readonly #root: string;
  readonly #deps: CsiPluginsDependencies;
  readonly #work: TaskSet;
  readonly #changed = new Notifier();
  /** Oldest first. A plugin can have two instances while its job is updated. */
  #running: readonly RunningCsiPlugin[] = [];

  constructor(stateDir: string, dependencies: CsiPluginsDependencies) {
    this.#root = join(stateDir, 'csi');
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  /** Returns a plugin task's socket directory. The name is short because socket paths are limited to 107 bytes. */
  socketDir(allocId: string, taskName: string): string {
    return join(this.#root, pathSafeHash(`${allocId}/${taskName}`));
  }

  /** Returns the directory for a plugin's mounts. All its tasks share it, so that a replacement can unmount them. */
  mountDir(pluginId: string): string {
    return join(this.#root, 'mounts', pathSafeHash(pluginId));
  }

  async stop(): Promise<void> {
    await this.#work.stop();
    for (const { caller } of this.#running) caller.close();
  }

  /** Registers a plugin once it responds. @throws AppError with the last failure after the timeout */
  async add(
    task: CsiPluginTask,
    { timeoutMs, signal }: { timeoutMs: number; signal: AbortSignal },
  ): Promise<void> {
    const { clock } = this.#deps;
    const caller = new CsiPluginClient({ id: task.pluginId, socket: task.socket }, clock);
    const endMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      try {
        const info = await fingerprintCsiPlugin(caller, partsOf(task), signal);
        const plugin = { ...task, caller, info, problem: '', sinceIso: clock.nowIso() };
        this.#running = [...this.#running, plugin];
        this.#report();
        this.#work.run(`CSI plugin ${task.pluginId}`, (end) =>
          this.#watch(plugin, AbortSignal.any([signal, end])),
        );
        return;
      } catch (error) {
        if (signal.aborted || clock.monotonicMs() >= endMs) {
          caller.close();
          throw error;
        }
        await clock.sleep(startPauseMs, signal);
      }
    }
  }

  remove(allocId: string, socket: string): void {
    const gone = this.#running.filter((each) => each.allocId === allocId && each.socket === socket);
    if (gone.length === 0) return;
    for (const { caller } of gone) caller.close();
    this.#running = this.#running.filter((each) => !gone.includes(each));
    this.#report();
  }

  /** The plugins in the form in which the node registers them. */
  get infos(): { readonly controllers: Infos; readonly nodes: Infos } {
    const infos = (has: (plugin: RunningCsiPlugin) => boolean, part: 'controller' | 'node'): Infos =>
      Object.fromEntries(this.#running.filter(has).map((plugin) => [plugin.pluginId, infoOf(plugin, part)]));
    return {
      controllers: infos(({ type, info }) => type !== 'node' && info.controller !== null, 'controller'),
      nodes: infos(({ type }) => type !== 'controller', 'node'),
    };
  }

  /** Returns the instance that serves the CSI node service. @throws AppError `unavailable` */
  mounter(pluginId: string): RunningCsiPlugin {
    return this.#find(pluginId, ({ type }) => type !== 'controller');
  }

  /** Returns the instance that serves the CSI controller service. @throws AppError `unavailable` */
  controller(pluginId: string): RunningCsiPlugin {
    return this.#find(pluginId, ({ type, info }) => type !== 'node' && info.controller !== null);
  }

  /** Waits for a node plugin, which may register after its users when the agent restarts. @throws AppError `unavailable` */
  async waitForNodePlugin(
    pluginId: string,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<RunningCsiPlugin> {
    const late = new AbortController();
    const timer = this.#deps.clock.after(timeoutMs, () => late.abort());
    const either = AbortSignal.any([signal, late.signal]);
    try {
      for (;;) {
        try {
          return this.mounter(pluginId);
        } catch (error) {
          if (either.aborted) throw error;
          await this.#changed.next(either).catch(() => {});
          signal.throwIfAborted();
        }
      }
    } finally {
      timer.cancel();
    }
  }

  #find(pluginId: string, fits: (plugin: RunningCsiPlugin) => boolean): RunningCsiPlugin {
    const all = this.#running.filter((each) => each.pluginId === pluginId && fits(each));
    const found = all.findLast(({ problem }) => problem === '') ?? all.at(-1);
    if (found) return found;
    throw new AppError('unavailable', `CSI plugin ${JSON.stringify(pluginId)} does not run on this node`);
  }

  async #watch(plugin: RunningCsiPlugin, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#deps;
    while (!signal.aborted) {
      await clock.sleep(healthPeriodMs, signal).catch(() => {});
      // The task or the agent is stopping.
      if (signal.aborted) return;
      const before = JSON.stringify([plugin.info, plugin.problem]);
      try {
        plugin.info = await fingerprintCsiPlugin(plugin.caller, partsOf(plugin), signal);
        plugin.problem = '';
      } catch (error) {
        if (signal.aborted) return;
        plugin.problem = sanitizePluginMessage(AppError.from(error).message);
      }
      if (JSON.stringify([plugin.info, plugin.problem]) === before) continue;
      plugin.sinceIso = clock.nowIso();
      log.warn('CSI plugin', { plugin_id: plugin.pluginId, problem: plugin.problem || 'none' });
      this.#report();
    }
  }

  #report(): void {
    this.#changed.notify();
    this.#deps.onChange();
  }
}

const partsOf = ({ type }: CsiPluginTask): { readonly controller: boolean; readonly node: boolean } => ({
  controller: type !== 'node',
  node: type !== 'controller',
});

function infoOf(plugin: RunningCsiPlugin, part: 'controller' | 'node'): CSIInfo {
  const { info, problem } = plugin;
  return make(CSIInfoSchema, {
    PluginID: plugin.pluginId,
    AllocID: plugin.allocId,
    Healthy: problem === '',
    HealthDescription: problem === '' ? 'healthy' : problem,
    UpdateTime: plugin.sinceIso,
    Provider: info.provider,
    ProviderVersion: info.version,
    RequiresControllerPlugin: info.needsController,
    RequiresTopologies: info.needsTopologies,
    ...(part === 'controller' ? { ControllerInfo: info.controller } : { NodeInfo: info.node }),
  });
}

/** Returns a short hash of an ID for use in paths, since the ID may contain any characters. */
export function pathSafeHash(id: string): string {
  return createHash('sha256').update(id).digest('hex').slice(0, 16);
}
