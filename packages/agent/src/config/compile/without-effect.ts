// SPDX-License-Identifier: MPL-2.0
// Warns about configuration keys that Serai accepts but ignores. A test compares these lists with the keys that the agent
// reads, so remove a key here when you implement it.

import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

const within = (block: string, names: string): string[] => names.split(' ').map((name) => `${block}${name}`);

const scrape = 'scrape the agent: telemetry { prometheus_metrics = true }, /v1/metrics?format=prometheus';

/** Advice, and the keys that it applies to. `<name>` stands for a block's label. */
const groups: readonly (readonly [string, readonly string[]])[] = [
  [
    'write the log to a file (log_file), or use the systemd journal',
    ['enable_syslog', 'syslog_facility', 'eventlog.enabled', 'eventlog.level'],
  ],
  ['log lines name their component instead', ['log_include_location']],
  ['set it at the top level', ['server.data_dir', 'server.log_file', 'client.log_file']],
  [
    'drivers are built in, and plugin binaries are not started',
    [
      'plugin_dir',
      'plugin.<name>.args',
      ...within(
        'client.',
        'client_min_port client_max_port alloc_mounts_dir users.dynamic_user_min users.dynamic_user_max',
      ),
    ],
  ],
  [
    'the state is not stored in Raft',
    [
      ...within(
        'server.raft_',
        'protocol multiplier snapshot_threshold snapshot_interval trailing_logs boltdb.no_freelist_sync',
      ),
      ...within(
        'server.raft_logstore.',
        'backend disable_log_cache boltdb.no_freelist_sync wal.segment_size_mb verification.enabled verification.interval',
      ),
    ],
  ],
  ['all servers are voting members', within('server.', 'non_voting_server redundancy_zone upgrade_version')],
  [
    'use "serai operator autopilot set-config"',
    within(
      'autopilot.',
      'cleanup_dead_servers last_contact_threshold max_trailing_logs min_quorum server_stabilization_time enable_redundancy_zones disable_upgrade_migration enable_custom_upgrades',
    ),
  ],
  [
    'Serai needs no license and reports no usage',
    [
      ...within('server.', 'license_path non_production'),
      ...within('reporting.', 'address export_interval snapshot_retention_time license.enabled'),
    ],
  ],
  [
    'remove it',
    [
      ...within('server.', 'deploy_query_rate_limit plan_apply_pipeline start_timeout'),
      ...within('server.plan_rejection_tracker.', 'enabled node_threshold node_window'),
      ...within('client.', 'cpu_disable_dmidecode stats.data_points stats.collection_interval'),
      ...within('client.fingerprint.<name>.', 'enabled retry_interval retry_attempts exit_on_failure'),
      ...within('ui.', 'show_cli_hints consul.ui_url vault.ui_url'),
    ],
  ],
  [
    'a client never stops trying to reach its servers',
    within('client.server_join.', 'retry_max retry_interval'),
  ],
  ['node IDs are always random', ['client.no_host_uuid']],
  ['remove the volumes of a lost node with "serai volume delete"', ['client.gc_volumes_on_node_gc']],
  ['variables are never read stale', ['client.template.max_stale']],
  ['these artifact sources are not supported', within('client.artifact.', 'gcs_timeout hg_timeout')],
  [
    'drain first: serai node drain -enable -self',
    within('client.drain_on_shutdown.', 'deadline force ignore_system_jobs'),
  ],
  [
    scrape,
    [
      ...within('telemetry.', 'statsd_address statsite_address datadog_address datadog_tags'),
      ...within(
        'telemetry.circonus_',
        'api_token api_app api_url submission_interval submission_url broker_id broker_select_tag',
      ),
      ...within(
        'telemetry.circonus_check_',
        'id force_metric_activation instance_id search_tag tags display_name',
      ),
    ],
  ],
  [
    'filter and relabel metrics in Prometheus',
    within(
      'telemetry.',
      'in_memory_retention_period use_node_name filter_default prefix_filter disable_allocation_hook_metrics disable_quota_utilization_metrics disable_rpc_rate_metrics_labels',
    ),
  ],
  ['jobs carry no Consul token; see consul.require_login', ['consul.allow_unauthenticated']],
  ["a service's identity is not given to tasks", within('consul.service_identity.', 'env file')],
  [
    'only vault.default_identity has extra claims',
    within('consul.', 'service_identity.extra_claims task_identity.extra_claims'),
  ],
  [
    'the built-in mesh does not use Consul or Envoy',
    within('consul.', 'grpc_address grpc_ca_file share_ssl'),
  ],
  ['Consul namespaces are not supported', ['consul.namespace']],
  ['changes to tokens take effect immediately', ['catalog.acl.token_ttl']],
  ['changes to policies take effect immediately', ['catalog.acl.policy_ttl']],
  ['changes to roles take effect immediately', ['catalog.acl.role_ttl']],
  ['each region has its own tokens', ['catalog.acl.enable_token_replication']],
  ['read access to keys includes listing them', ['catalog.acl.enable_key_list_policy']],
  [
    'the web UI has a fixed content security policy',
    within(
      'ui.content_security_policy.',
      'connect_src default_src form_action frame_ancestors img_src script_src style_src',
    ),
  ],
  [
    'policies can use only the built-in imports',
    within('sentinel.', 'import.<name>.path import.<name>.args additional_enabled_modules'),
  ],
  [
    'cloud key management is not supported; use keyring "aead" or "transit"',
    within(
      'keyring.<name>.',
      'region access_key secret_key session_token kms_key_id endpoint tenant_id client_id client_secret environment vault_name resource credentials project key_ring crypto_key',
    ),
  ],
];

/** The agent configuration keys that Serai accepts but ignores, each with advice on what to use instead. */
export const withoutEffect: Readonly<Record<string, string>> = Object.fromEntries(
  groups.flatMap(([advice, keys]) => keys.map((key) => [key, advice])),
);

/** Warns about each configuration key that is set but has no effect, and rejects those that promise a restriction. */
export function checkWithoutEffect({ consul, catalog }: AgentSettings, problems: ConfigProblems): void {
  const restricts: Readonly<Record<string, boolean>> = {
    'consul.allow_unauthenticated': !consul.allowUnauthenticated && !consul.requireLogin,
    'catalog.acl.enable_key_list_policy': catalog.acl.enableKeyListPolicy,
  };
  for (const [pattern, instead] of Object.entries(withoutEffect))
    for (const key of problems.setKeys(pattern))
      if (restricts[key]) problems.error(key, `${key} would restrict nothing, so remove it; ${instead}`);
      else problems.warning(key, `${key} has no effect in this version; ${instead}`);
}
