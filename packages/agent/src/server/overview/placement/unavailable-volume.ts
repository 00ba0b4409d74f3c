// SPDX-License-Identifier: MPL-2.0
// Explains a group that can't be placed because its volume was deleted, or is on a node that is drained or lost.

import type { Job, TaskGroup } from '@serai/api';
import { shellQuote } from '#base';
import { isUseOf, isVolumeRefusal, replicatedVolume, type VolumeUse, volumeUses } from '#model';
import { awaitedDockerVolume, type CapacityReport, lastWriter, missingVolumes } from '#scheduler';
import { isHolderRevoked, type StateReader } from '#state';
import { isWantedMember, rebuildObstacle } from '../../volumes/replicas/replica-health.ts';
import { awaitsRebuild, backupsOf, hasIntactSibling } from '../../volumes/replicas/replica-set.ts';
import {
  groupsUsing,
  isPerNode,
  labelOf,
  lastBackupMs,
  type Source,
  volumeSources,
} from '../../volumes/sources.ts';

/** Says how to declare that a volume's data may be left behind. */
export const cacheAdvice =
  'If the volume is only a cache, add backup { mode = "off" } to its task (in Compose, x-serai-backup: off to the volume)';

export interface Advice {
  readonly why: string;
  readonly next: string;
  readonly command: string;
}

export interface UnplacedGroup {
  readonly state: StateReader;
  readonly job: Job;
  readonly group: TaskGroup;
}

/** Whether a volume was deleted, and another with its name has newer data, even if that one's node is down. */
const isSupersededBy = (source: Source, other: Source): boolean =>
  source.nodeId === '' &&
  other.row.Name === source.row.Name &&
  (other.nodeId !== '' || lastBackupMs(other) > lastBackupMs(source));

/** Returns the volumes that a group uses, except those of which it has one on every node. */
export function volumesOfGroup({ state, job, group }: UnplacedGroup): Source[] {
  const used = volumeSources(state).filter(
    (source) =>
      source.row.Namespace === job.Namespace &&
      !isPerNode(source) &&
      groupsUsing(state, source.row).some((each) => each.job.ID === job.ID && each.group.Name === group.Name),
  );
  return used.filter((source) => !used.some((other) => isSupersededBy(source, other)));
}

/** Returns the cause and the fix, if the group would fit once its volume has been moved or restored. */
export function unavailableVolume(
  { state, job, group }: UnplacedGroup,
  room: Pick<CapacityReport, 'free' | 'ways' | 'obstacles'>,
  showsNodes: boolean,
): Advice | undefined {
  const isOfVolume = ({ text }: { readonly text: string }): boolean =>
    text === missingVolumes || isVolumeRefusal(text, 'elsewhere');
  if (!replicatedVolume(group) && (room.free > 0 || !room.obstacles.some(isOfVolume))) return undefined;
  const own = volumesOfGroup({ state, job, group });

  const user = { job, group, name: `${job.ID}.${group.Name}[0]` };
  const isAwaited = ({ row, nodeId }: Source, use: VolumeUse): boolean => {
    const backedUp = awaitedDockerVolume(state, user, use);
    if (backedUp) return backedUp.ID === row.ID;
    const isUnmoved = row.Kind === 'docker' && row.Generation === 0 && isUseOf(use, row);
    return isUnmoved && lastWriter(state, user, use)?.NodeID === nodeId;
  };
  const uses = volumeUses(job, group, user.name);
  const awaited = own.find((source) => uses.some((use) => isAwaited(source, use)));
  if (awaited) {
    const isUp = state.node(awaited.nodeId)?.Status === 'ready';
    if (isUp && !room.ways.some(isOfVolume)) return undefined;
    const advice = (isUp ? unusableNode : lostVolume)(state, awaited, showsNodes);
    return (
      advice && { ...advice, next: `${advice.next}. ${cacheAdvice}, so that it may start empty elsewhere` }
    );
  }

  for (const source of own) {
    const { row, nodeId } = source;
    const node = state.node(nodeId);
    if (row.ReplicaOf && (nodeId === '' || !isWantedMember(state, row))) continue;
    if (hasIntactSibling(state, row)) {
      const advice = missingMember(state, source, { job, showsNodes });
      if (advice) return advice;
    } else if (node?.Status !== 'ready') {
      const hasSuccessor = own.some(
        (other) => other.row.Name === row.Name && state.node(other.nodeId)?.Status === 'ready',
      );
      const advice = hasSuccessor ? undefined : lostVolume(state, source, showsNodes);
      if (advice) return advice;
    } else if (node.SchedulingEligibility !== 'eligible' && room.ways.some(isOfVolume)) {
      return unusableNode(state, source, showsNodes);
    }
  }
  return undefined;
}

