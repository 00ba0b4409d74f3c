// SPDX-License-Identifier: MPL-2.0
// Builds a task's environment and its `${...}` interpolation context. Pure: the agent's own environment is never included.

import type { Allocation, Job, Node, Task, TaskGroup } from '@serai/api';
import { getOwn } from '#base';
import { upstreamEnv } from '#mesh';
import { allocIndex } from '#model';
import {
  indexedName,
  interpolate,
  interpolateConfig,
  interpolateValue,
  type Lookup,
  limitedLookup,
  unsetVariables,
} from './interpolate.ts';
import { envName, envNames, portEnv } from './port-env.ts';

/** A task's directories, by the paths under which the task sees them. */
export interface VisiblePaths {
  readonly allocDir: string;
  readonly taskDir: string;
  readonly secretsDir: string;
  /** True if the task runs in an image, which sets its own `PATH`. */
  readonly isImage?: boolean;
  /** True if the task directory is the task's root, so that the shared directory is mounted at its `alloc/`. */
  readonly isChroot?: boolean;
}

/** The node, allocation, job, task and directory paths from which a client builds a task's environment variables. */
export interface TaskEnvInput {
  readonly region: string;
  readonly node: Node;
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
  readonly paths: VisiblePaths;
}

/** A task's environment variables and interpolation functions. */
export interface TaskEnv {
  readonly env: Readonly<Record<string, string>>;
  /** Interpolates `${...}` in a string, or in all strings of a value. */
  replace<T>(value: T): T;
  /** Interpolates a driver's configuration, where `$${` is an escape. */
  replaceConfig<T>(value: T): T;
  /** Returns the variables that `replaceConfig` leaves as they are because they are not set. */
  unsetIn(config: unknown): readonly string[];
}

/** The `PATH` of tasks that do not set their own. */
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Builds a task's environment from its node, allocation, metadata and `env` block. */
export function buildTaskEnv(input: TaskEnvInput): TaskEnv {
  const known: Record<string, string> = {
    ...(input.paths.isImage ? {} : { PATH: defaultPath }),
    ...identityEnv(input),
    ...resourceEnv(input),
    ...upstreamEnv(input.group, input.alloc.Namespace),
    ...portEnv(input.alloc, input.task.Name),
  };
  const node = nodeLookup(input);
  // Metadata values may refer to the node and to the variables defined so far.
  const early = limitedLookup((name) => node(name) ?? ownVariable(known, name));
  const env: Record<string, string> = { ...known, ...metaEnv(input, early) };
  const withMeta = limitedLookup((name) => node(name) ?? ownVariable(env, name) ?? envIndex(env, name));
  const given = Object.entries(input.task.Env ?? {});
  const replaced = given.map(([key, value]) => [
    // Names such as `discovery.type` are kept as written. Only `=` and NUL are replaced, as they would end the name.
    interpolate(key, withMeta).replace(/[=\0]/g, '_'),
    interpolate(value, withMeta),
  ]);
  // Spreading keeps a variable named `__proto__`, which an assignment would drop.
  return taskEnv({ ...env, ...Object.fromEntries(replaced) }, input);
}

/** Returns the interpolation context (`${...}`) for a task whose environment is complete. */
export function taskEnv(
  env: Readonly<Record<string, string>>,
  of: Pick<TaskEnvInput, 'node' | 'region'>,
): TaskEnv {
  const node = nodeLookup(of);
  const lookup: Lookup = (name) => node(name) ?? ownVariable(env, name) ?? envIndex(env, name);
  return {
    env,
    replace: (value) => interpolateValue(value, lookup),
    replaceConfig: (value) => interpolateConfig(value, lookup),
    unsetIn: (config) => unsetVariables(config, lookup),
  };
}

function identityEnv({ region, node, alloc, job, group, task, paths }: TaskEnvInput): Record<string, string> {
  const env: Record<string, string> = {
    NOMAD_ALLOC_DIR: paths.allocDir,
    NOMAD_TASK_DIR: paths.taskDir,
    NOMAD_SECRETS_DIR: paths.secretsDir,
    NOMAD_ALLOC_ID: alloc.ID,
    NOMAD_SHORT_ALLOC_ID: alloc.ID.slice(0, 8),
    NOMAD_ALLOC_NAME: alloc.Name,
    NOMAD_ALLOC_INDEX: String(Math.max(0, allocIndex(alloc.Name))),
    NOMAD_TASK_NAME: task.Name,
    NOMAD_GROUP_NAME: group.Name,
    NOMAD_JOB_ID: job.ID,
    NOMAD_JOB_NAME: job.Name,
    NOMAD_NAMESPACE: alloc.Namespace,
    NOMAD_DC: node.Datacenter,
    NOMAD_REGION: job.Region !== '' && job.Region !== 'global' ? job.Region : region,
  };
  if (job.ParentID !== '') env['NOMAD_JOB_PARENT_ID'] = job.ParentID;
  if (node.CgroupParent !== '') env['NOMAD_PARENT_CGROUP'] = node.CgroupParent;
  return env;
}

