// SPDX-License-Identifier: MPL-2.0
// Presents a project as its owner thinks of it.

import {
  type Allocation,
  type IngressRoute,
  type Job,
  nodeSupports,
  type Project,
  type ProjectItem,
  type ProjectRelease,
  type ProjectService,
  type ProjectStub,
  routeUrls,
  type ServiceSchedule,
  type TaskGroup,
} from '@serai/api';
import { jobServices } from '#ingress';
import {
  closedPortDetail,
  crashedDuringDeployment,
  exchangedVolumeLines,
  hasFinished,
  isScheduledGroup,
  isServerTerminal,
  isStoppedGroup,
  itemUses,
  projectMounts,
  projectVariablePath,
  publishedClusterPorts,
  runsOnce,
  scalingProblem,
  scheduleOfGroup,
  withoutReplicaIndex,
} from '#model';
import {
  currentRelease,
  deploymentOfVersion,
  isTerminalDeployment,
  knownServices,
  lastRuns,
  nextRuns,
  ownVolumes,
  type ProjectRow,
  runOutcome,
  type StateReader,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { nameEdits, storedValues } from '../jobs/project-edits.ts';
import type { ProjectValues } from '../jobs/project-values.ts';
import { isReady } from '../overview/status/failing-checks.ts';
import { jobView } from '../overview/status/service.ts';
import {
  type Observations,
  type ServiceReport,
  serviceReports,
  statusAt,
} from '../overview/status/status.ts';
import { canResume } from './control.ts';
import { envNamesView, namedItems } from './env-names.ts';
import { undoingChanges } from './env-undo.ts';
import { basisOf } from './release.ts';
import { rollbackTargets } from './rollback.ts';
import { projectJob } from './rollout.ts';
import { otherJobUsingVolume } from './shared-volumes.ts';

/** What a project's status depends on besides the state. */
export interface StatusInputs extends Observations {
  readonly routes: readonly IngressRoute[];
}

/** Returns a project's entry in a list. */
export function projectStub(
  state: StateReader,
  project: ProjectRow,
  statusInputs: StatusInputs,
): ProjectStub {
  const job = projectJob(state, project);
  const Services = withUnservedRoutes(
    serviceReports(jobView(state, job)).map((report) => serviceView(report, statusInputs)),
    { job, project, routes: statusInputs.routes },
  );
  const deployment = deploymentOfVersion(state, job);
  const isStopped =
    job.Stop ||
    (Services.some(({ IsStopped }) => IsStopped) &&
      Services.every(({ Count, RunsOnce, Schedule }) => RunsOnce || (Count === 0 && !Schedule?.NextRun)));
  const isFine = ({ Status = '', StatusReason, RunsOnce }: ProjectService): boolean =>
    (!StatusReason && ['healthy', 'completed', 'stopped', 'scheduled'].includes(Status)) ||
    (RunsOnce && Status === 'starting');
  const health = Services.every(isFine) ? 'healthy' : 'unhealthy';
  return {
    Namespace: job.Namespace,
    ID: job.ID,
    Status: isStopped ? 'stopped' : deployment && !isTerminalDeployment(deployment) ? 'releasing' : health,
    URLs: routeUrls(statusInputs.routes, job),
    Services,
    Release: project.Current,
  };
}

/** Gives a reason to each service that is stopped or scaled to zero while the ingress publishes it, unless it has a profile. */
function withUnservedRoutes(
  services: readonly ProjectService[],
  {
    job,
    project,
    routes,
  }: { readonly job: Job; readonly project: ProjectRow } & Pick<StatusInputs, 'routes'>,
): ProjectService[] {
  const optional = currentRelease(project)?.Inputs.Optional ?? [];
  return services.map((each) => {
    if (job.Stop || each.Status !== 'stopped' || each.Count > 0 || optional.includes(each.Group)) return each;
    const names = jobServices(job).flatMap(({ service, group }) =>
      group.Name === each.Name ? service.Name : [],
    );
    const unserved = routes.filter(({ Service, Backends }) => names.includes(Service) && !Backends?.length);
    const [url] = routeUrls(unserved, job);
    return url ? { ...each, StatusReason: `no instance serves ${url}` } : each;
  });
}

function serviceView(report: ServiceReport, observed: Observations): ProjectService {
  const { state, job, group, name: Name, allocs, live } = report.service;
  const running = live.filter(
    ({ ClientStatus, TaskStates }) => ClientStatus === 'running' && TaskStates?.[Name]?.State === 'running',
  );
  const publishes = Name === group.Name && (group.Networks ?? []).flatMap(publishedClusterPorts).length > 0;
  const ports = publishes
    ? running.flatMap(({ AllocatedResources }) => AllocatedResources?.Shared.Ports ?? [])
    : [];
  const ClosedPorts = (publishes ? running : []).flatMap(({ TaskStates, CreateIndex }) =>
    (TaskStates?.[Name]?.Events ?? []).flatMap(({ Details, DriverMessage: Text }) =>
      Details?.[closedPortDetail] ? { Text, CreateIndex } : [],
    ),
  );

  const { status, reason, sinceMs = 0 } = statusAt(report, observed);
  const recent = report.crashes.filter(({ endMs }) => endMs > observed.nowMs);
  const Restarts = recent.reduce((sum, { restarts }) => sum + Math.max(1, restarts), 0);
  return {
    Name,
    Group: group.Name,
    Image: String(group.Tasks?.find((task) => task.Name === Name)?.Config?.['image'] ?? ''),
    Count: group.Count,
    Running: running.length,
    Ready: running.filter((alloc) => isReady(state, alloc)).length,
    Completed: Math.min(group.Count, allocs.filter(hasFinished).length),
    Crashing: allocs.filter((alloc) => !isServerTerminal(alloc) && crashedDuringDeployment(alloc, Name))
      .length,
    RunsOnce: runsOnce(group),
    ...(isStoppedGroup(group) && { IsStopped: true }),
    KeepsContainers: !live.some((alloc) => losesContainers(state, alloc, group)),
    ...(isScheduledGroup(group) && { Schedule: scheduleView(state, job, group) }),
    ScalingProblem: scalingProblem(job, Name, 2) ?? '',
    Addresses: [...new Set(ports.map(({ HostIP, Value }) => `${HostIP}:${Value}`))],
    ...(ClosedPorts.length > 0 && { ClosedPorts }),
    Status: status,
    ...(reason !== undefined && { StatusReason: reason, StatusSince: Math.round(sinceMs) * 1e6 }),
    ...(Restarts > 0 && { Restarts }),
  };
}

/** Whether an allocation's containers are removed when it stops, instead of being kept for a later start. */
function losesContainers(state: StateReader, alloc: Allocation, { Networks }: TaskGroup): boolean {
  // Only Compose services have a `FirstAllocation`. Their containers are kept unless tied to the group's network namespace.
  const hasNamespace = Networks?.some(({ Mode }) => Mode !== '' && Mode !== 'host') === true;
  return (
    !alloc.FirstAllocation || (hasNamespace && nodeSupports(state.node(alloc.NodeID), 'dockerNamespaces'))
  );
}

function scheduleView(state: StateReader, job: Job, group: TaskGroup): ServiceSchedule {
  const next = nextRuns(state, job).find(({ Service }) => Service === group.Name);
  const schedule = {
    ...scheduleOfGroup(group),
    NextRun: (next?.DueMs ?? 0) * 1e6,
    Waiting: next?.Waiting ?? '',
  };
  const { newest } = lastRuns(state, job, group.Name);
  if (!newest) return schedule;

  const { status, alloc } = runOutcome(state, newest);
  const place = { Allocation: alloc?.ID ?? '', Node: alloc?.NodeName ?? '' };
  return { ...schedule, LastRun: { JobID: newest.ID, Time: newest.SubmitTime, Status: status, ...place } };
}

interface ViewInputs extends StatusInputs {
  readonly values: ProjectValues;
  readonly guard: AccessGuard;
}

/** Returns all that a caller may know about a project. */
export function projectView(state: StateReader, project: ProjectRow, viewInputs: ViewInputs): Project {
  const job = projectJob(state, project);
  const inputs = currentRelease(project)?.Inputs;
  const volumes = viewInputs.guard.has('host-volume-read', job.Namespace)
    ? state.hostVolumesOf(job.Namespace)
    : [];
  const targets = new Map(
    rollbackTargets(state, job, viewInputs.values).map((each) => [
      each.release.Number,
      exchangedVolumeLines(job, each.job),
    ]),
  );
  const undone = undoingChanges(state, project, viewInputs.values);
  return {
    ...projectStub(state, project, viewInputs),
    ...(job.Stop && !canResume(job) && { NeedsUp: true }),
    Releases: project.Releases.toReversed().map(
      ({ Inputs: _inputs, Files: _files, ...release }): ProjectRelease => ({
        ...release,
        DeploymentID: deploymentOfVersion(state, { ...job, Version: release.JobVersion })?.ID ?? '',
        CanRollBack: targets.has(release.Number),
        ...(release.Number === project.Current && undone.size > 0 && { UndoNames: [...undone.keys()] }),
        ...(targets.get(release.Number)?.length ? { LeftData: targets.get(release.Number) ?? [] } : {}),
      }),
    ),
    Volumes: projectMounts(job).map((mount) => ({
      ...mount,
      VolumeIDs: volumes.flatMap(({ ID, Name }) =>
        mount.Kind === 'host' && withoutReplicaIndex(Name) === mount.Source ? ID : [],
      ),
    })),
    OwnVolumes: ownVolumes(project, job).filter((name) => !otherJobUsingVolume(state, job, name)),
    Places: knownServices(project, job).map(({ Service, Host, NodeID, Paths, AnonymousVolumes = null }) => ({
      Service,
      Host,
      NodeID,
      Paths,
      AnonymousVolumes,
    })),
    RestartsByDefault: project.RestartsByDefault === true,
    VariablePath: projectVariablePath(job.ID),
    ...environmentOf(job, project, viewInputs),
    ...(inputs?.Files && { Files: inputs.Files }),
    Variables: inputs?.Variables ?? [],
    PathSources: inputs?.PathSources ?? {},
    NewImages: project.NewImages?.map(({ Index: _, ...image }) => image) ?? [],
    Basis: Object.fromEntries(basisOf(job)),
  };
}

/** Lists a project's variable items and `.env` names, without values. Unused items need access to the variable. */
function environmentOf(
  job: Job,
  project: ProjectRow,
  { values, guard }: ViewInputs,
): Pick<Project, 'Environment' | 'EnvNames' | 'StoredValues'> {
  const uses = Map.groupBy(itemUses(job), ({ name }) => name);
  const pending = new Map(project.Edits);
  const kept = new Map(project.Kept);
  const ofFiles = new Map(project.FileKeys);
  const path = projectVariablePath(job.ID);
  const mayRead = guard.allows({ on: 'variable', namespace: job.Namespace, path, capability: 'read' });
  const isLiteralWord = (key: string): boolean =>
    /__COMPOSE_(?!DOLLAR)/.test(key) &&
    values.filled(values.keyOf(key)).spans.every(({ Start, End }) => Start === End);
  const visible: ProjectItem[] = [...new Set([...uses.keys(), ...(mayRead ? values.view().keys() : [])])]
    .sort()
    .map((Key) => ({
      Key,
      Name: uses.get(Key)?.[0]?.variable ?? Key,
      Services: [...new Set(uses.get(Key)?.map(({ service }) => service))],
      State: !uses.has(Key) ? 'unused' : pending.has(Key) ? 'pending' : 'live',
      IsEdited: uses.has(Key) && (pending.has(Key) || (kept.has(Key) && kept.get(Key) !== ofFiles.get(Key))),
      Revision: values.keyOf(Key) ?? '',
      ...(isLiteralWord(Key) && { IsLiteralWord: true }),
    }));

  const fixed = currentRelease(project)?.Inputs.Fixed ?? [];
  const stored = storedValues(project, values);
  const edits = nameEdits(project, values);
  const records = { fixed, stored, edits, values, mayRead };
  return {
    Environment: visible,
    EnvNames: envNamesView(namedItems(job, project, values), visible, records),
    StoredValues: [...stored].map(([Name, value]) => ({ Name, IsEmpty: value === '' })),
  };
}
