// SPDX-License-Identifier: MPL-2.0
// The `config` block of a Docker task. It is validated here, and checked against the client's permissions elsewhere.

import { AppError } from '#base';
import {
  blockField,
  blockListField,
  boolField,
  type ConfigOf,
  durationField,
  intField,
  parseDriverConfig,
  required,
  stringField,
  stringListField,
  stringMapField,
} from '../../config/config-schema.ts';

const configLabel = 'config of driver docker';
const megabytesMax = 16 * 1024 * 1024;
const count = (max: number, fallback = 0) => intField({ min: 0, max, fallback });

const mountFields = {
  type: stringField('volume'),
  target: required(stringField()),
  source: stringField(),
  readonly: boolField(),
  bind_options: blockField(`"bind_options" in ${configLabel}`, { propagation: stringField() }),
  tmpfs_options: blockField(`"tmpfs_options" in ${configLabel}`, {
    mode: count(0o7777),
    size: count(Number.MAX_SAFE_INTEGER),
  }),
  volume_options: blockField(`"volume_options" in ${configLabel}`, {
    no_copy: boolField(),
    labels: stringMapField(),
    driver_config: blockField(`"driver_config" in ${configLabel}`, {
      name: stringField(),
      options: stringMapField(),
    }),
  }),
};

const deviceFields = {
  host_path: required(stringField()),
  container_path: stringField(),
  cgroup_permissions: stringField('rwm'),
};

/** The schema of a Docker task's `config` block. */
export const fields = {
  image: stringField(),
  command: stringField(),
  args: stringListField(),
  entrypoint: stringListField(),
  ports: stringListField(),
  port_map: stringMapField(),
  auth: blockField(`"auth" in ${configLabel}`, {
    username: stringField(),
    password: stringField(),
    email: stringField(),
    server_address: stringField(),
  }),
  auth_soft_fail: boolField(),
  cap_add: stringListField(),
  cap_drop: stringListField(),
  cgroupns: stringField(),
  cpu_hard_limit: boolField(),
  cpu_cfs_period: intField({ min: 1_000, max: 1_000_000, fallback: 100_000 }),
  cpuset_cpus: stringField(),
  devices: blockListField(`"devices" in ${configLabel}`, deviceFields),
  dns_servers: stringListField(),
  dns_search_domains: stringListField(),
  dns_options: stringListField(),
  extra_hosts: stringListField(),
  force_pull: boolField(),
  group_add: stringListField(),
  healthchecks: blockField(`"healthchecks" in ${configLabel}`, { disable: boolField() }),
  hostname: stringField(),
  image_pull_timeout: durationField(5 * 60_000),
  init: boolField(),
  interactive: boolField(),
  ipc_mode: stringField(),
  ipv4_address: stringField(),
  ipv6_address: stringField(),
  advertise_ipv6_address: boolField(),
  isolation: stringField(),
  labels: stringMapField(),
  load: stringField(),
  logging: blockField(`"logging" in ${configLabel}`, {
    type: stringField(),
    driver: stringField(),
    config: stringMapField(),
  }),
  mac_address: stringField(),
  memory_hard_limit: count(megabytesMax),
  mount: blockListField(`"mount" in ${configLabel}`, mountFields),
  mounts: blockListField(`"mounts" in ${configLabel}`, mountFields),
  network_aliases: stringListField(),
  network_mode: stringField(),
  oom_score_adj: count(1000),
  pid_mode: stringField(),
  pids_limit: intField({ min: -1, max: 4_194_304, fallback: 0 }),
  privileged: boolField(),
  readonly_rootfs: boolField(),
  runtime: stringField(),
  security_opt: stringListField(),
  shm_size: count(Number.MAX_SAFE_INTEGER),
  storage_opt: stringMapField(),
  sysctl: stringMapField(),
  tty: boolField(),
  ulimit: stringMapField(),
  userns_mode: stringField(),
  uts_mode: stringField(),
  volume_driver: stringField(),
  volumes: stringListField(),
  work_dir: stringField(),
};

/** A Docker task's parsed `config` block. */
export type DockerTaskConfig = ConfigOf<typeof fields>;
/** A `mount` block of a Docker task. */
export type DockerMount = ConfigOf<typeof mountFields>;
/** A `devices` block of a Docker task. */
export type DockerDevice = ConfigOf<typeof deviceFields>;

const mountTypes = ['bind', 'tmpfs', 'volume'];

/** Parses a Docker task's `config` block. @throws AppError `invalid` */
export function parseTaskConfig(config: Readonly<Record<string, unknown>>): DockerTaskConfig {
  const parsed = parseDriverConfig(configLabel, fields, config);
  if (parsed.image.trim() === '')
    throw new AppError(
      'invalid',
      `missing key "image" in ${configLabel}: it must name an image, like "redis:7"`,
    );
  for (const { type } of [...parsed.mount, ...parsed.mounts])
    if (!mountTypes.includes(type))
      throw new AppError(
        'invalid',
        `"type" of a mount in ${configLabel} must be ${mountTypes.join(', ')}, not ${JSON.stringify(type)}`,
      );
  if (parsed.ports.length > 0 && Object.keys(parsed.port_map).length > 0)
    throw new AppError(
      'invalid',
      `"ports" and "port_map" in ${configLabel} are mutually exclusive; use only "ports"`,
    );
  return parsed;
}
