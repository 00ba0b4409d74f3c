// SPDX-License-Identifier: MPL-2.0
// Explains why no client can run a driver's tasks, and how to fix that. Pure.

import type { DriverInfo } from '@serai/api';
import { getOwn } from '#base';

/**
 * The health description that a client reports for a task driver that the `options` block of its configuration
 * disables.
 */
export const deniedDescription = 'denied by the options of the client';
/** The health description of a driver that its plugin block has not enabled. */
const disabledDescription = 'disabled';

/** A node's name and the health of its task drivers, used to explain why no node can run a task. */
export interface DriverNode {
  readonly Name: string;
  readonly Drivers: Readonly<Record<string, DriverInfo>> | null;
}

type Attributes = Readonly<Record<string, string>> | null;

/** Starts the health description of a driver whose fingerprint has timed out, as on a very busy machine. */
export const timedOutDescription = 'no response within';

interface Known {
  /** How to make the driver available on a client. */
  readonly needs: string;
}

/** The built-in drivers and what each needs on a client, with the best isolated first. */
export const knownDrivers: Readonly<Record<string, Known>> = {
  exec: { needs: 'install runc or crun, and run the agent as root' },
  docker: { needs: 'install Docker (Debian: apt install docker.io), or Podman with its socket' },
  podman: {
    needs: 'install Podman (Debian: apt install podman), and run systemctl enable --now podman.socket',
  },
  java: { needs: 'install a Java runtime and runc or crun, and run the agent as root' },
  qemu: { needs: 'install QEMU (Debian: apt install qemu-system)' },
  raw_exec: { needs: 'turn it on: plugin "raw_exec" { config { enabled = true } }' },
};

/**
 * Whether a node can run tasks of a driver. Clients that predate driver health set only the attribute `driver.<name>`.
 */
export function isDriverUsable(
  driver: string,
  { Drivers, Attributes }: { readonly Drivers: DriverNode['Drivers']; readonly Attributes?: Attributes },
): boolean {
  const info = getOwn(Drivers, driver);
  if (info) return info.Detected && info.Healthy;
  return /^(1|t|true)$/i.test(getOwn(Attributes ?? null, `driver.${driver}`) ?? '');
}

/** Returns one sentence of advice for a driver that none of these nodes can use. */
export function driverAdvice(driver: string, nodes: readonly DriverNode[]): string {
  const seen = nodes.flatMap((node) => {
    const info = getOwn(node.Drivers, driver);
    return info ? [{ node: JSON.stringify(node.Name), info }] : [];
  });
  const denied = seen.find(({ info }) => info.HealthDescription === deniedDescription);
  const off = seen.find(({ info }) => info.HealthDescription === disabledDescription);
  if (off)
    return `it is off on node ${off.node}; turn it on in the agent's configuration there: plugin ${JSON.stringify(driver)} { config { enabled = true } }`;
  if (denied)
    return `node ${denied.node} denies it; allow it there with "driver.allowlist" and "driver.denylist" in client { options { … } }`;
  const slow = seen.find(({ info }) => info.HealthDescription.startsWith(timedOutDescription));
  if (slow)
    return `still checking: node ${slow.node} reports ${slow.info.HealthDescription}, and tries again shortly`;
  const help = getOwn(knownDrivers, driver)?.needs;
  const [first] = seen;
  const why =
    first && first.info.HealthDescription !== ''
      ? `node ${first.node} reports: ${first.info.HealthDescription}`
      : '';
  if (help !== undefined) return [why, `on a client, ${help}`].filter((part) => part !== '').join('; ');
  const known = new Set(nodes.flatMap(({ Drivers }) => Object.keys(Drivers ?? {})));
  return `there is no driver with that name; clients have ${[...known].sort().join(', ') || 'no driver at all'}`;
}

/** Nomad's key in `ConstraintFiltered` for nodes that lack a driver. Tools match on it, and it names no driver. */
export const missingDrivers = 'missing drivers';
