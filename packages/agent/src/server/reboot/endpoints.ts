// SPDX-License-Identifier: MPL-2.0
// Machine.List, Machine.Reboot and Machine.RebootAgent.

import { Machine_List, Machine_Reboot, Machine_RebootAgent } from '@serai/api';
import { AppError, counted } from '#base';
import { deadline } from '#rpc';
import type { StateReader } from '#state';
import { callTargetAgent } from '../cluster/agent-endpoints.ts';
import { maintenanceUnderWay } from '../cluster/sparing.ts';
import { type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { listMachines } from '../machines/machine.ts';
import { startOperation } from '../operations/start.ts';
import type { RebootContext } from './context.ts';
import { machineReboot } from './operation.ts';
import { planReboot } from './plan.ts';
import { machineStatuses } from './status.ts';

/** Milliseconds for an agent to accept a reboot. Then the leader asks again. */
const rebootRequestTimeoutMs = 30_000;

/** Returns the RPC endpoints that list and reboot machines. */
export function rebootEndpoints(context: RebootContext): readonly Endpoint[] {
  const { store, writes, clock } = context;
  return [
    endpoint(Machine_List, async (_args, { signal }) => ({
      Machines: await machineStatuses(context, listMachines(context), signal),
      ...queryMetaAt(store.index),
    })),
    endpoint(Machine_Reboot, async (args, { guard, signal }) => {
      requireNoConflict(store.snapshot());
      const { machines, warnings, leftOut, outages } = await planReboot(context, args, signal);
      const plan = { Machines: machines, Warnings: warnings, LeftOut: leftOut };
      if (args.DryRun || machines.length === 0) return { ...plan, Operation: null, Index: store.index };

      const Machines = machines.map(({ ID, Name, NodeID, ServerID }) => ({ ID, Name, NodeID, ServerID }));
      const request = {
        kind: machineReboot,
        namespace: '',
        description: `reboot of ${counted(machines.length, 'machine')}`,
        locks: ['machines'],
        args: { Machines, Outages: outages },
        by: guard.caller,
      };
      const stamp = stampFor(context);
      const { index, result } = await writes.write('reboot machines', (tx) => {
        requireNoConflict(tx);
        return startOperation(tx, request, stamp());
      });
      return { ...plan, Operation: result, Index: index };
    }),
    endpoint(Machine_RebootAgent, async (args, rpc) => {
      const limit = deadline(
        clock,
        { signal: rpc.signal, timeoutMs: rebootRequestTimeoutMs },
        'reboot request',
      );
      // The operation's token is valid on the leader only.
      const call = {
        method: Machine_RebootAgent,
        args: { ...args, AuthToken: '' },
        rpc: { ...rpc, signal: limit.signal },
      };
      const elsewhere = await callTargetAgent(context, call).finally(() => limit.done());
      if (elsewhere) return elsewhere.reply as Reply<typeof Machine_RebootAgent>;
      return { Refusal: (await context.rebootMachine?.(args.BootID)) ?? 'its server has no agent' };
    }),
  ];
}

function requireNoConflict(state: StateReader): void {
  const other = maintenanceUnderWay(state);
  if (other) throw new AppError('conflict', other);
}
