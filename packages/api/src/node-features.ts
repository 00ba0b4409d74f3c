// SPDX-License-Identifier: MPL-2.0
// What a Serai client can do only with certain settings or drivers, and the node attributes that show it.

import type { Node } from './objects/node.ts';

const attributes = {
  /** Runs tasks with names such as `alloc`, `secrets` or `.hidden`. */
  anyTaskName: 'serai.any_task_name',
  /** Applies the limit of the API, and closes dynamic and published ports. */
  incomingRules: 'serai.incoming_rules',
  /** Connects a session to a one-off run. A node that disables remote exec can't. */
  attach: 'serai.attach',
  /** Runs confined `raw_exec` tasks as their namespace's account. Only an agent that runs as root can. */
  confinedRawExec: 'driver.raw_exec.confines',
  /** Runs `post_start` commands, several `pre_stop` commands, and those with settings of their own. */
  taskCommands: 'serai.task_commands',
  /** Dumps and loads a database whose task has no `backup` block, with the recipe of its image. */
  imageRecipes: 'serai.image_recipes',
  /** Keeps the Docker containers of Compose services when they stop. Podman's are not kept. */
  keptContainers: 'driver.docker.keeps_containers',
  /** Has Docker create the network namespaces of groups, so that their containers last only as long as an allocation. */
  dockerNamespaces: 'driver.docker.creates_namespaces',
  /** Enforces outbound rules. It needs root and nftables. */
  egressRules: 'serai.egress_rules',
  /** Also enforces them for tasks on the host's network, which needs cgroup matching. */
  hostEgressRules: 'serai.egress_rules.host',
  /** Lets Docker tasks mount the host's time zone files. */
  timeZoneMounts: 'driver.docker.volumes.time_zone',
} as const;

type NodeFeature = keyof typeof attributes;
type MaybeNode = Pick<Node, 'Attributes'> | undefined;

/** Returns the version of Serai that a node runs, or undefined for Nomad's client. */
export const seraiVersion = (node: MaybeNode): string | undefined => node?.Attributes?.['serai.version'];

/** Whether a node has a feature. Nomad's clients have none. */
export const nodeSupports = (node: MaybeNode, name: NodeFeature): boolean =>
  node?.Attributes?.[attributes[name]] === 'true';

/** Returns the node attribute with which a client shows a feature. */
export const featureAttribute = (name: NodeFeature): Record<string, string> => ({
  [attributes[name]]: 'true',
});
