// SPDX-License-Identifier: MPL-2.0
// Prepares a Podman task for the code that is shared with the Docker driver, and checks the options that Docker lacks. Pure.

import { AppError } from '#base';
import {
  type DockerTaskConfig,
  groupNetworkProblems,
  networkTaskOf,
  type PodmanTaskConfig,
  podmanAsDockerConfig,
  podmanOptionProblems,
  podmanRequests,
  privatePodmanNetworks,
  throwConfigProblems,
} from '#model';
import type { TaskStart } from '../contract.ts';
import { containerName } from '../docker/container/labels.ts';
import type { ImageOptions } from '../docker/image/image-provider.ts';
import { type PodmanPluginConfig, podmanAllowances } from './plugin-config.ts';

/** A Podman task's options in Docker's terms, together with the untranslated ones. */
export type TranslatedConfig = DockerTaskConfig & ImageOptions & { readonly podman: PodmanTaskConfig };

interface PodmanClient {
  readonly plugin: PodmanPluginConfig;
  readonly sockets: readonly string[];
}

/** Labels with which `podman auto-update` would restart a systemd unit of the host or read a file of it. */
const hostLabel = /^(PODMAN_SYSTEMD_UNIT|io\.containers\.autoupdate.*)$/;

/**
 * Returns a Podman task with its options in Docker's terms. The Docker driver's checks still have to follow.
 * @throws AppError `denied` if this client does not allow one of Podman's own options, or `invalid`
 */
export function translatePodmanTask(
  task: TaskStart,
  client: PodmanClient,
): TaskStart & { readonly config: TranslatedConfig } {
  const podman = task.config as PodmanTaskConfig;
  const { MemoryMB: memoryMb, MemoryMaxMB: memoryMaxMb } = task.resources.Memory;
  throwConfigProblems(podmanOptionProblems(podman, { memoryMb, memoryMaxMb }));
  checkRequests(podman, client, Math.max(memoryMb, memoryMaxMb));
  const label = Object.keys(podman.labels).find((name) => hostLabel.test(name));
  if (label !== undefined)
    throw new AppError(
      'invalid',
      `the label ${JSON.stringify(label)} would let Podman restart services of the node; remove it from "labels"`,
    );
  const docker = { ...podmanAsDockerConfig(podman), network_mode: networkModeOf(podman, task) };
  if (task.network) throwConfigProblems(groupNetworkProblems(docker));
  return { ...task, config: { ...docker, skipsTlsVerification: !podman.auth.tls_verify, podman } };
}

/**
 * Returns a confined task for a rootful Podman, with the bridge instead of a user-mode network. That one's helper connects
 * from the host, outside the container's cgroup, so the cluster network would take it for the node.
 */
export function withoutUserModeNetwork(task: TaskStart): TaskStart {
  const config = task.config as TranslatedConfig;
  if (!['slirp4netns', 'pasta'].includes(config.podman.network_mode)) return task;
  return { ...task, config: { ...config, podman: { ...config.podman, network_mode: 'bridge' } } };
}

/** Returns the options that say how to pull a Podman task's image, in Docker's terms. @throws AppError `denied` */
export function translatePodmanImage(podman: PodmanTaskConfig, client: PodmanClient): TranslatedConfig {
  checkRequests(podman, client, 0);
  return { ...podmanAsDockerConfig(podman), skipsTlsVerification: !podman.auth.tls_verify, podman };
}

function checkRequests(podman: PodmanTaskConfig, client: PodmanClient, memoryMb: number): void {
  const allowances = podmanAllowances(client.plugin, client.sockets);
  for (const { isAllowed, description, setting } of podmanRequests(podman, memoryMb))
    if (!isAllowed(allowances))
      throw new AppError(
        'denied',
        `this client does not allow ${description}: its operator can allow it with ${setting} in the config of plugin "podman"`,
      );
}

function networkModeOf(config: PodmanTaskConfig, { network, allocId }: TaskStart): string {
  const other = networkTaskOf(config);
  // The tasks of a group with its own network share it anyway.
  if (other !== undefined) return network ? '' : `container:${containerName(other, allocId)}`;
  return !network && privatePodmanNetworks.includes(config.network_mode) ? 'bridge' : config.network_mode;
}
