// SPDX-License-Identifier: MPL-2.0
// Tasks that report what they see (machine/probe.sh). Each packs as many options as can be combined.

import { root } from '../machine/agent.ts';

/** One job with a task "t" that runs the probe. */
export interface TaskCase {
  readonly driver: 'docker' | 'exec' | 'raw_exec';
  /** "default" is the driver's baseline. Other cases record only what differs from it. */
  readonly name: string;
  /** Added to a `config` that runs the probe. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** HCL for the task, its group and its job. */
  readonly task?: string;
  readonly group?: string;
  readonly job?: string;
}

/** Driver options that no case sets, with the reason. */
export const optionsWithoutCase: Readonly<Record<string, string>> = {
  'raw_exec oom_score_adj': 'integration/drivers reads the score of a real process',
  'docker storage_opt': 'needs a file system with project quotas under the daemon',
  'docker privileged': 'needs every capability of the kernel, which a test machine in a container lacks',
  'docker isolation': 'has an effect only on Windows',
  'docker auth.username': 'needs a registry; integration/docker logs in to a real one',
  'docker auth.password': 'as auth.username',
  'docker auth.email': 'as auth.username',
  'docker auth.server_address': 'as auth.username',
  'docker force_pull': 'as auth.username',
  'docker mount.tmpfs_options.uid': 'Nomad lacks it',
  'docker mount.tmpfs_options.gid': 'Nomad lacks it',
  'docker mount.tmpfs_options.exec': 'Nomad lacks it',
  'docker mounts.tmpfs_options.uid': 'Nomad lacks it',
  'docker mounts.tmpfs_options.gid': 'Nomad lacks it',
  'docker mounts.tmpfs_options.exec': 'Nomad lacks it',
  'docker cpu_cfs_quota': 'Nomad lacks it',
  'docker mount.volume_options.external': 'Nomad lacks it',
  'docker mounts.volume_options.external': 'Nomad lacks it',
  'docker mount.volume_options.access_mode': 'Nomad lacks it',
  'docker mounts.volume_options.access_mode': 'Nomad lacks it',
};

const block = (type: string, lines: string): string => `${type} {\n${lines.replaceAll('; ', '\n')}\n}\n`;
const ports = (to: string): string =>
  `${block('port "http"', `static = 2${to}; to = 80`)}${block('port "web-ui.x"', `static = 3${to}`)}`;
const dns = block('dns', 'servers = ["10.1.1.1"]; searches = ["a.test"]; options = ["ndots:2"]');
const volume = block('volume "v"', 'type = "host"; source = "shared"');
const volumeMounts =
  block('volume_mount', 'volume = "v"; destination = "/mnt/rw"') +
  block('volume_mount', 'volume = "v"; destination = "/mnt/ro"; read_only = true');
const resources = block('resources', 'cpu = 250; memory = 64; memory_max = 128; secrets = 2');
const identity = block('identity', 'env = true; file = true');

const environment = `env = {
  "PLAIN" = "a b", "EMPTY" = "", "with.dot" = "1", "with-dash" = "2", "with space" = "3", "1digit" = "4", "ünï" = "çödé"
  "__proto__" = "p", "constructor" = "c", "LINES" = "a\\nb", "NUMBER" = 1.50, "BOOL" = true
  "NODE" = "\${node.unique.name} \${node.datacenter} \${node.class} \${node.pool} \${node.region} \${meta.rack} \${attr.kernel.name}"
  "OWN" = "\${NOMAD_TASK_NAME} \${NOMAD_META_level} \${NOMAD_PORT_http} \${NOMAD_TASK_DIR}"
  "UNKNOWN" = "\${NOT_SET} \${meta.none} \${attr.none} $PLAIN"
  "KEY_\${meta.rack}" = "interpolated key"
  "NOMAD_DC" = "overridden", "OVERRIDDEN" = "by env"
}
meta = { "level" = "task", "Mixed-Case.key" = "\${node.class}", "of-\${meta.rack}" = "key", "empty" = "" }
template {
  destination = "secrets/env"
  env = true
  data = <<EOT
# comment
OVERRIDDEN=by template
export EXPORTED = spaced  
QUOTED="a\\tb \\u00e9 # c" # comment
SINGLE='a\\tb' "c"
a.b/c=dots
REFERENCE=$\${PLAIN}
EOT
}
template {
  destination = "local/show-env"
  data = "{{ env \\"PLAIN\\" }}|{{ env \\"with-dash\\" }}|{{ env \\"attr.kernel.name\\" }}|{{ env \\"meta.rack\\" }}|{{ env \\"NOMAD_TASK_DIR\\" }}|{{ env \\"node.unique.name\\" }}"
}
${block('template', 'destination = "local/private"; data = "x"; perms = "600"')}
${block('template', 'destination = "local/owned"; data = "x"; perms = "750"; uid = 1; gid = 2')}
${block('template', 'destination = "local/deep/er"; data = "x"')}
${block('template', 'destination = "${NOMAD_ALLOC_DIR}/shared"; data = "x"')}
${block('template', 'destination = "${NOMAD_SECRETS_DIR}/secret"; data = "x"')}
${block('template', 'destination = "local/show-delimiters"; data = "[[ 1 ]]{{ 2 }}"; left_delimiter = "[["; right_delimiter = "]]"')}
`;

