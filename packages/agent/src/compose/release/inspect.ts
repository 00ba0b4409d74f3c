// SPDX-License-Identifier: MPL-2.0
// The first step of `compose up`: reads what the cluster and this machine have of a project. It changes nothing.

import { hostname } from 'node:os';
import { type AllocListStub, type Project, routes, unlessStatus, type Variable } from '@serai/api';
import { UsageError } from '#base';
import {
  checkComposeDefaults,
  isProjectVolume,
  type Oversubscription,
  oversubscriptionIn,
  oversubscriptionProbe,
  projectVariablePath,
  type SharedWriter,
  serviceNames,
  tasksOf,
} from '#model';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import { LocalComposeProject } from '../docker/local-docker.ts';
import { composeNames } from '../read/names.ts';
import { composeJobOf } from './converted-job.ts';
import { dockerVolumesOf } from './data-mounts.ts';
import { type ExistingProject, isMigrated, type UpRequest, volumeMode } from './existing-project.ts';
import { findTargetNode, type TargetNode } from './nodes.ts';
import { otherSharedWriters } from './other-jobs.ts';
import { profileSelection } from './profiles.ts';
import { type ComposeSession, checkComposeOwner, findComposeJob } from './session.ts';
import { withSwarmVariables } from './swarm-files.ts';
import { listHostVolumes } from './volumes.ts';

/** Everything that the plan of a release depends on. */
export interface Inspection extends ExistingProject {
  readonly source: ComposeProject;
  readonly request: UpRequest;
  readonly project: string;
  readonly namespace: string;
  readonly record: Project | undefined;
  readonly allocs: readonly AllocListStub[];
  readonly variable: Pick<Variable, 'Items'> | undefined;
  /** Whether the token may not read that variable. */
  readonly isVariableDenied: boolean;
  /** The names of the namespace's host volumes. */
  readonly namespaceVolumes: readonly string[] | undefined;
  readonly otherWriters: readonly SharedWriter[];
  readonly node: TargetNode;
  /** Whether the containers of Docker Compose are taken over. */
  readonly isMigration: boolean;
  readonly volumes: 'docker' | 'host';
  readonly oversubscription: Oversubscription;
}

/** Reads everything that planning a release needs from the cluster and from this machine's Docker. It changes nothing. */
export async function inspectProject(
  session: ComposeSession,
  given: ComposeProject,
  request: UpRequest,
): Promise<Inspection> {
  const { client, namespace, env } = session;
  checkComposeDefaults('SERAI_COMPOSE_DEFAULTS', env['SERAI_COMPOSE_DEFAULTS']);
  if (request.migrate && ![hostname(), ''].includes(request.hostname))
    throw new UsageError('-migrate takes over containers of this machine, so -hostname cannot name another');
  const names = composeNames(given);
  const { project, job: id } = names;

  // Read before the job, so that the servers notice any change in between.
  const record = await unlessStatus([404], client.value(routes.project.get, { params: { id } }));
  const job = await findComposeJob(session, id);
  checkComposeOwner(job, project);
  const node = await findTargetNode(session, request.migrate ? hostname() : request.hostname);
  const allVolumes = await listHostVolumes(session);
  const existing: ExistingProject = {
    job,
    hostVolumes: allVolumes?.filter(({ Name }) =>
      isProjectVolume(Name, { Namespace: namespace, ID: id }, job),
    ),
    local:
      node.isThisMachine || request.migrate ? await LocalComposeProject.find(project, session) : undefined,
  };

  // The project's other services take part in the conversion, since they share its volumes and networks.
  const named = [...(request.selection?.services ?? []), ...serviceNames(job)];
  const source = withSwarmVariables({ ...given, names, named }, session, request, existing);
  const dockerVolumesIn = (volumes: 'docker' | 'host'): string[] => {
    const { profiles } = request;
    const stack = convertCompose({ ...source, profiles, namespace, volumes, isSurvey: true });
    return dockerVolumesOf(tasksOf(composeJobOf(stack, session.cwd).job)).map(({ name }) => name);
  };

  const path = projectVariablePath(id);
  const reading = client.value(routes.variables.get, { params: { path } });
  const found = unlessStatus([404], reading).then((variable) => ({ variable }));
  const stored = await unlessStatus([403], found);

  return {
    ...existing,
    source,
    request: { ...request, selection: request.selection ?? profileSelection(source, request, job) },
    project,
    namespace,
    node,
    record,
    namespaceVolumes: allVolumes?.map(({ Name }) => Name),
    otherWriters: await otherSharedWriters(session, id, allVolumes),
    allocs: (job && (await client.value(routes.jobs.allocations, { params: { id } }))) ?? [],
    variable: stored?.variable,
    isVariableDenied: stored === undefined,
    isMigration: request.migrate && !isMigrated(existing),
    volumes: await volumeMode(request, existing, {
      namespace,
      allowsPaths: node.allowsPaths,
      dockerVolumesIn,
    }),
    oversubscription: await probeOversubscription(session, id),
  };
}

async function probeOversubscription({ client }: ComposeSession, ID: string): Promise<Oversubscription> {
  const body = { Job: oversubscriptionProbe(ID) };
  return oversubscriptionIn((await client.value(routes.jobs.validate, { body })).Warnings);
}
