// SPDX-License-Identifier: MPL-2.0
// Decides whether a running allocation can be updated in place to a new job version or must be replaced.

import type { Job, NetworkResource, Resources, Service, Task, TaskGroup } from '@serai/api';
import { clusterNamesOf, literalAliasesOf, usesClusterNetwork } from './cluster-network.ts';
import { keepsUser } from './confinement.ts';
import { equalObjects } from './equality.ts';
import { combinedMeta } from './meta.ts';
import { isMiddlewareService } from './middleware-service.ts';
import { pinnedReference } from './release/release.ts';
import { updateSurge } from './rollout.ts';
import { elevatedCommandsOf } from './task-commands.ts';
import { vaultIdentityName } from './vault-identity.ts';

/**
 * Whether a group differs between two job versions in a way that requires new allocations instead of an in-place
 * update.
 */
export function tasksUpdated(a: Job, b: Job, groupName: string): boolean {
  return tasksUpdatedReason(a, b, groupName) !== undefined;
}

/**
 * Returns a short reason why a group's allocations must be replaced, for logs and plans, or undefined if an in-place
 * update suffices.
 */
export function tasksUpdatedReason(a: Job, b: Job, groupName: string): string | undefined {
  if (a === b) return undefined;
  const before = a.TaskGroups?.find((group) => group.Name === groupName);
  const after = b.TaskGroups?.find((group) => group.Name === groupName);
  if (!before || !after) return 'task group added or removed';
  return groupReason(before, after) ?? everyTaskReason(a, b, before);
}

function groupReason(a: TaskGroup, b: TaskGroup): string | undefined {
  if ((a.Tasks?.length ?? 0) !== (b.Tasks?.length ?? 0)) return 'number of tasks';
  if (!equalObjects(a.EphemeralDisk, b.EphemeralDisk)) return 'ephemeral disk';
  if (networksUpdated(a.Networks, b.Networks)) return 'network';
  if (usesClusterNetwork(b) && !equalObjects(namesAtStart(a), namesAtStart(b))) return 'service names';
  if (!equalObjects(a.Volumes ?? {}, b.Volumes ?? {})) return 'volumes';
  if (connectUpdated(a.Services, b.Services)) return 'connect services';
  // In place, all instances would leave the catalog at once until the new checks pass, which may be never.
  if (updateSurge(b) && !equalObjects(healthOf(a), healthOf(b))) return 'service names or checks';
  return undefined;
}

/** Returns the names that a node gives the cluster network when an allocation starts. The servers update literal aliases. */
function namesAtStart(group: TaskGroup): ReturnType<typeof clusterNamesOf> {
  const names = clusterNamesOf(group);
  return literalAliasesOf(group) ? { ...names, aliases: [] } : names;
}

function healthOf(group: TaskGroup): readonly Pick<Service, 'Name' | 'PortLabel' | 'Checks'>[] {
  const services = [group, ...(group.Tasks ?? [])].flatMap(({ Services }) => Services ?? []);
  return services
    .filter((each) => !isMiddlewareService(each))
    .map(({ Name, PortLabel, Checks }) => ({ Name, PortLabel, Checks: Checks ?? [] }));
}

