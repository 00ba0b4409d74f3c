// SPDX-License-Identifier: MPL-2.0
// What setting up and upgrading machines need from the calling command.

import type { NodeListStub, ServerHealth } from '@serai/api';
import type { Clock, Secret } from '#base';
import type { HostFacts } from './facts.ts';
import type { RemoteHost } from './ssh.ts';

/** A host, and what it looked like when it was last inspected. */
export interface Machine {
  readonly host: RemoteHost;
  readonly facts: HostFacts;
}

/** A cluster's own view of its agents. */
export interface Members {
  readonly servers: readonly Pick<ServerHealth, 'ID' | 'Name' | 'Address' | 'Leader' | 'Healthy'>[];
  readonly nodes: readonly Pick<NodeListStub, 'ID' | 'Name' | 'Status' | 'Drivers'>[];
  /** The release of Serai on each machine that is up, by node ID. */
  readonly versions?: ReadonlyMap<string, string>;
  /** The IDs of the nodes whose ingress serves the current routes. */
  readonly ingresses: readonly string[];
  readonly failureTolerance: number;
}

/** Requests to a cluster, with a management token. */
export interface Cluster {
  members(): Promise<Members>;
  /** Like `members`, with their versions, and with the clients that have been off for so long that their nodes were collected. */
  allMembers(): Promise<Members>;
  /** Runs work that restarts an agent, while no other command or operation does. */
  whileLocked<T>(work: () => Promise<T>): Promise<T>;
  /** The version that each server of the region has announced last, even if it has failed since. */
  serverVersions(): Promise<string[]>;
  /** Lets a client serve the ingress. */
  admitIngress(nodeId: string): Promise<void>;
  /** Resolves if the node's agent responds through the servers. */
  ping(nodeId: string): Promise<void>;
  /** Creates a token that works once. */
  joinToken(
    role: 'server' | 'client',
    machine: { readonly hasIngress: boolean },
  ): Promise<{ readonly token: Secret; readonly region: string }>;
}

/** The environment of one command. */
export interface Session {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Paths of the packages that the user gave. */
  readonly packages: readonly string[];
  /** Reports progress, on one host or in general. */
  readonly report: (text: string, host?: RemoteHost) => void;
}
