// SPDX-License-Identifier: MPL-2.0
// Everything a node must offer before its free resources matter: constraints, drivers, host volumes, devices, networks.

import {
  type Constraint,
  dockerMountsOf,
  type Job,
  mountAccessMode,
  type Namespace,
  type Node,
  nodeSupports,
  type TaskGroup,
  type VolumeRequest,
} from '@serai/api';
import { matchesAnyGlob } from '#base';
import {
  deniedPrivilegeRequest,
  isDriverUsable,
  isNomadNode,
  mayFinish,
  missingDrivers,
  missingEgressSupport,
  needsAnyTaskName,
  needsTaskCommands,
  privilegeRequests,
} from '#model';
import { loopbackHostNetwork } from '../fleet/port-use.ts';
import { constraintChecks, type NodeCheck } from './constraint.ts';
import { assignDevices, deviceAsks } from './devices.ts';
import { missingHostNetwork, missingNetwork } from './network.ts';
import type { TargetContext } from './target.ts';

/** The feasibility checks of a job and one of its groups, in the order in which failures are reported. */
export interface GroupChecks {
  /** same answer for every task group of the job */
  readonly job: readonly NodeCheck[];
  readonly group: readonly NodeCheck[];
}

/**
 * Builds the feasibility checks for a group: constraints, drivers, host volumes, devices and networks. With `isRunning`,
 * driver privileges are not checked, so that scaling a job does not stop tasks that a client would no longer start.
 * With `namespace`, the node must be able to enforce the outbound rules that bind all its jobs.
 */
export function groupChecks(
  job: Job,
  group: TaskGroup,
  {
    isRunning = false,
    namespace,
  }: { readonly isRunning?: boolean; readonly namespace?: Namespace | undefined } = {},
): GroupChecks {
  const context: TargetContext = { region: job.Region };
  return {
    job: constraintChecks(job.Constraints ?? [], context),
    group: [
      driverCheck(group),
      ...featureChecks(job, group),
      ...(isRunning ? [] : privilegeChecks(job, group)),
      ...egressChecks(namespace, group),
      ...constraintChecks(groupConstraints(group), context),
      ...volumeChecks(group),
      ...deviceChecks(group),
      ...networkChecks(group, context),
    ],
  };
}

/** Name of the built-in pool that holds every node. */
export const allPools = 'all';

/** Whether a node, ready or not, is in a job's node pool and in one of its datacenters. */
export function jobTargetsNode(job: Job, node: Node): boolean {
  const inPool = job.NodePool === allPools || job.NodePool === '' || job.NodePool === node.NodePool;
  return inPool && matchesAnyGlob(job.Datacenters, node.Datacenter);
}

/** Returns the constraints of a group and of its tasks. */
export function groupConstraints(group: TaskGroup): readonly Constraint[] {
  return [...(group.Constraints ?? []), ...(group.Tasks ?? []).flatMap((task) => task.Constraints ?? [])];
}

function driverCheck(group: TaskGroup): NodeCheck {
  const drivers = [...new Set((group.Tasks ?? []).map((task) => task.Driver))];
  return {
    unique: false,
    refuse: (node) => (drivers.every((name) => isDriverUsable(name, node)) ? undefined : missingDrivers),
  };
}

const notOnNomad: NodeCheck = {
  unique: false,
  refuse: (node) =>
    isNomadNode(node) ? 'missing support for run, pin_images or volumes: the node runs Nomad' : undefined,
};

const attaches: NodeCheck = {
  unique: false,
  refuse: (node) =>
    nodeSupports(node, 'attach')
      ? undefined
      : 'missing support for the input of a run: allow remote exec on the node, or pass -interactive=false',
};

const runsTaskCommands: NodeCheck = {
  unique: false,
  refuse: (node) =>
    nodeSupports(node, 'taskCommands')
      ? undefined
      : 'missing support for post_start or pre_stop settings: upgrade the node',
};

const takesAnyTaskName: NodeCheck = {
  unique: false,
  refuse: (node) =>
    nodeSupports(node, 'anyTaskName') ? undefined : 'missing support for this task name: upgrade the node',
};

