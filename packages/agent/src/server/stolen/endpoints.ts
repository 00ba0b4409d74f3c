// SPDX-License-Identifier: MPL-2.0
// Pki.RevokeStolen: previews and starts the lockout of a stolen machine, and reports its progress.

import { isOperationOpen, Pki_RevokeStolen } from '@serai/api';
import { AppError, must } from '#base';
import { latestOperation, requestVaultRecheck, type StateReader, type Theft } from '#state';
import { jwtAddress, jwtMounts } from '#vault';
import { type Args, type Endpoint, endpoint, type Reply, type ServerCall } from '../core/endpoint.ts';
import { stampFor } from '../core/stamp.ts';
import { tasksRestartedByWithdrawal } from '../keyring/withdrawal.ts';
import { awaitLockout } from '../operations/await-lockout.ts';
import { startOperation } from '../operations/start.ts';
import { requirePki } from '../pki/endpoints/require-pki.ts';
import type { StolenContext } from './context.ts';
import { exposureOf, findMachine } from './exposure.ts';
import { serverKeyEndpoints } from './server-keys.ts';
import { machineLockoutKind, steps } from './steps.ts';

/** Returns the RPC endpoints that lock out a stolen machine and replace the servers' keys. */
export function stolenEndpoints(context: StolenContext): readonly Endpoint[] {
  return [
    endpoint(Pki_RevokeStolen, (args, rpc) => advance(context, args, rpc)),
    ...serverKeyEndpoints(context),
  ];
}

async function advance(
  context: StolenContext,
  args: Args<typeof Pki_RevokeStolen>,
  { guard, signal }: ServerCall,
): Promise<Reply<typeof Pki_RevokeStolen>> {
  requirePki(context);
  const machine = findMachine(context, args.Machine);
  const { holder } = machine;
  if (holder.ID === `server/${context.options.serverId}`)
    throw new AppError(
      'invalid',
      `${machine.name} is the leader: turn it off or run "serai operator raft transfer-leadership", and use another server. If it is the only one, restore a snapshot elsewhere first`,
    );
  const lock = holder.ID;
  const before = holder.Theft ?? exposureOf(context, machine);
  const theftIn = (state: StateReader): Theft => state.get('pkiHolders', holder.ID)?.Theft ?? before;
  const isFinished = latestOperation(context.store.snapshot(), lock)?.Status === 'succeeded';
  const VaultMounts = isFinished || before.VaultJobs.length === 0 ? [] : jwtMounts(context.vaults.all);
  if (args.Advance) {
    const stamp = stampFor(context);
    await context.writes.write('record stolen machine', (tx) => {
      const now = theftIn(tx);
      const last = latestOperation(tx, lock);
      if (before.Steps.length === 0) requestVaultRecheck(tx);
      if (last && isOperationOpen(last)) return;
      if (now.Steps.length === 0 && last?.Status !== 'failed') return;
      tx.put('pkiHolders', {
        ...must(tx.get('pkiHolders', holder.ID), 'the holder'),
        Theft: now,
        ModifyIndex: tx.index,
      });
      const request = {
        kind: machineLockoutKind,
        namespace: '',
        description: `lockout of machine ${now.Name}`,
        locks: [lock],
        args: { Holder: holder.ID, Reason: args.Reason || 'stolen', Spared: guard.caller.id },
        by: guard.caller,
        steps: [...now.Steps, ...(VaultMounts.length > 0 ? ['vaultTokens'] : [])],
      };
      startOperation(tx, request, stamp());
    });
    // The caller is not kept waiting for agents, since it has to renew its own certificate meanwhile.
    const [next] = before.Steps;
    if (next !== undefined && next !== 'oldRoot')
      await awaitLockout(context, {
        lock,
        signal,
        isEnough: ({ Steps, Position }, state) =>
          theftIn(state).Steps[0] !== next || Steps?.[Position]?.Name === 'oldRoot',
      });
  }
  const theft = theftIn(context.store.snapshot());
  const OperationID = latestOperation(context.store.snapshot(), lock)?.ID;
  const activity = OperationID && theft.Steps.length > 0 ? context.operationActivity(OperationID) : undefined;
  const Restarts = theft.Steps.includes('identity')
    ? tasksRestartedByWithdrawal(context.store.snapshot(), ({ NodeID }) => NodeID === theft.NodeID)
    : 0;
  return {
    Holder: holder.ID,
    Name: theft.Name,
    Pending: theft.Steps.map((name) => steps[name]?.description ?? name),
    Waiting: activity?.WaitingFor ?? '',
    Remaining: theft.Remaining,
    VaultMounts,
    VaultAddress: jwtAddress(context.vaults.all),
    VaultJobs: theft.VaultJobs,
    ...(Restarts > 0 && { Restarts }),
    ...(theft.MissingHistory && { MissingHistory: theft.MissingHistory }),
    ...(OperationID && { OperationID }),
    Index: context.store.index,
  };
}
