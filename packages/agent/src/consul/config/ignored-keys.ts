// SPDX-License-Identifier: MPL-2.0
// Consul configuration keys that are accepted but ignored. Each reason completes "has no effect: ", and '' marks a key
// that nobody would miss.

const mesh = 'there is no mesh';
const paid = 'it is of Consul Enterprise';
const oneRegion = 'a region is one datacenter';
const ownPace = 'the servers choose their own pace';
const writtenAtOnce = 'the state is written continuously';
const nothingSent = 'nothing is sent anywhere';

export const ignoredKeys: Readonly<Record<string, string>> = {
  // Servers
  autopilot: '"serai operator autopilot set-config" changes how servers are looked after',
  gossip_lan: ownPace,
  performance: ownPace,
  protocol: 'there is one protocol',
  raft_boltdb: writtenAtOnce,
  raft_logstore: writtenAtOnce,
  raft_protocol: 'there is one protocol',
  raft_snapshot_interval: writtenAtOnce,
  raft_snapshot_threshold: writtenAtOnce,
  raft_trailing_logs: writtenAtOnce,
  reconnect_timeout: 'members that fail are forgotten after their time',
  rpc: '',
  serf_lan_allowed_cidrs: 'who has no key of gossip stays out: set encrypt',
  server_rejoin_age_max: '',
  snapshot_agent: '"serai operator snapshot agent" saves the state regularly',
  // Other datacenters
  advertise_addr_wan: oneRegion,
  advertise_addr_wan_ipv4: oneRegion,
  advertise_addr_wan_ipv6: oneRegion,
  advertise_reconnect_timeout: 'members that fail are forgotten after their time',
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
  connect: mesh,
  enable_central_service_config: '',
  peering: mesh,
  primary_gateways: mesh,
  primary_gateways_interval: mesh,
  xds: mesh,
  // Reads and checks
  cache: '',
  check_output_max_size: 'of the output of a check 4 KiB are kept',
  check_update_interval: 'what a check finds is told at once',
  default_query_time: 'who waits says how long; without a word it is five minutes',
  disable_coordinates: '',
  disable_http_unprintable_char_filter: 'names with characters that can not be printed are refused',
  discard_check_output: 'the output of checks is shown',
  discovery_max_stale: 'who reads says how old an answer may be',
  enable_agent_tls_for_checks: 'checks show no certificate',
  max_query_time: 'who waits is answered after ten minutes at most',
  session_ttl_min: 'the shortest time of a session is 10 seconds',
  use_streaming_backend: '',
  watches: '"consul watch" runs a command after each change',
  // The process
  auto_reload_config: '"consul reload" and SIGHUP read the files again',
  disable_anonymous_signature: nothingSent,
  disable_host_node_id: 'IDs of nodes are random',
  disable_keyring_file: '',
  disable_remote_exec: '',
  disable_update_check: nothingSent,
  enable_debug: '',
  enable_syslog: 'the log goes to standard output, and to log_file',
  encrypt_verify_incoming: '',
  encrypt_verify_outgoing: '',
  experiments: '',
  limits: 'the limits are those of docs/reference/limits.md',
  pid_file: 'your supervisor of services knows the process',
  server_name: '',
  syslog_facility: 'the log goes to standard output, and to log_file',
  telemetry: 'metrics are at /v1/agent/metrics',
  tls_prefer_server_cipher_suites: '',
  ui_config: '',
  unix_sockets: 'the catalog listens at addresses of the network only',
  version: '',
  // Services of the company
  cloud: nothingSent,
  reporting: nothingSent,
  // The paid edition
  audit: `${paid}. "serai audit" searches the log that an audit block of Serai's own configuration makes`,
  license_path: paid,
  locality: paid,
  non_voting_server: paid,
  partition: paid,
  read_replica: paid,
  segment: paid,
  segments: 'there are no network segments',
};
