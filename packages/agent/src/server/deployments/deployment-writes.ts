// SPDX-License-Identifier: MPL-2.0
// Deployment.*: writes.

import {
  type Deployment,
  Deployment_Fail,
  Deployment_Pause,
  Deployment_Promote,
  Deployment_SetAllocHealth,
  Deployment_Unblock,
  type Evaluation,
} from '@serai/api';
import { AppError, rejected500 } from '#base';
import {
  isTerminalDeployment,
  promoteDeployment,
  restartDeadlines,
  type StateReader,
  type Tx,
  updateDeploymentAllocHealth,
  updateDeploymentStatus,
  upsertEvals,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import {
  failDeployment,
  failedByAllocation,
  failedByUser,
  jobOf,
  promoteIfReady,
} from './deployment-steps.ts';

type UpdateResponse = Reply<typeof Deployment_Fail>;

/** The result of a deployment operation. */
interface Done {
  readonly evalId: string;
  readonly revertedTo?: number | undefined;
}

/** Maximum number of allocations whose health one request may set. */
const maxHealthIds = 4_096;

/** Returns the RPC endpoints that fail, pause, promote and unblock deployments and set allocation health. */
export function deploymentWriteEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(Deployment_SetAllocHealth, (args, rpc) => setHealth(context, args, rpc.guard)),
    endpoint(Deployment_Fail, (args, rpc) => fail(context, args, rpc.guard)),
    endpoint(Deployment_Pause, (args, rpc) => pause(context, args, rpc.guard)),
    endpoint(Deployment_Promote, (args, rpc) => promote(context, args, rpc.guard)),
    endpoint(Deployment_Unblock, (args, rpc) => unblock(context, args, rpc.guard)),
  ];
}

/** Returns a deployment that must not be terminal. `doing` is the verb in "can't … terminal deployment". */
function open(
  state: StateReader,
  guard: AccessGuard,
  { id, doing }: { readonly id: string; readonly doing: string },
): Deployment {
  if (id === '') throw rejected500('missing deployment ID');
  const found = guard.ifVisible(state.deployment(id));
  if (!found) throw new AppError('not-found', 'deployment not found');
  if (isTerminalDeployment(found)) {
    throw new AppError('conflict', `can't ${doing} terminal deployment`, { status: 500 });
  }
  return found;
}

/** Creates an evaluation for the job, unless it was purged. */
function nextStep(state: StateReader, deployment: Deployment, stamp: Stamp): Evaluation[] {
  const job = state.job(deployment.Namespace, deployment.JobID);
  if (!job) return [];
  const of = {
    triggeredBy: 'deployment-watcher',
    priority: deployment.EvalPriority,
    deploymentId: deployment.ID,
  };
  return [jobEvaluation(job, of, stamp)];
}

async function change(
  context: CoreContext,
  name: string,
  operation: (tx: Tx, stamp: Stamp) => Done,
): Promise<UpdateResponse> {
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write(name, (tx) => operation(tx, stamp()));
  return {
    EvalID: result.evalId,
    EvalCreateIndex: result.evalId === '' ? 0 : index,
    DeploymentModifyIndex: index,
    RevertedJobVersion: result.revertedTo ?? null,
    Index: index,
  };
}

function fail(
  context: CoreContext,
  args: Args<typeof Deployment_Fail>,
  guard: AccessGuard,
): Promise<UpdateResponse> {
  return change(context, 'fail deployment', (tx, stamp) => {
    const deployment = open(tx, guard, { id: args.DeploymentID, doing: 'fail' });
    return failNow(context, tx, { deployment, description: failedByUser, stamp });
  });
}

function failNow(
  context: CoreContext,
  tx: Tx,
  of: { readonly deployment: Deployment; readonly description: string; readonly stamp: Stamp },
): Done {
  const { deployment, description, stamp } = of;
  // The first ID that the operation generates is the evaluation's.
  let evalId = '';
  const uuid = (): string => {
    const id = stamp.uuid();
    if (evalId === '') evalId = id;
    return id;
  };
  const revertedTo = failDeployment(
    tx,
    { deployment, description },
    { trackedVersions: context.options.jobTrackedVersions, stamp: { ...stamp, uuid } },
  );
  return { evalId, revertedTo };
}

