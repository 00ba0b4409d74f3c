// SPDX-License-Identifier: MPL-2.0
// The interfaces that the HTTP module needs from the rest of the agent.

import type { Socket } from 'node:net';
import type {
  AgentMember,
  AgentTls,
  AgentTlsStatus,
  Allocation,
  ComposeBody,
  ConvertedCompose,
  GossipKeyring,
  Input,
  JobSpec,
  Route,
  SchedulerWorkers,
  SchedulerWorkersConfig,
  Static,
} from '@serai/api';
import type { Auditor, EvidenceRecorder } from '#audit';
import type { Clock, Labels, Logger, Metrics, MetricsSnapshot } from '#base';
import type { CatalogAgent } from '#consul';
import type { NativeMeshTask } from '#mesh';
import type { Oversubscription } from '#model';
import type { PeerIdentity, TlsStore } from '#pki';
import type { AgentDiagnostics, RpcCaller } from '#rpc';

/**
 * The authenticated caller of an HTTP request: its ACL token's accessor ID, name, policies and roles. The RPC endpoint,
 * not the HTTP layer, decides what it may do.
 */
export interface Identity {
  /** '' for the anonymous identity */
  readonly accessorId: string;
  readonly name?: string;
  readonly users?: readonly string[];
  readonly policies?: readonly string[];
  readonly roles?: readonly string[];
  readonly management?: boolean;
  readonly global?: boolean;
}

/**
 * What an HTTP request's caller is authenticated and authorized by: its ACL token, address and client certificate, and
 * the namespace and object that it targets.
 */
export interface Credentials {
  /** '' when the request carries none */
  readonly token: string;
  readonly remoteAddress: string;
  /** The request's namespace. */
  readonly namespace: string;
  /** The object ID in the path. */
  readonly object?: string;
  /** Bypasses cached authorization results. */
  readonly fresh?: boolean;
  /** The identity in the verified client certificate, if HTTPS requires one. */
  readonly peer?: PeerIdentity | undefined;
}

/**
 * Identifies the caller of an HTTP API request by its ACL token. It throws an AppError (`unauthenticated` or `denied`)
 * if the caller is not admitted at all, or lacks the permission for a route that the agent serves without an RPC
 * (`security.here`).
 */
export interface Authenticator {
  authenticate(credentials: Credentials, route: Route): Identity | Promise<Identity>;
}

/** An authenticator that treats every caller as anonymous, for a region without ACLs. */
export const openAuthenticator: Authenticator = { authenticate: () => anonymous };

const anonymous: Identity = { accessorId: '' };

/** The health of an agent's server or client part. */
export interface ModeHealth {
  readonly ok: boolean;
  readonly message?: string;
}

/** Access to a server's scheduler workers and their settings. */
export interface AgentWorkers {
  list(): SchedulerWorkers;
  readonly config: SchedulerWorkersConfig;
  /** @throws AppError `invalid` */
  configure(wanted: SchedulerWorkersConfig): SchedulerWorkersConfig;
}

/** Settings passed with a reload request. They override the configuration files until the next reload. */
export interface ReloadOverrides {
  /** `false` has no effect. */
  readonly rpcUpgradeMode?: boolean;
  readonly heartbeatGraceMs?: number;
}

/** Operations on the gossip pool of this agent's server. */
export interface AgentPool {
  /** Joins other servers. `error` lists the addresses that failed, and why. */
  join(addresses: readonly string[]): Promise<{ readonly joined: number; readonly error: string }>;
  /** Marks a failed server as having left. @throws AppError if there is no member of this name */
  forceLeave(name: string, options: { readonly prune: boolean }): Promise<void>;
  /** Changes or lists the gossip keys of all servers. `ids` lists key IDs. @throws AppError if any server fails */
  keyring(operation: 'list' | 'ids' | 'install' | 'use' | 'remove', key: string): Promise<GossipKeyring>;
}

/** Information about, and operations on, the local agent, for the HTTP routes that it serves itself. */
export interface AgentInfo extends AgentDiagnostics {
  /** Configuration with Go's names and secrets redacted, this member, statistics in groups. */
  self(): {
    readonly config: Readonly<Record<string, unknown>>;
    readonly member: AgentMember;
    readonly stats: Readonly<Record<string, Readonly<Record<string, string>>>>;
  };
  /** Only the modes that run. */
  health(): { readonly server?: ModeHealth; readonly client?: ModeHealth };
  /** Id of the node that runs here; undefined without client mode. */
  nodeId(): string | undefined;
  /** Streams an allocation's ephemeral disk for migration. Returns undefined if the token is not its migration token. */
  movedDisk(allocId: string, token: string): AsyncIterable<Uint8Array> | undefined;
  /** Addresses of the servers that the client knows; undefined without client mode. */
  servers(): readonly string[] | undefined;
  setServers(addresses: readonly string[]): Promise<void>;
  /** `interval`: the last full one; `totals`: since the start; `labels` are added to each series. */
  metrics(): Promise<{
    readonly interval: MetricsSnapshot;
    readonly totals: MetricsSnapshot;
    readonly labels: Labels;
  }>;
  /** Inspects the certificates that the agent currently serves and has on disk. */
  tlsStatus(signal: AbortSignal): Promise<AgentTlsStatus>;
  /** Reloads the configuration. If it is invalid, this rejects and the old one stays in effect. */
  reload(overrides?: ReloadOverrides): Promise<void>;
  /** Starts leaving the cluster and shutting down. Undefined if the API may not stop this agent. */
  readonly leave?: (() => void) | undefined;
  /** TLS as it is in use, or as the configuration files have it now; rejects when these can't be used. */
  tls(configured: boolean): Promise<AgentTls>;
  /** telemetry.prometheus_metrics */
  readonly prometheus: boolean;
  /** Undefined if the agent is not a server. */
  pool(): AgentPool | undefined;
  /** Undefined if the agent is not a server. */
  workers(): AgentWorkers | undefined;
}

