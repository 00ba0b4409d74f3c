// SPDX-License-Identifier: MPL-2.0
// Has the destination of a move or restore pull the images of the volumes' services while those still run.

import {
  ClientAllocations_PullImage,
  type Job,
  make,
  type Node,
  type ReplyOf,
  type Task,
  type TaskGroup,
} from '@serai/api';
import { AppError, must, retry } from '#base';
import { findTaskGroup, imageConfigOf, isPinnable, pinnedImageIds, pinnedReference } from '#model';
import { callNode } from '../cluster/to-node.ts';
import { isUnreachable } from '../volumes/sources.ts';
import type { RelocationRun } from './transfer.ts';
import { servicesOn, type VolumeService } from './volume-services.ts';

/** Timeout in milliseconds for the destination of a move or restore to pull one image. After it, a move fails. */
const movePullTimeoutMs = 1_800_000;
/** A node is unreachable for a moment after a new leader was elected. */
const reconnection = { everyMs: 2_000, retries: 30 };

/** A version of a group that may start on the destination. */
interface Version {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly isRunning: boolean;
}

/** Returns the versions that a service's replacement may get: the job's current one, and those that run now. */
function versionsOf({ job, group, allocs }: VolumeService): Version[] {
  const versions = new Map([[job.Version, { job, group, isRunning: false }]]);
  for (const { Job: ran, ClientStatus } of allocs) {
    const own = findTaskGroup(ran, group.Name);
    if (ran && own && ClientStatus === 'running')
      versions.set(ran.Version, { job: ran, group: own, isRunning: true });
  }
  return [...versions.values()];
}

/**
 * Pulls the images on the destination. A restore only warns of a failure, since its data may have to be saved anyway.
 * @throws AppError if a move would take a running service to a node that can't get its image
 */
export async function pullAhead(run: RelocationRun): Promise<void> {
  const state = run.context.store.snapshot();
  const { Kind, VolumeIDs } = run.args.Listing;
  const node = state.node(must(run.stored().Data.Node, 'destination').NodeID);
  if (!node) return;

  const versions = servicesOn(state, VolumeIDs ?? [])
    .filter(({ allocs }) => !allocs.some(({ NodeID }) => NodeID === node.ID))
    // A service that is down already gains nothing, and its data must not wait for a registry.
    .filter(({ allocs }) => allocs.length > 0)
    .flatMap(versionsOf);
  const ImageIDs = [...pinnedImageIds(versions.map(({ group }) => group))];
  if (ImageIDs.length > 0) await run.save(() => ({ ImageGrant: { NodeID: node.ID, ImageIDs } }));

  for (const version of versions)
    for (const task of (version.group.Tasks ?? []).filter(isPinnable)) {
      const image = `image ${JSON.stringify(task.Config?.['image'])}`;
      run.report(image, { Step: 'pulling' });
      const error = await pullImage(run, node, version, task).then(() => undefined, AppError.from);
      run.report(image, undefined);
      run.signal.throwIfAborted();
      if (!error) continue;

      const problem = `Failed to pull ${image} on node ${node.Name}: ${error.message.replace(/\p{Cc}+/gu, ' ')}`;
      if (Kind === 'move' && version.isRunning)
        throw new AppError('unavailable', `${problem}. Nothing was stopped`);
      await run.warn(problem);
    }
}

async function pullImage(run: RelocationRun, node: Node, { job, group }: Version, task: Task): Promise<void> {
  const { context } = run;
  const { clock, store } = context;
  const method = ClientAllocations_PullImage;
  const args = make(method.request, {
    NodeID: node.ID,
    JobNamespace: job.Namespace,
    JobID: job.ID,
    Driver: task.Driver,
    Config: imageConfigOf(task),
    Pinned: pinnedReference(job, group.Name, task.Name) ?? '',
    Region: context.options.region,
  });

  const end = new AbortController();
  const signal = AbortSignal.any([run.signal, end.signal]);
  const deadlineMs = clock.monotonicMs() + movePullTimeoutMs;
  const timer = clock.every(reconnection.everyMs, () => {
    if (isUnreachable(store.snapshot(), node.ID)) end.abort(new AppError('unavailable', 'the node is lost'));
    if (clock.monotonicMs() > deadlineMs) end.abort(new AppError('timeout', 'it took too long'));
  });

  const call = () => callNode(context, { nodeId: node.ID, from: method, to: method, args, rpc: { signal } });
  const reply = await retry({ clock, signal }, { ...reconnection, when: () => !signal.aborted }, call)
    .catch((error: unknown) => Promise.reject(end.signal.reason ?? error))
    .finally(() => timer.cancel());
  const { Error: problem } = reply as ReplyOf<typeof method>;
  if (problem !== '') throw new AppError('unavailable', problem);
}
