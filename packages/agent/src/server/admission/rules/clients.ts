// SPDX-License-Identifier: MPL-2.0
import { isDeepStrictEqual } from 'node:util';
import { type Job, type Node, noClientAllows, type Task, type TaskGroup } from '@serai/api';
import { matchesAnyGlob } from '#base';
import {
  deniedPrivilegeRequest,
  deviceKind,
  driverAdvice,
  groupLabel,
  isDriverUsable,
  isNomadNode,
  privilegeRequests,
  privilegeSetting,
} from '#model';
import { hasDevices } from '#scheduler';
import type { StateReader } from '#state';
import type { AdmissionResult, AdmissionRule } from '../rule.ts';
import { storedTasks } from '../stored-tasks.ts';

/**
 * Job admission rule: some client in the job's node pool and datacenters must be configured to allow the privileges
 * that its tasks request. A missing driver or device is only a warning, since it can be added later. Nodes that are
 * down count, since they may return.
 */
export const clientsRule: AdmissionRule = {
  name: 'clients',
  // Derived jobs are left to the scheduler, which reports why they can't be placed.
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    const errors: string[] = [];
    const warnings: string[] = [];
    const absent = new Set<string>();
    const stored = storedTasks(state, job);
    for (const group of job.TaskGroups ?? [])
      warnings.push(...missingDevices(group, { job, state }), ...ignoredByNomad(group, { job, state }));
    for (const group of job.TaskGroups ?? [])
      for (const task of group.Tasks ?? []) {
        if (absent.has(task.Driver)) continue;
        const found = lookFor(task, { job, group, state });
        // An update that leaves the task as it is does not restart it, so it may keep what clients now deny.
        const isKept = found.errors && isSameTask(stored(task, group)?.task, task);
        (isKept ? warnings : errors).push(...(found.errors ?? []));
        warnings.push(...(found.warnings ?? []));
        if (found.warnings) absent.add(task.Driver);
      }
    return { errors, warnings };
  },
};

function isSameTask(stored: Task | undefined, task: Task): boolean {
  return stored !== undefined && isDeepStrictEqual(stored, task);
}

/** Checks one task, stopping at the first suitable client. */
function lookFor(
  task: Task,
  { job, group, state }: { readonly job: Job; readonly group: TaskGroup; readonly state: StateReader },
): AdmissionResult {
  const privileges = privilegeRequests(task, group, job.Namespace);
  const others: Node[] = [];
  let denied:
    | { readonly node: Node; readonly privilege: NonNullable<ReturnType<typeof deniedPrivilegeRequest>> }
    | undefined;
  for (const node of state.nodes()) {
    if (!mayUseNode(job, node)) continue;
    if (!isDriverUsable(task.Driver, node)) {
      if (others.length < maxOthers) others.push(node);
      continue;
    }
    const privilege = deniedPrivilegeRequest(privileges, node);
    if (!privilege) return {};
    if (!denied || isPinnedTo(node, [job, group])) denied = { node, privilege };
  }
  const name = JSON.stringify(task.Name);
  if (denied) {
    const { description, advice } = denied.privilege;
    const block = privilegeSetting(denied.privilege);
    const node = JSON.stringify(denied.node.Name);
    const fix = advice ?? `its operator can allow it on node ${node}, for one, with ${block}`;
    return {
      errors: [`task ${name} asks for ${description}, ${noClientAllows}; ${fix}`],
    };
  }
  if (others.length === 0) return {};
  return {
    warnings: [
      `task ${name} waits for a client with driver ${task.Driver}: ${driverAdvice(task.Driver, others)}`,
    ],
  };
}

/** Whether a constraint names the node or its host, as in the job of a Compose project. */
function isPinnedTo(node: Node, owners: readonly Pick<Job, 'Constraints'>[]): boolean {
  const hostname = node.Attributes?.['unique.hostname'];
  return owners.some(({ Constraints }) =>
    Constraints?.some(
      ({ LTarget, Operand, RTarget }) =>
        Operand === '=' &&
        ((LTarget === '${attr.unique.hostname}' && RTarget === hostname) ||
          (LTarget === '${node.unique.id}' && RTarget === node.ID)),
    ),
  );
}

function missingDevices(
  group: TaskGroup,
  { job, state }: { readonly job: Job; readonly state: StateReader },
): string[] {
  const asked = (group.Tasks ?? []).flatMap((task) => task.Resources?.Devices ?? []);
  if (asked.length === 0) return [];
  const there = new Set<string>();
  for (const node of state.nodes()) {
    if (!mayUseNode(job, node)) continue;
    if (hasDevices(node, group)) return [];
    for (const device of node.NodeResources?.Devices ?? []) there.add(deviceKind(device));
  }
  const wanted = asked.map(({ Name, Count }) => `${Count} x ${Name}`).join(', ');
  const offered = there.size === 0 ? 'no client offers devices' : `clients offer ${[...there].join(', ')}`;
  return [`${groupLabel(job, group.Name)} waits for a client with ${wanted}: ${offered}`];
}

/** Warns if a group may be placed on a Nomad 1.x client, which lacks one of its settings. */
function ignoredByNomad(
  group: TaskGroup,
  { job, state }: { readonly job: Job; readonly state: StateReader },
): string[] {
  const ports = (group.Networks ?? []).flatMap((each) => [
    ...(each.ReservedPorts ?? []),
    ...(each.DynamicPorts ?? []),
  ]);
  const settings = [
    ...(group.MaxRunDuration ? ['max_run_duration'] : []),
    ...(group.Tasks?.some(({ Lifecycle }) => Lifecycle?.After?.length) ? ['lifecycle.after'] : []),
    ...(group.Tasks?.some(({ Lifecycle }) => Lifecycle?.IgnoreFailure) ? ['lifecycle.ignore_failure'] : []),
    ...(ports.some(({ Protocol }) => Protocol) ? ['port.protocol'] : []),
    ...(group.Tasks?.some(({ WaitForHealthy }) => WaitForHealthy?.length) ? ['wait_for_healthy'] : []),
    ...([group, ...(group.Tasks ?? [])].some(({ Services }) => Services?.some(({ Role }) => Role))
      ? ['service.role']
      : []),
  ];
  if (settings.length === 0) return [];
  const constraints = [...(job.Constraints ?? []), ...(group.Constraints ?? [])];
  if (constraints.some(({ LTarget, Operand }) => LTarget === seraiVersion && Operand === 'is_set')) return [];
  for (const node of state.nodes())
    if (mayUseNode(job, node) && isNomadNode(node) && node.Attributes?.['nomad.version']?.startsWith('1.'))
      return [
        `${groupLabel(job, group.Name)} has ${settings.join(' and ')}, which Nomad clients such as ${JSON.stringify(node.Name)} ignore; to avoid them, add a constraint with attribute = "${seraiVersion}" and operator = "is_set"`,
      ];
  return [];
}

const seraiVersion = '${attr.serai.version}';

/** Maximum number of clients inspected to explain a missing driver. */
const maxOthers = 20;

/** Whether a node is in a job's node pool and datacenters. */
export function mayUseNode({ NodePool, Datacenters }: Job, node: Node): boolean {
  const inPool = NodePool === 'all' || NodePool === '' || node.NodePool === NodePool;
  return inPool && matchesAnyGlob(Datacenters, node.Datacenter);
}