/**
 * An HTTP API request to parse a job file: its source text, variable values, HCL version and whether to fill in
 * defaults.
 */
export interface ParseJobRequest {
  readonly source: string;
  /** The text of a variables file, or '' for none. */
  readonly variables: string;
  /** Values as `-var` takes them, `name=value`. They override the variables file. */
  readonly flags: readonly string[];
  /** Whether to use the HCL1 grammar. */
  readonly hcl1: boolean;
  /** Whether to fill in defaults. */
  readonly canonicalize: boolean;
}

/**
 * The function with which the HTTP API parses a submitted job file, without file access. It throws an AppError whose
 * message shows the error's position.
 */
export type ParseJob = (request: ParseJobRequest) => Promise<Input<JobSpec>> | Input<JobSpec>;

/**
 * The agent's services that HTTP route handlers use: RPC, local agent information, job parsing and the Consul catalog.
 */
export interface Services {
  readonly rpc: RpcCaller;
  readonly agent: AgentInfo;
  readonly parseJob: ParseJob;
  /** Converts a Compose file without file access. Absent where only part of the API is served. */
  readonly convertCompose?: (
    request: Static<typeof ComposeBody>,
    oversubscription: Oversubscription,
  ) => Promise<Static<typeof ConvertedCompose>>;
  readonly clock: Clock;
  readonly log: Logger;
  /** The agent's side of the Consul-compatible API. Absent if the catalog is disabled. */
  readonly catalog?: CatalogAgent;
  /** Returns the Connect native task on this node that a token belongs to, if any. Absent without a client. */
  readonly nativeMeshTask?: ((token: string) => NativeMeshTask | undefined) | undefined;
}

/**
 * Everything that the HTTP API server needs from the rest of the agent, such as the services that its route handlers
 * call and the authenticator of requests.
 */
export interface HttpDependencies extends Services {
  readonly authenticator: Authenticator;
  /** Verifies a workload identity in a region without ACLs, and throws an AppError if it is invalid. Absent: none is valid. */
  readonly checkTask?: (token: string) => Promise<void>;
  readonly auditor: Auditor;
  /** Records the requests that reach no server's RPC endpoint. */
  readonly evidence?: EvidenceRecorder;
  /** Looks up an allocation for the audit log. Only servers can. */
  readonly findAllocation?: (id: string) => Pick<Allocation, 'Namespace' | 'JobID'> | undefined;
  readonly metrics: Metrics;
  /** Returns false for a connection from outside the networks that may reach the API. */
  readonly admits?: (socket: Socket) => boolean;
  /** Decides whether the port speaks HTTPS; without it the port is plain. */
  readonly tls?: TlsStore;
}

/** The listen addresses and settings of the agent's HTTP API server. */
export interface HttpOptions {
  /** One listener each; port 0 takes any free port. */
  readonly addresses: readonly { readonly host: string; readonly port: number }[];
  /** Ports for browsers, which require a token instead of a client certificate. */
  readonly browserAddresses?: readonly { readonly host: string; readonly port: number }[];
  /** Region of this agent: where a request goes that names none. */
  readonly region: string;
  /** http_max_conns_per_client. 0 means no limit. */
  readonly maxConnectionsPerClient?: number;
  /** https_handshake_timeout in milliseconds. 0 selects the default. */
  readonly handshakeTimeoutMs?: number;
  /** Milliseconds for the head of a request to arrive; for tests. */
  readonly headTimeoutMs?: number;
  /** Rate limits per token and per address. */
  readonly rates?: RateOptions;
  /** http_api_response_headers */
  readonly responseHeaders?: Readonly<Record<string, string>>;
  /** Host names that browsers may use, in addition to IP addresses and localhost. */
  readonly hostNames?: readonly string[];
  /** Directory with the built UI; without it the UI is disabled. */
  readonly uiDirectory?: string;
  /** The `ui.label` setting, which the UI shows on every page. Colors are CSS values, or '' for the default. */
  readonly uiLabel?: { readonly text: string; readonly backgroundColor: string; readonly textColor: string };
}

/** The HTTP rate limits per token and per IP address. */
export interface RateOptions {
  /** Cost units per second for one token; 0: unlimited. See `rateCosts`. */
  readonly perToken: number;
  /** Cost units per second for one address. Loopback is exempt. */
  readonly perAddress: number;
  /** Whether management tokens are exempt. */
  readonly exemptManagement: boolean;
}
