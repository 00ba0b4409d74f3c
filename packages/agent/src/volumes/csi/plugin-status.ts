// SPDX-License-Identifier: MPL-2.0
// Computes the status of the region's CSI plugins from nodes and jobs. Plugins have no table of their own.

import {
  type CSIInfo,
  type CSIPlugin,
  CSIPlugin as CSIPluginSchema,
  type Job,
  make,
  type Node,
  type TaskCSIPluginConfig,
} from '@serai/api';
import { isServerTerminal, isSystemLike } from '#model';
import type { StateReader } from '#state';

type JobList = Record<string, Record<string, { Namespace: string; ID: string; Expected: number }>>;

interface Gathered {
  readonly id: string;
  controllers: Record<string, CSIInfo>;
  nodes: Record<string, CSIInfo>;
  controllerJobs: JobList;
  nodeJobs: JobList;
  createIndex: number;
  modifyIndex: number;
}

/** Returns the region's CSI plugins sorted by ID, or just the one named by `only`. */
export function csiPlugins(state: StateReader, only?: string): ReadonlyMap<string, CSIPlugin> {
  const found = new Map<string, Gathered>();
  const of = (
    id: string,
    index: { readonly CreateIndex: number; readonly ModifyIndex: number },
  ): Gathered => {
    const known = found.get(id);
    const gathered = known ?? {
      id,
      controllers: {},
      nodes: {},
      controllerJobs: {},
      nodeJobs: {},
      createIndex: index.CreateIndex,
      modifyIndex: 0,
    };
    gathered.createIndex = Math.min(gathered.createIndex, index.CreateIndex);
    gathered.modifyIndex = Math.max(gathered.modifyIndex, index.ModifyIndex);
    found.set(id, gathered);
    return gathered;
  };
  const isWanted = (id: string): boolean => only === undefined || id === only;
  for (const node of state.byIndex('nodes', 'csi', 'yes')) {
    for (const [id, info] of Object.entries(node.CSIControllerPlugins ?? {}))
      if (isWanted(id)) of(id, node).controllers[node.ID] = asSeen(node, info);
    for (const [id, info] of Object.entries(node.CSINodePlugins ?? {}))
      if (isWanted(id)) of(id, node).nodes[node.ID] = asSeen(node, info);
  }
  for (const job of state.byIndex('jobs', 'csi', 'yes')) {
    if (job.Stop) continue;
    for (const { config, expected } of pluginTasks(state, job)) {
      if (!isWanted(config.ID)) continue;
      const plugin = of(config.ID, job);
      if (config.Type !== 'node') expect(plugin.controllerJobs, job, expected);
      if (config.Type !== 'controller') expect(plugin.nodeJobs, job, expected);
    }
  }
  const ids = [...found.keys()].sort();
  return new Map(ids.map((id) => [id, pluginOf(found.get(id) as Gathered)]));
}

/** Marks a plugin as unhealthy while its node is not ready, since the node can't report that itself. */
function asSeen({ Status }: Node, info: CSIInfo): CSIInfo {
  return Status === 'ready' || !info.Healthy
    ? info
    : { ...info, Healthy: false, HealthDescription: `its node is ${Status}` };
}

function* pluginTasks(
  state: StateReader,
  job: Job,
): Generator<{ readonly config: TaskCSIPluginConfig; readonly expected: number }> {
  for (const group of job.TaskGroups ?? []) {
    for (const { CSIPluginConfig: config } of group.Tasks ?? []) {
      if (!config) continue;
      yield { config, expected: isSystemLike(job.Type) ? nodeCount(state, job, group.Name) : group.Count };
    }
  }
}

/** Returns on how many nodes a system job's group should run. Failed allocations can remain beside their replacement. */
function nodeCount(state: StateReader, job: Job, group: string): number {
  const wanted = state
    .allocsByJob(job.Namespace, job.ID)
    .filter((alloc) => alloc.TaskGroup === group && !isServerTerminal(alloc));
  return new Set(wanted.map(({ NodeID }) => NodeID)).size;
}

function expect(jobs: JobList, { Namespace, ID }: Job, expected: number): void {
  const ofNamespace = jobs[Namespace] ?? {};
  jobs[Namespace] = ofNamespace;
  ofNamespace[ID] = { Namespace, ID, Expected: (ofNamespace[ID]?.Expected ?? 0) + expected };
}

function pluginOf(from: Gathered): CSIPlugin {
  const infos = [...Object.values(from.nodes), ...Object.values(from.controllers)];
  const some = infos.find(({ Provider }) => Provider !== '');
  return make(CSIPluginSchema, {
    ID: from.id,
    Provider: some?.Provider ?? '',
    Version: some?.ProviderVersion ?? '',
    ControllerRequired: infos.some((info) => info.RequiresControllerPlugin),
    Controllers: from.controllers,
    Nodes: from.nodes,
    ControllerJobs: from.controllerJobs,
    NodeJobs: from.nodeJobs,
    ControllersHealthy: healthy(from.controllers),
    ControllersExpected: expectedOf(from.controllerJobs, from.controllers),
    NodesHealthy: healthy(from.nodes),
    NodesExpected: expectedOf(from.nodeJobs, from.nodes),
    CreateIndex: from.createIndex,
    ModifyIndex: from.modifyIndex,
  });
}

const healthy = (infos: Readonly<Record<string, CSIInfo>>): number =>
  Object.values(infos).filter(({ Healthy }) => Healthy).length;

/** Returns the number of instances that jobs specify, or the number of healthy ones if that is larger. */
function expectedOf(jobs: JobList, infos: Readonly<Record<string, CSIInfo>>): number {
  const wanted = Object.values(jobs).flatMap((ofNamespace) => Object.values(ofNamespace));
  return Math.max(
    healthy(infos),
    wanted.reduce((sum, { Expected }) => sum + Expected, 0),
  );
}
