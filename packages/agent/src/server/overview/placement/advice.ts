// SPDX-License-Identifier: MPL-2.0
// Explains a group that can't be placed because of where its data is, which the scheduler's obstacles don't show.

import { shellQuote } from '#base';
import { isProjectJob, pinnedHostKey, pinnedNodeOf } from '#model';
import type { CapacityReport } from '#scheduler';
import { composeCommand } from '../attention/job-words.ts';
import { type Advice, type UnplacedGroup, unavailableVolume, volumesOfGroup } from './unavailable-volume.ts';

/** Returns the cause and the fix, if a group's volume or the node that it is tied to is unavailable. */
export const dataAdvice = (
  unplaced: UnplacedGroup,
  room: Pick<CapacityReport, 'free' | 'ways' | 'obstacles'>,
  showsNodes: boolean,
): Advice | undefined => unavailableVolume(unplaced, room, showsNodes) ?? departedNode(unplaced, showsNodes);

/** Only a release ties a Compose service to another node, since the servers can't restore its host paths. */
function departedNode(unplaced: UnplacedGroup, showsNodes: boolean): Advice | undefined {
  const { state, job, group } = unplaced;
  const host = group.Meta?.[pinnedHostKey];
  const nodeId = pinnedNodeOf(group);
  if (!isProjectJob(job) || host === undefined || nodeId === undefined || state.node(nodeId))
    return undefined;

  const why = `it is tied to a node that has left the cluster (${host})`;
  const [home, ...others] = new Set(volumesOfGroup(unplaced).map((source) => state.node(source.nodeId)));
  if (!showsNodes || home?.Status !== 'ready' || others.length > 0)
    return {
      why,
      next: "if that machine won't return, restore or copy the service's Docker volumes and host paths to another node. Then run this command in the project's directory",
      command: composeCommand(job, 'up -hostname=<node>'),
    };
  return {
    why,
    next: `its volumes are on node ${home.Name}. Copy any host paths that it uses there, and run this command in the project's directory`,
    command: composeCommand(job, `up -hostname=${shellQuote(home.Name)}`),
  };
}
