// SPDX-License-Identifier: MPL-2.0
// The Podman driver's plugin configuration: `plugin "podman" { config { … } }`.

import { AppError } from '#base';
import {
  blockField,
  blockListField,
  boolField,
  type ConfigOf,
  checkedField,
  defaultPodmanSocket,
  dnsServerError,
  durationField,
  parseDriverConfig,
  podmanLogDriverError,
  required,
  stringField,
  stringListField,
  stringMapField,
} from '#model';
import { capabilityName } from '../docker/config/capabilities.ts';
import {
  type DockerPluginConfig,
  parsePluginConfig,
  sharedPluginFields,
} from '../docker/config/plugin-config.ts';
import { dockerAllowances } from '../docker/docker-fingerprint.ts';
import type { PluginConfig } from '../driver-factory.ts';

const configLabel = 'config of plugin podman';

const socketPathField = checkedField(stringField(), (path) =>
  path === '' || /^(unix:\/\/|\/)./.test(path)
    ? undefined
    : `"socket_path" in ${configLabel} must be like "unix:///run/podman/podman.sock", not ${JSON.stringify(path)}`,
);
const logDriverField = checkedField(stringField(), podmanLogDriverError);

const fields = {
  ...sharedPluginFields(configLabel),
  socket_path: socketPathField,
  socket: blockListField(`"socket" in ${configLabel}`, {
    name: checkedField(stringField(defaultPodmanSocket), (name) =>
      /^[\w-]{1,64}$/.test(name)
        ? undefined
        : `the name of a socket in ${configLabel} must be letters, digits, "-" and "_", not ${JSON.stringify(name)}`,
    ),
    socket_path: required(socketPathField),
  }),
  logging: blockField(`"logging" in ${configLabel}`, {
    type: logDriverField,
    driver: logDriverField,
    options: stringMapField(),
  }),
  client_http_timeout: durationField(60_000),
  dns_servers: checkedField(stringListField(), dnsServerError),
  recover_stopped: boolField(),
  allow_insecure_registries: stringListField(),
  allow_missing_cgroups: boolField(),
  allow_swap: boolField(),
};

/** The parsed `plugin "podman"` block. */
export type PodmanPluginConfig = ConfigOf<typeof fields>;

/** The keys of the `plugin "podman"` block that a configuration reload applies. The others need a restart. */
export const reloadablePodmanKeys: readonly string[] = [
  'allow_caps',
  'allow_host_network',
  'allow_log_drivers',
  'allow_networks',
  'allow_privileged',
  'allow_sysctls',
  'disable_log_collection',
  'dns_servers',
  'extra_labels',
  'logging',
  'pids_limit',
  'volumes',
];

/** Parses the Podman driver's plugin configuration. @throws AppError `invalid` */
export function parsePodmanPlugin(config: PluginConfig): PodmanPluginConfig {
  const parsed = parseDriverConfig(configLabel, fields, config);
  if (parsed.socket_path !== '' && parsed.socket.length > 0)
    throw new AppError('invalid', `"socket_path" and "socket" in ${configLabel} are mutually exclusive`);
  const names = parsed.socket.map(({ name }) => name);
  const repeated = names.find((name, index) => names.indexOf(name) < index);
  if (repeated !== undefined)
    throw new AppError('invalid', `${configLabel} has two sockets named "${repeated}"; rename one`);
  return { ...parsed, allow_caps: parsed.allow_caps.map(capabilityName) };
}

/** Returns the paths of a client's Podman sockets by name. Without any, it is that of the user with this ID. */
export function podmanSockets(plugin: PodmanPluginConfig, uid: number): ReadonlyMap<string, string> {
  const own = uid === 0 ? '/run/podman/podman.sock' : `/run/user/${uid}/podman/podman.sock`;
  const sockets =
    plugin.socket.length > 0
      ? plugin.socket
      : [{ name: defaultPodmanSocket, socket_path: plugin.socket_path }];
  // Nomad's documentation also writes `unix://run/…`.
  return new Map(sockets.map(({ name, socket_path: path }) => [name, path.replace(/^unix:\/+/, '/') || own]));
}

/** Translates the Podman driver's plugin configuration for the code that it shares with the Docker driver. */
export function podmanAsDockerPlugin(plugin: PodmanPluginConfig): DockerPluginConfig {
  const { type, driver, options } = plugin.logging;
  const isJournald = (type || driver) === 'journald';
  return {
    ...parsePluginConfig({}),
    ...plugin,
    driver: 'podman',
    logging: { type: isJournald ? 'journald' : '', driver: '', config: isJournald ? options : {} },
    // Podman reports no progress while it downloads a layer without verifying TLS.
    pull_activity_timeout: 0,
  };
}

/** Returns the node attributes that advertise what the `plugin "podman"` block permits on these working sockets. */
export function podmanAllowances(
  plugin: PodmanPluginConfig,
  sockets: readonly string[],
): Readonly<Record<string, string>> {
  const shared = Object.entries(dockerAllowances({ ...podmanAsDockerPlugin(plugin), allow_runtimes: [] }));
  const registries = plugin.allow_insecure_registries.join(',');
  return {
    ...Object.fromEntries(shared.map(([name, value]) => [name.replace('.docker.', '.podman.'), value])),
    'driver.podman.sockets': sockets.join(','),
    ...(plugin.allow_swap ? { 'driver.podman.allow_swap': 'true' } : {}),
    ...(registries === '' ? {} : { 'driver.podman.allow_insecure_registries': registries }),
  };
}
