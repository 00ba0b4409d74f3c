// SPDX-License-Identifier: MPL-2.0
// Runs a copy of a task's container, with its image, command and environment, but no network and none of its mounts.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, chown, mkdir, realpath, rm, stat } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { any, bool, list, map, type Static, str, struct } from '@serai/api';
import type { Clock } from '#base';
import type {
  ScratchImage,
  ScratchRequest,
  ScratchTask,
  ScratchTasks,
  TaskPaths,
  TaskStart,
} from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { FrameReader } from '../engine/frames.ts';
import { ImageInspect } from '../engine/objects.ts';
import type { Containers } from './containers.ts';
import { openExec } from './exec-process.ts';
import type { KeptContainers } from './kept-containers.ts';
import { copyMount } from './scratch-files.ts';
import { launchedExec } from './secret-env.ts';

const Original = struct('OriginalContainer', {
  Image: str,
  Config: map(any),
  HostConfig: map(any),
  Mounts: list(struct('MountPoint', { Type: str, Name: str, Source: str, Destination: str, RW: bool })),
});
type Original = Static<typeof Original>;

/** The settings that a copy inherits. Ports, labels, devices, privileged mode and shared namespaces are not among them. */
const inherited = {
  Config: /^(Cmd|Entrypoint|OpenStdin|User|WorkingDir)$/,
  HostConfig:
    /^(Cap(Add|Drop)|CgroupParent|Cpu(Period|Quota)|GroupAdd|Init|PidsLimit|ReadonlyRootfs|Runtime|SecurityOpt|ShmSize|StorageOpt|Tmpfs|Ulimits|UsernsMode)$/,
};

const inheritedOf = (original: Original, part: keyof typeof inherited): object =>
  Object.fromEntries(Object.entries(original[part] ?? {}).filter(([key]) => inherited[part].test(key)));

const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** The name of a volume that each new container gets afresh. */
const anonymousVolume = /^[0-9a-f]{64}$/;

/** Returns the mount of an empty directory, to which the daemon gives the image's files. */
async function newVolume(device: string, Target: string): Promise<object> {
  await mkdir(device, { recursive: true });
  const DriverConfig = { Name: 'local', Options: { type: 'none', o: 'bind', device } };
  return { Type: 'volume', Target, VolumeOptions: { DriverConfig } };
}

interface ScratchDependencies {
  readonly engine: EngineClient;
  readonly containers: Containers;
  readonly clock: Clock;
  readonly kept: KeptContainers | undefined;
  readonly containerOf: (taskId: string) => string;
}

/** The Docker driver's copies of tasks. */
export class ScratchContainers implements ScratchTasks {
  readonly #deps: ScratchDependencies;
  /** The same for each start of this agent, so that the next one finds what a crash has left. */
  readonly #name: string;
  /** A directory in memory. */
  readonly #secrets: string;

  constructor(stateDir: string, dependencies: ScratchDependencies) {
    this.#deps = dependencies;
    this.#name = `serai-rehearsal-${createHash('sha256').update(stateDir).digest('hex').slice(0, 12)}`;
    this.#secrets = join('/run', this.#name);
  }

  async imageOf(taskId: string): Promise<ScratchImage> {
    const { engine, containerOf } = this.#deps;
    const call = { what: "inspecting the task's image" };
    const { Image } = await engine.read(Original, 'GET', `/containers/${containerOf(taskId)}/json`, call);
    const { Config } = await engine.read(ImageInspect, 'GET', `/images/${Image}/json`, call);
    return { id: Image, entrypoint: Config?.Entrypoint ?? [], env: Config?.Env ?? [] };
  }

