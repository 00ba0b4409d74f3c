// SPDX-License-Identifier: MPL-2.0
// Autopilot objects, for the automatic management of servers.

import { bool, duration, int, list, type Static, str, struct, time, uint } from '../schema.ts';

/** Settings for automatic server health management, such as the removal of dead servers. */
export const AutopilotConfig = struct('AutopilotConfig', {
  CleanupDeadServers: bool,
  ServerStabilizationTime: duration,
  LastContactThreshold: duration,
  MaxTrailingLogs: uint,
  MinQuorum: uint,
  EnableRedundancyZones: bool,
  DisableUpgradeMigration: bool,
  EnableCustomUpgrades: bool,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface AutopilotConfig extends Static<typeof AutopilotConfig> {}

const serverHealth = {
  ID: str,
  Name: str,
  Address: str,
  SerfStatus: str,
  Version: str,
  Leader: bool,
  LastTerm: uint,
  LastIndex: uint,
  Healthy: bool,
  Voter: bool,
  StableSince: time,
  /** Describes current or imminent problems of the server. */
  Troubles: list(str),
} as const;
/** One server's health, as autopilot reports it. */
export const ServerHealth = struct('ServerHealth', { ...serverHealth, LastContact: duration });
export interface ServerHealth extends Static<typeof ServerHealth> {}
/** The Autopilot health report of a region's servers. */
export const OperatorHealthReply = struct('OperatorHealthReply', {
  Healthy: bool,
  FailureTolerance: int,
  Servers: list(ServerHealth),
});
export interface OperatorHealthReply extends Static<typeof OperatorHealthReply> {}

/** The autopilot configuration as the HTTP API returns it, with durations as strings such as "200ms". */
export const AutopilotConfigResponse = struct('AutopilotConfig', {
  ...AutopilotConfig.fields,
  ServerStabilizationTime: str,
  LastContactThreshold: str,
});
/** The Autopilot health report as the HTTP API returns it, with durations as strings. */
export const OperatorHealthResponse = struct('OperatorHealthReply', {
  ...OperatorHealthReply.fields,
  Servers: list(struct('ServerHealth', { ...serverHealth, LastContact: str })),
});