const mounts = (key: string): Record<string, unknown> => ({
  [key]: [
    {
      type: 'bind',
      source: `${root}/volume`,
      target: `/mnt/${key}-bind`,
      readonly: true,
      bind_options: [{ propagation: 'rslave' }],
    },
    { type: 'bind', source: 'local', target: `/mnt/${key}-relative` },
    { type: 'tmpfs', target: `/mnt/${key}-tmpfs`, tmpfs_options: [{ size: 1 << 20, mode: 0o750 }] },
    {
      type: 'volume',
      source: key,
      target: `/mnt/${key}-volume`,
      volume_options: [
        {
          no_copy: true,
          labels: [{ a: 'b' }],
          driver_config: [{ name: 'local', options: [{ type: 'tmpfs', device: 'tmpfs' }] }],
        },
      ],
    },
  ],
});

/** All cases, each driver's baseline first. */
export const taskCases: readonly TaskCase[] = [
  { driver: 'raw_exec', name: 'default' },
  { driver: 'exec', name: 'default' },
  { driver: 'docker', name: 'default' },
  {
    driver: 'raw_exec',
    name: 'environment',
    task: environment + identity + resources,
    job: 'meta = { "level" = "job", "of_job" = "j" }',
    group: `meta = { "level" = "group", "of_group" = "g" }\nnetwork {\n${ports('0010')}}`,
  },
  {
    driver: 'raw_exec',
    name: 'options',
    task: 'user = "daemon"',
    config: { work_dir: '/usr', denied_envvars: ['NOMAD_JOB_*', 'AGENT_ONLY'] },
    group: `network {\nmode = "bridge"\n${ports('0020')}}`,
  },
  {
    driver: 'exec',
    name: 'options',
    config: {
      work_dir: '/local',
      pid_mode: 'host',
      ipc_mode: 'host',
      cap_drop: ['all'],
      cap_add: ['net_bind_service'],
    },
    task: `user = "daemon"\n${volumeMounts}${resources}${identity}`,
    group: volume,
  },
  {
    driver: 'exec',
    name: 'bridge',
    group: `network {\nmode = "bridge"\n${ports('0030')}${dns}}`,
  },
  {
    driver: 'docker',
    name: 'process',
    config: {
      entrypoint: ['/bin/env'],
      work_dir: '/tmp',
      init: true,
      interactive: true,
      hostname: 'inside',
      readonly_rootfs: true,
      healthchecks: [{ disable: true }],
      group_add: ['7', 'daemon'],
      cap_add: ['sys_nice', 'KILL'],
      cap_drop: ['chown'],
      runtime: 'runc',
      cgroupns: 'private',
      cpu_hard_limit: true,
      cpu_cfs_period: 50_000,
      cpuset_cpus: '0',
      memory_hard_limit: 400,
      shm_size: 8 << 20,
      oom_score_adj: 200,
      pids_limit: 100,
      ulimit: [{ nofile: '512:1024', nproc: '900' }],
      labels: [{ 'a.b': '${NOMAD_TASK_NAME}' }],
      auth_soft_fail: true,
      image_pull_timeout: '1m',
      container_exists_attempts: 3,
      sysctl: [{ 'net.ipv4.ip_local_port_range': '40000 50000' }],
      mac_address: '02:42:ac:11:00:99',
      dns_servers: ['10.2.2.2'],
      dns_search_domains: ['b.test'],
      dns_options: ['ndots:3'],
      extra_hosts: ['db:10.3.3.3'],
      ports: ['http', 'web-ui.x'],
      logging: [{ type: 'json-file', config: [{ 'max-size': '1m' }] }],
      devices: [{ host_path: '/dev/zero', container_path: '/dev/extra', cgroup_permissions: 'r' }],
      volumes: ['local:/mnt/local', `${root}/volume:/mnt/host:ro`],
      ...mounts('mount'),
    },
    task: `user = "daemon"\nresources {\ncpu = 4000\n}\nenv {\nSHOW_ULIMIT = "1"\nIMAGE_B = "of the job"\n}\n${volumeMounts}${identity}`,
    group: `${volume}network {\n${ports('0040')}}`,
  },
  {
    driver: 'docker',
    name: 'host',
    config: {
      pid_mode: 'host',
      ipc_mode: 'host',
      uts_mode: 'host',
      userns_mode: 'host',
      network_mode: 'host',
      security_opt: ['seccomp=unconfined'],
      logging: [{ driver: 'local' }],
      volume_driver: 'local',
      volumes: ['named:/mnt/named'],
      ...mounts('mounts'),
    },
    task: resources,
  },
  {
    driver: 'docker',
    name: 'network',
    config: {
      network_mode: 'own',
      network_aliases: ['db'],
      ipv4_address: '10.88.0.9',
      ipv6_address: 'fd00::9',
      advertise_ipv6_address: true,
      port_map: [{ db: 5432 }],
      tty: true,
      image: 'loaded:1',
      load: 'image.tar',
    },
    task: `resources {\nnetwork {\n${block('port "db"', 'static = 20050')}}\n}
      ${block('artifact', 'source = "http://127.0.0.1:8080/image.tar?archive=false"')}`,
  },
  {
    driver: 'docker',
    name: 'bridge',
    config: { extra_hosts: ['db:10.3.3.3'] },
    group: `network {\nmode = "bridge"\nhostname = "in-\${NOMAD_ALLOC_INDEX}"\n${ports('0060')}${dns}}`,
  },
];

/** Returns the complete `config` of a case's task. */
export function configOf({ driver, config }: TaskCase): Record<string, unknown> {
  const args = ['sh', '${NOMAD_TASK_DIR}/probe.sh', '', 'a b', '${NOMAD_TASK_NAME}', '${meta.rack}', '$HOME'];
  return { ...(driver === 'docker' ? { image: 'busybox:1' } : {}), command: '/bin/busybox', args, ...config };
}