  async start({ id, paths }: Pick<TaskStart, 'id' | 'paths'>, request: ScratchRequest): Promise<ScratchTask> {
    const { engine, containers, containerOf } = this.#deps;
    const call = { what: 'copying the container' };
    const original = await engine.read(Original, 'GET', `/containers/${containerOf(id)}/json`, call);
    const data = join(request.directory, 'volume');
    await mkdir(this.#secrets, { mode: 0o700 });
    const mounts = await this.#mountsOf(original, { ...request, paths, data });

    const Memory = Math.min(Number(original.HostConfig?.['Memory']) || Infinity, request.memoryLimitBytes);
    const copy = await containers.createAs(this.#name, {
      ...inheritedOf(original, 'Config'),
      Env: [...((original.Config?.['Env'] as string[] | null) ?? []), 'SERAI_REHEARSAL=1'],
      Image: original.Image,
      Hostname: 'localhost',
      Healthcheck: { Test: ['NONE'] },
      HostConfig: {
        ...inheritedOf(original, 'HostConfig'),
        ...mounts,
        NetworkMode: 'none',
        Memory,
        MemorySwap: Memory,
        // Tasks go first if memory or CPU time is short.
        OomScoreAdj: 1000,
        CpuShares: 50,
        LogConfig: { Type: 'json-file', Config: { 'max-size': '1m' } },
      },
    });

    const { uid, gid, mode } = await stat(request.volume);
    await chown(data, uid, gid);
    await chmod(data, mode);
    await engine.call('POST', `/containers/${copy}/start`, call);
    return {
      hasLessMemory: Memory === request.memoryLimitBytes,
      exec: (command) => openExec(copy, launchedExec(command), this.#deps),
      status: () => this.#status(copy),
    };
  }

  async remove(): Promise<void> {
    await rm(this.#secrets, { recursive: true, force: true });
    await this.#deps.containers.remove(this.#name);
  }

  async #mountsOf(
    original: Original,
    {
      paths,
      volume,
      directory,
      data,
      guardSpace,
    }: ScratchRequest & { readonly paths: TaskPaths; readonly data: string },
  ): Promise<{ Mounts: object[]; Binds: string[] }> {
    const allocDir = dirname(paths.sharedDir);
    // An operator's links are followed, but not those that a task could have made.
    const resolve = async (path: string): Promise<string> =>
      isWithin(path, allocDir)
        ? join(await realpath(allocDir), relative(allocDir, path))
        : await realpath(path);

    const Mounts: object[] = [];
    const Binds: string[] = [];
    for (const [at, { Type, Name, Source: given, Destination: Target, RW }] of (
      original.Mounts ?? []
    ).entries()) {
      const Source = (await this.#deps.kept?.targetOf(given)) ?? given;
      if (Type === 'tmpfs') Mounts.push({ Type, Target });
      else if ((await resolve(Source)) === (await realpath(volume)))
        Mounts.push(await newVolume(data, Target));
      else if (anonymousVolume.test(Name)) Mounts.push(await newVolume(join(directory, Name), Target));
      else {
        const isSecret = isWithin(Source, paths.secretsDir) || isWithin(paths.secretsDir, Source);
        const copy = join(isSecret ? this.#secrets : directory, `mount-${at}`);
        const requireSpace = await guardSpace(dirname(copy));
        await copyMount(await resolve(Source), copy, { skipped: await resolve(paths.logDir), requireSpace });
        if (existsSync(copy)) Binds.push(`${copy}:${Target}:z,${RW && !isSecret ? 'rw' : 'ro'}`);
      }
    }
    return { Mounts, Binds };
  }

  async #status(copy: string): ReturnType<ScratchTask['status']> {
    const { State } = await this.#deps.containers.inspect(copy);
    const status = { isRunning: State.Running, isOutOfMemory: State.OOMKilled, exitCode: State.ExitCode };
    if (State.Running) return { ...status, output: '' };

    const call = { what: 'reading the output of the copy', query: { stderr: true, tail: 20 } };
    const log = await buffer(await this.#deps.engine.open('GET', `/containers/${copy}/logs`, call));
    return {
      ...status,
      output: new FrameReader()
        .push(log)
        .map(({ data }) => data.toString())
        .join(''),
    };
  }
}
