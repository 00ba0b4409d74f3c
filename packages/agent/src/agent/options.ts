// SPDX-License-Identifier: MPL-2.0
// Everything an agent needs to know, in the terms of its parts. Made from the compiled configuration by from-config.ts.

import type { LogLevel } from '#base';
import type { TlsOptions } from '#certs';
import type { ClientConsulOptions, ClientOptions } from '#client';
import type { CatalogOptions } from '#consul';
import type { DriverRegistryOptions } from '#drivers';
import type { EngineOptions } from '#engine';
import type { HttpOptions } from '#http';
import type { GossipSettings } from '#membership';
import type { YamuxLimits } from '#rpc';
import type { ServerOptions } from '#server';
import type { AuditOptions } from './audit-trail.ts';
import type { ArtifactOptions } from './client-options/artifact-options.ts';

export interface LogOptions {
  readonly level: LogLevel;
  readonly json: boolean;
  /** '' : none */
  readonly file: string;
  /** a file that grew to this size is closed and numbered, in bytes; 0: never */
  readonly rotateBytes: number;
  /** … or that is this old, in milliseconds */
  readonly rotateMs: number;
  /** closed files kept; 0: all, -1: none */
  readonly maxFiles: number;
}

export interface AgentOptions {
  readonly name: string;
  readonly region: string;
  readonly datacenter: string;
  /** absolute; made with mode 0711, what is secret in it with 0700 */
  readonly dataDir: string;
  /** remove dataDir when the agent ends */
  readonly temporaryData: boolean;
  readonly dev: boolean;
  /** profiles may be taken over the API */
  readonly debug: boolean;
  /** null: this agent is no server. `serverId` is replaced by the one stored in dataDir. */
  readonly server: ServerOptions | null;
  /** of a server; null: it knows of no other */
  readonly gossip: GossipSettings | null;
  /** where the state of a server lies */
  readonly state: EngineOptions;
  readonly client: ClientOptions | null;
  /** signals by which it ends for good, not for a restart */
  readonly leaveOn: { readonly interrupt: boolean; readonly terminate: boolean };
  /** connections to servers */
  readonly rpc: { readonly yamux: Partial<YamuxLimits>; readonly dialTimeoutMs: number };
  /** `host:port` of servers, for a client without a server in the same agent */
  readonly servers: readonly string[];
  readonly drivers: DriverRegistryOptions;
  readonly artifacts: ArtifactOptions;
  /** for an agent without a server; `ttlMs`: how long answers of servers about tokens are kept */
  readonly acl: { readonly enabled: boolean; readonly ttlMs: number };
  readonly http: HttpOptions;
  /** Consul's API and DNS; left out: this agent does not answer them */
  readonly catalog?: CatalogOptions | undefined;
  /** the Consul of this machine; left out: there is none */
  readonly consul?: ClientConsulOptions | undefined;
  readonly tls: TlsOptions;
  /** Protections that may be off although the stored data had them. Default: none. */
  readonly allowedDowngrades?: readonly string[];
  readonly log: LogOptions;
  /** null: nothing is recorded */
  readonly audit: AuditOptions | null;
  readonly telemetry: {
    /** summaries of jobs that were dispatched or launched by a schedule, too */
    readonly childJobs: boolean;
    readonly prometheus: boolean;
    readonly hostLabel: string;
    readonly intervalMs: number;
  };
  readonly version: { readonly serai: string; readonly nomad: string };
  /** `config` of /v1/agent/self: Go's names, secrets redacted */
  readonly shownConfig: Readonly<Record<string, unknown>>;
}
