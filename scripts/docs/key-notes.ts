// SPDX-License-Identifier: MPL-2.0
// size: one line per configuration key
// Descriptions of the configuration keys that have an effect. A test requires one for each such key.

/** The description of each configuration key in the reference. */
export const keyNotes: Readonly<Record<string, string>> = {
  region: 'Region of this agent.',
  datacenter: 'Datacenter of this agent. Jobs select nodes by datacenter.',
  name: 'Name of the agent and its node. Default: the host name.',
  data_dir: 'Absolute path of the directory for persistent data. Created with mode 0711.',
  bind_addr: 'Address to listen on. `-dev`: 127.0.0.1.',
  log_level: 'TRACE, DEBUG, INFO, WARN, ERROR or OFF. `-dev`: DEBUG.',
  log_json: 'Write logs as JSON.',
  log_file: 'Also write logs to this file. A path that ends in `/` is a directory.',
  log_rotate_bytes: 'Rotate the log file when it reaches this size in bytes. 0: never.',
  log_rotate_duration: 'Rotate the log file when it reaches this age.',
  log_rotate_max_files: 'Number of rotated log files to keep. 0: all, -1: none.',
  http_api_response_headers: 'Headers added to every HTTP API response.',
  'ports.http': 'Port of the HTTP API.',
  'ports.rpc': 'Port for RPC between servers and clients.',
  'ports.serf': 'UDP and TCP port for gossip between servers.',
  'addresses.http': 'Space-separated bind addresses of the HTTP API. Default: `bind_addr`.',
  'addresses.rpc': 'Bind address for RPC. Default: `bind_addr`.',
  'addresses.serf':
    'Bind address for gossip. Default: [the advertised address](agent.md#choice-of-address), or `bind_addr`.',
  'advertise.http': 'Advertised HTTP address, with an optional port.',
  'advertise.rpc': 'RPC address advertised to clients, with an optional port.',
  'advertise.serf': 'Gossip address advertised to other servers.',
  'server.enabled': 'Run as a server.',
  'server.authoritative_region':
    'Region that is the source of truth for policies, roles and global tokens. Default: this region.',
  'acl.replication_token':
    'Management token of the authoritative region, used to replicate policies, roles and global tokens.',
  'server.bootstrap_expect':
    'Number of servers to wait for before bootstrapping a new region. 0: run alone, or join the servers in `server_join`.',
  'server.num_schedulers': 'Number of evaluations processed concurrently. 0: one per processor, at most 4.',
  'server.enabled_schedulers': 'Job types that this server schedules. Default: all four.',
  'server.client_introduction.enforcement':
    'How new nodes are admitted. `strict`: require an introduction token or a `tls.auto` certificate. `warn`: log nodes that have neither a token nor a certificate. `none`: no check. `auto`: `warn` if ACLs are enabled.',
  'server.client_introduction.default_identity_ttl': 'Default lifetime of an introduction token.',
  'server.client_introduction.max_identity_ttl': 'Maximum lifetime of an introduction token.',
  'server.node_gc_threshold':
    'Remove nodes that have been down for this long. Ingress nodes stay for at least 72 hours.',
  'server.job_gc_interval': 'Interval between garbage collections.',
  'server.csi_volume_claim_gc_interval':
    'Interval between checks for CSI volume claims that a node should have released.',
  'server.csi_volume_claim_gc_threshold':
    'Release such a claim once its allocation has been terminal for this long.',
  'server.root_key_gc_interval': 'Interval between checks for root keys to rotate or remove.',
  'server.root_key_gc_threshold': 'How long an unused root key is kept after it was rotated.',
  'server.root_key_rotation_threshold': 'Age at which the active root key is rotated automatically.',
  'keyring.<name>.active':
    'Use this provider to wrap root keys. Without it, the block is ignored, even if it is the only one.',
  'keyring.<name>.address': '`transit`: Vault address. Default: `vault.address`.',
  'keyring.<name>.token': '`transit`: Vault token. Default: `vault.token`.',
  'keyring.<name>.key_name': '`transit`: name of the key.',
  'keyring.<name>.mount_path': '`transit`: mount path of the secrets engine. Default: `transit`.',
  'keyring.<name>.namespace': '`transit`: Vault namespace.',
  'keyring.<name>.disable_renewal': '`transit`: do not renew the token, because it is renewed externally.',
  'keyring.<name>.tls_ca_cert': '`transit`: CA certificate used to verify Vault.',
  'keyring.<name>.tls_client_cert': '`transit`: client certificate.',
  'keyring.<name>.tls_client_key': '`transit`: private key of the client certificate.',
  'keyring.<name>.tls_server_name': "`transit`: name expected in Vault's certificate.",
  'keyring.<name>.tls_skip_verify': '`transit`: skip certificate verification. Not for production.',
  'client.template.vault_default_lease_duration':
    'Interval for rereading Vault secrets that have no lease, such as key-value secrets.',
  'vault.name': 'Name of this Vault cluster, which jobs select with `cluster`. Each name has its own block.',
  'vault.enabled': 'Let tasks read secrets from Vault or OpenBao. See the [Vault guide](../guides/vault.md).',
  'vault.address': 'Vault address.',
  'vault.token':
    'Token that servers use to create task tokens. Also `VAULT_TOKEN`. Without it, tasks log in with their workload identity.',
  'vault.create_from_role':
    'On servers with a token: the token role used to create task tokens. On clients: the role that tasks log in with.',
  'vault.allow_unauthenticated':
    "On servers with a token: accept jobs whose submitter presents no Vault token with the job's policies, unless they are confined and outside `default`.",
  'vault.task_token_ttl': 'On servers with a token: the TTL of a task token.',
  'vault.namespace': 'Vault namespace for jobs that do not specify one. Also `VAULT_NAMESPACE`.',
  'vault.ca_file': 'CA certificate used to verify Vault.',
  'vault.ca_path': 'Directory of CA certificates used to verify Vault.',
  'vault.cert_file': 'Client certificate.',
  'vault.key_file': 'Private key of the client certificate.',
  'vault.tls_server_name': "Name expected in Vault's certificate.",
  'vault.tls_skip_verify': 'Skip certificate verification. Not for production.',
  'vault.jwt_auth_backend_path': 'On clients: mount path of the JWT auth method that tasks log in to.',
  'vault.default_identity.aud':
    'On servers: audience of the workload identity that tasks log in with. Default: `vault.io`.',
  'vault.default_identity.ttl': 'Lifetime of that identity. Default: `1h`.',
  'vault.default_identity.env': 'Also expose that identity to tasks in an environment variable.',
  'vault.default_identity.file': 'Also expose that identity to tasks in a file.',
  'vault.default_identity.extra_claims': 'Additional claims of that identity.',
  'server.oidc_issuer':
    "Public URL of this region's identity provider, used as the `iss` claim of workload identities.",
  'server.sealing_key':
    'Key that wraps the root keys: 32 bytes in base64. Prefer `SERAI_SEALING_KEY`. If unset, the key is kept in a file in the data directory.',
  'server.job_gc_threshold': 'Remove jobs that have been terminal for this long.',
  'server.acl_token_gc_threshold': 'Remove ACL tokens that expired this long ago.',
  'server.eval_gc_threshold': 'Remove evaluations and allocations that have been terminal for this long.',
  'server.batch_eval_gc_threshold': 'Like `eval_gc_threshold`, for batch jobs.',
  'server.deployment_gc_threshold': 'Remove deployments that have been terminal for this long.',
  'server.heartbeat_grace': "Time added to a client's heartbeat TTL before its node is marked down.",
  'server.min_heartbeat_ttl': 'Minimum heartbeat TTL of a client.',
  'server.max_heartbeats_per_second': 'Target for the maximum rate of heartbeats per second.',
  'server.failover_heartbeat_ttl':
    'How long a node may be silent after a server start, a leader change or an announced agent restart. By default it depends on the evidence and the number of nodes.',
  'server.job_default_priority':
    'Priority of jobs that do not specify one. Must be between 50 and `job_max_priority`.',
  'server.job_max_priority': 'Maximum job priority.',
  'server.job_max_source_size': 'Maximum size of a stored job source. 0: sources are not stored.',
  'server.job_tracked_versions': 'Number of versions kept per job.',
  'server.default_scheduler_config.scheduler_algorithm':
    'Initial setting of a new region: `binpack` packs allocations onto few nodes, `spread` distributes them evenly. Change it later with `operator scheduler set-config`.',
  'server.default_scheduler_config.memory_oversubscription_enabled':
    'Initial setting of a new region: let tasks use memory up to their `memory_max`.',
  'server.default_scheduler_config.reject_job_registration':
    'Initial setting of a new region: reject job registrations.',
  'server.default_scheduler_config.pause_eval_broker': 'Initial setting of a new region: pause scheduling.',
  'server.default_scheduler_config.preemption_config.system_scheduler_enabled':
    'Initial setting of a new region: let system jobs preempt lower-priority jobs.',
  'server.default_scheduler_config.preemption_config.sysbatch_scheduler_enabled':
    'Initial setting of a new region: let sysbatch jobs preempt lower-priority jobs.',
  'server.default_scheduler_config.preemption_config.batch_scheduler_enabled':
    'Initial setting of a new region: let batch jobs preempt lower-priority jobs.',
  'server.default_scheduler_config.preemption_config.service_scheduler_enabled':
    'Initial setting of a new region: let service jobs preempt lower-priority jobs.',
  'server.job_max_count': 'Maximum sum of the group counts of a job. 0: no limit.',
  'server.enable_event_broker': 'Enable the event stream.',
  'server.event_buffer_size':
    'Number of commits whose events are buffered for subscribers that start at an earlier index.',
  'server.search.fuzzy_enabled': 'Enable fuzzy search.',
  'server.search.limit_query':
    'Maximum number of matching objects of each type that a fuzzy search considers.',
  'server.search.limit_results': 'Maximum number of results of each type that a fuzzy search returns.',
  'server.search.min_term_length': 'Minimum length of a search term in characters.',
  'server.start_join':
    'Older form of `server_join.start_join`. The older forms cannot be combined with that block.',
  'server.retry_join': 'Older form of `server_join.retry_join`.',
  'server.server_join.start_join': 'Servers to join at startup. Cannot be combined with `retry_join`.',
  'server.retry_max': 'Older form of `server_join.retry_max`.',
  'server.retry_interval': 'Older form of `server_join.retry_interval`.',
  'server.server_join.retry_max': 'Number of attempts to join, after which the server gives up. 0: no limit.',
  'server.server_join.retry_interval': 'Maximum delay between attempts to join.',
  'server.server_join.retry_join': 'Servers to join, in this or another region.',
  leave_on_interrupt:
    'On SIGINT, a server leaves the cluster gracefully and gives up its membership in the state store.',
  leave_on_terminate: 'Like `leave_on_interrupt`, for SIGTERM.',
  'server.snapshot_interval':
    'Interval at which the server saves a [snapshot of the state](../guides/backups.md#snapshots-on-the-servers) in `<data_dir>/server/snapshots`. 0 turns this off.',
  'server.snapshot_retain': 'Number of those snapshots that are kept.',
  'server.gossip_key_rotation_threshold':
    'Age at which the leader rotates the gossip key of all servers. 0: never.',
  'server.rejoin_after_leave':
    'Rejoin previously known servers even after a graceful leave. A server that uses a managed etcd always rejoins.',
  'ingress.enabled':
    'Serve [published services](../guides/ingress.md) on this client. Set by `-ingress` of `serai up` and `serai join`.',
  'ingress.address': 'IP address on which the ingress listens. `0.0.0.0` includes IPv6.',
  'ingress.http_port':
    'Port for redirects to HTTPS and ACME challenges. A public CA must reach it as port 80.',
  'ingress.https_port': 'Port for HTTPS.',
  'ingress.trusted_proxies':
    'Addresses or networks of load balancers whose `X-Forwarded-For` and `X-Forwarded-Proto` headers are believed.',
  'ingress.proxy_protocol_from':
    'Addresses or networks of TCP load balancers. Their connections must start with a PROXY protocol header, version 1 or 2, which names the client.',
  'ingress.capacity':
    'Open requests, WebSockets and TCP connections that [this node holds](ingress.md#capacity). 0 means 8,192 per GiB of memory.',
  'ingress.access_log': "Write a line for each request to the agent's log.",
  'catalog.enabled':
    "Serve Consul's HTTP API and DNS, and keep this region's nodes and services in the catalog. Enabled by `serai up`.",
  'consul.name': 'Name of this Consul cluster. A block with a name other than `default` is ignored.',
  'consul.address':
    'The local Consul agent. With a `consul` block, [services, templates and discovery use it](../guides/services.md#use-your-own-consul).',
  'consul.auth': '`user:password` for HTTP basic authentication.',
  'consul.auto_advertise': 'Register this agent in Consul.',
  'consul.ca_file': "CA that verifies Consul's certificate.",
  'consul.cert_file': 'Client certificate for Consul.',
  'consul.checks_use_advertise': 'Have Consul check the advertised addresses instead of the bound ones.',
  'consul.client_auto_join': 'Look up servers in Consul while this client reaches none.',
  'consul.client_failures_before_critical': "Failures before the client's check is critical.",
  'consul.client_failures_before_warning': "Failures before the client's check is a warning.",
  'consul.client_http_check_name': "Name of the client's check.",
  'consul.client_service_name': 'Service under which a client registers.',
  'consul.key_file': 'Private key of `cert_file`.',
  'consul.server_auto_join': 'Join the servers in Consul while fewer than `bootstrap_expect` are alive.',
  'consul.server_failures_before_critical': "Failures before a server's check is critical.",
  'consul.server_failures_before_warning': "Failures before a server's check is a warning.",
  'consul.server_http_check_name': "Name of the check of a server's HTTP port.",
  'consul.server_rpc_check_name': "Name of the check of a server's RPC port.",
  'consul.server_serf_check_name': "Name of the check of a server's gossip port.",
  'consul.server_service_name': 'Service under which servers register, and which auto-join looks up.',
  'consul.ssl': 'Use HTTPS if `address` has no scheme.',
  'consul.tags': "Additional tags of the agent's services.",
  'consul.timeout': 'Timeout of a request to Consul.',
  'consul.token':
    'ACL token of the agent, and of services and templates that do not [log in](../guides/consul-login.md).',
  'consul.require_login':
    'On clients: never use `token` to register a service of a job or to render a template.',
  'consul.service_auth_method': 'On clients: the auth method that services log in to.',
  'consul.task_auth_method': 'On clients: the auth method that tasks log in to.',
  'consul.service_identity.aud': 'On servers: gives each Consul service an identity with this audience.',
  'consul.service_identity.ttl': "Lifetime of a service's identity.",
  'consul.task_identity.aud':
    'On servers: gives each task with a `consul` block an identity with this audience.',
  'consul.task_identity.ttl': "Lifetime of a task's identity.",
  'consul.task_identity.env': 'Also provide the identity in `NOMAD_TOKEN_consul_default`.',
  'consul.task_identity.file': 'Also provide the identity in `secrets/nomad_consul_default.jwt`.',
  'client.template.use_client_consul_token':
    'Templates of a task without a Consul login read with `consul.token`.',
  'consul.verify_ssl': "Verify Consul's certificate.",
  'catalog.ui':
    "Serve a read-only page with the services, nodes and checks at `/ui/` of the catalog's HTTP ports.",
  'catalog.connect.enabled':
    'On servers: allow the service mesh. If false, jobs with `connect` blocks are rejected and no mesh certificate is issued or renewed.',
  'catalog.connect.cluster_id':
    'On servers: a UUID that makes the trust domain of the service mesh `<cluster_id>.consul` instead of a random one. It applies only when the mesh CA is first created.',
  'catalog.replace_consul':
    'Ignores the `consul` block, so that a [migrated client](../guides/coming-from-nomad.md#migrate-consul-and-connect-jobs) uses the catalog.',
  'catalog.enable_local_script_checks':
    'Allow script checks from the configuration, but not those registered through the API.',
  'catalog.http_config.block_endpoints':
    'Path prefixes that are blocked for all callers, such as `/v1/agent`.',
  'catalog.http_config.allow_write_http_from':
    'Networks from which write requests are allowed. Default: all.',
  'catalog.enable_script_checks':
    "Allow script checks registered through the API. They run on this machine as the agent's user.",
  'catalog.addresses.http': 'Space-separated bind addresses of the Consul HTTP API. Default: `127.0.0.1`.',
  'catalog.addresses.https': 'Bind addresses of the Consul HTTPS API. Default: `catalog.addresses.http`.',
  'catalog.addresses.dns': 'Space-separated bind addresses for DNS over UDP and TCP. Default: loopback only.',
  'catalog.ports.dns': 'DNS port. -1: disabled.',
  'catalog.domain': 'DNS domain of the catalog, as in `web.service.consul`.',
  'catalog.alt_domain': 'An additional DNS domain. Responses use the domain of the query.',
  'catalog.recursors':
    'Upstream DNS servers (`address` or `address:port`) for other domains. Without them, such queries are refused.',
  'catalog.dns_config.allow_stale':
    'Let any server respond, and use cached results while no server is reachable.',
  'catalog.dns_config.max_stale': 'Repeat the query on the leader if a result is staler than this.',
  'catalog.dns_config.node_ttl': 'TTL of node records.',
  'catalog.dns_config.service_ttl':
    'TTL of service records by name: `{ web = "10s", "api-*" = "5s", "*" = "0s" }`.',
  'catalog.dns_config.only_passing': 'Also exclude instances whose checks are in the warning state.',
  'catalog.dns_config.enable_truncate':
    'Set the truncated flag on incomplete UDP responses, so that clients retry over TCP.',
  'catalog.dns_config.disable_compression': 'Disable name compression in responses.',
  'catalog.dns_config.udp_answer_limit':
    'Maximum number of records in a UDP response to clients limited to 512 bytes. Values above 8 count as 8.',
  'catalog.dns_config.a_record_limit': 'Maximum number of addresses in a response. 0: no limit.',
  'catalog.dns_config.recursor_timeout': 'Time to wait for a recursor before trying the next.',
  'catalog.dns_config.recursor_strategy': 'Order in which recursors are tried: `sequential` or `random`.',
  'catalog.dns_config.enable_additional_node_meta_txt':
    'Add node metadata as TXT records next to node addresses.',
  'catalog.dns_config.use_cache': "Respond from the agent's cache, for up to `cache_max_age`.",
  'catalog.dns_config.cache_max_age': 'With `use_cache`, the maximum age of a cached result.',
  'catalog.dns_config.soa.refresh': 'Refresh interval of the SOA record, in seconds.',
  'catalog.dns_config.soa.retry': 'Retry interval of the SOA record, in seconds.',
  'catalog.dns_config.soa.expire': 'Expiry time of the SOA record, in seconds.',
  'catalog.dns_config.soa.min_ttl': 'How long resolvers may cache a negative response, in seconds.',
  'catalog.dns_config.clients':
    'Networks that may use the recursors and receive UDP responses over 512 bytes. Other clients are told to use TCP. Serai extension.',
  'catalog.dns_config.rate_per_address':
    'Maximum queries per second from one non-local address. Half of the excess is dropped and half is told to use TCP. 0: no limit. Serai extension.',
  'catalog.dns_config.tasks':
    'Resolve catalog names in docker, exec and java tasks through a DNS proxy on the node. A change applies to tasks that start afterward. Serai extension.',
  'catalog.acl.enabled': 'Enforce Consul ACLs in the catalog. Default: `acl.enabled`.',
  'catalog.acl.default_policy': 'Decision when no rule matches: `deny` or `allow`.',
  'catalog.acl.down_policy':
    'Behavior while no server is reachable: `extend-cache` (use cached tokens), `allow` or `deny`.',
  'catalog.acl.enable_token_persistence':
    'Persist tokens set by `consul acl set-agent-token` across restarts.',
  'catalog.acl.tokens.default': 'Token for HTTP requests and DNS queries that have none.',
  'catalog.acl.tokens.agent': "Token for the agent's own operations. Default: the node secret.",
  'catalog.acl.tokens.agent_recovery': 'Token for `/v1/agent` while no server is reachable.',
  'catalog.acl.tokens.initial_management':
    'Secret (a UUID) of the initial management token, created if there is none.',
  'catalog.acl.tokens.replication': 'Accepted for compatibility. Each region has its own tokens.',
  'catalog.acl.tokens.config_file_service_registration':
    'Token for services defined in the configuration of `consul agent`.',
  'catalog.node_meta': "Catalog metadata of this agent's node, in addition to the client's `meta`.",
  'catalog.ports.http': 'Port of the Consul HTTP API. -1: disabled.',
  'catalog.ports.https':
    'Port of the Consul HTTPS API. Requires an agent certificate (`tls.http`). -1: disabled.',
  'client.enabled': 'Run as a client.',
  'client.servers':
    'Servers that a client-only agent connects to, as `host` or `host:port`. Default port: 4647.',
  'client.server_join.start_join': 'Not supported on clients: setting it is an error. Use `retry_join`.',
  'client.server_join.retry_join': 'Additional servers, in the format of `client.servers`.',
  'client.intro_token':
    'Introduction token from `serai node intro create`, for servers that require one. Prefer `NOMAD_CLIENT_INTRO_TOKEN` or the file `intro_token.jwt` in `state_dir`.',
  'client.state_dir': "Directory for the node's identity and task state. Default: `client/` in `data_dir`.",
  'client.alloc_dir': 'Parent of the allocation directories. Default: `alloc/` in `data_dir`.',
  'client.node_class': 'Arbitrary class name. Jobs can constrain on `${node.class}`.',
  'client.node_pool': 'Node pool of this node. Each job selects one pool.',
  'client.meta': 'Arbitrary metadata, available to jobs as `${meta.key}`.',
  'client.chroot_env':
    'Host directories that `exec` and `java` tasks see read-only, as a map from host path to task path. Default: `/bin`, `/etc`, `/lib`, `/sbin`, `/usr` and similar.',
  'client.options':
    'Allow and deny lists: `driver.allowlist`, `driver.denylist`, `fingerprint.allowlist`, `fingerprint.denylist`, `user.allowlist`, `user.denylist`, `user.checked_drivers`, `fingerprint.network.disallow_link_local`. `"disk_pressure.evict" = "false"` turns off eviction under disk pressure.',
  'client.network_interface':
    'Interface whose addresses are assigned to tasks. Default: the interface of the default route.',
  'client.preferred_address_family': 'Family of the addresses that tasks get where an interface has both.',
  'client.node_max_allocs': 'Maximum number of allocations on this node. 0: no limit.',
  'client.default_ineligible': 'Register as ineligible for scheduling the first time.',
  'client.network_speed': 'Link speed in Mbit/s. 0: detect, falling back to 1000.',
  'client.cpu_total_compute': 'Total CPU of all cores in MHz. 0: detect.',
  'client.memory_total_mb': 'Total memory in MiB. 0: detect.',
  'client.disk_total_mb': 'Total disk space in MiB. 0: detect.',
  'client.disk_free_mb': 'Disk space in MiB that allocations can reserve. 0: the total disk space.',
  'client.reservable_cores': 'Cores that tasks may reserve, such as `0-2,5`. Default: all.',
  'client.reserved.cpu': 'CPU reserved for the host, in MHz.',
  'client.reserved.cores': 'Cores reserved for the host, such as `0-2,5`.',
  'client.reserved.memory': 'Memory reserved for the host, in MiB.',
  'client.reserved.disk': 'Disk space reserved for the host, in MiB.',
  'client.reserved.reserved_ports': 'Ports that are never assigned to tasks, such as `22,80,8500-8600`.',
  enable_debug:
    'Let anyone profile the agent through `/v1/agent/pprof` when ACLs are disabled. With ACLs, profiling requires `agent:write`.',
  'client.disable_remote_exec': "Disable running commands in this node's tasks (`alloc exec` and actions).",
  'client.nomad_service_discovery': 'Allow jobs with services of the `nomad` provider on this node.',
  'client.max_kill_timeout':
    'Maximum `kill_timeout` of a task. Unless it is set, a Compose service may take an hour.',
  'client.min_dynamic_port': 'Lowest dynamically assigned port.',
  'client.max_dynamic_port': 'Highest dynamically assigned port.',
  'client.gc_interval': 'Interval between checks of disk usage and allocation count. `-dev`: 10 min.',
  'client.gc_parallel_destroys': 'Number of terminal allocations removed concurrently.',
  'client.gc_disk_usage_threshold':
    'Disk usage in percent above which the oldest terminal allocations are removed. `-dev`: 99.',
  'client.gc_inode_usage_threshold': 'Like `gc_disk_usage_threshold`, for inodes. `-dev`: 99.',
  'client.log_retention.enabled':
    'Keeps task logs after their allocation is garbage collected. `false` also deletes those already kept.',
  'client.log_retention.max_age':
    "Time after an allocation's last output at which its retained logs are deleted.",
  'client.log_retention.max_size':
    'Total size of retained logs. Above it, the namespace that uses the most loses its oldest.',
  'client.log_retention.max_namespace_size':
    "Size of one namespace's retained logs. One allocation keeps at most a quarter of it.",
  'client.log_sink.<name>.type': 'The protocol in which task logs are shipped: `syslog` or `otlp`.',
  'client.log_sink.<name>.address':
    '`tcp://host:port` or `tls://host:port` for syslog; an OTLP/HTTP URL for OTLP.',
  'client.log_sink.<name>.ca_file': "CA certificates that verify the receiver, instead of the system's.",
  'client.log_sink.<name>.authorization': 'The `Authorization` header of OTLP requests.',
  'client.log_sink.<name>.namespaces': 'Ship only the logs of these namespaces. Empty for all.',
  'client.gc_max_allocs': 'Number of allocations above which the oldest terminal ones are removed.',
  'client.cni_path':
    'Colon-separated directories of CNI plugins. `/opt/cni/bin`, `/usr/lib/cni` and `/usr/libexec/cni` are also searched.',
  'client.cni_config_dir': 'Directory of the network configurations that groups join with mode `cni/<name>`.',
  'client.bridge_network_name': 'Bridge for groups with mode `bridge`. Created if it does not exist.',
  'client.bridge_network_subnet': 'IPv4 subnet of the bridge. All nodes may use the same subnet.',
  'client.bridge_network_subnet_ipv6': 'IPv6 subnet of the bridge. Empty: no IPv6.',
  'client.cluster_network_port':
    'The UDP port of the WireGuard tunnel of the [cluster network](../guides/networks.md).',
  'client.published_ports_allow_from':
    'The networks that may reach the [published ports](../guides/bridge-networks.md#limit-who-reaches-published-ports) of bridge groups and containers. The node and its tasks always may.',
  'client.bridge_network_hairpin_mode': 'Let tasks reach their own group through its mapped host ports.',
  'client.bind_wildcard_default_host_network':
    'Map the ports of groups with their own network on all host addresses, unless there are `host_network` blocks.',
  'client.cgroup_parent':
    'Parent cgroup of tasks, relative to the root of each hierarchy. Default: `serai.slice`.',
  'client.encrypt': 'On an agent that is also a server: treated as `server.encrypt`, with a warning.',
  'client.template.function_blacklist':
    'Older name of `function_denylist`. It applies, with a warning, unless that key is set.',
  'client.template.function_denylist':
    'Functions that templates may not call, by name or by a pattern such as `sprig_*`. An empty list allows all implemented functions. `plugin` and `writeToFile` are not implemented.',
  'client.template.disable_file_sandbox':
    'Let templates read any file on the host, not only those in their task and group directories.',
  'client.template.block_query_wait': "Maximum wait time of a template's blocking queries.",
  'client.template.wait.min': 'Render a template once its data has been unchanged for this long.',
  'client.template.wait.max': 'Render a template after this time even if its data keeps changing.',
  'client.template.wait_bounds.min': "Lower bound for a template's `wait` in a job.",
  'client.template.wait_bounds.max': "Upper bound for a template's `wait` in a job.",
  'client.template.nomad_retry.attempts':
    'Fail a task after this many consecutive failures to read variables or services. 0: keep running with the last rendered files.',
  'client.template.nomad_retry.backoff': 'Delay after the first failure. Doubles with each further failure.',
  'client.template.nomad_retry.max_backoff': 'Maximum delay between attempts.',
  'client.template.consul_retry.attempts': 'Like `nomad_retry.attempts`, for the catalog or Consul.',
  'client.template.consul_retry.backoff': 'Delay after the first failure. Doubles with each further failure.',
  'client.template.consul_retry.max_backoff': 'Maximum delay between attempts.',
  'client.template.vault_retry.attempts': 'Like `nomad_retry.attempts`, for Vault.',
  'client.template.vault_retry.backoff': 'Delay after the first failure. Doubles with each further failure.',
  'client.template.vault_retry.max_backoff': 'Maximum delay between attempts.',
  'client.artifact.http_read_timeout': 'Timeout of an HTTP or HTTPS download.',
  'client.artifact.http_max_size': 'Maximum size of a download, including a Git repository. 0: no limit.',
  'client.artifact.git_timeout': 'Timeout of a Git download.',
  'client.artifact.s3_timeout': 'Timeout of an S3 download.',
  'client.artifact.decompression_size_limit': 'Maximum unpacked size of an archive. 0: no limit.',
  'client.artifact.decompression_file_count_limit':
    'Maximum number of files and directories in an archive. 0: no limit.',
  'client.artifact.disable_filesystem_isolation':
    "Run downloads with the agent's user and file system access. For nodes whose kernel does not allow namespaces.",
  'client.artifact.filesystem_isolation_extra_paths':
    "Additional files and directories that downloads can read. Nomad's `f:r:/path` format is also accepted.",
  'client.artifact.disable_artifact_inspection':
    'Allow symbolic links in Git artifacts to point outside the allocation directory. Archives with such links are always rejected.',
  'client.artifact.allow_instance_role':
    "Sign Amazon S3 downloads that have no keys with this EC2 instance's role. Every job on the node can then read what the role can.",
  'client.artifact.set_environment_variables':
    "Comma-separated names of the agent's environment variables to pass to downloads, such as proxy settings and credentials.",
  'client.common_plugin_dir':
    'Its `secrets/` directory holds [secret provider plugins](../guides/secret-plugins.md). Default: `common_plugins/` in `data_dir`.',
  'client.secret_plugin.<name>.allowed_namespaces': 'Namespaces whose jobs may use the plugin. `*`: all.',
  'client.secret_plugin.<name>.allowed_env': 'Variables that the `env` of a `secret` block may set.',
  'client.host_volumes_dir':
    'Directory for dynamic host volumes. Default: `host_volumes/` next to `alloc_dir`.',
  'client.host_volume_plugin_dir':
    'Directory of host volume plugins. Default: `host_volume_plugins/` next to `alloc_dir`.',
  'client.host_volume.<name>.path':
    'Host path of the volume. Jobs that request the volume can be placed on this node while the path exists.',
  'client.host_volume.<name>.read_only': 'Make the volume read-only.',
  'client.host_network.<name>.cidr': "Include the host's addresses in this CIDR range.",
  'client.host_network.<name>.interface': 'Include the addresses of this interface.',
  'client.host_network.<name>.reserved_ports': 'Ports of this network that are never assigned to tasks.',
  'acl.enabled':
    'Require a token with sufficient permissions for every request. Set it on all agents. An agent without it follows its servers.',
  'acl.token_ttl':
    'How long a client agent caches a resolved token. Capped at one second, but extended while no server is reachable.',
  'acl.policy_ttl': 'Like `token_ttl`. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies.',
  'acl.role_ttl': 'Like `token_ttl`. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies.',
  'acl.token_min_expiration_ttl': 'Minimum TTL of an expiring ACL token.',
  'acl.token_max_expiration_ttl':
    "Maximum TTL of an expiring ACL token, including tokens issued at login. Nomad's default is 24 h.",
  'acl.token_secrets_readable':
    'Store the secrets of new tokens encrypted, so that any management token can read them later. Terraform reads those that it created without this.',
  'tls.http': 'Serve HTTPS on the HTTP port.',
  'tls.rpc': 'Use mutual TLS for inbound and outbound RPC.',
  allow_security_downgrade:
    'Protections that may be disabled even though the data directory, state or snapshot had them enabled, such as `acl.enabled` or `tls.http`. See [Turn off ACLs or TLS](../guides/operating.md#turn-off-acls-or-tls).',
  'tls.ca_file':
    'One or more trusted CA certificates. Like the other keys of this block, reloaded on SIGHUP and `PUT /v1/agent/reload`.',
  'tls.cert_file': "The agent's certificate, followed by any intermediates.",
  'tls.key_file':
    "The agent's private key, without a passphrase: RSA (2048 bits or more), P-256, P-384, P-521 or Ed25519.",
  'tls.verify_server_hostname':
    'Verify certificate names. Servers must be `server.<region>.nomad`, and RPC callers must be `client.<region>.nomad` or a server.',
  'tls.verify_https_client': 'Require HTTPS clients to present a certificate signed by the CA.',
  'tls.rpc_upgrade_mode': 'Accept both plaintext and TLS RPC while a cluster migrates to TLS.',
  'tls.tls_cipher_suites':
    'Comma-separated TLS 1.2 cipher suites, by their Go names. TLS 1.3 suites are not configurable.',
  'tls.tls_min_version':
    'Minimum TLS version: `tls10`, `tls11`, `tls12` or `tls13`. Two Serai agents always negotiate TLS 1.3.',
  'tls.auto':
    "Get certificates from the region's own CA. Enables HTTPS, RPC TLS and both `verify_` keys, with TLS 1.3. Configured certificate files take precedence. Serai extension.",
  'tls.vault_pki':
    "Path of the Vault PKI engine that signs the region's CA. Empty: the region's own root signs it.",
  'tls.leaf_ttl':
    'Lifetime of the certificates that servers issue, from 5 minutes to 365 days. Agents renew them after 50 to 80 percent of it. Serai extension.',
  'tls.join_token_file':
    'File with the join token that this agent uses to get its first certificate. Not needed afterward. Serai extension.',
  'server.state.engine':
    'State store: `embedded` (local files, one server) or `etcd`. Default: `embedded` for one server, `etcd` for more. Serai extension.',
  'server.state.etcd_binary':
    'The etcd binary that the agent runs when no `endpoints` are set. With the default, a new cluster uses the one in its package.',
  'server.state.peer_port': 'TLS port for traffic between etcd members. Opened when a second server joins.',
  'server.state.peer_address':
    'The `host` or `host:port` advertised to other etcd members. Default: the host of `advertise.rpc`.',
  'server.state.quota': 'Maximum database size of the managed etcd. Writes beyond it are rejected.',
  'server.state.endpoints':
    'Endpoints (`https://host:port`) of an external etcd. Plain HTTP is allowed only on this machine.',
  'server.state.ca_file': "CA certificates used to verify etcd. Default: the system's CAs.",
  'server.state.cert_file': 'Client certificate presented to etcd. Read for each connection.',
  'server.state.key_file': 'Private key of the client certificate.',
  'server.state.server_name': "Name expected in etcd's certificate, if it differs from the endpoint's host.",
  'server.state.prefix': 'Prefix of all etcd keys. Default: `serai/<region>/`.',
  'server.state.max_txn_ops':
    'The `--max-txn-ops` value of the external etcd. A higher value allows fewer, larger commits.',
  'server.state.max_request_size': 'The `--max-request-bytes` value of the external etcd.',
  encrypt: 'Treated as `server.encrypt`, with a warning.',
  'server.encrypt':
    'Gossip encryption key: 16, 24 or 32 bytes in base64. Generate one with `operator gossip keyring generate`.',
  'server.auto_encrypt.allow_registration': 'Alias of `tls.auto` on a server.',
  'client.auto_encrypt.tls': 'Alias of `tls.auto` on a client.',
  'audit.enabled':
    'Keep the audit log. A block with its own `type` is treated as a sink. See the [audit guide](../guides/audit.md).',
  'audit.requests':
    'Serai extension: which requests the sinks get. `evidence` leaves out allowed reads that return no secret.',
  'audit.retention': "Serai extension: how long a server keeps the events of the cluster's audit log.",
  'audit.retention_bytes':
    "Serai extension: the size above which a server deletes the oldest events early. 0: a tenth of the data directory's file system.",
  'audit.sink.<name>.type': 'Destination of audit events. `syslog` and `stdout` are Serai extensions.',
  'audit.sink.<name>.delivery_guarantee':
    '`enforced`: reject a request that cannot be recorded. `best-effort`: serve it anyway. Default: `enforced`, or `best-effort` for syslog.',
  'audit.sink.<name>.path': 'Path of the log file. Default: `audit/audit.log` in the data directory.',
  'audit.sink.<name>.mode': 'Permission mode of the log file.',
  'audit.sink.<name>.rotate_bytes': 'Rotate the file when it reaches this size in bytes. 0: never.',
  'audit.sink.<name>.rotate_duration': 'Rotate the file when it reaches this age.',
  'audit.sink.<name>.rotate_max_files': 'Number of rotated files to keep. 0: all.',
  'audit.sink.<name>.facility': 'Syslog facility.',
  'audit.sink.<name>.socket': 'Syslog socket. Default: `/dev/log`.',
  'audit.filter.<name>.endpoints': 'Paths to exclude from the sinks. `*` matches any characters. Empty: all.',
  'audit.filter.<name>.stages': 'Stages to exclude: `OperationReceived`, `OperationComplete`. Empty: both.',
  'audit.filter.<name>.operations':
    'HTTP methods or operation names to exclude, such as `job.register`. Empty: all.',
  'telemetry.collection_interval': 'How long a sample of node and task metrics is reused.',
  'telemetry.in_memory_collection_interval': 'Aggregation interval of `/v1/metrics`.',
  'telemetry.disable_dispatched_job_summary_metrics':
    'Omit the summary metrics of dispatched jobs and periodic launches.',
  'telemetry.disable_hostname': 'Omit the `host` label.',
  'telemetry.enable_hostname_label': 'Add the `host` label even if `disable_hostname` is set.',
  'telemetry.publish_allocation_metrics': 'Publish task metrics. Enabled by `-dev`.',
  'telemetry.include_alloc_metadata_in_metrics':
    "Add a task's `meta` to its metrics as labels: at most 32, of up to 256 characters.",
  'telemetry.allowed_metadata_keys_in_metrics': 'The `meta` keys that become labels. Default: all.',
  'telemetry.publish_node_metrics': 'Publish node metrics. Enabled by `-dev`.',
  'telemetry.prometheus_metrics': 'Enable `/v1/metrics?format=prometheus`. Enabled by `-dev`.',
  'ui.address':
    'The `host:port` of a separate listener for browsers. It serves the same UI and API without requesting a client certificate, and every request needs a token regardless of the anonymous policy. Requires ACLs and HTTPS. Empty: disabled. Serai extension.',
  'ui.enabled': 'Serve the web UI at /ui/. `false` also closes the port of `ui.address`.',
  'ui.label.text': 'A label that the web UI shows on every page, such as `Production`.',
  'ui.label.background_color': 'The CSS color behind the label.',
  'ui.label.text_color': 'The CSS color of the label.',
  'limits.https_handshake_timeout': 'Timeout of a TLS handshake on the HTTP port. 0: use the default.',
  'limits.rpc_handshake_timeout': 'Timeout for a new RPC connection to identify its protocol. 0: no limit.',
  'limits.rate_per_token':
    'Rate limit per token in units per second, with bursts of ten times that. A read costs 1, a list 2, a write or a stream 5, and a search or a whole job 20. Excess requests get a 429 with `Retry-After`. 0: no limit.',
  'limits.rate_per_address': 'Like `rate_per_token`, per non-local address. An invalid token costs 100.',
  'limits.rate_exempt_management': 'Exempt management tokens from rate limits.',
  'limits.http_max_conns_per_client': 'Maximum HTTP connections per address. 0: no limit.',
  'limits.rpc_max_conns_per_client': 'Maximum RPC connections per address. 0: no limit.',
  'rpc.accept_backlog': 'Maximum number of unacknowledged streams per connection. Further streams wait.',
  'rpc.keep_alive_interval': 'Interval between keep-alive pings.',
  'rpc.connection_write_timeout':
    'Timeout for a write or a ping, after which the connection is considered broken.',
  'rpc.stream_open_timeout': 'Timeout for the peer to acknowledge a stream.',
  'rpc.stream_close_timeout': 'Timeout for the peer to close its half of a stream.',
  'rpc.dial_timeout': 'Timeout for connecting to a server.',
  'plugin.<name>.config': 'Configuration of the named driver. See [isolation](../guides/isolation.md).',
};
