// SPDX-License-Identifier: MPL-2.0
// Agent.*: an agent's logs, profiles and host data.

import { here, readsShared, writes } from '../permissions/access.ts';
import { bool, bytes, int, list, map, ptr, type Static, str, struct } from '../schema.ts';
import { method, queryOptions, streamMethod } from './method.ts';
import { StreamErrWrapper } from './stream-frames.ts';

/** The log of the agent that is named by NodeID or ServerID, from now on; endless. */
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

/**
 * A profile of the agent that is named by NodeID or ServerID. ReqType: `cmdline`, `cpu`, `trace`, or `lookup` for the
 * one that Profile names. HTTPHeaders: those that the HTTP API answers with.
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