function everyTaskReason(a: Job, b: Job, group: TaskGroup): string | undefined {
  for (const { Name } of group.Tasks ?? []) {
    const reason = taskUpdatedReason(a, b, { group: group.Name, task: Name });
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/** Returns why the changes to one task require new allocations, or undefined if they don't. */
export function taskUpdatedReason(
  a: Job,
  b: Job,
  { group, task }: { readonly group: string; readonly task: string },
): string | undefined {
  const [before, after] = [a, b].map(({ TaskGroups }) =>
    TaskGroups?.find(({ Name }) => Name === group)?.Tasks?.find(({ Name }) => Name === task),
  );
  if (!before || !after) return `task "${task}" ${before ? 'removed' : 'added'}`;
  const isSameAccount =
    (a.ConfinedAs ?? 0) === (b.ConfinedAs ?? 0) && keepsUser(a, before) === keepsUser(b, after);
  const reason =
    taskReason(before, after) ??
    (pinnedReference(a, group, task) === pinnedReference(b, group, task) ? undefined : 'pinned image') ??
    (after.Driver === 'raw_exec' && !isSameAccount ? 'account' : undefined) ??
    (equalObjects(combinedMeta(a, group, task), combinedMeta(b, group, task)) ? undefined : 'meta');
  return reason && `${reason} of task "${task}"`;
}

/** Fields of a task that are fixed once it has started. */
const fixedFields = [
  'Driver',
  'User',
  'Config',
  'Env',
  'Artifacts',
  'Templates',
  'CSIPluginConfig',
  'VolumeMounts',
  'DispatchPayload',
  'Lifecycle',
  'Identity',
  'Identities',
  'Secrets',
] as const satisfies readonly (keyof Task)[];

/** Absent and empty mean the same for these. */
const maps: ReadonlySet<string> = new Set(['Config', 'Env']);

function taskReason(a: Task, b: Task): string | undefined {
  if (a === b) return undefined;
  for (const field of fixedFields) {
    const isMap = maps.has(field);
    if (!equalObjects(a[field] ?? (isMap ? {} : null), b[field] ?? (isMap ? {} : null))) return field;
  }
  if (!equalObjects(a.PostStart ?? [], b.PostStart ?? [])) return 'PostStart';
  // A node checks their users when it starts the task.
  if (!equalObjects(elevatedCommandsOf(a), elevatedCommandsOf(b))) return 'PreStop';
  if (!equalObjects(effectiveVault(a), effectiveVault(b))) return 'Vault';
  if (!equalObjects(withCluster(a.Consul), withCluster(b.Consul))) return 'Consul';
  if ((a.LogConfig?.Disabled ?? false) !== (b.LogConfig?.Disabled ?? false)) return 'LogConfig.Disabled';
  if ((a.RestartPolicy?.RenderTemplates ?? false) !== (b.RestartPolicy?.RenderTemplates ?? false))
    return 'RestartPolicy.RenderTemplates';
  if (connectUpdated(a.Services, b.Services)) return 'connect services';
  return resourcesUpdated(a.Resources, b.Resources) ? 'Resources' : undefined;
}

/** Names the cluster of a `vault` or `consul` block. Nomad and its API clients fill in the default; job files need not. */
function withCluster<T extends { readonly Cluster?: string }>(block: T | null | undefined): T | undefined {
  return block ? { ...block, Cluster: block.Cluster || 'default' } : undefined;
}

/** `policies` has no effect on a task that logs in with its identity, and Nomad 1.10 and later don't store it. */
function effectiveVault({ Vault, Identities }: Task): Task['Vault'] | undefined {
  const vault = withCluster(Vault);
  const usesIdentity = Identities?.some(({ Name }) => Name === vaultIdentityName(vault?.Cluster));
  return vault && usesIdentity ? { ...vault, Policies: null } : vault;
}

function resourcesUpdated(a: Resources | null, b: Resources | null): boolean {
  if (!a || !b) return a !== b;
  const amounts = ['CPU', 'Cores', 'MemoryMB', 'MemoryMaxMB', 'Devices', 'NUMA', 'SecretsMB'] as const;
  if (amounts.some((field) => !equalObjects(a[field] ?? 0, b[field] ?? 0))) return true;
  return networksUpdated(a.Networks, b.Networks);
}

/** Compares the requested networks. Dynamic port numbers result from placement and are ignored. */
function networksUpdated(
  a: readonly NetworkResource[] | null,
  b: readonly NetworkResource[] | null,
): boolean {
  if ((a?.length ?? 0) !== (b?.length ?? 0)) return true;
  return (a ?? []).some((network, i) => {
    const other = b?.[i];
    return !other || !equalObjects(networkAsk(network), networkAsk(other));
  });
}

function networkAsk(network: NetworkResource): Record<string, unknown> {
  const byLabel = (x: { Label: string }, y: { Label: string }): number => (x.Label < y.Label ? -1 : 1);
  return {
    mode: network.Mode === '' ? 'host' : network.Mode,
    mbits: network.MBits,
    hostname: network.Hostname ?? '',
    dns: network.DNS,
    cni: network.CNI ?? null,
    // A task's resolver gets the zones of the named networks when it starts.
    cluster: [network.Networks ?? [], network.Internal === true],
    reserved: [...(network.ReservedPorts ?? [])].sort(byLabel).map((port) => portAsk(port, port.Value)),
    dynamic: [...(network.DynamicPorts ?? [])].sort(byLabel).map((port) => portAsk(port, 0)),
  };
}

function portAsk(
  port: { Label: string; To: number; HostNetwork: string; IgnoreCollision?: boolean; Protocol?: string },
  value: number,
): Record<string, unknown> {
  return {
    label: port.Label,
    value,
    to: port.To,
    network: port.HostNetwork === '' ? 'default' : port.HostNetwork,
    ignoreCollision: port.IgnoreCollision ?? false,
    protocol: port.Protocol ?? '',
  };
}

/** Services are synchronised in place, but a mesh proxy's bootstrap configuration is fixed at start. */
function connectUpdated(a: readonly Service[] | null, b: readonly Service[] | null): boolean {
  const before = new Map((a ?? []).filter((s) => s.Connect).map((s) => [s.Name, s]));
  const after = new Map((b ?? []).filter((s) => s.Connect).map((s) => [s.Name, s]));
  if (before.size !== after.size) return true;
  for (const [name, service] of before) {
    const other = after.get(name);
    if (!other || !equalObjects(proxySettings(service), proxySettings(other))) return true;
    if (service.PortLabel !== other.PortLabel || exposedChecks(service) !== exposedChecks(other)) return true;
  }
  return false;
}

/** Leaves out the sidecar's registration, and the sidecar task, which the mesh does not have. */
function proxySettings({ Connect }: Service): unknown {
  const sidecar = Connect?.SidecarService;
  return { ...Connect, SidecarTask: null, SidecarService: sidecar && [sidecar.Port, sidecar.Proxy] };
}

const exposedChecks = ({ Checks }: Service): string =>
  JSON.stringify(
    (Checks ?? []).filter(({ Expose }) => Expose).map(({ Type, Path, PortLabel }) => [Type, Path, PortLabel]),
  );
