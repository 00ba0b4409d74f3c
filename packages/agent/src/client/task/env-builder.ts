// SPDX-License-Identifier: MPL-2.0
// The complete environment of a task, and what `${...}` means to it. Pure: the agent's own environment never gets in.

import type { Allocation, Job, Node, Task, TaskGroup } from '@serai/api';
import { allocIndex } from '#model';
import {
  indexedName,
  interpolate,
  interpolateConfig,
  interpolateValue,
  type Lookup,
  limitedLookup,
} from './interpolate.ts';
import { envName, portEnv } from './port-env.ts';

/** A task's directories, by the paths under which the task sees them. */
export interface VisiblePaths {
  readonly allocDir: string;
  readonly taskDir: string;
  readonly secretsDir: string;
  /** its root brings programs along, and says where they are */
  readonly isImage?: boolean;
}

export interface TaskEnvInput {
  readonly region: string;
  readonly node: Node;
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
  readonly paths: VisiblePaths;
}

export interface TaskEnv {
  readonly env: Readonly<Record<string, string>>;
  /** `${...}` in a text or in all texts of a value */
  replace<T>(value: T): T;
  /** the same for the configuration of a driver */
  replaceConfig<T>(value: T): T;
}

/** So that commands are found; a task's own `PATH` replaces it. */
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export function buildTaskEnv(input: TaskEnvInput): TaskEnv {
  const known: Record<string, string> = {
    ...(input.paths.isImage ? {} : { PATH: defaultPath }),
    ...identityEnv(input),
    ...resourceEnv(input),
    ...portEnv(input.alloc, input.task.Name),
  };
  const node = nodeLookup(input);
  // values of meta may refer to the node and to what is known so far
  const early = limitedLookup((name) => node(name) ?? ownVariable(known, name));
  const env: Record<string, string> = { ...known, ...metaEnv(input, early) };
  const withMeta = limitedLookup((name) => node(name) ?? ownVariable(env, name) ?? envIndex(env, name));
  const given = Object.entries(input.task.Env ?? {});
  const replaced = given.map(([key, value]) => [
    // As written: programs ask for names such as discovery.type. These two would end the name.
    interpolate(key, withMeta).replace(/[=\0]/g, '_'),
    interpolate(value, withMeta),
  ]);
  Object.assign(env, Object.fromEntries(replaced));
  return taskEnv(env, input);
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

/** The task's meta over the group's over the job's, each key as given and in capitals. */
function metaEnv({ job, group, task }: TaskEnvInput, lookup: Lookup): Record<string, string> {
  const env: Record<string, string> = {};
  // What a dispatch may leave out is empty then, not missing.
  const optional = job.Dispatched ? (job.ParameterizedJob?.MetaOptional ?? []) : [];
  const merged = {
    ...Object.fromEntries(optional.map((key) => [key, ''])),
    ...job.Meta,
    ...group.Meta,
    ...task.Meta,
  };
  for (const [key, raw] of Object.entries(merged)) {
    const value = interpolate(raw, lookup);
    env[`NOMAD_META_${envName(key)}`] = value;
    env[`NOMAD_META_${envName(key).toUpperCase()}`] = value;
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
    if (indexed?.base === 'attr') return own(node.Attributes, indexed.key);
    if (indexed?.base === 'meta') return own(node.Meta, indexed.key);
    if (name.startsWith('attr.')) return own(node.Attributes, name.slice(5));
    if (name.startsWith('meta.')) return own(node.Meta, name.slice(5));
    return own(fixed, name);
  };
}

/** `NOMAD_PORT_web-ui` as it is written in the file; the variable itself has `_`. */
function ownVariable(env: Readonly<Record<string, string>>, name: string): string | undefined {
  return own(env, name) ?? (name.startsWith('NOMAD_') ? own(env, envName(name)) : undefined);
}

function envIndex(env: Readonly<Record<string, string>>, name: string): string | undefined {
  const indexed = indexedName(name);
  return indexed?.base === 'env' ? (own(env, indexed.key) ?? own(env, envName(indexed.key))) : undefined;
}

function own(record: Readonly<Record<string, string>> | null, name: string): string | undefined {
  return record && Object.hasOwn(record, name) ? record[name] : undefined;
}
