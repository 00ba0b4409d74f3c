// SPDX-License-Identifier: MPL-2.0
// Consul configuration keys that are accepted but ignored. Each reason completes "has no effect: ", and '' marks a key
// that nobody would miss.

const mesh = 'the built-in mesh has no settings here';
const paid = 'it is a Consul Enterprise feature';
const oneRegion = 'a region is one datacenter';
const ownPace = 'these timings are not configurable';
const writtenAtOnce = 'the state is written continuously';
const nothingSent = 'nothing is sent anywhere';

/** Consul configuration keys that Serai ignores, each with the reason for its warning, or '' for no warning. */
export const ignoredKeys: Readonly<Record<string, string>> = {
  // Servers
  autopilot: 'use "serai operator autopilot set-config"',
  gossip_lan: ownPace,
  performance: ownPace,
  protocol: 'there is one protocol',
  raft_boltdb: writtenAtOnce,
  raft_logstore: writtenAtOnce,
  raft_protocol: 'there is one protocol',
  raft_snapshot_interval: writtenAtOnce,
  raft_snapshot_threshold: writtenAtOnce,
  raft_trailing_logs: writtenAtOnce,
  reconnect_timeout: 'failed members are removed after a fixed time',
  rpc: '',
  serf_lan_allowed_cidrs: 'restrict membership with a gossip key: set encrypt',
  server_rejoin_age_max: '',
  snapshot_agent: '"serai operator snapshot agent" saves the state regularly',
  // Other datacenters
  advertise_addr_wan: oneRegion,
  advertise_addr_wan_ipv4: oneRegion,
  advertise_addr_wan_ipv6: oneRegion,
  advertise_reconnect_timeout: 'failed members are removed after a fixed time',
  enable_acl_replication: oneRegion,
  gossip_wan: oneRegion,
  primary_datacenter: oneRegion,
  reconnect_timeout_wan: oneRegion,
  retry_interval_wan: oneRegion,
  retry_join_wan: oneRegion,
  retry_max_wan: oneRegion,
  serf_wan: oneRegion,
  serf_wan_allowed_cidrs: oneRegion,
  start_join_wan: oneRegion,
  tagged_addresses: 'a node has one address in the catalog',
  translate_wan_addrs: oneRegion,
  // Mesh
  auto_config: 'give each agent its own configuration',
  auto_encrypt: 'give each agent its own certificate: "consul tls cert create -client"',
  config_entries: mesh,
  enable_central_service_config: '',
  peering: mesh,
  primary_gateways: mesh,
  primary_gateways_interval: mesh,
  xds: mesh,
  // Reads and checks
  cache: '',
  check_output_max_size: 'check output is limited to 4 KiB',
  check_update_interval: 'check results are synced immediately',
  default_query_time: 'blocking queries wait five minutes unless they set wait',
  disable_coordinates: '',
  disable_http_unprintable_char_filter: 'names with unprintable characters are always rejected',
  discard_check_output: 'the output of checks is shown',
  discovery_max_stale: 'each request sets its own staleness limit',
  enable_agent_tls_for_checks: 'checks do not present a client certificate',
  max_query_time: 'blocking queries wait at most ten minutes',
  session_ttl_min: 'the minimum session TTL is 10 seconds',
  use_streaming_backend: '',
  watches: '"consul watch" runs a command after each change',
  // The process
  auto_reload_config: '"consul reload" and SIGHUP read the files again',
  disable_anonymous_signature: nothingSent,
  disable_host_node_id: 'node IDs are random',
  disable_keyring_file: '',
  disable_remote_exec: '',
  disable_update_check: nothingSent,
  enable_debug: '',
  enable_syslog: 'the log goes to standard output, and to log_file',
  encrypt_verify_incoming: '',
  encrypt_verify_outgoing: '',
  experiments: '',
  limits: 'the limits are those of docs/reference/limits.md',
  server_name: '',
  syslog_facility: 'the log goes to standard output, and to log_file',
  telemetry: 'metrics are at /v1/agent/metrics',
  tls_prefer_server_cipher_suites: '',
  ui_config: '',
  unix_sockets: 'the catalog listens only on network addresses',
  version: '',
  // HashiCorp's cloud services
  cloud: nothingSent,
  reporting: nothingSent,
  // Consul Enterprise
  audit: `${paid}. Use the audit block of Serai's own configuration, and search its log with "serai audit"`,
  license_path: paid,
  locality: paid,
  non_voting_server: paid,
  partition: paid,
  read_replica: paid,
  segment: paid,
  segments: 'there are no network segments',
};