function unusableNode(state: StateReader, { row, nodeId }: Source, showsNodes: boolean): Advice {
  const node = state.node(nodeId);
  const where = `${labelOf(row)} is on ${showsNodes ? `node ${node?.Name}, which` : 'a node that'}`;
  const command = `serai volume move -namespace=${row.Namespace} ${row.ID.slice(0, 8)}`;
  if (node?.SchedulingEligibility === 'eligible')
    return {
      why: `${where} can't run it`,
      next: 'make room or fix that node, or move the volume',
      command,
    };

  const status = node?.DrainStrategy || node?.LastDrain?.Status === 'complete' ? 'drained' : 'ineligible';
  return { why: `${where} is ${status}`, next: 'make that node eligible again, or move the volume', command };
}

/** A restore would take the other members back, so it is only the last resort while one of them has the data. */
function missingMember(
  state: StateReader,
  { row, nodeId }: Source,
  { job, showsNodes }: { readonly job: Job; readonly showsNodes: boolean },
): Advice | undefined {
  const node = state.node(nodeId);
  const jobStatus = `serai job status -namespace=${shellQuote(job.Namespace)} ${shellQuote(job.ID)}`;
  const who = showsNodes ? '' : 'have an operator ';
  if (!node || awaitsRebuild(state, row)) {
    const obstacle = rebuildObstacle(state, row);
    const why = `${labelOf(row)} is to be rebuilt from the other members`;
    if (obstacle === undefined)
      return {
        why,
        next: `that starts as soon as a node can run it, so ${who}join a machine if there is none`,
        command: showsNodes ? 'serai join-token create' : jobStatus,
      };
    return {
      why: `${why}, but ${obstacle}`,
      next: `that starts as soon as they are healthy, so check them: a lone survivor may have to be promoted by hand. If none can be repaired, take all back to a backup with "serai volume restore -namespace=${row.Namespace} ${row.ID.slice(0, 8)}"`,
      command: jobStatus,
    };
  }
  const status = node.Status === 'ready' ? node.SchedulingEligibility : node.Status;
  if (status === 'eligible' || status === 'initializing') return undefined;
  return {
    why: `${labelOf(row)} is on ${showsNodes ? `node ${node.Name}, which is` : 'a node that is'} ${status}`,
    next: `${who}${node.Status === 'ready' ? 'make that node eligible again' : 'start that machine'}. If it is gone for good, remove it with "serai node remove", and the member is rebuilt on another`,
    command: showsNodes ? `serai node status ${node.ID.slice(0, 8)}` : jobStatus,
  };
}

function lostVolume(state: StateReader, { row, nodeId }: Source, showsNodes: boolean): Advice | undefined {
  const node = state.node(nodeId);
  if (node?.Status === 'initializing') return undefined;
  const gone = nodeId === '' ? 'was deleted' : 'was on a node that is no longer in the cluster';
  const where = node
    ? `is on ${showsNodes ? `node ${node.Name}, which is` : 'a node that is'} ${node.Status}`
    : gone;
  const [last] = backupsOf(state, row);
  const why = `${labelOf(row)} ${where}${last ? '' : ', and has no backup'}`;
  const restore = last ? `restore its backup of ${last.Time.replace(/\.\d+/, '')}` : 'start without its data';
  const command = `serai volume restore -namespace=${row.Namespace} ${last ? '' : '-backup=empty '}${row.ID.slice(0, 8)}`;
  if (nodeId === '') return { why, next: restore, command };
  // The data is probably intact, so giving it up is never the first step.
  const lastResort = `only if its disk is gone, ${restore} with "${command}"`;
  if (node || !isHolderRevoked(state, 'client', nodeId)) {
    if (last) return { why, next: `start that machine, or ${restore} on another node`, command };
    const next = `start that machine${node ? '' : ` (${lastResort})`}, and run this command there`;
    return { why, next, command: 'serai up' };
  }
  // A machine that joins again is a new node, which a moved or restored Docker volume does not follow.
  if (row.Kind === 'host' || (row.Kind === 'docker' && row.Generation === 0))
    return {
      why,
      next: `join that machine again with its ${row.Kind === 'host' ? 'data directory' : 'name'}, and the volume returns (${lastResort}). Create its token, with -role=server for a server`,
      command: 'serai join-token create',
    };
  return { why, next: `copy any files that you need from that machine, and then ${restore}`, command };
}
