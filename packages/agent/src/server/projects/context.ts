// SPDX-License-Identifier: MPL-2.0

import type { Job } from '@serai/api';
import { projectLock } from '#model';
import type { StateReader } from '#state';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { PullContext } from '../deployments/image-pulls.ts';
import type { IngressContext } from '../ingress/context.ts';
import type { JobContext } from '../jobs/context.ts';
import type { Heartbeats } from '../nodes/heartbeats.ts';
import type { OperationContext } from '../operations/context.ts';
import { usedVolumes } from './volume-conflicts.ts';

/** The server's services that Compose projects use. */
export interface ProjectContext extends JobContext, IngressContext, OperationContext, PullContext {
  readonly heartbeats: Heartbeats;
  readonly servers: RegionServers;
}

/** Identifies a project and its job. */
export type ProjectName = Pick<Job, 'Namespace' | 'ID'>;

/** Returns the request fields that all operations on a project share. `what` is a noun, such as `release`. */
export const onProject = (state: StateReader, { Namespace, ID }: ProjectName, what: string, next?: Job) => ({
  namespace: Namespace,
  description: `${what} of project ${ID}`,
  locks: [projectLock({ Namespace, ID })],
  volumes: { UsesVolumes: usedVolumes(state, { Namespace, ID }, next) },
});
