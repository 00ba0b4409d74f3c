// SPDX-License-Identifier: MPL-2.0
// What becomes of each key of the Compose specification. The warnings, the reference and the conformance tests follow it.

/** What becomes of some keys. In their paths, `*` is any name and `[]` an item of a list. */
export interface ComposeKeyRule {
  readonly paths: readonly string[];
  /**
   * An `honored` key is compared with Docker Compose. A `swarm` key, which Compose ignores, has its effect in a cluster.
   * A `warned` key stands for everything below it.
   */
  readonly support: 'honored' | 'swarm' | 'warned';
  /** The warning, which follows the key's name, or else a description for the reference. */
  readonly text: string;
  /** The values of a warned key that ask for what Serai does anyway. */
  readonly except?: readonly string[];
}

/** Expands `a b.{c,d}` to `a`, `b.c` and `b.d`. */
const top = (keys: string): string[] =>
  keys.split(' ').flatMap((key) => {
    const [start = '', ends = ''] = key.split(/[{}]/);
    return ends.split(',').map((end) => start + end);
  });
const service = (keys: string): string[] => top(keys).map((key) => `services.*.${key}`);

const honored = (paths: readonly string[], text = 'As in Compose'): ComposeKeyRule => ({
  paths,
  support: 'honored',
  text,
});
const swarm = (paths: readonly string[], text: string): ComposeKeyRule => ({ paths, support: 'swarm', text });
const warned = (paths: readonly string[], text: string, ...except: string[]): ComposeKeyRule => ({
  paths,
  support: 'warned',
  text,
  except,
});

/** The keys of `build` that are passed to Docker's tools, besides `context`, `dockerfile`, `args` and `target`. */
export const passedBuildKeys: readonly string[] = top(
  'dockerfile_inline secrets ssh additional_contexts cache_from cache_to no_cache no_cache_filter pull labels network extra_hosts shm_size ulimits',
);

/** The keys whose interpolated values go into the job's encrypted variable. */
export const concealedKeys: readonly string[] = [
  ...service('environment command entrypoint healthcheck.test labels deploy.labels logging.options'),
  ...top('configs.*.content volumes.*.x-serai-backup.{dump_command,restore_command}'),
];

/** The keys that are public by nature. A variable's value that reaches the job through any other key gets a warning. */
export const publicKeys: readonly string[] = [
  ...top('name include networks volumes.*.{name,driver,external,driver_opts.type,driver_opts.device}'),
  ...top('secrets.*.file configs.*.file volumes.*.x-serai-backup'),
  ...service(
    'image platform pull_policy build extends profiles depends_on env_file label_file x-serai-schedule',
  ),
  ...service(
    'hostname container_name ports expose networks network_mode links extra_hosts dns dns_search dns_opt',
  ),
  ...service('volumes volumes_from tmpfs devices secrets configs working_dir user group_add'),
  ...service('cap_add cap_drop privileged security_opt sysctls pid ipc uts cgroup userns_mode runtime'),
  ...service('init tty stdin_open read_only restart stop_signal stop_grace_period scale logging.driver'),
  ...service(
    'mem_limit mem_reservation cpus cpuset gpus pids_limit shm_size ulimits oom_score_adj storage_opt',
  ),
  ...service('healthcheck.{disable,interval,timeout,retries,start_period,start_interval}'),
  ...service('deploy.{mode,replicas,resources,placement,update_config,restart_policy}'),
];

