// SPDX-License-Identifier: MPL-2.0
// size: one line per configuration key
// What the keys mean that this version acts on. A test demands a line for each of them.

export const keyNotes: Readonly<Record<string, string>> = {
  region: 'Region of this agent.',
  datacenter: 'Datacenter of this agent; jobs choose by it.',
  name: 'Name of the agent and its node. Default: the name of the host.',
  data_dir: 'Directory of everything that must survive a restart. Absolute. Made with mode 0700.',
  bind_addr: 'Address to listen on. `-dev`: 127.0.0.1.',
  log_level: 'TRACE, DEBUG, INFO, WARN, ERROR or OFF. `-dev`: DEBUG.',
  log_json: 'Log lines as JSON.',
  log_file: 'Log also to this file; a name that ends in / is a directory.',
  log_rotate_bytes: 'A log file of this many bytes is closed and numbered. 0: never.',
  log_rotate_duration: 'A log file of this age is closed and numbered.',
  log_rotate_max_files: 'Closed log files kept. 0: all, -1: none.',
  http_api_response_headers: 'Headers added to every answer of the HTTP API.',
  'ports.http': 'Port of the HTTP API.',
  'ports.rpc': 'Port of RPC between servers and clients.',
  'ports.serf': 'Port of the gossip between servers, UDP and TCP.',
  'addresses.http': 'Addresses of the HTTP API, separated by blanks. Default: `bind_addr`.',
  'addresses.rpc': 'Address of RPC. Default: `bind_addr`.',
  'addresses.serf': 'Address that gossip listens on. Default: `bind_addr`.',
  'advertise.http': 'Address, with or without port, that others are told.',
  'advertise.rpc': 'Address, with or without port, that clients are told.',
  'advertise.serf': 'Address at which other servers reach the gossip of this one.',
  'server.enabled': 'Run as server.',
  'server.authoritative_region':
    'Region that decides about policies, roles and global tokens. Default: this one.',
  'acl.replication_token': 'Management token of that region, by which this one takes them over.',
  'server.bootstrap_expect':
    'Servers that make up a new region: each waits until so many are there. 0: alone, or the others of `server_join`.',
  'server.num_schedulers': 'Evaluations processed at the same time. 0: one per processor, at most 4.',
  'server.enabled_schedulers': 'Types of jobs that are scheduled here. Default: all four.',
  'server.client_introduction.enforcement':
    'Who vouches for new nodes. `strict`: an introduction token, or a certificate of `tls.auto`. `warn`: who comes with neither token nor certificate is logged. `none`: nobody. `auto`: `warn` where ACLs are on.',
  'server.client_introduction.default_identity_ttl':
    'How long an introduction token can be used, where nobody says it.',
  'server.client_introduction.max_identity_ttl': 'Longest time that may be asked for.',
  'server.node_gc_threshold': 'Nodes that are down this long are removed.',
  'server.job_gc_interval': 'Pause between two collections.',
  'server.csi_volume_claim_gc_interval':
    'Pause between two looks for CSI volumes that a node should have given back.',
  'server.csi_volume_claim_gc_threshold': 'How long ago their allocation must have ended for that.',
  'server.root_key_gc_interval': 'Pause between two looks at the root keys.',
  'server.root_key_gc_threshold':
    'A root key that nothing needs any more is kept this long after it was replaced.',
  'server.root_key_rotation_threshold': 'Age at which the active root key is replaced by itself.',
  'keyring.<name>.active': 'Whether root keys are wrapped in this way. One block alone is active without it.',
  'keyring.<name>.address': '`transit`: address of the vault. Default: `vault.address`.',
  'keyring.<name>.token': '`transit`: token for it. Default: `vault.token`.',
  'keyring.<name>.key_name': '`transit`: name of the key.',
  'keyring.<name>.mount_path': '`transit`: where the engine is mounted. Default: `transit`.',
  'keyring.<name>.namespace': '`transit`: namespace of the vault.',
  'keyring.<name>.disable_renewal': '`transit`: somebody else renews the token.',
  'keyring.<name>.tls_ca_cert': '`transit`: CA that the vault’s certificate comes from.',
  'keyring.<name>.tls_client_cert': '`transit`: certificate to show.',
  'keyring.<name>.tls_client_key': '`transit`: its key.',
  'keyring.<name>.tls_server_name': '`transit`: name that the vault’s certificate must have.',
  'keyring.<name>.tls_skip_verify': '`transit`: take any certificate. Not for production.',
  'client.template.vault_default_lease_duration':
    'Secrets of Vault without a lease, as in key-value engines, are read again after this time.',
  'vault.enabled': 'Tasks may get secrets from Vault or OpenBao. [More](../guides/vault.md).',
  'vault.address': 'Where it is.',
  'vault.token':
    'Servers: by it they make the tokens of tasks. Also `VAULT_TOKEN`. Without it tasks log in by their identity.',
  'vault.create_from_role':
    'Servers with a token: token role that tasks’ tokens are made from. Clients: role that tasks log in with.',
  'vault.allow_unauthenticated':
    'Servers with a token: whether jobs are taken from people who show no Vault token with the policies of the job.',
  'vault.task_token_ttl': 'Servers with a token: how long a task’s token lives when nobody renews it.',
  'vault.namespace': 'Namespace of the vault for all that jobs do not say. Also `VAULT_NAMESPACE`.',
  'vault.ca_file': 'CA that the vault’s certificate comes from.',
  'vault.ca_path': 'Directory of such files.',
  'vault.cert_file': 'Certificate to show.',
  'vault.key_file': 'Its key.',
  'vault.tls_server_name': 'Name that the vault’s certificate must have.',
  'vault.tls_skip_verify': 'Take any certificate. Not for production.',
  'vault.jwt_auth_backend_path': 'Clients: where tasks log in by their identity.',
  'vault.default_identity.aud':
    'Servers: audience of the identity that tasks log in by. Default: `vault.io`.',
  'vault.default_identity.ttl': 'Its life. Default: `1h`.',
  'vault.default_identity.env': 'Tasks get it in a variable, too.',
  'vault.default_identity.file': 'Tasks get it in a file, too.',
  'vault.default_identity.extra_claims': 'More that it says.',
  'server.oidc_issuer':
    'Address under which others find this region’s identity provider: `iss` of workload identities.',
  'server.sealing_key':
    'Key that wraps the root keys, 32 bytes in base64; better given as `SERAI_SEALING_KEY`. Without it a file in the data directory has it.',
  'server.job_gc_threshold': 'Jobs that ended this long ago are removed.',
  'server.acl_token_gc_threshold': 'ACL tokens that expired this long ago are removed.',
  'server.eval_gc_threshold': 'Evaluations and allocations that ended this long ago are removed.',
  'server.batch_eval_gc_threshold': 'The same for those of batch jobs.',
  'server.deployment_gc_threshold': 'Deployments that ended this long ago are removed.',
  'server.heartbeat_grace': 'Added to the time a client is given: it counts as down when both are over.',
  'server.min_heartbeat_ttl': 'Shortest time a client is given to the next heartbeat.',
  'server.max_heartbeats_per_second': 'Heartbeats per second that the server wants to get at most.',
  'server.failover_heartbeat_ttl': 'Time that clients are given after the server (re)started.',
  'server.job_default_priority': 'Priority of jobs that name none.',
  'server.job_max_priority': 'Highest priority of a job.',
  'server.job_max_source_size': 'Largest job source that is kept. 0: none is kept.',
  'server.job_tracked_versions': 'Versions of a job that are kept.',
  'server.default_scheduler_config.scheduler_algorithm':
    'What a new region starts with (later: `operator scheduler set-config`): `binpack` fills nodes, `spread` empties them.',
  'server.default_scheduler_config.memory_oversubscription_enabled':
    'What a new region starts with: tasks may use up to their `memory_max`.',
  'server.default_scheduler_config.reject_job_registration':
    'What a new region starts with: jobs are not taken.',
  'server.default_scheduler_config.pause_eval_broker': 'What a new region starts with: nothing is scheduled.',
  'server.default_scheduler_config.preemption_config.system_scheduler_enabled':
    'What a new region starts with: system jobs may displace others of lower priority.',
  'server.default_scheduler_config.preemption_config.sysbatch_scheduler_enabled':
    'What a new region starts with: sysbatch jobs may displace others of lower priority.',
  'server.default_scheduler_config.preemption_config.batch_scheduler_enabled':
    'What a new region starts with: batch jobs may displace others of lower priority.',
  'server.default_scheduler_config.preemption_config.service_scheduler_enabled':
    'What a new region starts with: service jobs may displace others of lower priority.',
  'server.job_max_count': 'Allocations that all groups of a job may ask for together. 0: no limit.',
  'server.enable_event_broker': 'Offer the event stream.',
  'server.event_buffer_size': 'Commits whose events are kept for subscribers that ask for an earlier index.',
  'server.search.fuzzy_enabled': 'Offer search by parts of names.',
  'server.search.limit_query': 'Matching objects of one kind that such a search takes.',
  'server.search.limit_results': 'Results of one kind in its answer.',
  'server.search.min_term_length': 'Shorter texts are refused, in characters.',
  'server.start_join': 'Servers to join, of this region or of others.',
  'server.retry_join': 'Servers to join, of this region or of others.',
  'server.server_join.start_join': 'Servers to join, of this region or of others.',
  'server.server_join.retry_join': 'Servers to join, of this region or of others.',
  leave_on_interrupt: 'On SIGINT a server says goodbye to the others and gives up its place in the state.',
  leave_on_terminate: 'The same on SIGTERM.',
  'server.gossip_key_rotation_threshold':
    'Age at which the leader replaces the gossip key of all servers, at least `1h`. 0: never.',
  'server.rejoin_after_leave':
    'Look for the servers of before also after this one had said goodbye. One that shares its state by a managed etcd always does.',
  'catalog.enabled':
    "Answer Consul's HTTP API and DNS, and keep this region's nodes and services in the catalog. On with `serai up`.",
  'catalog.enable_local_script_checks':
    'Checks of the configuration may start programs of this machine, those that are registered over the API may not.',
  'catalog.http_config.block_endpoints': 'Starts of paths that nobody gets, such as `/v1/agent`.',
  'catalog.http_config.allow_write_http_from': 'Networks from which something may be changed. Left out: all.',
  'catalog.enable_script_checks':
    'Checks that are registered over the API may start programs of this machine, as the user of the agent.',
  'catalog.addresses.http':
    "Where Consul's HTTP API listens. Several are parted by spaces. Default: `127.0.0.1`.",
  'catalog.addresses.https': 'The same with TLS. Default: as `catalog.addresses.http`.',
  'catalog.addresses.dns':
    'Where DNS listens, over UDP and TCP; several are parted by spaces. Default: this machine alone.',
  'catalog.ports.dns': '-1: off.',
  'catalog.domain': 'Of the names that DNS answers: `web.service.consul`.',
  'catalog.alt_domain': 'A second domain; a question is answered in the one that it names.',
  'catalog.recursors':
    'DNS servers (`address` or `address:port`) for names of other domains. Without them such questions are refused.',
  'catalog.dns_config.allow_stale': 'Any server may answer, and what was known counts while none does.',
  'catalog.dns_config.max_stale': 'An answer that is older is asked for again, of the leader.',
  'catalog.dns_config.node_ttl': 'How long resolvers may keep the address of a node.',
  'catalog.dns_config.service_ttl': 'The same for services: `{ web = "10s", "api-*" = "5s", "*" = "0s" }`.',
  'catalog.dns_config.only_passing': 'Leave out instances with a warning, too.',
  'catalog.dns_config.enable_truncate':
    'Tell clients over UDP that there is more, so that they ask again over TCP.',
  'catalog.dns_config.disable_compression': 'Write names in answers out.',
  'catalog.dns_config.udp_answer_limit': 'Answers to clients over UDP that take 512 bytes.',
  'catalog.dns_config.a_record_limit': 'Addresses in one answer. 0: all.',
  'catalog.dns_config.recursor_timeout': 'For each recursor; then the next is asked.',
  'catalog.dns_config.recursor_strategy': '`sequential`, or `random`.',
  'catalog.dns_config.enable_additional_node_meta_txt':
    'Metadata of nodes as TXT records beside their addresses.',
  'catalog.dns_config.use_cache': 'An answer of the agent is good enough, up to `cache_max_age`.',
  'catalog.dns_config.clients':
    'Networks whose questions go to the recursors, and that get answers over 512 bytes by UDP. Others are sent to TCP. Not in Consul.',
  'catalog.dns_config.rate_per_address':
    'Questions a second from one address, this machine’s aside; above it half are dropped and half sent to TCP. 0: any number. Not in Consul.',
  'catalog.acl.enabled': 'Consul’s tokens decide who may do what in the catalog. Default: as `acl.enabled`.',
  'catalog.acl.default_policy': 'For what no rule speaks of: `deny`, or `allow`.',
  'catalog.acl.down_policy': 'While no server answers: `extend-cache` (what was known), `allow`, `deny`.',
  'catalog.acl.enable_token_persistence': 'Tokens of `consul acl set-agent-token` outlive the agent.',
  'catalog.acl.tokens.default': 'For requests and DNS questions that bring none.',
  'catalog.acl.tokens.agent': 'For what the agent itself does. Default: the secret of its node.',
  'catalog.acl.tokens.agent_recovery': 'For `/v1/agent` while no server answers.',
  'catalog.acl.tokens.initial_management': 'Secret (a UUID) of a first token, made when there is none.',
  'catalog.acl.tokens.replication': 'Kept for tools that set it; each region has its own tokens.',
  'catalog.acl.tokens.config_file_service_registration':
    'For services that stand in the configuration of `consul agent`.',
  'catalog.node_meta': "Metadata of this agent's node in the catalog, on top of its client's `meta`.",
  'catalog.ports.http': '-1: off.',
  'catalog.ports.https': 'Only where the agent has a certificate (`tls.http`). -1: off.',
  'client.enabled': 'Run as client.',
  'client.servers': 'Servers of an agent that is a client only: host or host:port. Default port: 4647.',
  'client.server_join.start_join': 'More servers, as `client.servers`.',
  'client.server_join.retry_join': 'More servers, as `client.servers`.',
  'client.intro_token':
    'Introduces this node to servers that let no other in: from `serai node intro create`. Better in `NOMAD_CLIENT_INTRO_TOKEN`, or in the file `intro_token.jwt` of `state_dir`.',
  'client.state_dir':
    'Identity of the node and what is known of its tasks. Default: client/ below `data_dir`.',
  'client.alloc_dir': 'Directories of allocations. Default: alloc/ below `data_dir`.',
  'client.node_class': 'Any word; jobs can constrain on `${node.class}`.',
  'client.node_pool': 'Pool of the node; jobs choose one pool.',
  'client.meta': 'Any values; jobs see them as `${meta.key}`.',
  'client.chroot_env':
    'What tasks of `exec` and `java` see of the machine, read-only: its folder = theirs. Empty: `/bin`, `/etc`, `/lib`, `/sbin`, `/usr` and the like.',
  'client.options':
    'Allow and deny lists: `driver.allowlist`, `driver.denylist`, `fingerprint.allowlist`, `fingerprint.denylist`, `user.allowlist`, `user.denylist`, `user.checked_drivers`, `fingerprint.network.disallow_link_local`. `"disk_pressure.evict" = "false"` turns off eviction under disk pressure.',
  'client.network_interface': 'Interface whose addresses tasks get. Default: that of the default route.',
  'client.network_speed': 'Mbit/s. 0: as the interface says, else 1000.',
  'client.cpu_total_compute': 'MHz of all cores together. 0: as found.',
  'client.memory_total_mb': 'MiB of memory. 0: as found.',
  'client.disk_total_mb': 'MiB of disk. 0: as found.',
  'client.disk_free_mb': 'MiB of free disk. 0: as found.',
  'client.reservable_cores': 'Cores that tasks may reserve, such as `0-2,5`. Default: all.',
  'client.reserved.cpu': 'MHz kept back for the machine.',
  'client.reserved.cores': 'Cores kept back for the machine, such as `0-2,5`.',
  'client.reserved.memory': 'MiB kept back for the machine.',
  'client.reserved.disk': 'MiB kept back for the machine.',
  'client.reserved.reserved_ports': 'Ports that no task gets, such as `22,80,8500-8600`.',
  enable_debug:
    'Without ACLs: everybody may take profiles of the running agent over the API (`/v1/agent/pprof`). With ACLs `agent:write` decides.',
  'client.disable_remote_exec': 'Nobody may run commands in tasks of this node (`alloc exec`, actions).',
  'client.nomad_service_discovery': 'Jobs whose services have provider `nomad` may be placed on this node.',
  'client.max_kill_timeout': 'Upper bound of the `kill_timeout` of tasks.',
  'client.min_dynamic_port': 'First port given to tasks that ask for any.',
  'client.max_dynamic_port': 'Last port given to tasks that ask for any.',
  'client.gc_interval': 'How often disk and number of allocations are looked at. `-dev`: 10 min.',
  'client.gc_parallel_destroys': 'Ended allocations removed at the same time.',
  'client.gc_disk_usage_threshold':
    'Percent. On a fuller disk the oldest ended allocations are removed. `-dev`: 99.',
  'client.gc_inode_usage_threshold': 'The same for inodes. `-dev`: 99.',
  'client.gc_max_allocs': 'With more allocations than this, the oldest ended ones are removed.',
  'client.cni_path':
    'Folders with CNI plugins, separated by colons. /opt/cni/bin, /usr/lib/cni and /usr/libexec/cni are searched as well.',
  'client.cni_config_dir': 'Descriptions of networks that groups join with mode `cni/<name>`.',
  'client.bridge_network_name':
    'Bridge that groups with mode `bridge` are connected to. It is made when it is missing.',
  'client.bridge_network_subnet': 'IPv4 addresses of those groups. Each node may use the same ones.',
  'client.bridge_network_subnet_ipv6': 'IPv6 addresses of those groups. Empty: they have none.',
  'client.bridge_network_hairpin_mode': 'Tasks reach their own group through its ports of the host, too.',
  'client.bind_wildcard_default_host_network':
    'Ports of groups with a network of their own answer on all addresses of the host, unless there are `host_network` blocks.',
  'client.cgroup_parent':
    'Parent of the cgroups of tasks, below the top of each hierarchy. Default: `serai.slice`.',
  'client.template.function_denylist':
    'Functions that templates may not call. An empty list allows all that are there: `plugin` and `writeToFile` are not.',
  'client.template.disable_file_sandbox':
    'Templates may read any file of the machine, not only those in the directories of their task and group.',
  'client.template.block_query_wait': 'How long a server may hold a question that has no new answer.',
  'client.template.wait.min': 'A file is rendered when its data has not changed for so long.',
  'client.template.wait.max': 'It is rendered after this time even if the data goes on changing.',
  'client.template.wait_bounds.min': 'What the `wait` of a job is raised to.',
  'client.template.wait_bounds.max': 'What the `wait` of a job is cut to.',
  'client.template.nomad_retry.attempts':
    'A task fails when variables or services could not be read so often in a row. 0: it goes on with the files that it has.',
  'client.template.nomad_retry.backoff': 'Pause after the first failure; it doubles with each one.',
  'client.template.nomad_retry.max_backoff': 'Longest pause.',
  'client.template.vault_retry.attempts': 'The same for Vault.',
  'client.template.vault_retry.backoff': 'Pause after the first failure; it doubles with each one.',
  'client.template.vault_retry.max_backoff': 'Longest pause.',
  'client.artifact.http_read_timeout': 'A download by http or https takes at most so long.',
  'client.artifact.http_max_size': 'Bytes of a download, also of a repository. 0: no limit.',
  'client.artifact.git_timeout': 'The same for a repository.',
  'client.artifact.s3_timeout': 'The same for objects of S3.',
  'client.artifact.decompression_size_limit': 'Bytes that an archive has when it is unpacked. 0: no limit.',
  'client.artifact.decompression_file_count_limit': 'Files and folders of an archive. 0: no limit.',
  'client.artifact.disable_filesystem_isolation':
    'Downloads run as the agent and see what it sees. For nodes whose kernel allows no namespaces.',
  'client.artifact.filesystem_isolation_extra_paths':
    "Files and folders that downloads see besides, read-only. Nomad's form `f:r:/path` works, too.",
  'client.artifact.disable_artifact_inspection': 'Links in artifacts may lead out of the allocation.',
  'client.artifact.set_environment_variables':
    "Names of variables of the agent's environment that downloads get, separated by commas: proxies, keys for stores.",
  'client.host_volumes_dir':
    'Volumes that are made on request. Default: host_volumes/ beside the directory of the allocations.',
  'client.host_volume_plugin_dir': 'Programs that make volumes. Default: host_volume_plugins/ beside it.',
  'client.host_volume.<name>.path': 'Jobs that ask for it are placed here, as long as the path exists.',
  'client.host_volume.<name>.read_only': 'As above.',
  'client.host_network.<name>.cidr': 'Addresses in this network belong to it.',
  'client.host_network.<name>.interface': 'Addresses of this interface belong to it.',
  'client.host_network.<name>.reserved_ports': 'Ports of it that no task gets.',
  'acl.enabled':
    'Every call needs a token whose policies allow it. Set it on all agents; one that lacks it follows its servers.',
  'acl.token_ttl':
    'A client agent keeps what servers told of a token for this long, at most a second, and longer while it reaches none.',
  'acl.policy_ttl': 'The shortest of the three counts.',
  'acl.role_ttl': 'As above.',
  'acl.token_min_expiration_ttl': 'An ACL token that expires lives at least so long.',
  'acl.token_max_expiration_ttl':
    'An ACL token that expires lives at most so long. Also what a login may give. Nomad: 24 h.',
  'acl.token_secrets_readable':
    'Secrets of tokens that are made from now on are kept, encrypted, and management tokens may read them again. Terraform needs it.',
  'tls.http': 'HTTPS on the HTTP port.',
  'tls.rpc': 'TLS on RPC, in and out. Both ends show a certificate.',
  allow_security_downgrade:
    'Protections that may be off although the data directory, state or snapshot had them, such as `acl.enabled` or `tls.http`. [More](../guides/operating.md#turn-off-acls-or-tls).',
  'tls.ca_file':
    'Trusted CAs, one or several. Read again on SIGHUP and PUT /v1/agent/reload, as the other keys of the block.',
  'tls.cert_file': "The agent's certificate, then intermediates.",
  'tls.key_file': 'Its key: RSA (2048 bits or more), P-256, P-384, P-521 or Ed25519, without a passphrase.',
  'tls.verify_server_hostname':
    'Names are checked: servers must be server.<region>.nomad; who connects to RPC client.<region>.nomad or a server.',
  'tls.verify_https_client': 'HTTPS demands a certificate of the CA.',
  'tls.rpc_upgrade_mode': 'Plain RPC is taken beside TLS while a cluster changes over.',
  'tls.tls_cipher_suites':
    "Suites of TLS 1.2 by Go's names, separated by commas. Those of TLS 1.3 can't be chosen.",
  'tls.tls_min_version': 'tls10, tls11, tls12 or tls13. Two agents of Serai agree on TLS 1.3 in any case.',
  'tls.auto':
    "Not Nomad's. Certificates come from the region's own CA: HTTPS and TLS on RPC are on, both verify keys too, with TLS 1.3. Files that are given win.",
  'tls.vault_pki': "Path of Vault's PKI engine that signs the region's CA. Empty: its own root does.",
  'tls.leaf_ttl':
    "Not Nomad's. Life of the certificates that the servers issue: 5 minutes to 365 days. Renewed by their holders between half and four fifths of it.",
  'tls.join_token_file':
    "Not Nomad's. File with the join token by which this agent gets its first certificate; not needed afterwards.",
  'server.state.engine':
    "Not Nomad's. `embedded` (files, one server) or `etcd`. Empty: embedded for one server, etcd for more.",
  'server.state.etcd_binary': 'Program that the agent starts and looks after where no endpoints are given.',
  'server.state.peer_port':
    'Port of etcd for the etcd of other servers, over TLS; open from the second server on.',
  'server.state.peer_address': 'Host or host:port by which they reach it. Empty: the host of advertise.rpc.',
  'server.state.quota':
    'Largest database of the etcd that the agent looks after. Beyond it writes are refused.',
  'server.state.endpoints':
    'https://host:port of an etcd that somebody else runs. Without TLS only on this machine.',
  'server.state.ca_file': 'CAs that its certificate may be of. Empty: those of the system.',
  'server.state.cert_file': 'Certificate by which it knows this server. Read for each connection.',
  'server.state.key_file': 'Its key.',
  'server.state.server_name': 'Name in the certificate of etcd, where that is not the host of the endpoint.',
  'server.state.prefix': 'Of all keys. Empty: serai/<region>/.',
  'server.state.max_txn_ops':
    'What that etcd was started with as --max-txn-ops. Larger: fewer, larger commits.',
  'server.state.max_request_size': '… as --max-request-bytes.',
  encrypt: 'Taken as `server.encrypt`, with a warning.',
  'server.encrypt':
    'Key of the gossip between servers, 16 or 32 bytes in base64: `operator gossip keyring generate`.',
  'server.auto_encrypt.allow_registration': 'Another way to write `tls.auto` on a server.',
  'client.auto_encrypt.tls': 'Another way to write `tls.auto` on a client.',
  'audit.enabled':
    'Record every call ([guide](../guides/audit.md)). A block with a `type` of its own is taken as a sink.',
  'audit.sink.<name>.type': 'Where lines go. `syslog` and `stdout` are not in Nomad.',
  'audit.sink.<name>.delivery_guarantee':
    '`enforced`: a call that cannot be recorded is refused; `best-effort`: it goes on. Default: `enforced`, for syslog `best-effort`.',
  'audit.sink.<name>.path': 'File. Default: `audit/audit.log` in the data directory.',
  'audit.sink.<name>.mode': 'Mode of the file.',
  'audit.sink.<name>.rotate_bytes': 'A file of this many bytes is closed and numbered. 0: never.',
  'audit.sink.<name>.rotate_duration': 'A file of this age is closed and numbered.',
  'audit.sink.<name>.rotate_max_files': 'Closed files kept. 0: all.',
  'audit.sink.<name>.facility': 'Facility of syslog.',
  'audit.sink.<name>.socket': 'Socket of syslog. Default: `/dev/log`.',
  'audit.filter.<name>.endpoints': 'Paths that are not recorded; `*` stands for any characters. Empty: all.',
  'audit.filter.<name>.stages': '`OperationReceived`, `OperationComplete`. Empty: both.',
  'audit.filter.<name>.operations': 'HTTP methods, or names such as `job.register`. Empty: all.',
  'telemetry.collection_interval': 'How often the measurements of node and tasks are taken.',
  'telemetry.in_memory_collection_interval': 'Time over which /v1/metrics counts.',
  'telemetry.disable_dispatched_job_summary_metrics':
    'Leaves out the summaries of jobs that were dispatched or launched by a schedule.',
  'telemetry.disable_hostname': 'Leaves the label `host` out.',
  'telemetry.enable_hostname_label': 'Puts it on in spite of that.',
  'telemetry.publish_allocation_metrics': 'Publish measurements of tasks. On with `-dev`.',
  'telemetry.publish_node_metrics': 'Publish measurements of the node. On with `-dev`.',
  'telemetry.prometheus_metrics': 'Allow /v1/metrics?format=prometheus. On with `-dev`.',
  'ui.address':
    'host:port of a port of its own for browsers: the same UI and API, but no client certificate is asked for and every request needs a token, whatever the anonymous policy allows. Needs ACLs and HTTPS. Empty: none. Serai’s.',
  'ui.enabled': 'Serve the web UI at /ui/.',
  'limits.https_handshake_timeout': 'Time for a TLS handshake on the HTTP port. 0: the default.',
  'limits.rpc_handshake_timeout': 'Time for a connection to say what it speaks. 0: no limit.',
  'limits.rate_per_token':
    'What one token may ask for in a second, and ten times that at once: a read costs 1, a write 5, a search or a whole job 20. More: 429 with `Retry-After`. 0: no limit.',
  'limits.rate_per_address':
    'The same for one address, other than this machine itself. A wrong token costs 100.',
  'limits.rate_exempt_management': 'Management tokens have no limit.',
  'limits.http_max_conns_per_client': 'HTTP connections of one address. 0: no limit.',
  'limits.rpc_max_conns_per_client': 'RPC connections of one address. 0: no limit.',
  'rpc.accept_backlog': 'Streams of a connection that the other end has not acknowledged; more wait.',
  'rpc.keep_alive_interval': 'Pause between two pings of a connection; at least 100 ms.',
  'rpc.connection_write_timeout':
    'Time for bytes to be taken and for a ping to be answered; then the connection counts as broken.',
  'rpc.stream_open_timeout': 'Time for the other end to acknowledge a stream.',
  'rpc.stream_close_timeout': 'Time for the other end to close its half of a stream.',
  'rpc.dial_timeout': 'Time for a connection to a server to come about.',
  'plugin.<name>.config':
    'Configuration of the driver of this name; see [isolation](../guides/isolation.md).',
};
