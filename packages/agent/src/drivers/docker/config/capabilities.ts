// SPDX-License-Identifier: MPL-2.0
// Computes a container's Linux capabilities. Pure.

import { AppError } from '#base';
import { linuxCapabilities } from '#model';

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
const allCapabilities: readonly string[] = linuxCapabilities.map(capabilityName);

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
  /** The driver's name for messages, if it is not `docker`. */
  readonly driver?: string;
}

/**
 * Returns a container's effective Linux capabilities after `cap_add` and `cap_drop`.
 * @throws AppError `denied` if the client does not allow one
 */
export function containerCapabilities({
  allowed,
  add,
  drop,
  driver = 'docker',
}: CapabilityRequest): readonly string[] {
  const allowsAll = allowed.includes('ALL');
  const added = add.map(capabilityName);
  const dropped = drop.map(capabilityName);
  const denied = allowsAll ? [] : added.filter((name) => !allowed.includes(name));
  if (denied.length > 0)
    throw new AppError(
      'denied',
      `this client does not allow the capabilities ${denied.join(', ')}: its operator can add them to "allow_caps" of plugin "${driver}"`,
    );
  if (added.includes('ALL'))
    return dropped.length === 0 ? ['ALL'] : allCapabilities.filter((name) => !dropped.includes(name));
  const base = dropped.includes('ALL')
    ? []
    : dockerDefault.filter((name) => allowsAll || allowed.includes(name));
  return [...new Set([...base.filter((name) => !dropped.includes(name)), ...added])].sort();
}

/** Capabilities added in Linux 5.8 and later. They are not among Podman's defaults, and older kernels lack them. */
const recentCapabilities: readonly string[] = ['PERFMON', 'BPF', 'CHECKPOINT_RESTORE'];

/**
 * Returns the lists that limit a Podman container to `capabilities`. Unlike Docker, Podman grants every added capability
 * to a non-root user too. So only those in the task's `cap_add` are added, and the rest come from Podman's defaults.
 */
export function podmanCapabilityLists(
  capabilities: readonly string[],
  add: readonly string[],
): { readonly CapAdd: readonly string[]; readonly CapDrop: readonly string[] } {
  const requested = add.map(capabilityName);
  const added = capabilities.filter((name) => requested.includes(name) || requested.includes('ALL'));
  if (added.length === capabilities.length) return { CapAdd: added, CapDrop: ['ALL'] };
  const others = allCapabilities.filter((name) => !capabilities.includes(name));
  return { CapAdd: added, CapDrop: others.filter((name) => !recentCapabilities.includes(name)) };
}
