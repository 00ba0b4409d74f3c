// SPDX-License-Identifier: MPL-2.0
// Chooses the node on which a dynamic host volume is created.

import type { HostVolume, Job, Node, TaskGroup } from '@serai/api';
import type { Random } from '#base';
import { constraintChecks, type NodeCheck } from '../feasible/constraint.ts';
import { groupChecks, jobTargetsNode } from '../feasible/group-checks.ts';

/** The request for a new dynamic host volume, for which the scheduler must choose a node. */
export interface VolumePlacementRequest {
  readonly volume: HostVolume;
  readonly region: string;
  /** Returns a node's volumes, including those that it does not advertise yet. */
  readonly volumesOf: (nodeId: string) => readonly HostVolume[];
}

/**
 * Chooses the node for a new dynamic host volume: the feasible one with the fewest volumes. Otherwise returns why none
 * is feasible. A node that the volume names must pass the same checks.
 */
export function chooseVolumeNode(
  nodes: Iterable<Node>,
  request: VolumePlacementRequest,
  random: Random,
): { readonly node: Node } | { readonly refused: ReadonlyMap<string, number> } {
  const checks = [...nodeChecks(request), ...constraintChecks(request.volume.Constraints ?? [], request)];
  const refused = new Map<string, number>();
  let best: { readonly node: Node; readonly count: number; readonly tie: number } | undefined;
  for (const node of nodes) {
    const reason = checks.map((check) => check.refuse(node)).find((text) => text !== undefined);
    if (reason !== undefined) {
      refused.set(reason, (refused.get(reason) ?? 0) + 1);
      continue;
    }
    const count = request.volumesOf(node.ID).length;
    const tie = random.float();
    if (!best || count < best.count || (count === best.count && tie < best.tie)) best = { node, count, tie };
  }
  return best ? { node: best.node } : { refused };
}

/** Returns the reasons why a group could not run on a node, even if that had free capacity and the `arriving` volumes. */
export function groupRefusals(
  { job, group }: { readonly job: Job; readonly group: TaskGroup },
  node: Node,
  arriving: readonly string[],
): string[] {
  const others = Object.entries(group.Volumes ?? {}).filter(([, { Source }]) => !arriving.includes(Source));
  const checks = groupChecks(job, { ...group, Volumes: Object.fromEntries(others) });
  return [
    ...(jobTargetsNode(job, node) ? [] : ['another datacenter or node pool']),
    ...[...checks.job, ...checks.group].flatMap((check) => check.refuse(node) ?? []),
  ];
}

function nodeChecks({ volume, volumesOf }: VolumePlacementRequest): readonly NodeCheck[] {
  const { ID, Name, NodeID, NodePool, PluginID } = volume;
  const check = (refuse: NodeCheck['refuse']): NodeCheck => ({ unique: true, refuse });
  const attribute = `plugins.host_volume.${PluginID}.version`;
  return [
    check((node) => (NodeID === '' || node.ID === NodeID ? undefined : 'another node')),
    check((node) =>
      NodePool === '' || node.NodePool === NodePool ? undefined : `not in node pool ${NodePool}`,
    ),
    check((node) => (node.Status === 'ready' ? undefined : 'not ready')),
    check((node) =>
      NodeID !== '' || node.SchedulingEligibility === 'eligible' ? undefined : 'not eligible',
    ),
    check((node) =>
      PluginID === '' || node.Attributes?.[attribute] !== undefined
        ? undefined
        : `no volume plugin ${PluginID}`,
    ),
    check((node) => {
      const isTaken =
        volumesOf(node.ID).some((other) => other.Name === Name && other.ID !== ID) ||
        (Object.hasOwn(node.HostVolumes ?? {}, Name) && (node.HostVolumes?.[Name]?.ID ?? '') !== ID);
      return isTaken ? `has a volume named ${Name}` : undefined;
    }),
  ];
}
