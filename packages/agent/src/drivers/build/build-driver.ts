// SPDX-License-Identifier: MPL-2.0
// The build driver: runs buildah on a task's files, in a container with its own user namespace. It is opt-in, and all
// limits come from the plugin block, so it does not matter who submits the job.

import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, formatDuration, int, str, struct } from '@serai/api';
import { AppError, KeyedSemaphore } from '#base';
import {
  type BuildTaskConfig,
  boolField,
  buildTaskSchema,
  type ConfigOf,
  durationField,
  intField,
  parseDriverConfig,
  parseTaskConfig,
  stringListField,
} from '#model';
import type {
  DriverCapabilities,
  ExitResult,
  IsRecorded,
  StartContext,
  StartedTask,
  TaskStart,
} from '../contract.ts';
import type { DriverDependencies, DriverFactory, PluginConfig } from '../driver-factory.ts';
import { defaultPidsLimit } from '../isolated/isolation-config.ts';
import { explainStartFailure, Sandbox } from '../isolated/sandbox.ts';
import { findInPath } from '../supervised/command-path.ts';
import { SupervisedDriver, type TaskProcess } from '../supervised/supervised-driver.ts';
import { type BuildDisk, mountDisk, releaseDisk, removeOldDisks, unmountDisk } from './build-disk.ts';
import { buildCapabilities, buildEnv, buildIds, buildScript, prepareRoot } from './build-root.ts';

/** Maximum number of builds that a node runs at once, each of another namespace. Further ones wait. */
const maxBuildsAtOnce = 2;
/** Maximum size in MB of each of the two log files that a build keeps per stream. Older output is dropped. */
const maxBuildLogMb = 5;

const pluginFields = {
  enabled: boolField(),
  timeout: durationField(30 * 60_000),
  memory_mb: intField({ min: 64, max: 2 ** 24, fallback: 2048 }),
  disk_mb: intField({ min: 64, max: 2 ** 24, fallback: 10_240 }),
  insecure_registries: stringListField(),
};
type Plugin = ConfigOf<typeof pluginFields>;
const parsePlugin = (config: PluginConfig): Plugin =>
  parseDriverConfig('config of plugin build', pluginFields, config);

const Handle = struct('BuildHandle', { cache: str, deadlineMs: int });

/** A build that has its namespace's disk. */
interface Build {
  readonly disk: BuildDisk;
  readonly deadlineMs: number;
  readonly unlock: () => void;
}

class BuildDriver extends SupervisedDriver {
  readonly name = buildTaskSchema.driver;
  readonly capabilities: DriverCapabilities = {
    sendSignals: false,
    exec: false,
    fsIsolation: 'image',
    mounts: true,
    networks: true,
  };
  readonly #settings: { plugin: Plugin };
  readonly #sandbox: Sandbox;
  readonly #locks = new KeyedSemaphore({ total: maxBuildsAtOnce, perKey: 1 });
  readonly #builds = new Map<string, Build>();
  readonly #disks: string;
  /** The runtime must reach a build's root as the build's user, who can't enter the data directory. */
  readonly #mounts: string;

  constructor(plugin: Plugin, deps: DriverDependencies) {
    const settings = { plugin };
    super(
      {
        get enabled() {
          return settings.plugin.enabled;
        },
        noCgroups: false,
      },
      deps,
    );
    this.#settings = settings;
    this.#sandbox = new Sandbox({ noPivotRoot: false, pidsLimit: defaultPidsLimit }, deps);
    this.#disks = join(deps.stateDir ?? '', 'builds');
    this.#mounts = join(
      '/run/serai-builds',
      createHash('sha256').update(this.#disks).digest('hex').slice(0, 16),
    );
  }

  prepareConfig(config: PluginConfig): () => void {
    const plugin = parsePlugin(config);
    return () => {
      this.#settings.plugin = plugin;
    };
  }

  parseConfig(config: Readonly<Record<string, unknown>>): BuildTaskConfig {
    return parseTaskConfig(buildTaskSchema, config);
  }

  protected commandOf(): readonly [string, ...string[]] {
    return ['/bin/sh', '-c'];
  }

