// SPDX-License-Identifier: MPL-2.0
// Operator.*, System.*: scheduler configuration, snapshots, garbage collection.

import {
  Operator_SchedulerGetConfiguration,
  Operator_SchedulerSetConfiguration,
  Operator_SnapshotRestore,
  Operator_SnapshotSave,
  System_GarbageCollect,
  System_ReconcileJobSummaries,
} from '@serai/api';
import { AppError } from '#base';
import { reconcileSummaries, setSchedulerConfig } from '#state';
import {
  type Args,
  type Endpoint,
  endpoint,
  type Reply,
  type StreamEndpoint,
  streamEndpoint,
} from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import type { OperatorContext } from './context.ts';
import { restoreSnapshot, saveSnapshot } from './snapshot-stream.ts';
import { vaultUpgradeCheckEndpoint } from './vault-upgrade-check.ts';

/** Returns the RPC endpoints for scheduler configuration, garbage collection and job summary reconciliation. */
export function operatorEndpoints(context: OperatorContext): readonly Endpoint[] {
  return [
    endpoint(Operator_SchedulerGetConfiguration, () => {
      const snapshot = context.store.snapshot();
      return {
        SchedulerConfig: snapshot.schedulerConfig(),
        ...queryMetaAt(snapshot.tableIndex('schedulerConfig')),
      };
    }),
    endpoint(Operator_SchedulerSetConfiguration, (args) => setConfiguration(context, args)),
    vaultUpgradeCheckEndpoint(context),
    endpoint(System_GarbageCollect, async () => {
      await context.collectAll();
      return { Index: context.store.index };
    }),
    endpoint(System_ReconcileJobSummaries, async () => {
      const { index } = await context.writes.write('reconcile job summaries', reconcileSummaries);
      return { Index: index };
    }),
  ];
}

async function setConfiguration(
  context: OperatorContext,
  args: Args<typeof Operator_SchedulerSetConfiguration>,
): Promise<Reply<typeof Operator_SchedulerSetConfiguration>> {
  const { SchedulerAlgorithm: algorithm } = args.Config;
  if (!['', 'binpack', 'spread'].includes(algorithm)) {
    throw new AppError('invalid', `invalid scheduler algorithm: ${algorithm}: use binpack or spread`);
  }
  const config = { ...args.Config, SchedulerAlgorithm: algorithm === '' ? 'binpack' : algorithm };
  const check = args.CAS ? { checkIndex: args.Config.ModifyIndex } : {};
  const { index, result } = await context.writes.write('scheduler configuration', (tx) =>
    setSchedulerConfig(tx, config, check),
  );
  return { Updated: result, Index: index };
}

/** Returns the streaming endpoints that save and restore snapshots. */
export function snapshotEndpoints(context: OperatorContext): readonly StreamEndpoint[] {
  return [
    streamEndpoint(Operator_SnapshotSave, (_, stream) => saveSnapshot(context, stream)),
    streamEndpoint(Operator_SnapshotRestore, (_, stream, rpc) =>
      restoreSnapshot(context, stream, rpc.signal),
    ),
  ];
}
