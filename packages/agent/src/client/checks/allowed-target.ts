// SPDX-License-Identifier: MPL-2.0
// The agent probes from the host's network, so it applies an allocation's outbound rules to its checks itself.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Allocation } from '@serai/api';
import { AppError, joinHostPort } from '#base';
import { allowEgressCommand, allowsEgress, hostPortsOf, placeOf } from '#model';
import type { AllocEgress } from '#network';
import type { PlannedCheck } from './planned-check.ts';

/** The outbound rules of the allocation that a check belongs to. */
export interface CheckEgress extends AllocEgress {
  readonly namespace: string;
}

/** Returns the rules for an allocation's checks, which may also probe the ports that it was given. */
export function checkEgress(
  alloc: Allocation,
  egressOf: ((allocId: string) => AllocEgress | undefined) | undefined,
): CheckEgress | undefined {
  const egress = egressOf?.(alloc.ID);
  if (!egress) return undefined;
  const isOwn = (address: string, port: number): boolean =>
    egress.isOwn(address, port) ||
    hostPortsOf(alloc).some((own) => own.address === address && own.port === port);
  return { ...egress, isOwn, namespace: alloc.Namespace };
}

/**
 * Returns a check whose address is one that the rules allow. A host name is replaced, so that it can't resolve to another
 * address for the probe.
 * @throws AppError `denied`
 */
export async function withAllowedTarget(planned: PlannedCheck, egress: CheckEgress): Promise<PlannedCheck> {
  const { address: host, port, check } = planned;
  const found = await lookup(host || '127.0.0.1', { all: true, order: 'ipv4first' });
  const targets = found.map(({ address }) => ({ address, port, place: placeOf(egress.places, address) }));
  const allowed = targets.find(
    (target) => egress.isOwn(target.address, port) || allowsEgress(egress.rules, target),
  );
  if (!allowed) {
    const fix = targets[0]
      ? ` An operator can allow it: ${allowEgressCommand(egress.namespace, targets[0])}`
      : '';
    throw new AppError('denied', `the namespace's outbound rules deny ${joinHostPort(host, port)}.${fix}`);
  }
  if (host === '' || isIP(host) !== 0) return planned;
  const hasHost = Object.keys(check.Header ?? {}).some((name) => name.toLowerCase() === 'host');
  const Header = hasHost ? check.Header : { ...check.Header, Host: [joinHostPort(host, port)] };
  return {
    ...planned,
    address: allowed.address,
    check: { ...check, Header, TLSServerName: check.TLSServerName || host },
  };
}