/** The keys of the Compose specification. One that is missing here is left out with a warning. */
export const composeKeys: readonly ComposeKeyRule[] = [
  honored([
    ...top('name include.[].{path,env_file,project_directory}'),
    ...service('extends.{service,file}'),
  ]),
  honored(
    service(
      'command entrypoint working_dir user group_add init tty stdin_open read_only hostname extra_hosts labels label_file stop_signal stop_grace_period scale deploy.replicas',
    ),
  ),
  honored(service('shm_size ulimits.*.{soft,hard} cpuset oom_score_adj cap_drop tmpfs')),
  honored(
    service(
      'cap_add privileged security_opt sysctls devices.[].{source,target,permissions} pid ipc uts cgroup userns_mode runtime logging.{driver,options}',
    ),
    'A value that reaches the node needs [its setting](docker.md#what-a-node-must-allow), which the error names',
  ),
  honored(
    service('image platform pull_policy'),
    'Pinned by digest, or pushed if it is private or in no registry: see [which image runs](#images-of-compose-services). A `platform` that no node has is rejected',
  ),
  honored(
    service(
      `build.{context,dockerfile,args,target,${passedBuildKeys.join()}} build.secrets.[].{source,target} build.ulimits.*.{soft,hard}`,
    ),
    'See [builds](#builds)',
  ),
  honored(
    [
      ...service(
        'environment env_file.[].{path,format,required} secrets.[].{source,target,uid,gid,mode} configs.[].{source,target,uid,gid,mode}',
      ),
      ...top('secrets.*.{file,environment} configs.*.{file,environment,content}'),
    ],
    'Items such as `db__POSTGRES_PASSWORD`, which always show the [live value](#environment). The `file` of a config is uploaded',
  ),
  honored(
    [
      ...service(
        'volumes.[].{type,source,target,read_only} volumes.[].bind.{propagation,create_host_path,selinux} volumes.[].tmpfs.{size,mode}',
      ),
      ...top('volumes.*.{name,driver,driver_opts,external.name}'),
    ],
    'See [volumes and paths](#volumes-and-paths). A bind mount also takes [`x-serai-mount`](#files-or-data)',
  ),
  honored(
    [
      ...service('networks.*.aliases links container_name'),
      ...top('networks.*.{name,internal,external.name}'),
    ],
    "Named networks of the namespace, with Docker's names. An alias applies on all of its service's networks, and is rejected if another service has that name there. One in `links` then takes precedence, for the service with the link alone. A name has one address, which is balanced over the ready replicas. `container_name` is only such a name",
  ),
  honored(service('network_mode'), "With `service:<name>`, a further task of that service's group"),
  honored(service('dns dns_search dns_opt'), 'The first two servers resolve all names but those of services'),
  honored(
    service('ports.[].{target,published,host_ip,protocol}'),
    'Ports of the node, which [bypass ufw](../guides/bridge-networks.md#limit-who-reaches-published-ports). One without a host port gets a dynamic one. An address other than `127.0.0.1` needs a `host_network`. A single instance returns to its node in later releases, if that can run it',
  ),
  honored(
    service('profiles'),
    'Only `-profile`, `COMPOSE_PROFILES` or its name selects such a service. A release leaves the others as they are',
  ),
  honored(
    service('restart deploy.restart_policy.{condition,max_attempts}'),
    'A service that is not restarted runs again when it changes, or after `compose down`',
  ),
  honored(
    service('depends_on.*.condition'),
    'The order of a release. A service that must complete has an hour',
  ),
  honored(
    service('healthcheck.{test,disable,interval,timeout,retries,start_period,start_interval}'),
    'See [health checks](#health-checks)',
  ),
  honored(
    service(
      'mem_limit mem_reservation cpus pids_limit deploy.resources.limits.{cpus,memory,pids} deploy.resources.reservations.memory',
    ),
    'A service reserves 100 MHz and 128 MB unless it has a reservation. Without memory oversubscription, and in an imported job, it reserves its limit, by default 512 MB',
  ),
  honored(
    [...top('version'), ...service('expose attach ports.[].{name,app_protocol} volumes.[].consistency')],
    'No effect, as with `docker compose up -d`',
  ),

  swarm(
    service('deploy.update_config.{order,parallelism,failure_action,monitor,delay}'),
    '`order: stop-first` keeps two instances from overlapping, `start-first` lets them share volumes, and `failure_action: pause` turns the rollback off. `monitor` plus `delay` is the healthy time, by default 3 seconds',
  ),
  swarm(
    service('deploy.mode deploy.placement.{constraints,preferences.[].spread,max_replicas_per_node}'),
    'Constraints and spreads. If all services are `global`, it is a system job with Docker volumes. Its images are not pinned, so `latest` is pulled at each start',
  ),
  swarm(
    service('deploy.{labels,restart_policy.delay,resources.reservations.cpus}'),
    'Labels of the container, the time between restarts, and 1,000 MHz for each CPU',
  ),
  swarm(
    top('secrets.*.external configs.*.external'),
    'Store its item yourself, with `var put -out=none` or `var patch -out=none`',
  ),

  warned(service('develop'), 'is left out: it is for "docker compose watch"'),
  warned(
    service('pre_start post_start pre_stop'),
    'is left out: run the command in the entrypoint, or in a service of its own',
  ),
  warned([...top('models'), ...service('models provider')], "is left out: nodes don't run Docker's plugins"),
  warned(service('use_api_socket'), "is left out: mount Docker's socket instead", 'false'),
  warned(
    service('credential_spec isolation cpu_count cpu_percent build.isolation'),
    'is left out: it is for Windows',
    'default',
  ),
  warned(
    service('cpu_shares cpu_quota cpu_period cpu_rt_period cpu_rt_runtime'),
    'is left out: use "cpus" or "deploy.resources"',
  ),
  warned(service('mem_swappiness memswap_limit'), 'is left out: a service with a memory limit does not swap'),
  warned(
    service('blkio_config cgroup_parent device_cgroup_rules oom_kill_disable'),
    'is left out: the node manages the cgroup',
    'false',
  ),
  warned(service('storage_opt'), "works only if the node's storage driver supports it"),
  warned(
    service('gpus deploy.resources.reservations.devices'),
    'only reserves a number of NVIDIA GPUs, which the scheduler chooses',
  ),
  warned(service('pull_refresh_after'), 'is left out: pass -pull'),
  warned(
    service('build.{tags,platforms,provenance,sbom}'),
    "is left out: only the image for the nodes' platform is built and stored",
    'false',
  ),
  warned(
    service('build.{privileged,entitlements}'),
    'is left out: build the image yourself, and name it in "image"',
    'false',
  ),
  warned(service('build.secrets.[].{uid,gid,mode}'), 'is left out: set it in the Dockerfile'),
  warned(
    service('depends_on.*.restart'),
    'is left out: a service keeps running when another is replaced',
    'false',
  ),
  warned(service('depends_on.*.required'), 'is left out: a service that is selected must start', 'true'),
  warned(service('volumes_from'), 'shares only named volumes and paths'),
  warned(service('volumes.[].volume.nocopy'), 'applies only to Docker volumes', 'false'),
  warned(service('volumes.[].volume.subpath'), 'makes that directory a volume of its own'),
  warned(top('volumes.*.labels'), 'applies only to Docker volumes'),
  warned(
    [
      ...service('mac_address networks.*.{ipv4_address,ipv6_address,link_local_ips,mac_address}'),
      ...top('networks.*.ipam'),
    ],
    'is left out: the cluster assigns addresses, so use names',
  ),
  warned(
    service('networks.*.{interface_name,driver_opts,priority,gw_priority}'),
    'is left out: a service has one interface for all networks',
  ),
  warned(service('external_links'), 'is left out: share a network with the other project'),
  warned(service('ports.[].mode'), "is left out: a port is published on its service's node", 'host'),
  warned(top('networks.*.driver'), 'is left out: services use the cluster network', 'bridge', 'overlay'),
  warned(top('networks.*.driver_opts'), 'is left out, except for host_binding_ipv4'),
  warned(top('networks.*.enable_ipv4'), 'is left out: services use the cluster network', 'true'),
  warned(
    top('networks.*.{enable_ipv6,attachable}'),
    'is left out: services use the cluster network',
    'false',
  ),
  warned(
    top('secrets.*.{name,external.name} configs.*.{name,external.name}'),
    'is left out: its item is named after its key in the file',
  ),
  warned(
    [
      ...service(
        'annotations domainname deploy.{endpoint_mode,rollback_config,update_config.max_failure_ratio,restart_policy.window,resources.reservations.generic_resources} volumes.[].{bind.recursive,volume.labels,image}',
      ),
      ...top(
        'networks.*.labels secrets.*.{labels,driver,driver_opts,template_driver} configs.*.{labels,template_driver}',
      ),
    ],
    'is left out',
  ),
];

/** The keys of a service that the job has nothing of, going by the warnings above. */
export const omittedKeys: readonly string[] = composeKeys
  .flatMap(({ paths, text }) => (text.startsWith('is left out') ? paths : []))
  .filter((path) => path.startsWith('services.'));
