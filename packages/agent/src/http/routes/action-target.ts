// SPDX-License-Identifier: MPL-2.0
// Which task of which allocation an action runs in, when the request leaves that open.

import { Job_Allocations, Job_GetActions } from '@serai/api';
import { AppError } from '#base';
import type { ExecCall, ExecTarget } from './exec.ts';

/** A job action to run, optionally narrowed to an allocation, group or task. */
export interface ActionRequest {
  readonly JobID: string;
  readonly action: string;
  /** '' for any running allocation. */
  readonly allocID: string;
  readonly group: string;
  readonly task: string;
}

/**
 * Finds the allocation, task and command for a job action.
 * @throws AppError if the action is unknown, several tasks define it, or nothing is running
 */
export async function findAction(
  call: ExecCall,
  wanted: ActionRequest,
  AuthToken = call.read().AuthToken,
): Promise<Omit<ExecTarget, 'Tty'>> {
  const { JobID, action, group, task } = wanted;
  const args = { ...call.read(), JobID, AuthToken };
  const { Actions } = await call.services.rpc.call(Job_GetActions, args, call);
  const found = (Actions ?? []).filter(
    (known) =>
      known.Name === action &&
      (group === '' || known.TaskGroupName === group) &&
      (task === '' || known.TaskName === task),
  );
  const [only] = found;
  if (!only) throw new AppError('not-found', `action "${action}" not found in job "${JobID}"`);
  if (found.length > 1) {
    const places = found.map((one) => `${one.TaskGroupName}/${one.TaskName}`).join(', ');
    throw new AppError(
      'invalid',
      `action "${action}" is in several tasks: ${places}; specify group and task`,
    );
  }
  const AllocID = wanted.allocID !== '' ? wanted.allocID : await runningAlloc(call, args, only.TaskGroupName);
  return { AllocID, Task: only.TaskName, Cmd: [], JobID, Action: action };
}

async function runningAlloc(
  call: ExecCall,
  args: ReturnType<ExecCall['read']> & { readonly JobID: string },
  group: string,
): Promise<string> {
  const reply = await call.services.rpc.call(Job_Allocations, { ...args, All: false }, call);
  const running = (reply.Allocations ?? []).filter(
    (alloc) => alloc.TaskGroup === group && alloc.ClientStatus === 'running',
  );
  // the newest: it runs the job as it is now
  const [newest] = running.sort((a, b) => b.CreateIndex - a.CreateIndex);
  if (!newest) throw new AppError('not-found', `no allocation of group "${group}" is running`);
  return newest.ID;
}
