// SPDX-License-Identifier: MPL-2.0
// The docker driver: runs containers through the Engine API of a local Docker or Podman daemon, which keeps them running
// while the agent is down.

import type { TaskImage, TaskResourceUsage } from '@serai/api';
import { AppError, StoppableClock, signalName, signalNumber } from '#base';
import { type DockerTaskConfig, parseDockerTaskConfig } from '#model';
import { readBootId } from '#supervisor';
import type {
  DiskFootprint,
  DriverCapabilities,
  DriverFingerprint,
  DriverNetwork,
  ExecSession,
  ExitResult,
  HealthcheckVerdict,
  ImageHealthcheck,
  ImagePull,
  IsRecorded,
  NamedVolumes,
  PulledImage,
  StartContext,
  StartedTask,
  TaskDriver,
  TaskExec,
  TaskStart,
} from '../contract.ts';
import type { DriverDependencies, DriverFactory } from '../driver-factory.ts';
import { containerCapabilities } from './config/capabilities.ts';
import {
  checkDockerPermissions,
  checkExecPermissions,
  pluginWithoutHostAccess,
} from './config/permissions.ts';
import { type DockerPluginConfig, parsePluginConfig } from './config/plugin-config.ts';
import { startAttached } from './container/attached-start.ts';
import { repeaterPath, withCheckRepeater } from './container/check-repeater.ts';
import { ContainerWatcher } from './container/container-watch.ts';
import { Containers, renewsShim } from './container/containers.ts';
import { containerFootprint } from './container/disk-footprint.ts';
import { addressingOf, containerNetworkOf } from './container/driver-network.ts';
import { openExec } from './container/exec-process.ts';
import { daemonVerdictOf, imageHealthcheckOf } from './container/image-healthcheck.ts';
import { KeptContainers } from './container/kept-containers.ts';
import { containerFreezer, dockerVolumes } from './container/local-data.ts';
import { containerMounts } from './container/mounts.ts';
import { DockerTask, type DockerTaskOptions } from './container/running-task.ts';
import { ScratchContainers } from './container/scratch-container.ts';
import { hasLauncher, launchedExec, usesLauncher, withLauncher } from './container/secret-env.ts';
import { ContainerSweeper } from './container/sweeper.ts';
import { DockerFingerprint } from './docker-fingerprint.ts';
import { type DockerHandle, dockerHandleOf, parseDockerHandle } from './docker-handle.ts';
import { dataRootOf } from './engine/data-root.ts';
import { localEndpoint, parseDockerEndpoint } from './engine/endpoint.ts';
import { EngineClient } from './engine/engine-client.ts';
import { hasErrorCode } from './engine/engine-error.ts';
import type { ContainerInspect } from './engine/objects.ts';
import { ImageProvider } from './image/image-provider.ts';
import type { UsedImage } from './image/image-store.ts';
import { PauseContainers } from './pause/pause-containers.ts';

const unattended: StartContext = { signal: new AbortController().signal, report: () => {} };

/**
 * The keys of the `plugin "docker"` block that a configuration reload applies. The connection, images and garbage
 * collection are set up once.
 */
export const reloadableDockerKeys: readonly string[] = [
  'allow_caps',
  'allow_host_network',
  'allow_log_drivers',
  'allow_memory_hard_limit',
  'allow_networks',
  'allow_privileged',
  'allow_runtimes',
  'allow_sysctls',
  'disable_log_collection',
  'extra_labels',
  'logging',
  'nvidia_runtime',
  'pids_limit',
  'volumes',
];

/** What the podman driver replaces in the Docker driver that runs the containers of one of its sockets. */
export interface EngineVariant {
  readonly engine: EngineClient;
  /** Starts the names of the files in which the driver records this engine's images. */
  readonly statePrefix: string;
  containers(...parameters: ConstructorParameters<typeof Containers>): Containers;
}

function dockerVariant({ endpoint, tls }: DockerPluginConfig, deps: DriverDependencies): EngineVariant {
  const address = parseDockerEndpoint(endpoint || localEndpoint(process.env['DOCKER_HOST']), tls);
  return {
    engine: new EngineClient({ endpoint: address, tls }, deps),
    statePrefix: 'docker',
    containers: (...parameters) => new Containers(...parameters),
  };
}

/** The task driver for the containers of one Docker or Podman daemon. */
export class DockerDriver implements TaskDriver {
  readonly name: string;
  readonly capabilities: DriverCapabilities = {
    sendSignals: true,
    exec: true,
    fsIsolation: 'image',
    mounts: true,
    networks: true,
  };
  #plugin: DockerPluginConfig;
  readonly #deps: DriverDependencies;
  /** For the timers that end with the driver. */
  readonly #clock: StoppableClock;
  readonly #variant: EngineVariant;
  readonly #engine: EngineClient;
  readonly #watch: ContainerWatcher;
  readonly #images: ImageProvider;
  #containers: Containers;
  #fingerprint: DockerFingerprint;
  readonly #sweeper: ContainerSweeper;
  readonly namespaces: PauseContainers;
  readonly volumes: NamedVolumes;
  readonly scratch: ScratchContainers;
  readonly kept: KeptContainers | undefined;
  readonly #tasks = new Map<string, DockerTask>();
  readonly #starting = new Set<string>();

