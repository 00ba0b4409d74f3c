// SPDX-License-Identifier: MPL-2.0
// A cluster's security findings, and the facts that agents report to produce them. Not in Nomad.

import { bool, duration, int, list, opt, ptr, type Static, str, struct, time } from '../schema.ts';
import { MachinePort } from './incoming.ts';
import { AgentTlsStatus } from './tls-status.ts';

/**
 * The permissions of one of an agent's sensitive files, as the agent reports them for the cluster's security posture
 * assessment.
 */
export const PostureFile = struct('PostureFile', {
  /** What the file contains, such as `tls key`, `configuration` or `state`. */
  Kind: str,
  Path: str,
  /** The permission bits. */
  Mode: int,
  UserID: int,
});
/** The permissions of one of an agent's sensitive files, as reported for the cluster's security assessment. */
export interface PostureFile extends Static<typeof PostureFile> {}

/** One of an agent's host volumes, as the agent reports it for the cluster's security posture assessment. */
export const PostureVolume = struct('PostureVolume', { Name: str, Path: str, ReadOnly: bool });

/** A running task that its node no longer allows or that has access to the host, as reported for the security audit. */
export const PostureTask = struct('PostureTask', {
  AllocID: str,
  Namespace: str,
  JobID: str,
  Task: str,
  /** The node would refuse to start it now. Otherwise only a node that grants no host access would. */
  Denied: bool,
  /** The error with which the start would fail. */
  Reason: str,
});
/** A running task that its node no longer allows or that has access to the host. */
export interface PostureTask extends Static<typeof PostureTask> {}

/**
 * The security-relevant configuration that an agent reports so that the cluster can be checked for insecure settings.
 */
export const AgentFacts = struct('AgentFacts', {
  Name: str,
  Region: str,
  /** '' : no client runs there */
  NodeID: str,
  Server: bool,
  Version: str,
  /** The day of the build's commit, such as `2027-01-02`, if it is known. */
  BuildDate: opt(str),
  BuildCommit: opt(str),
  /** The version of the Node.js that runs the agent, such as `24.1.0`. */
  NodeJSVersion: opt(str),
  /** Why the machine awaits a reboot: `requested` by its package manager, or a new `kernel` or `docker`. Unset if it doesn't. */
  PendingReboot: opt(str),
  /** Changes with each boot of the machine. */
  BootID: opt(str),
  /** Why the agent can't reboot its machine, if it can't. */
  RebootObstacle: opt(str),
  /** The ports on which its machine accepts connections. Set only on request. */
  Ports: opt(ptr(struct('AgentPorts', { Items: list(MachinePort) }))),
  /** The time on the agent's machine. */
  Now: time,
  /** The user that the agent runs as. */
  UserID: int,
  LogLevel: str,
  Debug: bool,
  /** Whether the HTTP port is reachable from other machines. */
  HTTPOpen: bool,
  HTTPS: bool,
  HTTPSClientCertificates: bool,
  RPCTls: bool,
  RPCServerNames: bool,
  TLSMinVersion: str,
  TLSUpgradeMode: bool,
  ACL: bool,
  /** This server's catalog has ACLs disabled, or allows by default. */
  CatalogOpen: bool,
  /** The agent's `down_policy` allows every catalog request while no server responds. */
  CatalogOpenWhenDown: bool,
  /** Writes and sensitive reads of the agent's default catalog token: `key:write`, `keyring:read`, `management`. */
  CatalogDefaultPrivileges: list(str),
  /** Everything that the agent's default catalog token grants, including plain reads: `service:read`. */
  CatalogDefaultGrants: list(str),
  /** The addresses other than loopback on which the catalog serves HTTP without TLS. */
  CatalogPlaintext: list(str),
  /** Script checks can be registered through the catalog's API. */
  CatalogScriptChecks: bool,
  Tasks: list(PostureTask),
  TokenMaxTTL: duration,
  TokenSecretsReadable: bool,
  Audit: bool,
  AuditBestEffort: bool,
  /** The number of audit filters that exclude events. */
  AuditFilters: int,
  Metrics: bool,
  RateLimits: bool,
  GossipKeyInFile: bool,
  RootKeyOutside: bool,
  /** This server's data directory has a sealing key, whether or not it is the active one. */
  SealingKeyInFile: opt(bool),
  RawExec: bool,
  Privileged: bool,
  HostPaths: bool,
  /** The capabilities that tasks may request beyond the defaults. */
  Capabilities: list(str),
  DeniedUsers: list(str),
  TemplatesEverywhere: bool,
  ArtifactsUnconfined: bool,
  /** Sandbox settings of the client that differ from their defaults: `docker pids_limit = -1`. */
  ChangedSandboxSettings: list(str),
  /** The Vault servers that are accessed without TLS or without certificate verification. */
  OpenVaults: list(str),
  /** Whether servers create task tokens with their own Vault token. */
  VaultToken: bool,
  Volumes: list(PostureVolume),
  /** The dynamic host volumes that the node offers. */
  DynamicVolumes: list(PostureVolume),
  /** The agent's data directory. Like the volumes' paths, it has its links resolved. */
  DataDir: opt(str),
  Files: list(PostureFile),
  TLS: ptr(AgentTlsStatus),
  /** The configuration files have errors, so the agent would not start again. */
  ConfigInvalid: bool,
  /** Keys that differ from the running configuration and that a reload applies. */
  PendingReload: list(str),
  /** Keys that differ from the running configuration and that only a restart applies. */
  PendingRestart: list(str),
  /** Protections that the files disable without `allow_security_downgrade`, which blocks a reload or start. */
  RefusedDowngrades: list(str),
  /** The value of `allow_security_downgrade`. */
  AllowedDowngrades: list(str),
});
/** The security-relevant configuration that an agent reports for the posture checks. */
export interface AgentFacts extends Static<typeof AgentFacts> {}

/** One weakness found by the check of the cluster's security configuration, with its severity and fix. */
export const PostureFinding = struct('PostureFinding', {
  /** The ID of the check. */
  Check: str,
  /** `high`, `medium` or `low`, or `note` among a report's notes. */
  Severity: str,
  Title: str,
  /** The kind of object, such as `agent`, `token` or `job`. */
  Where: str,
  What: str,
  Why: str,
  /** The remedy: a command or a setting. */
  Fix: str,
  /** Whether the command leaves running workloads unaffected. */
  Safe: bool,
});
/** One weakness in the cluster's security configuration, with its severity and fix. */
export interface PostureFinding extends Static<typeof PostureFinding> {}

/** A cluster's security score and findings. */
export const PostureReport = struct('PostureReport', {
  Region: str,
  Time: time,
  /** 0 to 100 */
  Score: int,
  /** The number of checks that were run. */
  Checks: int,
  Agents: int,
  Findings: list(PostureFinding),
  /** Advice that counts toward neither the score nor the number of checks. */
  Notes: opt(list(PostureFinding)),
});
/** A cluster's security score and the weaknesses found in its configuration. */
export interface PostureReport extends Static<typeof PostureReport> {}
