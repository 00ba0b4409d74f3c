// SPDX-License-Identifier: MPL-2.0
// Operator.*: how the region is run.

import { AutopilotConfig, OperatorHealthReply } from '../objects/autopilot.ts';
import { EtcdStatus } from '../objects/etcd.ts';
import { ImportReport } from '../objects/import.ts';
import { JobListStub } from '../objects/job.ts';
import { NodeListStub, SchedulerConfiguration } from '../objects/node.ts';
import {
  atLeader,
  manages,
  reads,
  readsShared,
  rescues,
  returnsSecret,
  writes,
} from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, int, list, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  method,
  queryMeta,
  streamMethod,
  WriteRequest,
  writeMeta,
  writeRequest,
} from './method.ts';
import { SnapshotRestoreResponse, SnapshotSaveResponse, StreamErrWrapper } from './stream-frames.ts';

/** RPC that returns the scheduler's configuration. */
export const Operator_SchedulerGetConfiguration = method(
  'Operator.SchedulerGetConfiguration',
  readsShared('operator:read'),
  {
    request: GenericRequest,
    reply: struct('SchedulerConfigurationResponse', {
      SchedulerConfig: ptr(SchedulerConfiguration),
      ...queryMeta,
    }),
  },
);
/** RPC that lists the jobs, nodes and tokens that still depend on the servers' Vault token. */
export const Operator_UpgradeCheckVaultWorkloadIdentity = method(
  'Operator.UpgradeCheckVaultWorkloadIdentity',
  reads('operator:read'),
  {
    request: GenericRequest,
    reply: struct('UpgradeCheckVaultWorkloadIdentityResponse', {
      JobsWithoutVaultIdentity: list(JobListStub),
      OutdatedNodes: list(NodeListStub),
      VaultTokens: list(
        struct('VaultAccessor', {
          AllocID: str,
          Task: str,
          NodeID: str,
          Accessor: str,
          CreationTTL: int,
          CreateIndex: int,
        }),
      ),
      ...queryMeta,
    }),
  },
);
/** Sets the scheduler configuration. With CAS, the stored one must have Config.ModifyIndex. */
export const Operator_SchedulerSetConfiguration = method(
  'Operator.SchedulerSetConfiguration',
  writes('operator:write', 'none'),
  {
    request: struct('SchedulerSetConfigRequest', {
      Config: SchedulerConfiguration,
      CAS: bool,
      ...writeRequest,
    }),
    reply: struct('SchedulerSetConfigurationResponse', { Updated: bool, ...writeMeta }),
  },
);
/** One server in the peer list of Nomad's Raft configuration API. */
export const RaftServer = struct('RaftServer', {
  ID: str,
  Node: str,
  Address: str,
  Leader: bool,
  Voter: bool,
  RaftProtocol: str,
});
/** RPC that lists the servers that store the region's state, in the form of Nomad's Raft configuration. */
export const Operator_RaftGetConfiguration = method(
  'Operator.RaftGetConfiguration',
  rescues(readsShared('management')),
  {
    request: GenericRequest,
    reply: struct('RaftConfigurationResponse', { Servers: list(RaftServer), ...writeMeta }),
  },
);

const RaftPeerRequest = struct('RaftPeerRequest', { ID: str, Address: str, ...writeRequest });
/** RPC that removes a server, given by its ID, from those that store the region's state. */
export const Operator_RaftRemovePeerByID = method('Operator.RaftRemovePeerByID', manages, {
  request: RaftPeerRequest,
  reply: struct('Empty', {}),
});
/** RPC that removes a server, given by its address, from those that store the region's state. */
export const Operator_RaftRemovePeerByAddress = method('Operator.RaftRemovePeerByAddress', manages, {
  request: RaftPeerRequest,
  reply: struct('Empty', {}),
});
/** Transfers leadership to a server given by ID or address. Noop is set if it already leads. */
export const Operator_TransferLeadershipToPeer = method(
  'Operator.TransferLeadershipToPeer',
  rescues(writes('operator:write', 'none')),
  {
    request: RaftPeerRequest,
    reply: struct('LeadershipTransferResponse', {
      From: RaftServer,
      To: RaftServer,
      Noop: bool,
      Err: ptr(str),
      ...writeMeta,
    }),
  },
);
/** RPC that returns the versions of the servers' etcd members. */
export const Operator_EtcdStatus = method('Operator.EtcdStatus', atLeader(readsShared('operator:read')), {
  request: GenericRequest,
  reply: EtcdStatus,
});
/** RPC that takes the next step of an etcd upgrade: it restarts one member with a newer version. */
export const Operator_EtcdUpgrade = method('Operator.EtcdUpgrade', manages, {
  request: WriteRequest,
  reply: struct('EtcdUpgradeResponse', writeMeta),
});
/** RPC that returns the autopilot configuration. */
export const Operator_AutopilotGetConfiguration = method(
  'Operator.AutopilotGetConfiguration',
  readsShared('operator:read'),
  {
    request: GenericRequest,
    reply: AutopilotConfig,
  },
);
/**
 * Sets the autopilot configuration. With CAS, the stored one must have Config.ModifyIndex, and the reply says whether
 * it did.
 */
export const Operator_AutopilotSetConfiguration = method(
  'Operator.AutopilotSetConfiguration',
  writes('operator:write', 'none'),
  {
    request: struct('AutopilotSetConfigRequest', {
      Datacenter: str,
      Config: AutopilotConfig,
      CAS: bool,
      ...writeRequest,
    }),
    reply: bool,
  },
);
/** RPC that returns autopilot's view of the servers' health. */
export const Operator_ServerHealth = method(
  'Operator.ServerHealth',
  { ...rescues(readsShared('operator:read')), place: 'leader' },
  {
    request: GenericRequest,
    reply: OperatorHealthReply,
  },
);

/** Streams a snapshot of the state: one SnapshotSaveResponse, then the archive as raw bytes. */
export const Operator_SnapshotSave = streamMethod(
  'Operator.SnapshotSave',
  returnsSecret({
    ...reads(anyOf('management', 'operator:snapshot-save')),
    namespace: 'none',
    rate: 'stream',
  }),
  {
    request: GenericRequest,
    receive: SnapshotSaveResponse,
    rawTail: true,
    failure: 'message',
  },
);
/**
 * Restores a snapshot, sent as Payload chunks and ended by a frame with Error.Message "EOF". The reply is one frame.
 */
export const Operator_SnapshotRestore = streamMethod(
  'Operator.SnapshotRestore',
  { ...manages, rate: 'stream' },
  {
    request: WriteRequest,
    send: StreamErrWrapper,
    receive: SnapshotRestoreResponse,
    failure: 'message',
  },
);
/**
 * Streaming RPC that imports the state exported from a Nomad cluster. Its lines (see `importKinds`) are sent as Payload
 * chunks and ended by a frame with Error.Message "EOF". The reply is one frame. Trial is a dry run.
 */
export const Operator_Import = streamMethod(
  'Operator.Import',
  { ...manages, rate: 'stream' },
  {
    request: struct('ImportRequest', { Trial: bool, ...writeRequest }),
    send: StreamErrWrapper,
    receive: struct('ImportResponse', { ErrorCode: opt(int), ErrorMsg: opt(str), ...ImportReport.fields }),
    failure: 'message',
  },
);
