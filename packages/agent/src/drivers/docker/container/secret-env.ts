// SPDX-License-Identifier: MPL-2.0
// Keeps secret variables from Docker and Podman, which store a container's environment on disk. They go into a file on
// the task's secrets tmpfs, and the program built from `supervisor/native/launch.c` adds them inside the container.

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { launcherBinary, SafeDir } from '#base';
import { type DockerTaskConfig, parseDockerTaskConfig } from '#model';
import type { TaskExec, TaskSetup, TaskStart } from '../../contract.ts';
import type { ImageInspect } from '../engine/objects.ts';
import { imageHealthcheckOf } from './image-healthcheck.ts';
import { programMount } from './program-mount.ts';

/** Paths in the container. */
const launcher = '/.serai/launch';
const environmentFile = '/.serai/environment';
/** Relative to the task's directory. */
const environmentSource = 'secrets/.environment';

type ImageConfig = NonNullable<ImageInspect['Config']>;

/** A task's configuration, with the command that replaces the one of its image's `HEALTHCHECK`. */
export type LaunchConfig = DockerTaskConfig & { readonly healthcheckTest?: readonly string[] | undefined };

/** Whether this installation has the launcher, which exists for x64 and arm64. */
export const hasLauncher = (): boolean => existsSync(launcherBinary());

/** Whether a container with this setup needs the launcher for its secrets. */
export const usesLauncher = ({ secretNames = [] }: TaskSetup): boolean =>
  secretNames.length > 0 && hasLauncher();

const publicEnv = ({ env, secretNames }: TaskSetup): TaskSetup['env'] =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !secretNames?.includes(name)));

/** Returns the arguments of a container's first process, by Docker's rules for combining a request with its image. */
export function commandLine({ entrypoint, command, args }: DockerTaskConfig, image: ImageConfig): string[] {
  const given = [...(command === '' ? [] : [command]), ...args];
  const start = entrypoint ?? image.Entrypoint ?? [];
  const rest = given.length > 0 || entrypoint?.length ? given : (image.Cmd ?? []);
  return [...(start.length === 1 && start[0] === '' ? [] : start), ...rest];
}

function launchedHealthcheck(image: ImageConfig): readonly string[] | undefined {
  const { command } = imageHealthcheckOf(image);
  return command.length > 0 ? ['CMD', launcher, ...command] : undefined;
}

/**
 * Writes the launcher and the secret variables, and returns the task as the engine may see it. A kept container gets all
 * its variables that way, since the engine has those of its first start.
 */
export async function withLauncher(task: TaskStart, image: ImageConfig): Promise<TaskStart> {
  const { env, secretNames = [], paths } = task;
  const config = task.config as DockerTaskConfig;
  const allocDir = dirname(paths.sharedDir);
  await new SafeDir(allocDir).writeFile(
    relative(allocDir, join(paths.taskDir, environmentSource)),
    (task.firstAllocId ? Object.keys(env) : secretNames).map((name) => `${name}=${env[name]}\0`).join(''),
    // Only the engine knows the ID of the image's user.
    { mode: 0o444 },
  );
  const { mount } = parseDockerTaskConfig({
    image: config.image,
    mount: [{ type: 'bind', source: environmentSource, target: environmentFile, readonly: true }],
  });
  return {
    ...task,
    env: publicEnv(task),
    mounts: [...task.mounts, await programMount(launcherBinary(), launcher, paths)],
    config: {
      ...config,
      entrypoint: [launcher],
      command: '',
      args: commandLine(config, image),
      mount: [...config.mount, ...mount],
      healthcheckTest: launchedHealthcheck(image),
    } satisfies LaunchConfig,
  };
}

/** Returns a command for a running container as the engine may see it. Podman stores these too. */
export function launchedExec(request: TaskExec): TaskExec {
  if (!usesLauncher(request)) return request;
  return { ...request, env: publicEnv(request), command: [launcher, ...request.command] };
}
