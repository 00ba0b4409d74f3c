// SPDX-License-Identifier: MPL-2.0
// Computes a container's Linux capabilities. Pure.

import { AppError } from '#base';

/**
 * A container's default Linux capabilities: Docker's without NET_RAW, which allows forging packets. Nomad has the same
 * default.
 */
export const defaultCapabilities: readonly string[] = [
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'MKNOD',
  'NET_BIND_SERVICE',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
];

/** The capabilities of a container that adds and drops none. `allow_caps` may remove some. */
const dockerDefault: readonly string[] = defaultCapabilities;

/** The names of all Linux capabilities, as Docker spells them. */
export const allCapabilities: readonly string[] = [
  ...defaultCapabilities,
  'AUDIT_CONTROL',
  'AUDIT_READ',
  'BLOCK_SUSPEND',
  'BPF',
  'CHECKPOINT_RESTORE',
  'DAC_READ_SEARCH',
  'IPC_LOCK',
  'IPC_OWNER',
  'LEASE',
  'LINUX_IMMUTABLE',
  'MAC_ADMIN',
  'MAC_OVERRIDE',
  'NET_ADMIN',
  'NET_BROADCAST',
  'NET_RAW',
  'PERFMON',
  'SYSLOG',
  'SYS_ADMIN',
  'SYS_BOOT',
  'SYS_MODULE',
  'SYS_NICE',
  'SYS_PACCT',
  'SYS_PTRACE',
  'SYS_RAWIO',
  'SYS_RESOURCE',
  'SYS_TIME',
  'SYS_TTY_CONFIG',
  'WAKE_ALARM',
];

/** Normalizes a Linux capability name: `net_admin` and `cap_net_admin` become `NET_ADMIN`. */
export function capabilityName(text: string): string {
  return text.trim().toUpperCase().replace(/^CAP_/, '');
}

/** A container's `cap_add` and `cap_drop`, with the capabilities that the client allows. */
export interface CapabilityRequest {
  /** The client's `allow_caps`, normalized by `capabilityName`. */
  readonly allowed: readonly string[];
  readonly add: readonly string[];
  readonly drop: readonly string[];
}

/**
 * Returns a container's effective Linux capabilities after `cap_add` and `cap_drop`.
 * @throws AppError `denied` if the client does not allow one, or `invalid` for an unknown name
 */
export function containerCapabilities({ allowed, add, drop }: CapabilityRequest): readonly string[] {
  const allowsAll = allowed.includes('ALL');
  const added = add.map(capabilityName);
  const dropped = drop.map(capabilityName);
  for (const name of [...added, ...dropped])
    if (name !== 'ALL' && !allCapabilities.includes(name))
      throw new AppError('invalid', `there is no capability ${JSON.stringify(name)}`);
  const denied = allowsAll ? [] : added.filter((name) => !allowed.includes(name));
  if (denied.length > 0)
    throw new AppError(
      'denied',
      `this client does not allow the capabilities ${denied.join(', ')}: its operator can add them to "allow_caps" of plugin "docker"`,
    );
  if (added.includes('ALL'))
    return dropped.length === 0 ? ['ALL'] : allCapabilities.filter((name) => !dropped.includes(name));
  const base = dropped.includes('ALL')
    ? []
    : dockerDefault.filter((name) => allowsAll || allowed.includes(name));
  return [...new Set([...base.filter((name) => !dropped.includes(name)), ...added])].sort();
}
