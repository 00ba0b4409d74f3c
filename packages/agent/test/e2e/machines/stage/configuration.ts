// SPDX-License-Identifier: MPL-2.0
// Configuration of the agents in a multi-machine test cluster.

/** Returns a host's address. Servers have the lowest numbers, and clients start at 11. */
export const addressOf = (number: number): string => `10.77.0.${number}`;

/** Shortens RPC timeouts so that failures are detected in seconds instead of minutes. */
export const rpc = `rpc {
  keep_alive_interval      = "1s"
  connection_write_timeout = "2s"
  dial_timeout             = "2s"
}`;

/**
 * Heartbeat timeouts of a server. The defaults are short so that lost nodes are detected quickly, but a busy machine
 * can stall for seconds.
 */
export interface Heartbeats {
  readonly heartbeatGrace?: string;
  /** Heartbeat TTL of all clients after a leader change. */
  readonly failoverMs?: number;
}

/** Returns the configuration of a single server. */
export const serverConfig = ({ heartbeatGrace = '4s', failoverMs = 6_000 }: Heartbeats): string => `server {
  enabled              = true
  bootstrap_expect     = 1
  heartbeat_grace      = "${heartbeatGrace}"
  min_heartbeat_ttl    = "500ms"
  failover_heartbeat_ttl = "${failoverMs}ms"
}`;

/**
 * Returns the settings that all servers of a multi-server cluster share, however they join. Clients have time to notice
 * an unresponsive server, and garbage collection runs frequently.
 */
const memberLines = ({
  heartbeatGrace = '8s',
  failoverMs = 20_000,
}: Heartbeats): string => `enabled              = true
  heartbeat_grace      = "${heartbeatGrace}"
  min_heartbeat_ttl    = "500ms"
  failover_heartbeat_ttl = "${failoverMs}ms"
  job_gc_interval      = "5s"`;

export interface MemberPlace extends Heartbeats {
  readonly directory: string;
  readonly name: string;
  /** Starts at 1. */
  readonly number: number;
  readonly servers: number;
  /** The gossip key. */
  readonly key: string;
  /** The binary to run as etcd. */
  readonly etcd: string;
}

/**
 * Returns the configuration of one of several servers, which discover each other and replicate their state over TLS.
 * They reject requests that they can't write to the audit log.
 */
export const memberConfig = ({ directory, servers, key, etcd, ...beats }: MemberPlace): string => `server {
  ${memberLines(beats)}
  bootstrap_expect     = ${servers}
  encrypt              = "${key}"
  server_join {
    retry_join     = ["${addressOf(1)}:4648", "${addressOf(2)}:4648"]
    retry_interval = "2s"
  }
  state {
    etcd_binary = "${etcd}"
  }
}
audit {
  enabled = true
}
${filesTls(directory, 'server')}`;

/** Returns a `tls` block for long-lived, pre-generated certificates. */
export const filesTls = (directory: string, role: 'server' | 'client'): string => `tls {
  rpc                    = true
  verify_server_hostname = true
  ca_file                = "${directory}/nomad-agent-ca.pem"
  cert_file              = "${directory}/global-${role}-nomad.pem"
  key_file               = "${directory}/global-${role}-nomad-key.pem"
}`;

/**
 * Returns the configuration of a server that uses the built-in CA. The first server creates the CA, and the others join
 * with a token.
 */
export const ownCaMember = (of: MemberPlace, leafTtl: string): string => `server {
  ${memberLines(of)}
  ${of.number === 1 ? `bootstrap_expect = 1\n  encrypt = "${of.key}"` : ''}
  state {
    engine      = "etcd"
    etcd_binary = "${of.etcd}"
  }
}
${of.number === 1 ? '' : `client {\n  servers = ${rpcAddresses(of.servers, of.number)}\n}`}
${ownCaTls(of, leafTtl)}`;

export const ownCaTls = (
  { directory, name }: Pick<MemberPlace, 'directory' | 'name'>,
  leafTtl: string,
): string => `tls {
  auto            = true
  leaf_ttl        = "${leafTtl}"
  join_token_file = "${tokenFile(directory, name)}"
}`;

export const tokenFile = (directory: string, name: string): string => `${directory}/${name}.token`;

const rpcAddresses = (servers: number, but = 0): string => {
  const all = Array.from({ length: servers }, (_, i) => i + 1).filter((number) => number !== but);
  return `[${all.map((number) => `"${addressOf(number)}:4647"`).join(', ')}]`;
};

export const clientConfig = (servers: number): string => `client {
  enabled = true
  servers = ${rpcAddresses(servers)}
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}`;
