// SPDX-License-Identifier: MPL-2.0
// What an agent and the DNS proxy of its tasks exchange. The proxy outlives upgrades of the agent, so these formats may only
// gain optional fields.

/**
 * A task as the node's DNS proxy knows it: its ID, its namespace, and the sockets and source address that identify its
 * queries.
 */
export interface DnsProxyTask {
  readonly id: string;
  /** Limits apply per namespace. */
  readonly namespace: string;
  /** The socket keeper's names for the sockets at which its queries arrive. */
  readonly udp: string;
  readonly tcp: string;
  /** The address that identifies it on sockets that tasks share, or '' until that is known. Absent for its own sockets. */
  readonly source?: string | undefined;
  /** The `name:address` entries, in lower case and IPv4, that the proxy answers itself. */
  readonly hosts?: readonly string[];
  /** The zones of the cluster network in which its names are looked up first. */
  readonly zones?: readonly string[];
  /** Whether its queries must not reach the host's resolvers. */
  readonly isInternal?: boolean;
  /** Whether its queries for other names fail, so that it asks the next server of its resolv.conf itself. */
  readonly hasOwnServers?: boolean;
  /** Outside cluster mode: pairs of a name in another namespace and its addresses, which spaces separate. */
  readonly callees?: readonly (readonly string[])[];
}

/** The configuration of the DNS proxy for tasks. */
export interface DnsProxyConfig {
  readonly tasks: readonly DnsProxyTask[];
  /** The catalog's domains. Other names go to the host's resolvers. */
  readonly domains: readonly [string, ...string[]];
  /** Maximum age in milliseconds of a response that is repeated while the agent or the servers are away; 0 for none. */
  readonly maxStaleMs: number;
  /** The zones of the cluster network, each as `[name, address]` pairs. */
  readonly zones?: Readonly<Record<string, readonly (readonly [string, string])[]>>;
}

/** A task's DNS query for a catalog name, which the proxy passes to the agent. */
export interface DnsProxyQuery {
  readonly serial: number;
  readonly task: string;
  readonly transport: 'udp' | 'tcp';
  /** In base64. */
  readonly packet: string;
}

/** The DNS response packet that the agent returns to the node's DNS proxy for a task's query of a Consul name. */
export interface DnsProxyReply {
  readonly serial: number;
  /** In base64, or '' if the agent can't respond for this task yet. */
  readonly packet: string;
}
