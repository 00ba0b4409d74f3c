// SPDX-License-Identifier: MPL-2.0
// Operator.*, System.*: scheduler configuration, snapshots, garbage collection.

import {
  type Job,
  type Node,
  Operator_SchedulerGetConfiguration,
  Operator_SchedulerSetConfiguration,
  Operator_SnapshotRestore,
  Operator_SnapshotSave,
  Operator_UpgradeCheckVaultWorkloadIdentity,
  System_GarbageCollect,
  System_ReconcileJobSummaries,
} from '@serai/api';
import { AppError } from '#base';
import {
  checkClusterComposeDefaults,
  confinesNetwork,
  equalObjects,
  jobListStub,
  vaultIdentityName,
} from '#model';
import { reconcileSummaries, setSchedulerConfig } from '#state';
import type { CoreContext } from '../core/context.ts';
import {
  type Args,
  type Endpoint,
  endpoint,
  type Reply,
  type StreamEndpoint,
  streamEndpoint,
} from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { nodeListStub } from '../nodes/node-reads.ts';
import type { OperatorContext } from './context.ts';
import { restoreSnapshot, saveSnapshot } from './snapshot-stream.ts';

/** Returns the RPC endpoint that lists the jobs, nodes and tokens that do not use workload identity for Vault. */
const vaultUpgradeCheckEndpoint = ({ store }: Pick<CoreContext, 'store'>): Endpoint =>
  endpoint(Operator_UpgradeCheckVaultWorkloadIdentity, (_, { guard }) => {
    const state = store.snapshot();
    const jobs = [...state.jobs({})].filter(lacksVaultIdentity);
    const nodes = [...state.nodes()].filter(isOutdated);
    const tokens = [...state.list('vaultAccessors')];
    // A filtered list would look like a finished migration, so a caller that may not see all of it is denied.
    const owners = [...jobs, ...tokens.flatMap(({ AllocID }) => state.alloc(AllocID) ?? [])];
    for (const namespace of new Set(owners.map(({ Namespace }) => Namespace)))
      guard.require('read-job', namespace);
    if (nodes.length > 0) guard.require('node:read');
    return {
      JobsWithoutVaultIdentity: jobs.map((job) =>
        jobListStub(job, state.jobSummary(job.Namespace, job.ID) ?? null),
      ),
      OutdatedNodes: nodes.map((node) => nodeListStub(node, { resources: false, os: false })),
      VaultTokens: tokens.map(({ AllocID, Task, NodeID, Accessor, TtlMs, CreateIndex }) => ({
        AllocID,
        Task,
        NodeID,
        Accessor,
        CreationTTL: Math.round(TtlMs / 1000),
        CreateIndex,
      })),
      ...queryMetaAt(state.lastChange('jobs', 'nodes', 'vaultAccessors')),
    };
  });

const lacksVaultIdentity = ({ TaskGroups }: Job): boolean =>
  (TaskGroups ?? [])
    .flatMap(({ Tasks }) => Tasks ?? [])
    .some(
      ({ Vault, Identities }) =>
        Vault && !Identities?.some(({ Name }) => Name === vaultIdentityName(Vault.Cluster)),
    );

/** Whether a node runs Nomad before 1.7. Serai's clients can log in, whichever Nomad version they report. */
const isOutdated = ({ Attributes }: Node): boolean =>
  !Attributes?.['serai.version'] && /^(0|1\.[0-6])\./.test(Attributes?.['nomad.version'] ?? '');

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
    endpoint(Operator_SchedulerSetConfiguration, (args, { guard }) => {
      const now = context.store.snapshot().schedulerConfig();
      const tenants = now.ConfineTenants === true;
      const network = confinesNetwork(now);
      const { ConfineTenants, ConfineNetwork, ExemptNamespaces } = args.Config;
      const keepsExemptions = !ExemptNamespaces || equalObjects(ExemptNamespaces, now.ExemptNamespaces ?? {});
      if (
        (ConfineTenants ?? tenants) !== tenants ||
        (ConfineNetwork ?? network) !== network ||
        !keepsExemptions
      )
        guard.demand({ on: 'management' });
      return setConfiguration(context, args);
    }),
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
  checkClusterComposeDefaults(args.Config);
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
