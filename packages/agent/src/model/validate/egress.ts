// SPDX-License-Identifier: MPL-2.0
// Validates a namespace's `egress` block, and checks jobs against it.

import type { Job, Namespace, NamespaceEgress } from '@serai/api';
import { formatIp, parseCidr, unmapIp } from '#base';
import { unenforceableMode } from '../egress/enforcement.ts';
import { parsePortSpan } from '../egress/rules.ts';
import { groupLabel } from '../job-terms.ts';
import { quote } from './error-list.ts';

/** Maximum number of grants in a namespace's `egress` block. More are rejected. */
const maxEgressGrants = 256;
/** Maximum number of ports and port ranges in one outbound grant. More are rejected. */
const maxPortsPerGrant = 64;

/** Validates a grant's destination. Nodes put it into firewall rules, so only an address and a prefix may get through. */
function destinationError(to: string): string | undefined {
  if (to === 'private' || to === 'nodes') return undefined;
  const cidr = /^[\da-f.:/]+$/i.test(to) ? parseCidr(to, { prefixOptional: true }) : undefined;
  const isIpv4Mapped = cidr && unmapIp(cidr.address).length !== cidr.address.length;
  if (!cidr || isIpv4Mapped)
    return `${quote(to)} is not an IP address, a network such as 10.0.0.0/24, "private" or "nodes". Host names are not supported`;
  // The network's first address: all bits after the prefix are cleared.
  const first = cidr.address.map(
    (byte, i) => byte & (0xff00 >> Math.min(8, Math.max(0, cidr.prefix - 8 * i))),
  );
  if (formatIp(first) === formatIp(cidr.address)) return undefined;
  return `${quote(to)} is ambiguous: write ${formatIp(first)}/${cidr.prefix} for the network, or ${formatIp(cidr.address)} for one address`;
}

/** Returns the errors of an `egress` block. */
export function validateEgress(egress: NamespaceEgress | null | undefined): string[] {
  const grants = egress?.Allow ?? [];
  if (grants.length > maxEgressGrants) return [`egress has more than ${maxEgressGrants} grants`];
  const errors = grants.flatMap(({ To, Ports }) => {
    if ((Ports?.length ?? 0) > maxPortsPerGrant) return `a grant has more than ${maxPortsPerGrant} ports`;
    const port = Ports?.find((each) => !parsePortSpan(each));
    if (port !== undefined) return `${quote(port)} is not a port or a range such as 8000-8100`;
    return destinationError(To) ?? [];
  });
  return errors.map((error) => `egress: ${error}`);
}

/** Returns an error for each group that would escape the outbound rules of a namespace that binds all its jobs. */
export function checkEgressModes(job: Job, { Name, Egress }: Namespace): string[] {
  if (!Egress || Egress.ConfinedOnly) return [];
  return (job.TaskGroups ?? []).flatMap((group) => {
    const mode = unenforceableMode(group, Boolean(job.ConfinedAs));
    if (!mode) return [];
    return `${groupLabel(job, group.Name)}: the outbound rules of namespace ${quote(Name)} can't be enforced with ${mode}; use network { mode = "cluster" } or "bridge"`;
  });
}
