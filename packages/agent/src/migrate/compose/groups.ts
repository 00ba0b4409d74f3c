// SPDX-License-Identifier: MPL-2.0
// Divides Compose services into task groups. Services that can share a network become tasks of one group. Pure.

import { placementKey } from './deploy.ts';
import { networkOwnerOf } from './network.ts';
import type { ComposeService } from './service-context.ts';
import { scalarString } from './values.ts';

/** Returns the ports that a Compose service is known to listen on. */
export const listeningPorts = ({ listens, routes }: ComposeService): number[] => [
  ...new Set([...listens, ...(routes ?? []).map(({ port }) => port)]),
];

/** Groups Compose services, and reports why a service gets a group of its own. The shared groups come first. */
export function groupServices(services: readonly ComposeService[], remarks: string[]): ComposeService[][] {
  const shared = new Map<string, ComposeService[]>();
  const alone: ComposeService[][] = [];
  for (const service of services.filter(({ raw }) => networkOwnerOf(raw) === undefined)) {
    const others = shared.get(service.network) ?? [];
    const why = reasonToSeparate(service, others);
    if (why === undefined) {
      shared.set(service.network, [...others, service]);
      continue;
    }
    alone.push([service]);
    if (service.network !== 'none' && services.length > 1)
      remarks.push(`${service.name}: a group of its own, since ${why}`);
  }
  const groups = [...shared.values(), ...alone].map((group) => [
    ...group,
    ...group.flatMap(({ name, network }) =>
      services.filter(({ raw }) => networkOwnerOf(raw) === name).map((each) => ({ ...each, network })),
    ),
  ]);
  remarks.push(...groups.flatMap(twinRemarks));
  return groups;
}

function reasonToSeparate(service: ComposeService, others: readonly ComposeService[]): string | undefined {
  const { network, count } = service;
  if (network === 'host') return 'it uses the network of the machine';
  if (network === 'none') return 'it has no network';
  if (count !== 1) return `it runs ${count} times`;
  const ports = listeningPorts(service);
  const rival = others.find((other) => listeningPorts(other).some((port) => ports.includes(port)));
  if (rival) return `it listens on the same port as ${rival.name}`;
  const placement = placementKey(service);
  const placed = placement && others.find((other) => !['', placement].includes(placementKey(other)));
  return placed ? `its placement differs from that of ${placed.name}` : undefined;
}

/** Warns about services with the same image and command, which probably listen on the same port. */
function twinRemarks(services: readonly ComposeService[]): string[] {
  const seen = new Map<string, string>();
  return services.flatMap(({ name, raw }) => {
    if (raw['command'] || raw['entrypoint'] || raw['network_mode']) return [];
    const image = scalarString(raw['image'])?.replace(/[:@][^/]*$/, '') ?? '';
    const twin = seen.get(image);
    seen.set(image, twin ?? name);
    return twin === undefined
      ? []
      : [
          `${name}: has the image of ${twin}, and one network with it: list the port in "expose" of both to separate them`,
        ];
  });
}
