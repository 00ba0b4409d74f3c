// SPDX-License-Identifier: MPL-2.0
// Operator routes: scheduler configuration, servers and snapshots.

import { AutopilotConfig, AutopilotConfigResponse, OperatorHealthResponse } from '../objects/autopilot.ts';
import { CredentialSummary } from '../objects/credentials.ts';
import { ImportReport } from '../objects/import.ts';
import { SchedulerConfiguration } from '../objects/node.ts';
import { PostureReport } from '../objects/posture.ts';
import {
  Operator_AutopilotGetConfiguration,
  Operator_AutopilotSetConfiguration,
  Operator_EtcdStatus,
  Operator_EtcdUpgrade,
  Operator_Import,
  Operator_RaftGetConfiguration,
  Operator_RaftRemovePeerByID,
  Operator_SchedulerGetConfiguration,
  Operator_SchedulerSetConfiguration,
  Operator_ServerHealth,
  Operator_SnapshotRestore,
  Operator_SnapshotSave,
  Operator_TransferLeadershipToPeer,
  Operator_UpgradeCheckVaultWorkloadIdentity,
} from '../rpc/operator.ts';
import { Posture_Credentials, Posture_Report } from '../rpc/posture.ts';
import { bool, list } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag, text, whole } from './query.ts';
import { body, byteResponse, json, putOnly, remove, snapshotBodyBytes, streamBody, write } from './route.ts';

/** HTTP route declarations for cluster administration under `/v1/operator`. */
export const operatorRoutes = routeGroup('operator', {
  raftConfiguration: forward({
    by: Operator_RaftGetConfiguration,
    path: '/v1/operator/raft/configuration',
    response: json(Operator_RaftGetConfiguration.reply),
  }),
  raftRemovePeer: route({
    by: Operator_RaftRemovePeerByID,
    methods: remove,
    path: '/v1/operator/raft/peer',
    query: { id: text, address: text },
    security: { audit: 'critical' },
  }),
  transferLeadership: route({
    by: Operator_TransferLeadershipToPeer,
    path: '/v1/operator/raft/transfer-leadership',
    query: { id: text, address: text },
    response: json(Operator_TransferLeadershipToPeer.reply),
  }),
  /** Serai extension: the etcd version of each server, and the steps of an upgrade. */
  etcdStatus: forward({
    by: Operator_EtcdStatus,
    path: '/v1/operator/etcd',
    response: json(Operator_EtcdStatus.reply),
    security: { rate: 'expensive' },
  }),
  /** Serai extension: restarts the next etcd member with a newer version. */
  etcdUpgrade: forward({
    by: Operator_EtcdUpgrade,
    path: '/v1/operator/etcd/upgrade',
    security: { audit: 'critical' },
    meta: 'none',
  }),
  /** Serai extension: reports the region's security weaknesses. Queries every agent. */
  posture: forward({
    by: Posture_Report,
    path: '/v1/operator/posture',
    response: json(PostureReport),
    security: { rate: 'expensive' },
    result: (reply) => found(reply.Report, 'posture report not found'),
  }),
  /** Serai extension: lists each kind of credential with its age and rotation. */
  credentials: forward({
    by: Posture_Credentials,
    path: '/v1/operator/credentials',
    response: json(list(CredentialSummary)),
    result: (reply) => listed(reply.Credentials),
  }),
  autopilotConfiguration: route({
    by: Operator_AutopilotGetConfiguration,
    path: '/v1/operator/autopilot/configuration',
    response: json(AutopilotConfigResponse),
  }),
  setAutopilotConfiguration: route({
    by: Operator_AutopilotSetConfiguration,
    methods: putOnly,
    path: '/v1/operator/autopilot/configuration',
    query: { cas: whole },
    request: body(AutopilotConfig),
    response: json(bool),
    security: { audit: 'critical' },
  }),
  autopilotHealth: route({
    by: Operator_ServerHealth,
    path: '/v1/operator/autopilot/health',
    response: json(OperatorHealthResponse),
  }),
  vaultUpgradeCheck: forward({
    by: Operator_UpgradeCheckVaultWorkloadIdentity,
    path: '/v1/operator/upgrade-check/vault-workload-identity',
    response: json(Operator_UpgradeCheckVaultWorkloadIdentity.reply),
  }),
  schedulerConfiguration: forward({
    by: Operator_SchedulerGetConfiguration,
    path: '/v1/operator/scheduler/configuration',
    response: json(Operator_SchedulerGetConfiguration.reply),
  }),
  setSchedulerConfiguration: route({
    by: Operator_SchedulerSetConfiguration,
    path: '/v1/operator/scheduler/configuration',
    query: { cas: whole },
    request: body(SchedulerConfiguration),
    response: json(Operator_SchedulerSetConfiguration.reply),
    security: { audit: 'critical' },
  }),
  snapshotSave: route({
    by: Operator_SnapshotSave,
    path: '/v1/operator/snapshot',
    response: byteResponse,
    security: { audit: 'critical' },
  }),
  snapshotRestore: route({
    by: Operator_SnapshotRestore,
    methods: write,
    path: '/v1/operator/snapshot',
    request: streamBody,
    security: { bodyLimitBytes: snapshotBodyBytes, audit: 'critical' },
  }),
  /** Serai's own: lines of JSON, see `importKinds`. */
  import: route({
    by: Operator_Import,
    methods: write,
    path: '/v1/operator/import',
    query: { trial: flag },
    request: streamBody,
    response: json(ImportReport),
    security: { bodyLimitBytes: snapshotBodyBytes, audit: 'critical' },
  }),
});
