// SPDX-License-Identifier: MPL-2.0
// Chooses the node for a moved or restored volume, and what the volume becomes there. Pure.

import { HostVolume, make, type Node } from '@serai/api';
import { AppError } from '#base';
import { allocatedResourcesTotal, allocIndex, allowsPool, isNomadNode, isTerminal } from '#model';
import { chooseVolumeNode, groupRefusals, volumeMoveRefusal } from '#scheduler';
import { type BackupSourceRow, openOperations, type StateReader } from '#state';
import type { BackupContext } from '../backup/context.ts';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import {
  belongToDifferentGroups,
  groupsUsing,
  hasSameName,
  isPerNode,
  labelOf,
  type Source,
  sourceOf,
  type UsingGroup,
  volumeSources,
} from '../volumes/sources.ts';

/** What a volume becomes on a node. */
export interface Arrival {
  readonly source: Source;
  readonly kind: BackupSourceRow['Kind'];
  /** Set for a dynamic host volume. */
  readonly spec: HostVolume | undefined;
  /** The namespace's static or Docker volume of that name on the node, whose contents are replaced and kept. */
  readonly replaces: BackupSourceRow | undefined;
}

/** Returns a volume's kind and specification on a new node. If that lacks its plugin or directory, it uses `mkdir`. */
export function arrivalOn(node: Node, source: Source, all: readonly Source[]): Arrival {
  const { row, volume, nodeId } = source;
  const offered = node.HostVolumes?.[row.Name];
  if (row.Kind === 'docker' || (row.Kind === 'static' && offered && !offered.ID)) {
    const replaces = all.find((other) => other.nodeId === node.ID && hasSameName(other.row, row));
    return { source, kind: row.Kind, spec: undefined, replaces: replaces?.row };
  }

  const { ID, Namespace, Name } = row;
  const known = volume ?? row.Spec ?? make(HostVolume, { ID, Namespace, Name });
  const hasPlugin = node.Attributes?.[`plugins.host_volume.${known.PluginID}.version`] !== undefined;
  const plain = { PluginID: 'mkdir', Parameters: null, HostPath: '', CapacityBytes: 0 };
  const keepsPlugin = hasPlugin || (volume !== undefined && nodeId === node.ID);
  const spec = { ...known, ...(keepsPlugin ? {} : plain), NodeID: node.ID, NodePool: node.NodePool };
  return { source, kind: 'host', spec, replaces: undefined };
}

/** A request for the node of some volumes. */
export interface DestinationRequest {
  readonly sources: readonly Source[];
  readonly isMove: boolean;
  /** Whether the other members of a replicated volume stop too, to be rebuilt from this one. */
  readonly resetsReplicas?: boolean | undefined;
  /** A node's name or ID prefix, or '' for the best one. */
  readonly wanted: string;
  readonly context: Pick<BackupContext, 'options' | 'random' | 'clock'>;
}

/**
 * Chooses the node for volumes. A move needs one on which their jobs can run. A restore only prefers one, since data may
 * have to be saved before its job can run anywhere.
 * @throws AppError `invalid` with the reasons
 */
export function chooseDestination(state: StateReader, request: DestinationRequest): Node {
  const { sources, isMove, wanted } = request;
  const own = state.node(sources[0]?.nodeId ?? '');
  if (!isMove && wanted === '' && own?.Status === 'ready' && !request.resetsReplicas) return own;
  const successor = !isMove && wanted === '' ? nodeOfReplacement(state, sources[0]) : undefined;
  if (successor) return successor;

  const groups = sources.flatMap(({ row }) => groupsUsing(state, row));
  const candidates = (wanted === '' ? [...state.nodes()] : [namedNode(state, wanted)]).map((node) => {
    const problems = placementProblems(state, node, { ...request, groups });
    const refusals = [...refusalsOf(state, node, request), ...(isMove ? problems : [])];
    return { node, problems, refusal: refusals[0], freeMb: freeMemoryMb(state, node) };
  });
  const [best] = candidates
    .filter(({ refusal }) => refusal === undefined)
    .sort(
      (a, b) =>
        a.problems.length - b.problems.length ||
        Number(b.node.ID === own?.ID) - Number(a.node.ID === own?.ID) ||
        Number(b.node.NodePool === own?.NodePool) - Number(a.node.NodePool === own?.NodePool) ||
        b.freeMb - a.freeMb,
    );
  if (best) return best.node;

  const reasons = [...Map.groupBy(candidates, ({ refusal }) => refusal)].map(([reason, same]) =>
    wanted === '' ? `${same.length} × ${reason}` : reason,
  );
  const isUnsuitableForJob = candidates.some(({ refusal, problems }) => refusal === problems[0]);
  const fix =
    wanted !== '' && isUnsuitableForJob
      ? '. If a constraint keeps the job from that node, change it first, and repeat this'
      : '';
  throw new AppError(
    'invalid',
    `${wanted === '' ? 'no node can' : `node ${wanted} cannot`} take ${sources.map(({ row }) => labelOf(row)).join(', ')}: ${reasons.join('; ') || 'there are no nodes'}${fix}`,
  );
}

