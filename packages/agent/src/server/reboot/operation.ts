// SPDX-License-Identifier: MPL-2.0
// The operation that reboots machines one at a time.

import { machineRebootKind } from '@serai/api';
import { poll, runCooperatively } from '#base';
import type { MachineRef } from '../core/reboot-turn.ts';
import type { OperationKind } from '../operations/kind.ts';
import { planRebalance } from '../rebalance/plan.ts';
import { startMoves } from '../rebalance/step.ts';
import type { RebootContext } from './context.ts';
import {
  advanceTurn,
  awaitCanceledReboot,
  beginTurn,
  isGone,
  type RebootArgs,
  type RebootData,
  type RebootRun,
  rebootPollMs,
  rebootWaitTimeoutMs,
  restoreNode,
  skipRemoved,
} from './turn.ts';
import { groupName } from './workloads.ts';

/** A reboot. If it fails or is canceled, the current machine gets its eligibility back, and no other begins. */
export const machineReboot: OperationKind<RebootContext, RebootArgs, RebootData> = {
  name: machineRebootKind,
  // Its log names the services of all namespaces.
  permissions: () => ({ read: 'management', write: 'management' }),
  auditedAs: ({ Machines }) => ({ operation: 'machine.reboot', object: namesOf(Machines) }),
  steps: {
    reboot: { description: 'Reboot each machine', run: rebootEach },
    rebalance: { description: 'Spread the services again', run: rebalance },
  },
  hasCancelableUndo: true,
  undo: async (run) => {
    const {
      IsCanceled,
      Data: { Turn },
    } = run.stored();
    const isRebooting = IsCanceled && Turn?.Phase === 'reboot';
    if (isRebooting) await awaitCanceledReboot(run, Turn);
    const left = remaining(run).filter(({ ID }) => !isRebooting || ID !== Turn.ID);
    if (left.length > 0) await run.warn(`Not done: ${namesOf(left)}`);
  },
  // In the last commit, since a drain that outlived the operation would stop the allocations that were to stay.
  onEnd: (tx, { Data: { Turn } }, stamp) => {
    if (Turn && Turn.Phase !== 'recover') restoreNode(tx, Turn, stamp);
  },
};

const namesOf = (machines: readonly MachineRef[]): string => machines.map(({ Name }) => Name).join(' ');

const remaining = ({ args, stored }: RebootRun): MachineRef[] =>
  args.Machines.filter(({ ID }) => !stored().Data.Rebooted?.includes(ID));

async function rebootEach(run: RebootRun): Promise<void> {
  for (;;) {
    const { Turn } = run.stored().Data;
    const left = remaining(run);
    const next = left.find(({ ServerID }) => ServerID !== run.context.options.serverId) ?? left[0];
    const machine = Turn ?? next;
    if (!machine) return;
    try {
      await (Turn ? advanceTurn(run, Turn) : beginTurn(run, machine));
    } catch (error) {
      run.signal.throwIfAborted();
      if (!isGone(run, machine)) throw error;
      await skipRemoved(run, machine);
    }
  }
}

/** Spreads the groups that the drains have moved. The reboot has succeeded even if some can't move. */
async function rebalance({ context, stored, signal, waitFor, warn }: RebootRun): Promise<void> {
  const { store, clock, options } = context;
  const moved = new Set(stored().Data.Moved);
  const schedule = { everyMs: rebootPollMs, forMs: rebootWaitTimeoutMs };
  const settled = poll({ clock, signal }, schedule, async () => {
    const state = store.snapshot();
    const all = await runCooperatively(planRebalance(state, { region: options.region, jobs: state.jobs() }));
    const plan = all.filter(({ job, group }) =>
      moved.has(groupName({ Namespace: job.Namespace, JobID: job.ID, TaskGroup: group.Name })),
    );
    signal.throwIfAborted();
    await startMoves(context, plan);
    return !plan.some(({ status }) => status === 'ready' || status === 'moving') && plan;
  });

  const plan = await waitFor('services to move back', settled);
  if (!plan || plan.some(({ status }) => status === 'failed'))
    await warn('Some services are not spread evenly: see "serai operator rebalance -dry-run"');
}
