// SPDX-License-Identifier: MPL-2.0
// What becomes of each key of the Compose specification. Messages, the reference and the conformance tests follow it.

import { mappingOf, sizeInBytes, stringMap, type YamlMapping } from '../read/values.ts';

/** What becomes of some keys. In their paths, `*` is any name and `[]` an item of a list. */
export interface ComposeKeyRule {
  readonly paths: readonly string[];
  /**
   * An `honored` key is compared with Docker Compose. A `swarm` key, which Compose ignores, has its effect in a cluster.
   * A `rejected` key would change how a service behaves, and a `warned` one would not, or has its effect within limits.
   * Both stand for everything below them.
   */
  readonly support: 'honored' | 'swarm' | 'rejected' | 'warned';
  /** The warning that follows the key's name, the cause and fix of its rejection, or else a description for the reference. */
  readonly text: string;
  /** The values of a rejected or warned key that ask for what Serai does anyway. */
  readonly except?: readonly string[];
  /** Whether the service behaves the same without this value of a rejected key. */
  readonly isHarmless?: (value: unknown, service: YamlMapping) => boolean;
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

const rejected = (...rule: Parameters<typeof warned>): ComposeKeyRule => ({
  ...warned(...rule),
  support: 'rejected',
});

/** Whether a `memswap_limit` allows no swap, or has no limit on memory to add to. */
function allowsNoSwap(value: unknown, { mem_limit, deploy }: YamlMapping): boolean {
  const limit = mappingOf(mappingOf(mappingOf(deploy)['resources'])['limits'])['memory'] ?? mem_limit;
  const limitBytes = sizeInBytes(limit, '"mem_limit"');
  return !limitBytes || sizeInBytes(value, '"memswap_limit"') === limitBytes;
}

/** The options of a network that don't change who reaches whom, or that have their effect. */
const harmlessNetworkOption =
  /^com\.docker\.network\.(driver\.mtu=|bridge\.(name=|host_binding_ipv4=|enable_(icc|ip_masquerade)=true))/;

/** The keys of `build` that are passed to Docker's tools, besides `context`, `dockerfile`, `args` and `target`. */
export const passedBuildKeys: readonly string[] = top(
  'dockerfile_inline secrets ssh additional_contexts cache_from cache_to no_cache no_cache_filter pull labels network extra_hosts shm_size ulimits',
);

/** The keys whose interpolated values go into the job's encrypted variable. */
export const concealedKeys: readonly string[] = [
  ...service('environment command entrypoint healthcheck.test labels deploy.labels logging.options'),
  ...service('post_start.{command,environment} pre_stop.{command,environment}'),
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
  ...service('cpu_shares cpu_quota cpu_period'),
  ...service('post_start.{user,privileged,working_dir} pre_stop.{user,privileged,working_dir}'),
  ...service('healthcheck.{disable,interval,timeout,retries,start_period,start_interval}'),
  ...service('deploy.{mode,replicas,resources,placement,update_config,restart_policy}'),
];

/** The keys of the Compose specification. One that is missing here is rejected. */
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
    'Ports of the node, which [obey its firewall](../guides/bridge-networks.md#limit-who-reaches-published-ports). One without a host port gets a dynamic one, which only private networks and other nodes reach. An address other than `127.0.0.1` needs a `host_network`. A single instance returns to its node in later releases, if that can run it',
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
    service('depends_on.*.{condition,restart}'),
    'The order of a release, and in reverse of `stop` and `down`. A service that must complete has an hour',
  ),
  honored(
    service('depends_on.*.required'),
    'With `false`, the dependency may be in a profile that is not selected. If it is selected, any `condition` but `service_started` is rejected, since its failure fails the release',
  ),
  honored(
    ['post_start', 'pre_stop'].flatMap((key) =>
      service(`${key}.[].{command,user,privileged,working_dir,environment}`),
    ),
    'See [hooks](#hooks)',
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
  honored(service('cpu_quota cpu_period'), 'As in Compose. With `cpus`, the lower limit applies'),
  honored(
    service('cpu_shares'),
    "A container's weight is the CPU that it reserves, so 1,024 shares reserve 100 MHz. A larger reservation takes precedence",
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

  rejected(
    service('pre_start'),
    'run the command in a service of its own, and wait for it with "condition: service_completed_successfully"',
  ),
  rejected(service('models provider'), "nodes don't run Docker's plugins, so run it as a service"),
  rejected(service('use_api_socket'), "mount Docker's socket instead", 'false'),
  rejected(
    service('cpu_rt_period cpu_rt_runtime'),
    'tasks get no real-time scheduling, so use "cpuset" or "cpu_shares"',
    '0',
  ),
  {
    ...rejected(
      service('memswap_limit'),
      'a service with a memory limit does not swap, so set both limits to the same size',
      '0',
    ),
    isHarmless: allowsNoSwap,
  },
  rejected(
    service('blkio_config cgroup_parent oom_kill_disable'),
    'the node manages the cgroup, so limit the service with "mem_limit" and "cpus"',
    'false',
  ),
  rejected(service('device_cgroup_rules'), 'name each device in "devices"'),
  rejected(
    service('deploy.resources.reservations.generic_resources'),
    'use "gpus", or a placement rule with node.labels',
  ),
  rejected(
    service('build.{privileged,entitlements}'),
    'build the image yourself, and name it in "image"',
    'false',
  ),
  rejected(
    service('volumes_from'),
    "it can't share anonymous volumes or an image's VOLUMEs, so mount the same named volumes and paths in both services. If ignored, it shares only those",
  ),
  rejected(service('volumes.[].image'), "copy the files into the service's image"),
  rejected(
    service('volumes.[].bind.recursive'),
    'a bind mount includes the mounts below it, so mount a narrower path',
    'enabled',
  ),
  rejected(service('domainname'), 'write the full name in "hostname"'),
  rejected(
    [
      ...service('mac_address networks.*.{ipv4_address,ipv6_address,link_local_ips,mac_address}'),
      ...top('networks.*.ipam.{config,options}'),
    ],
    'the cluster assigns addresses, so use the names of services',
  ),
  rejected(top('networks.*.ipam.driver'), 'the cluster assigns addresses', 'default'),
  rejected(
    service('networks.*.{interface_name,driver_opts}'),
    'a service has one interface for all networks, which "sysctls" can configure',
  ),
  rejected(service('external_links'), 'share a network with the other project, and use its names'),
  rejected(
    top('networks.*.driver'),
    'services use the cluster network, so publish "ports" or use "network_mode: host"',
    'bridge',
    'overlay',
  ),
  {
    ...rejected(
      top('networks.*.driver_opts'),
      "services use the cluster network, so only host_binding_ipv4 applies, and a bridge's name and MTU are ignored",
    ),
    isHarmless: (options) =>
      Object.entries(stringMap(options)).every((option) => harmlessNetworkOption.test(option.join('='))),
  },
  rejected(top('networks.*.enable_ipv4'), 'the cluster network uses IPv4', 'true'),
  rejected(
    top('networks.*.enable_ipv6'),
    'the cluster network uses IPv4, so use "network_mode: host" for IPv6',
    'false',
  ),
  rejected(
    top('secrets.*.{driver,driver_opts,template_driver} configs.*.template_driver'),
    'give the final content in a "file" or an "environment" variable',
  ),

  warned(service('storage_opt'), "works only if the node's storage driver supports it"),
  warned(
    service('gpus deploy.resources.reservations.devices'),
    'only reserves a number of NVIDIA GPUs, which the scheduler chooses',
  ),
  warned(service('volumes.[].volume.nocopy'), 'works only for Docker volumes', 'false'),
  warned(service('volumes.[].volume.subpath'), 'makes that directory a volume of its own'),
  warned(top('volumes.*.labels'), 'applies only to Docker volumes'),
  warned(service('develop'), 'is left out: it is for "docker compose watch"'),
  warned(
    service('credential_spec isolation cpu_count cpu_percent build.isolation'),
    'is left out: it is for Windows',
    'default',
  ),
  warned(service('mem_swappiness'), 'is left out: a service with a memory limit does not swap'),
  warned(service('pull_refresh_after'), 'is left out: pass -pull'),
  warned(
    service('build.{tags,platforms,provenance,sbom}'),
    "is left out: only the image for the nodes' platform is built and stored",
    'false',
  ),
  warned(service('build.secrets.[].{uid,gid,mode}'), 'is left out: set it in the Dockerfile'),
  warned(
    service('networks.*.{priority,gw_priority}'),
    'is left out: a service has one interface for all networks',
  ),
  warned(service('ports.[].mode'), "is left out: a port is published on its service's node", 'host'),
  warned(top('networks.*.attachable'), 'is left out: services use the cluster network', 'false'),
  warned(
    top('secrets.*.{name,external.name} configs.*.{name,external.name}'),
    'is left out: its item is named after its key in the file',
  ),
  warned(
    [
      ...service(
        'annotations deploy.{endpoint_mode,rollback_config,update_config.max_failure_ratio,restart_policy.window} volumes.[].volume.labels',
      ),
      ...top('models networks.*.labels secrets.*.labels configs.*.labels'),
    ],
    'is left out',
  ),
];

/** The keys of a service that the job has nothing of, going by the rules above. */
export const omittedKeys: readonly string[] = composeKeys
  .flatMap(({ paths, support, text }) =>
    support === 'rejected' || text.startsWith('is left out') ? paths : [],
  )
  .filter((path) => path.startsWith('services.'));
