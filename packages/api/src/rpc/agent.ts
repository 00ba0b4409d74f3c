// SPDX-License-Identifier: MPL-2.0
// Agent.*: an agent's logs, profiles and host data.

import { here, readsShared, writes } from '../permissions/access.ts';
import { bool, bytes, int, list, map, ptr, type Static, str, struct } from '../schema.ts';
import { method, queryOptions, streamMethod } from './method.ts';
import { StreamErrWrapper } from './stream-frames.ts';

/** RPC that streams new log lines of the agent named by NodeID or ServerID until the caller disconnects. */
export const Agent_Monitor = streamMethod(
  'Agent.Monitor',
  here({ ...readsShared('agent:read'), rate: 'stream' }),
  {
    request: struct('MonitorRequest', {
      LogLevel: str,
      LogJSON: bool,
      LogIncludeLocation: bool,
      NodeID: str,
      ServerID: str,
      PlainText: bool,
      ...queryOptions,
    }),
    receive: StreamErrWrapper,
    failure: 'wrapper',
  },
);

/** RPC that streams an agent's stored log: its log file with OnDisk, or else the journal of the unit ServiceName. */
export const Agent_MonitorExport = streamMethod(
  'Agent.MonitorExport',
  here({ ...readsShared('agent:read'), rate: 'stream' }),
  {
    request: struct('MonitorExportRequest', {
      NodeID: str,
      ServerID: str,
      OnDisk: bool,
      ServiceName: str,
      LogsSince: str,
      Follow: bool,
      PlainText: bool,
      ...queryOptions,
    }),
    receive: StreamErrWrapper,
    failure: 'wrapper',
  },
);

/**
 * RPC that returns a runtime profile of the agent named by NodeID or ServerID. ReqType is `cmdline`, `cpu`, `trace`, or
 * `lookup` for the one that Profile names. HTTPHeaders are the headers for the HTTP response.
 */
export const Agent_Profile = method('Agent.Profile', here(writes('agent:write', 'none')), {
  request: struct('AgentPprofRequest', {
    ReqType: str,
    Profile: str,
    Seconds: int,
    Debug: int,
    GC: int,
    NodeID: str,
    ServerID: str,
    ...queryOptions,
  }),
  reply: struct('AgentPprofResponse', { AgentID: str, Payload: bytes, HTTPHeaders: map(str) }),
});

/** MiB */
const DiskUsage = struct('DiskUsage', { DiskMB: int, UsedMB: int });
/** Diagnostic data about an agent's host. Disk: by mount point. */
export const HostData = struct('HostData', {
  OS: str,
  Network: list(map(str)),
  ResolvConf: str,
  Hosts: str,
  Environment: map(str),
  Disk: map(DiskUsage),
});
/** Diagnostic data about an agent's host. */
export interface HostData extends Static<typeof HostData> {}

/** RPC that returns diagnostic data about an agent's host. */
export const Agent_Host = method('Agent.Host', here(readsShared('agent:read')), {
  request: struct('HostDataRequest', { ServerID: str, NodeID: str, ...queryOptions }),
  reply: struct('HostDataResponse', { AgentID: str, HostData: ptr(HostData) }),
});
