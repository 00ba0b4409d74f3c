// SPDX-License-Identifier: MPL-2.0
// Explains a group that can't be placed because of where its data is, which the scheduler's obstacles don't show.

import type { Node } from '@serai/api';
import { shellQuote } from '#base';
import { isProjectJob, pinnedHostKey, pinnedHostOf, pinnedNodeOf, projectMounts } from '#model';
import type { CapacityReport } from '#scheduler';
import { composeCommand } from '../attention/job-words.ts';
import { type Advice, type UnplacedGroup, unavailableVolume, volumesOfGroup } from './unavailable-volume.ts';

/** Maximum number of Docker volumes and host paths that the advice names. */
const maxNamedSources = 10;

/** Returns the cause and the fix, if a group's volume or the node that it is tied to is unavailable. */
export const dataAdvice = (
  unplaced: UnplacedGroup,
  room: Pick<CapacityReport, 'free' | 'ways' | 'obstacles'>,
  showsNodes: boolean,
): Advice | undefined => unavailableVolume(unplaced, room, showsNodes) ?? departedNode(unplaced, showsNodes);

/** Returns the node that has all the data of a project's tied services, if the servers know of one. */
function nodeWithData({ state, job }: UnplacedGroup, sources: readonly string[]): Node | undefined {
  const volumes = (job.TaskGroups ?? [])
    .filter((group) => pinnedHostOf(group) !== undefined)
    .flatMap((group) => volumesOfGroup({ state, job, group }));
  const [node, ...others] = new Set(volumes.map(({ nodeId }) => state.node(nodeId)));
  const isKnown = (source: string): boolean => volumes.some(({ row }) => row.Name === source);
  return node?.Status === 'ready' && others.length === 0 && sources.every(isKnown) ? node : undefined;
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
  const mounts = projectMounts(job).filter(({ Kind, Host }) => Kind !== 'host' && Host !== '');
  const sources = [...new Set(mounts.map(({ Source }) => Source))];
  const home = showsNodes ? nodeWithData(unplaced, sources) : undefined;
  if (home)
    return {
      why,
      next: `the project's volumes are on node ${home.Name}, so ${run}`,
      command: composeCommand(job, `up -hostname=${shellQuote(home.Name)}`),
    };

  const more = sources.length > maxNamedSources ? ` and ${sources.length - maxNamedSources} more` : '';
  const data = `${sources.slice(0, maxNamedSources).join(', ')}${more}`;
  return {
    why,
    next:
      sources.length === 0
        ? `choose another node, and ${run}`
        : `choose a node that has ${data}, such as the same machine if it has joined again. Restore or copy what it lacks, which would otherwise start empty. Then ${run}`,
    command: composeCommand(job, 'up -hostname=<host name>'),
  };
}
