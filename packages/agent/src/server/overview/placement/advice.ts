// SPDX-License-Identifier: MPL-2.0
// Explains a group that can't be placed because of where its data is, which the scheduler's obstacles don't show.

import type { Node } from '@serai/api';
import { shellQuote } from '#base';
import {
  composeCommand,
  isProjectJob,
  isSystemPath,
  isTimeZonePath,
  mountSources,
  pinnedHostKey,
  pinnedHostOf,
  pinnedNodeOf,
} from '#model';
import type { CapacityReport } from '#scheduler';
import { type Advice, type UnplacedGroup, unavailableVolume, volumesOfGroup } from './unavailable-volume.ts';

/** Maximum number of volumes and host paths that the advice names. */
const maxNamedSources = 10;

/** Returns the cause and the fix, if a group's volume or the node that it is tied to is unavailable. */
export const dataAdvice = (
  unplaced: UnplacedGroup,
  room: Pick<CapacityReport, 'free' | 'ways' | 'obstacles'>,
  showsNodes: boolean,
): Advice | undefined => unavailableVolume(unplaced, room, showsNodes) ?? departedNode(unplaced, showsNodes);

/** Whether a mount's source is in the task's directory, as a secret or a config is, and so is on any node. */
const isTaskFile = (source: string): boolean => source.indexOf('/') > 0;

/** Returns the volumes and host paths of a project's tied services, and their node if one is known to have them all. */
function tiedData({ state, job }: UnplacedGroup): {
  readonly names: string[];
  readonly node: Node | undefined;
} {
  const groups = (job.TaskGroups ?? []).filter((group) => pinnedHostOf(group) !== undefined);
  const volumes = groups.flatMap((group) => volumesOfGroup({ state, job, group }));
  const recorded = volumes.map(({ row }) => row.Name);
  const mounted = groups
    .flatMap(({ Tasks }) => (Tasks ?? []).flatMap(mountSources))
    .filter((source) => !isTaskFile(source) && !isSystemPath(source) && !isTimeZonePath(source));

  const [node, ...others] = new Set(volumes.map(({ nodeId }) => state.node(nodeId)));
  // A volume that was neither restored nor moved there is a copy from before the services were tied to another node.
  const hasAll =
    node?.Status === 'ready' &&
    others.length === 0 &&
    volumes.every(({ row }) => row.Generation > 0) &&
    mounted.every((name) => recorded.includes(name));
  return { names: [...new Set([...mounted, ...recorded])], node: hasAll ? node : undefined };
}

/** Only a release ties a Compose service to another node. It moves all tied services, with or without their data. */
function departedNode(unplaced: UnplacedGroup, showsNodes: boolean): Advice | undefined {
  const { state, job, group } = unplaced;
  const host = group.Meta?.[pinnedHostKey];
  const nodeId = pinnedNodeOf(group);
  if (!isProjectJob(job) || host === undefined || nodeId === undefined || state.node(nodeId))
    return undefined;

  const why = `it is tied to a node that has left the cluster (${host})`;
  const run = "run this command in the project's directory";
  const { names, node: home } = tiedData(unplaced);
  if (home && showsNodes)
    return {
      why,
      next: `the project's volumes are on node ${home.Name}, so ${run}`,
      command: composeCommand(job, `up -hostname=${shellQuote(home.Name)}`),
    };

  const more = names.length > maxNamedSources ? ` and ${names.length - maxNamedSources} more` : '';
  const data = `${names.slice(0, maxNamedSources).join(', ')}${more}`;
  return {
    why,
    next:
      names.length === 0
        ? `choose another node, and ${run}`
        : `choose a node that has ${data}, such as the same machine if it has joined again. Restore or copy what it lacks, or the services may start without their data. Then ${run}`,
    command: composeCommand(job, 'up -hostname=<host name>'),
  };
}
