// SPDX-License-Identifier: MPL-2.0
// Where outbound rules can't be enforced: in some network modes, and on some nodes. Pure.

import { type Node, nodeSupports, type Task, type TaskGroup } from '@serai/api';

/** How a task is connected: by its group's network or not at all, to its engine's default bridge, or as a host process. */
type Attachment = 'group' | 'engine' | 'host' | 'other';

const groupModeOf = (group: TaskGroup): string => group.Networks?.[0]?.Mode || 'host';

/**
 * Returns how a task is connected: by its `group`'s network, to its `engine`'s default bridge, as a `host` process, or in an
 * `other` way that outbound rules can't cover. A confined job's Podman task gets the bridge instead of a user-mode network.
 */
export function attachmentOf(group: TaskGroup, { Driver, Config }: Task, isConfined: boolean): Attachment {
  const groupMode = groupModeOf(group);
  if (groupMode !== 'host') return ['bridge', 'cluster', 'none'].includes(groupMode) ? 'group' : 'other';
  if (Driver !== 'docker' && Driver !== 'podman') return 'host';
  const mayHideNetworkMode = Object.keys(Config ?? {}).some((key) => key.includes('${'));
  if (mayHideNetworkMode) return 'other';
  const mode = String(Config?.['network_mode'] ?? '');
  if (mode === 'none' || (Driver === 'podman' && /^task:[\w.-]+$/.test(mode))) return 'group';
  const ofPodman = Driver === 'podman' ? ['podman', ...(isConfined ? ['slirp4netns', 'pasta'] : [])] : [];
  return ['', 'default', 'bridge', ...ofPodman].includes(mode) ? 'engine' : 'other';
}

/** Returns the setting of a group with which no node can reliably enforce outbound rules, if it has one. */
export function unenforceableMode(group: TaskGroup, isConfined: boolean): string | undefined {
  const task = group.Tasks?.find((each) => attachmentOf(group, each, isConfined) === 'other');
  if (!task) return undefined;
  const mode = groupModeOf(group);
  return mode === 'host'
    ? `the network_mode of task ${JSON.stringify(task.Name)}`
    : `the network mode ${JSON.stringify(mode)}`;
}

/** Whether a task runs in a Podman without root, whose networks the host can't see. */
export function isRootlessPodman(node: Node | undefined, { Driver, Config }: Task): boolean {
  const socket = Config?.['socket'] ? `${String(Config['socket'])}.` : '';
  return Driver === 'podman' && node?.Attributes?.[`driver.podman.${socket}rootless`] === 'true';
}

/** Returns what a node lacks to enforce outbound rules for a group, if anything. */
export function missingEgressSupport(node: Node | undefined, group: TaskGroup): string | undefined {
  const tasks = group.Tasks ?? [];
  if (groupModeOf(group) === 'none') return undefined;
  if (!nodeSupports(node, 'egressRules')) return 'a current Serai agent that runs as root, and nftables';
  // Confinement changes only how containers are connected, so either value finds the host processes.
  const isConfined = true;
  const onHost = tasks.filter((task) => attachmentOf(group, task, isConfined) === 'host');
  const bare = onHost.find(({ Driver }) => node?.Attributes?.[`driver.${Driver}.no_cgroups`] === 'true');
  if (bare) return `${bare.Driver} without no_cgroups`;
  if (onHost.length > 0 && !nodeSupports(node, 'hostEgressRules'))
    return 'cgroup v2, Linux 5.14 and an nft that knows "socket cgroupv2"';
  return tasks.some((task) => isRootlessPodman(node, task)) ? 'a Podman that runs as root' : undefined;
}

/** Returns why a group's outbound rules are not enforced on a node, or undefined if they are. */
export function whyUnenforced(
  node: Node | undefined,
  group: TaskGroup,
  isConfined: boolean,
): string | undefined {
  const mode = unenforceableMode(group, isConfined);
  if (mode) return `they don't cover ${mode}`;
  const missing = missingEgressSupport(node, group);
  return missing && `its node needs ${missing}`;
}
