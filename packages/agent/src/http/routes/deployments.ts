// SPDX-License-Identifier: MPL-2.0
import {
  Deployment_Pause,
  Deployment_Promote,
  Deployment_SetAllocHealth,
  Deployment_Unblock,
  type DeploymentUpdateResponse,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { json, type Outcome } from '../response/outcome.ts';

/** HTTP handlers for job deployments. */
export const deploymentHandlers: HandlersOf<typeof routes.deployments> = {
  pause: async (call) => {
    checkId(call.body.DeploymentID, call.params.id);
    const args = { ...call.write(), ...call.body };
    return updated(await call.services.rpc.call(Deployment_Pause, args, call));
  },

  promote: async (call) => {
    checkId(call.body.DeploymentID, call.params.id);
    const args = { ...call.write(), ...call.body };
    return updated(await call.services.rpc.call(Deployment_Promote, args, call));
  },

  unblock: async (call) => {
    checkId(call.body.DeploymentID, call.params.id);
    const args = { ...call.write(), ...call.body };
    return updated(await call.services.rpc.call(Deployment_Unblock, args, call));
  },

  setHealth: async (call) => {
    checkId(call.body.DeploymentID, call.params.id);
    const args = { ...call.write(), ...call.body };
    return updated(await call.services.rpc.call(Deployment_SetAllocHealth, args, call));
  },
};

function checkId(bodyId: string, pathId: string): void {
  if (bodyId === '') throw new AppError('invalid', 'DeploymentID must be specified');
  if (bodyId !== pathId) throw new AppError('invalid', 'Deployment ID does not match');
}

function updated(reply: DeploymentUpdateResponse): Outcome {
  return json(reply, { Index: reply.Index });
}
