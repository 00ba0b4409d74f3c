// SPDX-License-Identifier: MPL-2.0
// Decides what `compose up` keeps from a project that exists already.

import { hostname } from 'node:os';
import type { HostVolumeStub, Job, ProjectFiles } from '@serai/api';
import { AppError, UsageError } from '#base';
import { serviceNames, tasksOf } from '#model';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import { dataHosts } from './data-mounts.ts';

/** The services of a release, and what becomes of the project's others. */
export interface ServiceSelection {
  readonly services: readonly string[];
  /** `declared` keeps those that the files still have. `none` is for a job that is not released. */
  readonly keeps: 'all' | 'declared' | 'none';
}

/** What a user asks of `compose up`. Settings that are undefined stay as the project has them. */
export interface UpRequest {
  readonly profiles: readonly string[];
  readonly envFiles: readonly string[];
  /** The node for Docker volumes, paths and ports, or ''. */
  readonly hostname: string;
  /** `docker`, `host` or ''. */
  readonly volumes: string;
  readonly ingress: boolean | undefined;
  readonly swarm: boolean | undefined;
  readonly build: boolean | undefined;
  /** Whether the services that would be built get their last build instead. */
  readonly noBuild?: boolean;
  readonly migrate: boolean;
  readonly pull: boolean;
  /** The Git commit of the project's directory, or ''. */
  readonly commit: string;
  /** Returns a warning if that commit undoes changes of the running one. */
  readonly commitWarnings: (running: string) => Promise<readonly string[]>;
  /** Undefined for a release that neither compares nor records its files. */
  readonly files?: ProjectFiles | undefined;
  readonly sharesData: boolean;
  readonly allowEgress: boolean;
  /** Whether a Git source takes the project over with this release. */
  readonly isFirstFromGit?: boolean;
  /** Whether the user has chosen the project's name. */
  readonly isNamed: boolean;
  /** Set for a release of only some services. */
  readonly selection?: ServiceSelection | undefined;
  /** The services that the command line names. They start again if they have exited. */
  readonly named?: readonly string[];
  /** The services that are replaced even if they are unchanged. Empty for all. */
  readonly recreated?: readonly string[] | undefined;
}

/** What exists of a Compose project before `compose up`. */
export interface ExistingProject {
  readonly job: Job | undefined;
  /** Undefined if the token may not list them. */
  readonly hostVolumes: readonly HostVolumeStub[] | undefined;
  /** Undefined unless this machine is the project's node, and this user can reach its Docker daemon. */
  readonly local: LocalComposeProject | undefined;
}

/** Whether the job has already taken over from Docker Compose, so that another `-migrate` is only an update. */
export const isMigrated = ({ job, local }: ExistingProject): boolean =>
  job?.Stop === false &&
  job.Meta?.['compose_volumes'] === 'docker' &&
  job.Meta['compose_port_host'] === hostname() &&
  !local?.containers.some(({ isRunning }) => isRunning);

/**
 * Throws if `next` would replace the running project of another machine that only has the same name. Compose names a
 * project after its directory, and the name is unique only per machine.
 */
export function checkSameProject(
  request: Pick<UpRequest, 'hostname' | 'migrate'>,
  previous: Job | undefined,
  next: Job,
): void {
  if (!previous || previous.Stop) return;
  const withData = dataHosts(previous.TaskGroups ?? []).map(({ host }) => host);
  const hosts = new Set([previous.Meta?.['compose_port_host'], ...withData].filter(Boolean));
  if (hosts.size === 0 || hosts.has(hostname())) return;

  const services = new Set(serviceNames(previous));
  const isUpdate = request.hostname !== '' || tasksOf(next).some(({ Name }) => services.has(Name));
  if (isUpdate && !request.migrate) return;
  throw new AppError(
    'conflict',
    `a project named "${previous.ID}" is already running on ${[...hosts].join(', ')} (${[...services].join(', ')}), and this one would replace it. To run both, pass another -namespace. To replace it, run "compose down" first`,
  );
}

/**
 * Decides where named volumes are. Existing data is never replaced by empty volumes unless the user asks for it.
 * `dockerVolumesIn` returns the Docker volumes that the job would mount in a mode.
 */
export async function volumeMode(
  request: Pick<UpRequest, 'volumes' | 'migrate' | 'hostname'>,
  { job, hostVolumes, local }: ExistingProject,
  target: {
    readonly namespace: string;
    readonly allowsPaths?: boolean | undefined;
    readonly dockerVolumesIn: (mode: 'docker' | 'host') => readonly string[];
  },
): Promise<'docker' | 'host'> {
  const { namespace, allowsPaths, dockerVolumesIn } = target;
  const given = request.volumes;
  if (given === 'host' && request.migrate)
    throw new UsageError('-migrate keeps the Docker volumes, so it cannot be combined with -volumes=host');
  if (given === 'docker' || given === 'host') return given;
  if (given !== '') throw new UsageError('-volumes takes docker or host');
  if (request.migrate) return 'docker';

  const recorded = job?.Meta?.['compose_volumes'];
  if (recorded !== undefined) return recorded === 'host' ? 'host' : 'docker';
  if (hostVolumes?.length) return 'host';
  // Nothing here shows whether another machine has Docker volumes of the project.
  if (!local)
    return namespace === 'default' && request.hostname !== '' && allowsPaths !== false ? 'docker' : 'host';

  // Volumes that a job created have no Compose label, and a purged job takes its recorded mode with it.
  const inUse = (await local.jobContainers()).flatMap(({ writableMounts }) =>
    writableMounts.map(({ source }) => source),
  );
  const unused = new Set(dockerVolumesIn('docker'))
    .intersection(local.allVolumes)
    .difference(new Set([...dockerVolumesIn('host'), ...inUse]));
  const found = [...new Set(local.ownVolumes).union(unused)];
  if (found.length > 0 && namespace === 'default') return 'docker';
  if (found.length > 0)
    throw new AppError(
      'conflict',
      `Docker on this machine has volumes of this project (${found.join(', ')}): use them with -volumes=docker, or start with empty ones with -volumes=host`,
    );
  return 'host';
}