  constructor(plugin: DockerPluginConfig, deps: DriverDependencies, variant = dockerVariant(plugin, deps)) {
    this.name = plugin.driver;
    this.#plugin = plugin;
    this.#deps = deps;
    this.#clock = new StoppableClock(deps.clock);
    this.#variant = variant;
    this.#engine = variant.engine;
    this.volumes = dockerVolumes(variant.engine);
    const parts = { engine: this.#engine, clock: this.#clock, log: deps.log };
    this.#watch = new ContainerWatcher(parts);
    this.#images = new ImageProvider(plugin, {
      ...parts,
      stateDir: deps.stateDir,
      statePrefix: variant.statePrefix,
      pushedImages: deps.pushedImages,
    });
    this.#containers = variant.containers({ plugin, coreMhz: deps.coreMhz }, parts);
    const nodeId = deps.nodeId ?? (async () => '');
    const { stateDir } = deps;
    const containers = this.#containers;
    if (stateDir && plugin.driver === 'docker' && hasLauncher())
      this.kept = new KeptContainers({ stateDir, removes: plugin.gc.container }, { ...parts, containers });
    const own = { ...parts, containers, kept: this.kept, nodeId };
    this.namespaces = new PauseContainers(plugin, { ...own, images: this.#images.store });
    this.scratch = new ScratchContainers(deps.stateDir ?? '', {
      ...own,
      containerOf: (taskId) => this.#get(taskId).containerId,
    });
    this.#sweeper = new ContainerSweeper(plugin, {
      ...own,
      isOurs: (taskId) => this.#tasks.has(taskId) || this.#starting.has(taskId),
    });
    this.#fingerprint = new DockerFingerprint(plugin, this.#engine, this.kept !== undefined);
  }

  parseConfig(config: Readonly<Record<string, unknown>>): DockerTaskConfig {
    const task = parseDockerTaskConfig(config);
    const plugin = this.#plugin;
    return {
      ...task,
      image_pull_timeout: config['image_pull_timeout'] ? task.image_pull_timeout : plugin.image_pull_timeout,
      container_exists_attempts: task.container_exists_attempts || plugin.container_exists_attempts,
      oom_score_adj: Math.max(task.oom_score_adj, plugin.oom_score_adj),
    };
  }

  prepareConfig(config: Readonly<Record<string, unknown>>): () => void {
    const plugin = parsePluginConfig(config);
    return () => this.configure(plugin);
  }

  /** Applies a reloaded plugin configuration to the tasks that start from now on. */
  configure(plugin: DockerPluginConfig): void {
    const { coreMhz, log } = this.#deps;
    const clock = this.#clock;
    this.#plugin = plugin;
    this.#containers = this.#variant.containers({ plugin, coreMhz }, { engine: this.#engine, clock, log });
    this.#fingerprint = new DockerFingerprint(plugin, this.#engine, this.kept !== undefined);
  }

  /** Whether the driver has started or recovered a task, and not destroyed it yet. */
  has(taskId: string): boolean {
    return this.#tasks.has(taskId);
  }

  async fingerprint(signal: AbortSignal): Promise<DriverFingerprint> {
    return await this.#fingerprint.read(signal, this.namespaces);
  }

  async start(task: TaskStart, context = unattended): Promise<StartedTask> {
    const config = task.config as DockerTaskConfig;
    if (this.#tasks.has(task.id) || this.#starting.has(task.id))
      throw new AppError('conflict', `task ${task.id} was already started`);
    checkDockerPermissions({ config, plugin: this.#plugin, task });
    const { unshared } = containerMounts(config, { task, plugin: this.#plugin });
    if (unshared.length > 0)
      context.report(
        `Mounts below ${unshared.join(', ')} propagate only from the host to the task: shared propagation needs volumes { enabled = true } in the config of plugin "${this.name}"`,
      );
    this.#starting.add(task.id);
    try {
      const [image] = await Promise.all([
        this.#images.provide({ task, config, context }),
        this.#watch.ready(),
      ]);
      try {
        const identified = await this.#images.withDigest(image, task.pinnedImage);
        const running = await this.#launch(task, identified, context).catch(async (error: unknown) => {
          if (!(await this.namespaces.revive(task))) throw error;
          return await this.#launch(task, identified, context);
        });
        this.#tasks.set(task.id, running);
        return { handle: dockerHandleOf(running, task) };
      } catch (error) {
        this.#images.store.release(image, task.id);
        throw withHint(error, config);
      }
    } finally {
      this.#starting.delete(task.id);
    }
  }

  checkAllowed(task: TaskStart, { withoutHostAccess }: { readonly withoutHostAccess: boolean }): void {
    const config = task.config as DockerTaskConfig;
    const plugin = withoutHostAccess ? pluginWithoutHostAccess(this.#plugin) : this.#plugin;
    checkDockerPermissions({ config, plugin, task });
    containerMounts(config, { task, plugin });
    if (!config.privileged)
      containerCapabilities({
        allowed: plugin.allow_caps,
        add: config.cap_add,
        drop: config.cap_drop,
        driver: plugin.driver,
      });
  }

  async prefetch(task: TaskStart, context: StartContext): Promise<void> {
    const config = task.config as DockerTaskConfig;
    // Archives, and values from templates or secrets, don't exist yet.
    if (config.load !== '' || JSON.stringify([config.image, config.auth]).includes('${')) return;
    this.#images.store.release(await this.#images.provide({ task, config, context }), task.id);
  }

  async pullImage(request: ImagePull): Promise<PulledImage> {
    return await this.#images.pullAhead(request);
  }

  async recover({ id, paths }: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean> {
    const known = this.#tasks.get(id);
    if (known) return !known.hasEnded;
    const { found, container } = await this.#find(parseDockerHandle(handle), {
      taskId: id,
      stateDir: paths.stateDir,
    });
    const { State } = container;
    const isKept = this.kept?.owns(container.Config.Labels) === true;
    // The daemon reports a shutdown or a power cut as an ordinary exit, even with code 0.
    const isLost = found.bootId !== readBootId() && !State.Running;
    if (isLost || State.Status === 'created') {
      if (!isKept) await this.#containers.remove(found.containerId);
      throw new AppError('not-found', 'its container is no longer running, and its exit was not recorded');
    }
    const running = this.#running(
      { ...found, id, paths },
      { ...found, image: await this.#images.withDigest(found.image), isKept, outputSince: found.adoptedAt },
    );
    await this.#images.store.keep(found.image, id);
    // An older agent may not have protected it, and its handles don't say whether the image is pinned.
    await this.#images.store.protect(found.image);
    this.#tasks.set(id, running);
    await running.attach();
    return State.Running;
  }

  async #find(
    handle: DockerHandle,
    of: { readonly taskId: string; readonly stateDir: string },
  ): Promise<{ readonly found: DockerHandle; readonly container: ContainerInspect }> {
    if (handle.adoptedAt === undefined)
      return {
        found: handle,
        container: await this.#containers.find(handle.containerId, { ...of, kept: this.kept }),
      };
    const container = await this.#containers.inspect(handle.containerId);
    const image = { id: container.Image, name: container.Image, isReplaceable: false };
    return { found: { ...handle, image, tty: container.Config.Tty }, container };
  }

  async wait(taskId: string, signal: AbortSignal): Promise<ExitResult> {
    return await this.#get(taskId).wait(signal);
  }

  async stop(taskId: string, { signal, timeoutMs }: { signal: string; timeoutMs: number }): Promise<void> {
    // Empty selects the image's stop signal, or SIGTERM.
    const wanted = signal === '' ? '' : signalText(signal);
    await this.#get(taskId).stop({ signal: wanted, timeoutMs });
  }

  async signal(taskId: string, signal: string): Promise<void> {
    await this.#get(taskId).signal(signalText(signal));
  }

  async stats(taskId: string): Promise<TaskResourceUsage> {
    return await this.#get(taskId).stats();
  }

  async dataRoot(): Promise<string | undefined> {
    return await dataRootOf(this.#engine);
  }

  async diskFootprint(taskId: string, device: number): Promise<DiskFootprint> {
    return await containerFootprint(this.#engine, this.#get(taskId).containerId, device);
  }

  async freezer(taskId: string): Promise<string | undefined> {
    return await containerFreezer(await this.#containers.inspect(this.#get(taskId).containerId));
  }

  imageOf(taskId: string): TaskImage | undefined {
    const task = this.#tasks.get(taskId);
    if (!task) return undefined;
    const { id, name, digest = '' } = task.image;
    // Podman omits the algorithm.
    return { Name: name === id ? '' : name, ID: id.replace(/^(sha256:)?/, 'sha256:'), Digest: digest };
  }

  async imageHealthcheck(taskId: string): Promise<ImageHealthcheck> {
    return imageHealthcheckOf(await this.#images.store.settings(this.#get(taskId).image.id));
  }

  async daemonVerdict(taskId: string): Promise<HealthcheckVerdict | undefined> {
    return daemonVerdictOf((await this.#containers.inspect(this.#get(taskId).containerId)).State);
  }

  async checkRepeater(taskId: string): Promise<string | undefined> {
    const { Mounts } = await this.#containers.inspect(this.#get(taskId).containerId);
    return Mounts?.find(({ Destination }) => Destination === repeaterPath)?.Destination;
  }

  async network(taskId: string): Promise<DriverNetwork | string> {
    const { containerId, reach } = this.#get(taskId);
    return containerNetworkOf(await this.#containers.inspect(containerId), reach);
  }

  async exec(taskId: string, request: TaskExec): Promise<ExecSession> {
    const task = this.#get(taskId);
    if (task.hasEnded) throw new AppError('not-found', 'the task is not running');
    if ((request.command[0] ?? '') === '') throw new AppError('invalid', 'command must not be empty');
    checkExecPermissions(request, this.#plugin);
    try {
      return await openExec(task.containerId, launchedExec(request), {
        engine: this.#engine,
        clock: this.#deps.clock,
      });
    } catch (error) {
      // The task has just exited.
      if (hasErrorCode(error, 'conflict'))
        throw new AppError('not-found', 'the task is not running', { cause: error });
      throw error;
    }
  }

  async destroy(taskId: string): Promise<void> {
    const task = this.#tasks.get(taskId);
    if (!task) return;
    await task.destroy({ keepContainer: !this.#plugin.gc.container });
    this.#images.store.release(task.image, taskId);
    this.#tasks.delete(taskId);
  }

  async sweep(isKnown: (allocId: string) => boolean, isRecorded: IsRecorded = () => false): Promise<number> {
    await this.#images.store.resume();
    return await this.#sweeper.start({ isKnown, isRecorded });
  }

  async close(): Promise<void> {
    this.#clock.stop();
    // The collectors are stopped before their streams fail, so they report no lost output.
    const released = [...this.#tasks.values()].map((task) => task.release());
    this.#tasks.clear();
    this.#engine.close();
    await Promise.all(released);
  }

  async #launch(task: TaskStart, image: UsedImage, context: StartContext): Promise<DockerTask> {
    const config = task.config as DockerTaskConfig;
    const { isPodman } = await this.#engine.info();
    const { firstAllocId } = task;
    const keeping = firstAllocId && this.kept && !isPodman ? { firstAllocId, kept: this.kept } : undefined;
    const launched =
      keeping || usesLauncher(task)
        ? await withLauncher(task, (await this.#images.store.settings(image.id)) ?? {})
        : task;
    const shown = isPodman ? launched : await withCheckRepeater(launched);
    const report = (text: string): void => context.report(text);
    if (keeping && task.isRestart && renewsShim(task)) await this.namespaces.renew(task);
    const containerId = keeping
      ? await this.#containers.reuse(shown, image, { ...keeping, report })
      : await this.#containers.create(shown, image, report);
    const running = this.#running(task, {
      containerId,
      tty: config.tty,
      image,
      reach: addressingOf(config),
      ...(keeping && { isKept: true, outputSince: (this.#clock.nowMs() / 1000).toFixed(3) }),
    });
    await (task.isAttached
      ? startAttached(running, { engine: this.#engine, clock: this.#deps.clock }, context.attach)
      : running.start());
    return running;
  }

  #running(
    task: Pick<TaskStart, 'id' | 'taskName' | 'paths' | 'logs'>,
    of: Omit<DockerTaskOptions, 'task' | 'collectsLogs'>,
  ): DockerTask {
    return new DockerTask(
      { ...of, task, collectsLogs: !this.#plugin.disable_log_collection && !task.logs.Disabled },
      {
        engine: this.#engine,
        clock: this.#clock,
        log: this.#deps.log,
        watch: this.#watch,
        containers: this.#containers,
        coreMhz: this.#deps.coreMhz,
      },
    );
  }

  #get(taskId: string): DockerTask {
    const task = this.#tasks.get(taskId);
    if (!task) throw new AppError('not-found', `driver ${this.name} does not know task ${taskId}`);
    return task;
  }
}

/** Adds a hint if a failed `command` looks like a whole command line. */
function withHint(error: unknown, { command }: DockerTaskConfig): unknown {
  if (!hasErrorCode(error, 'invalid') || !/\s/.test(command.trim())) return error;
  const hint = '"command" is a single executable: put its arguments in "args"';
  return new AppError('invalid', `${error.message}; ${hint}`, { cause: error });
}

function signalText(signal: string): string {
  const number = signalNumber(signal);
  const text = signalName(number);
  return text.startsWith('SIG') ? text : String(number);
}

/** Creates the docker driver. */
export const dockerDriver: DriverFactory = (config, deps) =>
  new DockerDriver(parsePluginConfig(config), deps);