/** Returns checks that a node's agent has the features that a group uses. Nomad's would silently ignore them. */
function featureChecks({ OneOffMode }: Job, group: TaskGroup): readonly NodeCheck[] {
  const tasks = group.Tasks ?? [];
  const needsSerai =
    mayFinish(group) ||
    group.Update?.PinImages ||
    Object.values(group.Volumes ?? {}).some(({ Create }) => Create) ||
    tasks.flatMap(dockerMountsOf).some((mount) => mountAccessMode(mount) !== '') ||
    tasks.some(({ VolumeMounts }) => VolumeMounts?.some(({ Seed }) => Seed));
  return [
    ...(needsSerai ? [notOnNomad] : []),
    ...(OneOffMode?.IsAttached ? [attaches] : []),
    ...(tasks.some(({ Name }) => needsAnyTaskName(Name)) ? [takesAnyTaskName] : []),
    ...(tasks.some(needsTaskCommands) ? [runsTaskCommands] : []),
  ];
}

function egressChecks(namespace: Namespace | undefined, group: TaskGroup): readonly NodeCheck[] {
  if (!namespace?.Egress || namespace.Egress.ConfinedOnly) return [];
  const refuse = (node: Node): string | undefined => {
    const missing = missingEgressSupport(node, group);
    return missing && `missing support for the namespace's outbound rules: the node needs ${missing}`;
  };
  return [{ unique: false, refuse }];
}

/** Returns why a node can't run a group, regardless of its free resources, or undefined if it can. */
export function nodeRefusal(job: Job, group: TaskGroup): (node: Node) => string | undefined {
  const checks = groupChecks(job, group);
  const all = [...checks.job, ...checks.group];
  return (node) =>
    all
      .values()
      .map((check) => check.refuse(node))
      .find((reason) => reason !== undefined);
}

/** Returns checks that a node allows the driver privileges that tasks request. The driver checks them again. */
function privilegeChecks(job: Job, group: TaskGroup): readonly NodeCheck[] {
  const requests = (group.Tasks ?? []).flatMap((task) => privilegeRequests(task, group, job.Namespace));
  if (requests.length === 0) return [];
  return [
    {
      unique: false,
      refuse: (node) => {
        const denied = deniedPrivilegeRequest(requests, node);
        return denied && `driver ${denied.driver}: ${denied.description} is not allowed`;
      },
    },
  ];
}

function volumeChecks(group: TaskGroup): readonly NodeCheck[] {
  const requests = Object.values(group.Volumes ?? {});
  const host = requests.filter(({ Type, Create }) => (Type === 'host' || Type === '') && !Create);
  if (host.length === 0) return [];
  return [
    {
      // a volume per allocation has the allocation's index in its name: the placement checks it
      unique: false,
      refuse: (node) =>
        host.every((request) => request.PerAlloc || hasHostVolume(node, request.Source, request))
          ? undefined
          : missingVolumes,
    },
  ];
}

/** The filter reason for a node that lacks a requested host volume. */
export const missingVolumes = 'missing compatible host volumes';

/** Whether a node has the named host volume, writable unless the request is read-only. */
export function hasHostVolume(node: Node, source: string, request: VolumeRequest): boolean {
  const volume =
    node.HostVolumes && Object.hasOwn(node.HostVolumes, source) ? node.HostVolumes[source] : undefined;
  return volume !== undefined && (request.ReadOnly || !volume.ReadOnly);
}

/** Whether a node has the devices that a group requests, regardless of whether they are in use. */
export function hasDevices(node: Node, group: TaskGroup): boolean {
  return assignDevices(node, deviceAsks(group), new Set()) !== undefined;
}

function deviceChecks(group: TaskGroup): readonly NodeCheck[] {
  if (deviceAsks(group).length === 0) return [];
  // nodes of a class may have more or fewer of the same
  return [{ unique: true, refuse: (node) => (hasDevices(node, group) ? undefined : 'missing devices') }];
}

function networkChecks(group: TaskGroup, context: TargetContext): readonly NodeCheck[] {
  const network = group.Networks?.[0];
  if (!network) return [];
  const ports = [...(network.ReservedPorts ?? []), ...(network.DynamicPorts ?? [])].filter(
    ({ HostNetwork }) => network.Mode !== 'cluster' || HostNetwork !== loopbackHostNetwork,
  );
  return [
    {
      unique: ports.some((port) => port.HostNetwork.includes('unique.')),
      refuse: (node) => missingNetwork(node, network.Mode) ?? missingHostNetwork(node, ports, context),
    },
  ];
}
