// SPDX-License-Identifier: MPL-2.0
// The Docker driver's plugin configuration: `plugin "docker" { config { … } }`.

import {
  allowedPathProblem,
  blockField,
  boolField,
  type ConfigOf,
  capabilitiesField,
  checkedField,
  durationField,
  intField,
  parseDriverConfig,
  stringField,
  stringListField,
  stringMapField,
} from '#model';
import type { PluginConfig } from '../../driver-factory.ts';
import { capabilityName, defaultCapabilities } from './capabilities.ts';

/** How error messages refer to the Docker plugin's configuration. */
const configLabel = 'config of plugin docker';

/**
 * Default maximum number of processes in a container, if neither the operator nor the task sets `pids_limit`. Beyond
 * it, forks fail.
 */
export const defaultPidsLimit = 4096;
/** Image of a group's pause container. If empty, the driver builds its own. */
const defaultInfraImage = '';

const authFields = { config: stringField(), helper: stringField() };
const tlsFields = { cert: stringField(), key: stringField(), ca: stringField() };
const danglingFields = {
  enabled: boolField(true),
  dry_run: boolField(),
  period: durationField(5 * 60_000),
  creation_grace: durationField(5 * 60_000),
};

/** Returns the keys that the plugin blocks of the docker and podman drivers share. `label` names the block in messages. */
export function sharedPluginFields(label: string) {
  const gcFields = {
    image: boolField(true),
    image_delay: durationField(3 * 60_000),
    container: boolField(true),
    dangling_containers: blockField(`"dangling_containers" in ${label}`, danglingFields),
  };

  return {
    auth: blockField(`"auth" in ${label}`, authFields),
    extra_labels: stringListField(),
    gc: blockField(`"gc" in ${label}`, gcFields),
    volumes: blockField(`"volumes" in ${label}`, {
      enabled: boolField(),
      allow_paths: checkedField(stringListField(), allowedPathProblem),
      selinuxlabel: stringField(),
    }),
    allow_privileged: boolField(),
    allow_host_network: boolField(),
    allow_caps: capabilitiesField(`"allow_caps" in ${label}`, defaultCapabilities),
    allow_networks: stringListField(),
    allow_log_drivers: stringListField(),
    allow_sysctls: stringListField(),
    disable_log_collection: boolField(),
    pids_limit: intField({ min: -1, max: 4_194_304, fallback: defaultPidsLimit }),
  };
}

const fields = {
  ...sharedPluginFields(configLabel),
  endpoint: stringField(),
  tls: blockField(`"tls" in ${configLabel}`, tlsFields),
  logging: blockField(`"logging" in ${configLabel}`, {
    type: stringField(),
    driver: stringField(),
    config: stringMapField(),
  }),
  allow_runtimes: stringListField(['runc']),
  allow_memory_hard_limit: boolField(),
  nvidia_runtime: stringField('nvidia'),
  pull_activity_timeout: durationField(2 * 60_000),
  infra_image: stringField(defaultInfraImage),
  infra_image_pull_timeout: durationField(5 * 60_000),
  image_pull_timeout: durationField(5 * 60_000),
  oom_score_adj: intField({ min: 0, max: 1000, fallback: 0 }),
  container_exists_attempts: intField({ min: 0, max: 100, fallback: 0 }),
  windows_allow_insecure_container_admin: boolField(),
};

/** The parsed `plugin "docker"` block. */
export type DockerPluginConfig = ConfigOf<typeof fields> & {
  /** The driver whose block this is. The podman driver translates its own to this form. */
  readonly driver: 'docker' | 'podman';
};

/** Parses the Docker driver's plugin configuration. @throws AppError `invalid` */
export function parsePluginConfig(config: PluginConfig): DockerPluginConfig {
  const parsed = parseDriverConfig(configLabel, fields, config);
  return { ...parsed, driver: 'docker', allow_caps: parsed.allow_caps.map(capabilityName) };
}