/** Returns why the jobs of some volumes could not run on the node that a restore has chosen. */
export function placementWarning(
  state: StateReader,
  node: Node,
  request: DestinationRequest,
): string | undefined {
  const groups = request.sources.flatMap(({ row }) => groupsUsing(state, row));
  return groups.length > 0 ? placementProblems(state, node, { ...request, groups })[0] : undefined;
}

/** Returns the node on which to rebuild a replica: its own if possible, or else one without another replica. */
export function rebuildDestination(
  state: StateReader,
  source: Source,
  context: DestinationRequest['context'],
): Node | undefined {
  const groups = groupsUsing(state, source.row);
  const request = { sources: [source], isMove: false, wanted: '', context, groups };
  const taken = siblingsOf(state, source.row).flatMap((row) =>
    row.HasData ? sourceOf(state, row).nodeId : [],
  );

  const rank = ({ ID }: Node): number => Number(ID !== source.nodeId);
  return [...state.nodes()]
    .filter(({ ID }) => ID === source.nodeId || !taken.includes(ID))
    .filter((node) => refusalsOf(state, node, request).length === 0)
    .map((node) => ({ node, freeMb: freeMemoryMb(state, node) }))
    .sort((a, b) => rank(a.node) - rank(b.node) || b.freeMb - a.freeMb)
    .find(({ node }) => placementProblems(state, node, request).length === 0)?.node;
}

/** Returns the node on which a volume's job has since got an empty one of that name, which a restore must replace. */
function nodeOfReplacement(state: StateReader, source: Source | undefined): Node | undefined {
  if (!source?.nodeId || source.row.Kind === 'host') return undefined;
  // With several jobs, the other volume may have data of its own.
  if (new Set(groupsUsing(state, source.row).map(({ job }) => job.ID)).size > 1) return undefined;

  const sameName = volumeSources(state).filter(
    (each) => hasSameName(each.row, source.row) && !isPerNode(each) && state.node(each.nodeId),
  );
  const used = sameName.filter(({ users }) => users.some((alloc) => !isTerminal(alloc)));
  // It could also start on one that it has left behind.
  const [only, other] = used.length > 0 || isPerNode(source) ? used : sameName;
  const node = other ? undefined : state.node(only?.nodeId ?? '');
  return node?.Status === 'ready' ? node : undefined;
}

/** Finds a node by name or ID prefix. It prefers a ready one, since a replaced machine's old node has its name. */
function namedNode(state: StateReader, wanted: string): Node {
  const all = [...state.nodes()].filter(({ ID, Name }) => Name === wanted || ID.startsWith(wanted));
  const named = all.some(({ Name }) => Name === wanted) ? all.filter(({ Name }) => Name === wanted) : all;
  const ready = named.filter(({ Status }) => Status === 'ready');
  const [node, other] = ready.length > 0 ? ready : named;
  if (node && !other) return node;
  throw new AppError(
    'invalid',
    `${JSON.stringify(wanted)} matches ${node ? 'several nodes: use its ID' : 'no node'}`,
  );
}