  protected override async detect(): Promise<Readonly<Record<string, string>>> {
    await this.#sandbox.detect();
    for (const [program, path] of [
      ['buildah', buildEnv.PATH],
      ['mkfs.ext4', process.env['PATH']],
    ] as const)
      if (!(await findInPath(program, path)))
        throw new AppError(
          'not-found',
          `${program} is not installed (Debian: apt install buildah e2fsprogs)`,
        );
    await removeOldDisks(this.#disks, this.deps.clock.nowMs());
    return {};
  }

  override checkAllowed(task: TaskStart, options: { readonly withoutHostAccess: boolean }): void {
    super.checkAllowed(task, options);
    const hasExtras =
      task.siblings > 0 || task.devices.length > 0 || task.mounts.some((each) => !each.isGenerated);
    if (!task.network || hasExtras)
      throw new AppError(
        'denied',
        "a build must be alone in a group with its own network, and can't have volumes or devices",
      );
  }

  override async start(task: TaskStart, context?: StartContext): Promise<StartedTask> {
    this.checkAllowed(task, { withoutHostAccess: true });
    // A later namespace with the same name has another account.
    const cache = `${task.owner.namespace}.${task.owner.confinedAs ?? 0}`;
    const unlock = await this.#lock(cache, context?.signal);
    const deadlineMs = Math.round(this.deps.clock.nowMs() + this.#settings.plugin.timeout);
    this.#builds.set(task.id, { disk: this.#diskOf(task.id, cache), deadlineMs, unlock });
    try {
      const logs = { ...task.logs, MaxFiles: 2, MaxFileSizeMB: maxBuildLogMb };
      const { handle } = await super.start({ ...task, logs }, context);
      return { handle: { ...(handle as object), cache, deadlineMs } };
    } catch (error) {
      await this.#release(task.id);
      return await explainStartFailure(error, task.paths.stateDir);
    }
  }

  protected override async processOf(task: TaskStart, cgroup: string): Promise<TaskProcess> {
    const { disk_mb, memory_mb, timeout, insecure_registries } = this.#settings.plugin;
    const { disk } = this.#build(task.id);
    const isEmptied = (task.config as BuildTaskConfig).empty_cache;
    const hasOldCache = await mountDisk(disk, { bytes: disk_mb * 2 ** 20, isEmptied });
    const { host, own } = await prepareRoot(disk.mountPoint, task, insecure_registries);
    const resources = {
      ...task.resources,
      Memory: { ...task.resources.Memory, MemoryMB: memory_mb, MemoryMaxMB: 0 },
    };
    const user = { name: 'root', uid: 0, gid: 0, groups: [0], home: buildEnv.HOME };
    const container = await this.#sandbox.prepareUnprivileged(
      { ...task, resources, mounts: own },
      {
        user,
        cgroup,
        capabilities: buildCapabilities,
        host,
        ids: buildIds,
        rootDir: join(disk.mountPoint, 'root'),
      },
    );
    const args = [...this.commandOf(), buildScript({ hasOldCache, timeoutMs: timeout })] as const;
    return { command: args[0], args, env: buildEnv, workDir: '/', identity: user, ...container };
  }

  override async recover(task: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean> {
    const { cache, deadlineMs } = decode(Handle, handle);
    if (!this.#builds.has(task.id))
      this.#builds.set(task.id, {
        disk: this.#diskOf(task.id, cache),
        deadlineMs,
        unlock: await this.#lock(cache),
      });
    return await super.recover(task, handle).catch(async (error: unknown) => {
      await unmountDisk(this.#build(task.id).disk.mountPoint).finally(() => this.#release(task.id));
      throw error;
    });
  }

  /** The time limit is enforced from outside, since a build can kill any process in its container. */
  override async wait(taskId: string, signal: AbortSignal): Promise<ExitResult> {
    const { clock, log } = this.deps;
    const { deadlineMs } = this.#build(taskId);
    const timer = clock.after(Math.max(0, deadlineMs - clock.nowMs()), () => {
      this.stop(taskId, { signal: 'SIGKILL', timeoutMs: 0 }).catch((error: unknown) =>
        log.warn('stopping a build at its time limit failed', { error }),
      );
    });
    const end = await super.wait(taskId, signal).finally(() => timer.cancel());
    await this.#release(taskId);
    if (clock.nowMs() < deadlineMs) return end;
    const limit = formatDuration(this.#settings.plugin.timeout * 1e6);
    return { ...end, error: `it took more than ${limit}: raise timeout in plugin "build"` };
  }

  override async exec(): Promise<never> {
    throw new AppError('unsupported', 'commands cannot be run in a build');
  }

  override async destroy(taskId: string): Promise<void> {
    await super.destroy(taskId).finally(() => this.#release(taskId));
  }

  protected override async cleanUp(taskId: string, stateDir: string): Promise<void> {
    await this.#sandbox.remove(taskId, stateDir);
  }

  /** Unmounts the disks of builds that an earlier agent has not recorded. */
  async sweep(_isKnown: unknown, isRecorded?: IsRecorded): Promise<number> {
    for (const name of await readdir(this.#mounts).catch(() => [])) {
      const id = decodeURIComponent(name);
      if (!this.#builds.has(id) && !isRecorded?.(id.split('/')[0] ?? '', id))
        await unmountDisk(join(this.#mounts, name));
    }
    return 0;
  }

  #diskOf(taskId: string, cache: string): BuildDisk {
    return { file: join(this.#disks, cache), mountPoint: join(this.#mounts, encodeURIComponent(taskId)) };
  }

  #build(taskId: string): Build {
    const build = this.#builds.get(taskId);
    if (build) return build;
    throw new AppError('not-found', `driver build does not know task ${taskId}`);
  }

  /** Waits for a namespace's turn, and returns the function that ends it. */
  #lock(cache: string, signal = new AbortController().signal): Promise<() => void> {
    return new Promise((resolve, reject) => {
      this.#locks
        .for(cache)
        .run(signal, () => new Promise<void>((unlock) => resolve(unlock)))
        .catch(reject);
    });
  }

  /** Unlocks a build's disk, whatever fails. */
  async #release(taskId: string): Promise<void> {
    const build = this.#builds.get(taskId);
    if (!build) return;
    this.#builds.delete(taskId);
    await releaseDisk(build.disk, this.deps.clock.nowMs())
      .catch((error: unknown) => this.deps.log.warn('a build cache was lost', { error }))
      .finally(build.unlock);
  }
}

/** Creates the build driver. */
export const buildDriver: DriverFactory = (config, deps) => new BuildDriver(parsePlugin(config), deps);
