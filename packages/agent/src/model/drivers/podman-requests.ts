// SPDX-License-Identifier: MPL-2.0
// Privilege requests for the options of a Podman task that Docker lacks. The scheduler and the driver both decide with
// them. Pure.

import { allVolumesSetting } from './allowed-paths.ts';
import { splitDockerImage } from './config/docker-values.ts';
import { defaultPodmanSocket, type PodmanTaskConfig } from './config/podman-config.ts';
import { isTaskArchive, parsePodmanSize, podmanArchivePath } from './config/podman-values.ts';
import { isOn, privilegedSetting, quoted } from './request-values.ts';
import type { SandboxRequest } from './sandbox-requests.ts';

/** An option of a Podman task that a client must allow, with the job's value that caused the request. */
export interface PodmanRequest extends SandboxRequest {
  readonly value: string;
}

/** The bind mount options that only restrict a mount, so that any Podman task may use them besides Docker's. */
export const restrictingBindOptions: readonly string[] = ['noexec', 'nosuid', 'nodev'];

/** Podman's own init binary. Any other `init_path` shows the container a file of the host. */
const defaultInitPath = '/usr/libexec/podman/catatonit';
/**
 * Maximum number of user IDs that `userns = "auto:size=…"` takes from the range that all containers share. More needs
 * `allow_privileged`.
 */
const maxUserNamespaceSize = 65_536;

const isPrivileged = isOn('driver.podman.privileged.enabled');

const privileged = (description: string, value: string): PodmanRequest => ({
  description: `${description} ${quoted(value)}`,
  value,
  setting: privilegedSetting,
  isAllowed: isPrivileged,
});

const hostFile = (description: string, value: string): PodmanRequest => ({
  description: `${description} ${quoted(value)}`,
  value,
  setting: allVolumesSetting,
  isAllowed: isOn('driver.podman.volumes.enabled'),
});

const lists =
  (key: string, name: string): SandboxRequest['isAllowed'] =>
  (attributes) =>
    attributes[`driver.podman.${key}`]?.split(',').includes(name) === true;

/**
 * Returns the options of a Podman task that a client must allow, other than those that it shares with Docker tasks.
 * `memoryLimitMb` is the larger of the task's `memory` and `memory_max`.
 */
export function podmanRequests(config: PodmanTaskConfig, memoryLimitMb: number): PodmanRequest[] {
  const { apparmor_profile: profile, init_path: init, memory_swap: swap, userns } = config;
  const socket = config.socket || defaultPodmanSocket;
  const archive = podmanArchivePath(config.image);
  const requests: PodmanRequest[] = [
    {
      description: `the Podman socket ${quoted(socket)}`,
      value: socket,
      setting: `socket { name = ${quoted(socket)} }`,
      isAllowed: lists('sockets', socket),
    },
    ...config.selinux_opts.map((option) => privileged('selinux_opts', option)),
  ];
  if (profile !== '') requests.push(privileged('apparmor_profile =', profile));
  if (!isSafeUserNamespace(userns)) requests.push(privileged('userns =', userns));
  if (config.init && init !== '' && init !== defaultInitPath) requests.push(hostFile('init_path =', init));
  if (archive !== undefined && !isTaskArchive(archive)) requests.push(hostFile('the image archive', archive));
  if (swap === '-1' || (parsePodmanSize(swap) ?? 0) > memoryLimitMb * 1024 * 1024)
    requests.push({
      description: `memory_swap = ${quoted(swap)}`,
      value: swap,
      setting: 'allow_swap = true',
      isAllowed: (attributes) => isOn('driver.podman.allow_swap')(attributes) || isPrivileged(attributes),
    });
  if (!config.auth.tls_verify && archive === undefined) {
    // Tags are shared by the node, so whoever intercepts this pull would choose the image of other jobs too.
    const registry = registryOf(config.image);
    requests.push({
      description: `tls_verify = false for the registry ${quoted(registry)}`,
      value: config.image,
      setting: `allow_insecure_registries = [${quoted(registry)}]`,
      isAllowed: lists('allow_insecure_registries', registry),
    });
  }
  return requests;
}

function isSafeUserNamespace(mode: string): boolean {
  const [name = '', options = ''] = mode.split(':');
  if (name === 'auto') return Number(options.slice('size='.length)) <= maxUserNamespaceSize;
  return ['', 'keep-id', 'nomap'].includes(name);
}

function registryOf(image: string): string {
  const [first = '', ...rest] = (splitDockerImage(image)?.repository ?? '').split('/');
  return rest.length > 0 && (/[.:]/.test(first) || first === 'localhost') ? first : 'docker.io';
}