/** Returns why a node can't have the volumes at all. */
function refusalsOf(
  state: StateReader,
  node: Node,
  { sources, isMove, wanted }: DestinationRequest,
): string[] {
  const reasons = sources.flatMap((source): [boolean, string][] => {
    const { row, nodeId } = source;
    const hasOtherJobsVolume = state
      .volumeRecords(row.Namespace, row.Name)
      .some(
        (other) => other.NodeID === node.ID && belongToDifferentGroups(state, sourceOf(state, other), source),
      );
    const rules = state.namespace(row.Namespace);
    const offered = node.HostVolumes?.[row.Name];
    const isTaken =
      (offered !== undefined && offered.ID !== row.ID && (row.Kind === 'host' || Boolean(offered.ID))) ||
      state
        .byIndex('hostVolumes', 'node', node.ID)
        .some(({ ID, Name }) => Name === row.Name && ID !== row.ID);

    const isDocker = row.Kind === 'docker';
    return [
      [isMove && nodeId === node.ID, 'the volume is already there'],
      [node.Status !== 'ready', `it is ${node.Status}`],
      [isNomadNode(node), 'it runs Nomad'],
      [
        !rules || !(allowsPool(rules, 'all') || allowsPool(rules, node.NodePool)),
        "the volume's namespace may not use its node pool",
      ],
      [wanted === '' && hasOtherJobsVolume, `it has another job's volume named ${row.Name}`],
      [!isDocker && isTaken, `it has another volume named ${row.Name}`],
      [
        isDocker && node.Attributes?.['driver.docker.volumes.enabled'] !== 'true',
        node.Drivers?.['docker']?.Healthy
          ? 'it allows no Docker volumes'
          : 'its docker driver has not detected a running Docker yet',
      ],
    ];
  });
  return reasons.filter(([applies]) => applies).map(([, reason]) => reason);
}

/** Returns why the volumes' jobs could not run on a node. */
function placementProblems(
  state: StateReader,
  node: Node,
  {
    sources,
    groups,
    resetsReplicas,
    context,
  }: DestinationRequest & { readonly groups: readonly UsingGroup[] },
): string[] {
  const { random, clock } = context;
  const { region } = context.options;
  const arriving = sources.map(({ row }) => row.Name);
  const ofVolumes = sources.flatMap(({ volume, row }) => {
    const known = volume ?? row.Spec;
    if (!known) return [];
    const request = { volume: { ...known, NodeID: node.ID, NodePool: '' }, region, volumesOf: () => [] };
    const found = chooseVolumeNode([node], request, random);
    return 'refused' in found ? [...found.refused.keys()] : [];
  });

  const problems = [
    ...(node.SchedulingEligibility === 'eligible' ? [] : ['it is not eligible']),
    ...(openOperations(state, `node/${node.ID}`).some(
      ({ Kind, IsCanceled }) => Kind === 'volume-drain' && !IsCanceled,
    )
      ? ['it is about to be drained']
      : []),
    ...ofVolumes,
    ...groups.flatMap((of) =>
      groupRefusals(of, node, arriving).map((reason) => `job ${of.job.ID}: ${reason}`),
    ),
  ];
  if (problems.length > 0) return problems;

  const deps = { random, region, nowNs: () => clock.nowNs() };
  const { stopped, users } = instancesOf(state, sources, groups);
  for (const row of resetsReplicas ? sources.flatMap((source) => siblingsOf(state, source.row)) : [])
    stopped.push(...sourceOf(state, row).users.filter((alloc) => !isTerminal(alloc)));
  const refusal = volumeMoveRefusal(state, { deps, node, arriving, stopped, users });
  return refusal === undefined ? [] : [refusal];
}

/** Returns the allocations that a move stops, and the instances to place afterward, including any not yet placed. */
function instancesOf(state: StateReader, sources: readonly Source[], groups: readonly UsingGroup[]) {
  const live = sources.flatMap(({ users }) => users).filter((alloc) => !isTerminal(alloc));
  const stopped = [...new Map(live.map((alloc) => [alloc.ID, alloc])).values()];
  const users = groups.flatMap(({ job, group, index }) => {
    const running = state
      .activeAllocsIncludingPurged(job.Namespace, job.ID)
      .filter((alloc) => alloc.TaskGroup === group.Name && !isTerminal(alloc));
    const names = running
      .filter(({ ID }) => stopped.some((alloc) => alloc.ID === ID))
      .map(({ Name }) => Name);
    const waits =
      names.length === 0 && index < group.Count && !running.some(({ Name }) => allocIndex(Name) === index);
    return (waits ? [`${job.ID}.${group.Name}[${index}]`] : names).map((name) => ({ job, group, name }));
  });
  return { stopped, users: [...new Map(users.map((user) => [user.name, user])).values()] };
}

function freeMemoryMb(
  state: StateReader,
  { ID, NodeResources: has, ReservedResources: reserved }: Node,
): number {
  return state
    .allocsByNode(ID)
    .filter((alloc) => !isTerminal(alloc))
    .reduce(
      (free, alloc) => free - allocatedResourcesTotal(alloc.AllocatedResources).memoryMb,
      (has?.Memory.MemoryMB ?? 0) - (reserved?.Memory.MemoryMB ?? 0),
    );
}