function pause(
  context: CoreContext,
  args: Args<typeof Deployment_Pause>,
  guard: AccessGuard,
): Promise<UpdateResponse> {
  return change(context, 'pause deployment', (tx, stamp) => {
    const deployment = open(tx, guard, { id: args.DeploymentID, doing: args.Pause ? 'pause' : 'resume' });
    const resumes = !args.Pause && deployment.Status === 'paused';
    if (resumes) restartDeadlines(tx, deployment, stamp.nowNs);
    const evals = args.Pause ? [] : nextStep(tx, deployment, stamp);
    updateDeploymentStatus(tx, {
      update: {
        DeploymentID: deployment.ID,
        Status: args.Pause ? 'paused' : 'running',
        StatusDescription: args.Pause ? 'Deployment is paused' : 'Deployment is running',
      },
      evals,
    });
    // Its canaries may have become healthy meanwhile.
    promoteIfReady(tx, deployment.ID, { evals: [], nowNs: stamp.nowNs });
    return { evalId: evals[0]?.ID ?? '' };
  });
}

function promote(
  context: CoreContext,
  args: Args<typeof Deployment_Promote>,
  guard: AccessGuard,
): Promise<UpdateResponse> {
  const groups = args.Groups ?? [];
  return change(context, 'promote deployment', (tx, stamp) => {
    const deployment = open(tx, guard, { id: args.DeploymentID, doing: 'promote' });
    if (args.All === groups.length > 0) throw rejected500('promote either all groups or the named ones');
    const unknown = groups.find((name) => !Object.hasOwn(deployment.TaskGroups ?? {}, name));
    if (unknown !== undefined) {
      throw rejected500(`task group ${JSON.stringify(unknown)} is not part of this deployment`);
    }
    const evals = nextStep(tx, deployment, stamp);
    const named = args.All ? {} : { groups };
    promoteDeployment(tx, { deploymentId: deployment.ID, ...named, evals, nowNs: stamp.nowNs });
    // The remaining groups may have auto_promote.
    promoteIfReady(tx, deployment.ID, { evals: [], nowNs: stamp.nowNs });
    return { evalId: evals[0]?.ID ?? '' };
  });
}

/** Completes a deployment that is blocked on other regions. */
function unblock(
  context: CoreContext,
  args: Args<typeof Deployment_Unblock>,
  guard: AccessGuard,
): Promise<UpdateResponse> {
  return change(context, 'unblock deployment', (tx) => {
    const { ID, Status } = open(tx, guard, { id: args.DeploymentID, doing: 'unblock' });
    if (Status !== 'blocked') {
      throw rejected500(`can't unblock a deployment that is ${Status}: it waits for no other region`);
    }
    const StatusDescription = 'Deployment completed successfully';
    updateDeploymentStatus(tx, { update: { DeploymentID: ID, Status: 'successful', StatusDescription } });
    return { evalId: '' };
  });
}

/** Sets allocation health manually. One unhealthy allocation fails the deployment. */
function setHealth(
  context: CoreContext,
  args: Args<typeof Deployment_SetAllocHealth>,
  guard: AccessGuard,
): Promise<UpdateResponse> {
  const healthy = args.HealthyAllocationIDs ?? [];
  const unhealthy = args.UnhealthyAllocationIDs ?? [];
  return change(context, 'allocation health', (tx, stamp) => {
    const { ID: deploymentId } = open(tx, guard, {
      id: args.DeploymentID,
      doing: 'set health of allocations for a',
    });
    if (healthy.length + unhealthy.length === 0) {
      throw rejected500('must specify at least one healthy/unhealthy allocation ID');
    }
    if (healthy.length + unhealthy.length > maxHealthIds) {
      throw new AppError(
        'limit',
        `too many allocations in one request: ${healthy.length + unhealthy.length} (the limit is ${maxHealthIds})`,
      );
    }
    const health = { deploymentId, healthy, unhealthy, timestamp: stamp.nowIso, nowNs: stamp.nowNs };
    updateDeploymentAllocHealth(tx, health);
    // Read it again, since its counts have changed.
    const deployment = open(tx, guard, { id: deploymentId, doing: 'set health of allocations for a' });
    if (unhealthy.length > 0) {
      return failNow(context, tx, {
        deployment,
        description: failedByAllocation(jobOf(tx, deployment)),
        stamp,
      });
    }
    const evals = nextStep(tx, deployment, stamp);
    upsertEvals(tx, evals);
    return { evalId: evals[0]?.ID ?? '' };
  });
}
