// SPDX-License-Identifier: MPL-2.0
// Finds the mistakes in a task's driver `config` that are known before it is placed. Pure.

import { buildTaskSchema } from './build-config.ts';
import { type ConfigProblem, checkTaskConfig, type TaskConfigSchema } from './config-schema.ts';
import { type DockerTaskConfig, dockerTaskSchema } from './docker-config.ts';
import { dockerNetworkProblems } from './docker-networks.ts';
import { mockTaskSchema } from './mock-config.ts';
import {
  networkTaskOf,
  podmanAsDockerConfig,
  podmanOptionProblems,
  podmanTaskSchema,
} from './podman-config.ts';
import { execTaskSchema, javaTaskSchema, rawExecTaskSchema } from './process-configs.ts';
import { qemuTaskSchema } from './qemu-config.ts';

type Maybe<T> = T | null | undefined;

interface Network {
  readonly Mode?: Maybe<string>;
  readonly ReservedPorts?: Maybe<readonly { readonly Label?: Maybe<string> }[]>;
  readonly DynamicPorts?: Maybe<readonly { readonly Label?: Maybe<string> }[]>;
}

/**
 * The fields of a task that are needed to validate its driver's `config` block, before or after the job's defaults are
 * applied.
 */
export interface ConfiguredTask {
  readonly Name?: Maybe<string>;
  readonly Driver?: Maybe<string>;
  readonly Config?: Maybe<Readonly<Record<string, unknown>>>;
  readonly VolumeMounts?: Maybe<readonly unknown[]>;
  readonly Resources?: Maybe<{
    readonly Networks?: Maybe<readonly Network[]>;
    readonly MemoryMB?: Maybe<number>;
    readonly MemoryMaxMB?: Maybe<number>;
  }>;
}

/** The name, networks and tasks of a task group, which are needed to validate the driver `config` blocks of its tasks. */
export interface ConfiguredGroup {
  readonly Name?: Maybe<string>;
  readonly Networks?: Maybe<readonly Network[]>;
  readonly Tasks?: Maybe<readonly Maybe<Pick<ConfiguredTask, 'Name' | 'Driver'>>[]>;
}

const otherSchemas: readonly TaskConfigSchema[] = [
  buildTaskSchema,
  execTaskSchema,
  javaTaskSchema,
  mockTaskSchema,
  qemuTaskSchema,
  rawExecTaskSchema,
];

/**
 * Returns the mistakes in the `config` block of a task with a built-in driver. Each message names the task and its
 * group, or the Compose service. Values with `${…}` are left to the client.
 */
export function taskConfigProblems(
  task: ConfiguredTask,
  group: ConfiguredGroup,
  isCompose = false,
): ConfigProblem[] {
  const own = JSON.stringify(task.Name ?? '');
  const name = isCompose ? `service ${own}` : `task ${own} in group ${JSON.stringify(group.Name ?? '')}`;
  return [...problemsOf(task, group), ...mountProblems(task)].map((problem) => ({
    ...problem,
    message: `${name}: ${problem.message}`,
  }));
}

/** Whether the tasks of a group share a network namespace, as with `mode = "bridge"`. */
export function hasGroupNetwork({ Networks }: ConfiguredGroup): boolean {
  return (Networks?.[0]?.Mode || 'host') !== 'host';
}

function mountProblems({ Driver: driver, VolumeMounts: mounts }: ConfiguredTask): ConfigProblem[] {
  if (!mounts?.length || (driver !== rawExecTaskSchema.driver && driver !== qemuTaskSchema.driver)) return [];
  return [
    {
      path: [],
      message: `driver ${driver} does not support volume_mount: use exec or docker, or remove the block`,
    },
  ];
}

function problemsOf(task: ConfiguredTask, group: ConfiguredGroup): readonly ConfigProblem[] {
  const config = task.Config ?? {};
  if (task.Driver === podmanTaskSchema.driver) return podmanProblems(task, group);
  if (task.Driver !== dockerTaskSchema.driver) {
    const schema = otherSchemas.find(({ driver }) => driver === task.Driver);
    return schema ? checkTaskConfig(schema, config).problems : [];
  }
  const { parsed, problems } = checkTaskConfig(dockerTaskSchema, config);
  return parsed ? [...problems, ...networkProblems(parsed, task, group)] : problems;
}

function podmanProblems(task: ConfiguredTask, group: ConfiguredGroup): readonly ConfigProblem[] {
  const { parsed, problems } = checkTaskConfig(podmanTaskSchema, task.Config ?? {});
  if (!parsed) return problems;
  const siblings = group.Tasks?.flatMap((other) =>
    other?.Driver === task.Driver && other?.Name !== task.Name ? [other?.Name ?? ''] : [],
  );
  const memory = { memoryMb: task.Resources?.MemoryMB ?? 0, memoryMaxMb: task.Resources?.MemoryMaxMB ?? 0 };
  // The tasks of a group with its own network share it anyway.
  const isShared = hasGroupNetwork(group) && networkTaskOf(parsed) !== undefined;
  const docker = { ...podmanAsDockerConfig(parsed), ...(isShared && { network_mode: '' }) };
  return [
    ...problems,
    ...podmanOptionProblems(parsed, { ...memory, ...(siblings && { siblings }) }),
    ...networkProblems(docker, task, group),
  ];
}

function networkProblems(
  config: DockerTaskConfig,
  task: ConfiguredTask,
  group: ConfiguredGroup,
): ConfigProblem[] {
  const portLabels = [...(group.Networks ?? []), ...(task.Resources?.Networks ?? [])]
    .flatMap(({ ReservedPorts, DynamicPorts }) => [...(ReservedPorts ?? []), ...(DynamicPorts ?? [])])
    .map(({ Label }) => Label ?? '');
  return dockerNetworkProblems(config, { hasOwnNetwork: hasGroupNetwork(group), portLabels });
}