function resourceEnv({ alloc, task }: TaskEnvInput): Record<string, string> {
  const resources = alloc.AllocatedResources?.Tasks?.[task.Name];
  const env: Record<string, string> = {};
  if (!resources) return env;
  env['NOMAD_CPU_LIMIT'] = String(resources.Cpu.CpuShares);
  env['NOMAD_MEMORY_LIMIT'] = String(resources.Memory.MemoryMB);
  if (resources.Memory.MemoryMaxMB > 0) env['NOMAD_MEMORY_MAX_LIMIT'] = String(resources.Memory.MemoryMaxMB);
  const cores = resources.Cpu.ReservedCores ?? [];
  if (cores.length > 0) env['NOMAD_CPU_CORES'] = cores.join(',');
  return env;
}

/** Returns the `NOMAD_META_*` variables, as written and in upper case. The task overrides the group, which overrides the job. */
function metaEnv({ job, group, task }: TaskEnvInput, lookup: Lookup): Record<string, string> {
  const env: Record<string, string> = {};
  // Optional metadata that a dispatch omitted is empty rather than unset.
  const optional = job.Dispatched ? (job.ParameterizedJob?.MetaOptional ?? []) : [];
  const merged = {
    ...Object.fromEntries(optional.map((key) => [key, ''])),
    ...job.Meta,
    ...group.Meta,
    ...task.Meta,
  };
  for (const [key, raw] of Object.entries(merged)) {
    const value = interpolate(raw, lookup);
    for (const name of envNames(interpolate(key, lookup))) {
      env[`NOMAD_META_${name}`] = value;
      env[`NOMAD_META_${name.toUpperCase()}`] = value;
    }
  }
  return env;
}

/** Everything that `${node.*}`, `${attr.*}` and `${meta.*}` resolve to, by name. */
export function nodeVariables(of: Pick<TaskEnvInput, 'node' | 'region'>): Readonly<Record<string, string>> {
  const prefixed = (prefix: string, values: Node['Meta']) =>
    Object.entries(values ?? {}).map(([key, value]) => [`${prefix}.${key}`, value] as const);
  const entries = [...prefixed('attr', of.node.Attributes), ...prefixed('meta', of.node.Meta)];
  return { ...Object.fromEntries(entries), ...nodeFields(of) };
}

function nodeFields({
  node,
  region,
}: Pick<TaskEnvInput, 'node' | 'region'>): Readonly<Record<string, string>> {
  return {
    'node.unique.id': node.ID,
    'node.unique.name': node.Name,
    'node.datacenter': node.Datacenter,
    'node.region': region,
    'node.class': node.NodeClass,
    'node.pool': node.NodePool,
  };
}

/** `node.*`, `attr.*` and the node's `meta.*`. */
function nodeLookup({ node, region }: Pick<TaskEnvInput, 'node' | 'region'>): Lookup {
  const fixed = nodeFields({ node, region });
  return (name) => {
    const indexed = indexedName(name);
    if (indexed?.base === 'attr') return getOwn(node.Attributes, indexed.key);
    if (indexed?.base === 'meta') return getOwn(node.Meta, indexed.key);
    if (name.startsWith('attr.')) return getOwn(node.Attributes, name.slice(5));
    if (name.startsWith('meta.')) return getOwn(node.Meta, name.slice(5));
    return getOwn(fixed, name);
  };
}

/** Also resolves `NOMAD_PORT_web-ui` as written in the job file, although the variable's name has `_`. */
function ownVariable(env: Readonly<Record<string, string>>, name: string): string | undefined {
  return getOwn(env, name) ?? (name.startsWith('NOMAD_') ? getOwn(env, envName(name)) : undefined);
}

function envIndex(env: Readonly<Record<string, string>>, name: string): string | undefined {
  const indexed = indexedName(name);
  return indexed?.base === 'env'
    ? (getOwn(env, indexed.key) ?? getOwn(env, envName(indexed.key)))
    : undefined;
}
