// SPDX-License-Identifier: MPL-2.0
// Connects Compose services of different groups through the service mesh, so that they still reach each other by name
// without publishing a port. The ingress reaches services the same way. Pure.

import { allocAddressKeyword } from '@serai/api';
import { AppError } from '#base';
import { defaultServerPorts, listeningPorts, usualPortsOf } from './groups.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { dependenciesOf } from './lifecycle.ts';
import { hostNamesOf, sharesComposeNetwork } from './network.ts';
import type { ComposeService } from './service-context.ts';
import { stringList } from './values.ts';

type Group = readonly ComposeService[];

/** Maximum number of mesh connections between the groups of a Compose project, one per port. More are rejected. */
const maxLinks = 1_000;

/** A connection from the tasks of one group to a port of a Compose service in another. */
interface Link {
  readonly from: Group;
  readonly to: ComposeService;
  readonly port: number;
  /** The loopback address in `from` that the service's names resolve to. */
  readonly address: string;
}

/** Plans the mesh services and upstreams of the groups of a Compose stack. */
export class ComposeMeshLinks {
  readonly #job: string;
  readonly #links: Link[] = [];
  readonly #names = new Map<string, string>();

  /** `settingsOf` returns the text in which a service may name others: its environment and command. */
  constructor(
    groups: readonly Group[],
    options: {
      readonly job: string;
      readonly remarks: string[];
      readonly settingsOf: (service: ComposeService) => string;
    },
  ) {
    this.#job = options.job;
    const bridged = groups.filter((group) => group[0]?.network === 'bridge');
    if (groups.filter((group) => group[0]?.network === 'internal').length > 1)
      options.remarks.push('services of internal networks cannot reach those of other groups');
    if (bridged.length < 2) return;
    const all = bridged.flat();
    for (const from of bridged) {
      const settings = new Map(from.map((service) => [service, options.settingsOf(service)]));
      const taken = new Map(
        from.flatMap((each) =>
          [...listeningPorts(each), ...defaultServerPorts(each)].map((port) => [port, each.name] as const),
        ),
      );
      for (const [at, to] of all.entries()) {
        if (from.includes(to)) continue;
        const address = `127.0.${1 + Math.floor(at / 250)}.${1 + (at % 250)}`;
        for (const port of portsToReach(to, { settings, taken }, options.remarks))
          this.#links.push({ from, to, port, address });
        if (this.#links.length > maxLinks)
          throw new AppError(
            'invalid',
            `its groups need more than ${maxLinks} connections: list fewer ports in "expose"`,
          );
      }
    }
    options.remarks.push(
      'a service reaches those of other groups through the service mesh, over TCP, and only if its "depends_on", "links", environment or command names them',
    );
  }

  /** Returns the `name:address` entries with which a service's task finds the services of other groups. */
  hosts(service: ComposeService): string[] {
    const links = this.#links.filter(({ from }) => from.includes(service));
    const entries = links.flatMap(({ to, address }) =>
      hostNamesOf(to, service).map((name) => `${name}:${address}`),
    );
    return [...new Set(entries)];
  }

  /** Whether a group has mesh services, which need the catalog as their provider. */
  isUsedBy(group: Group): boolean {
    return (
      group.some(({ routes }) => routes?.length) ||
      this.#links.some(({ from, to }) => from === group || group.includes(to))
    );
  }

  /** Returns a group's `service` blocks for the mesh. `checks` has the health check of each task, by its name. */
  blocks(group: Group, checks: ReadonlyMap<string, readonly HclNode[]>): HclNode[] {
    const offered = group.flatMap((service) => {
      const offer = (name: string, port: number, body: readonly HclNode[]): HclNode =>
        meshService(
          name,
          [...attribute('port', String(port)), ...body, ...(checks.get(service.name) ?? [])],
          // A connection to 127.0.0.1 would also come from that address, which many servers trust.
          [block('proxy', [], attribute('local_service_address', allocAddressKeyword))],
        );
      const links = this.#links.filter(({ to }) => to === service);
      const ports = [...Map.groupBy(links, ({ port }) => port)].map(([port, callers]) => {
        const allowed = callers.map(({ from }) => this.#callerName(from)).join(', ');
        return offer(
          this.serviceName(service.name, `${port}`),
          port,
          attribute('meta', { mesh_allow: allowed }),
        );
      });
      const routes = (service.routes ?? []).map(({ port, tags }, at) =>
        offer(this.serviceName(service.name, `http${at === 0 ? '' : at + 1}`), port, attribute('tags', tags)),
      );
      return [...ports, ...routes];
    });
    const upstreams = this.#links
      .filter(({ from }) => from === group)
      .map(({ to, port, address }) =>
        block(
          'upstreams',
          [],
          [
            ...attribute('destination_name', this.serviceName(to.name, `${port}`)),
            ...attribute('local_bind_address', address),
            ...attribute('local_bind_port', port),
          ],
        ),
      );
    if (upstreams.length === 0) return offered;
    return [...offered, meshService(this.#callerName(group), [], [block('proxy', [], upstreams)])];
  }

  /** Returns a valid service name for one `purpose` of a Compose service, which no other has. */
  serviceName(service: string, purpose = ''): string {
    const key = `${service} ${purpose}`;
    const known = this.#names.get(key);
    if (known !== undefined) return known;
    const suffix = purpose === '' ? '' : `-${purpose}`;
    const base = `${this.#job}-${service}`
      .toLowerCase()
      .replace(/[^a-z0-9-]/g, '-')
      .replace(/^-+/, '');
    const taken = new Set(this.#names.values());
    for (let count = 1; ; count++) {
      const end = count === 1 ? suffix : `${suffix}-${count}`;
      const name = `${base.slice(0, 63 - end.length)}${end}`.replace(/-$/, '0');
      if (taken.has(name)) continue;
      this.#names.set(key, name);
      return name;
    }
  }

  #callerName(group: Group): string {
    return this.serviceName(group[0]?.name ?? '', 'client');
  }
}

function meshService(name: string, body: readonly HclNode[], sidecar: readonly HclNode[]): HclNode {
  const connect = block('connect', [], [block('sidecar_service', [], sidecar)]);
  return block('service', [], [...attribute('name', name), ...body, connect]);
}

/** Returns the ports of `to` that a group needs, given its services' settings and own ports, and reports the rest. */
function portsToReach(
  to: ComposeService,
  {
    settings,
    taken,
  }: { readonly settings: ReadonlyMap<ComposeService, string>; readonly taken: ReadonlyMap<number, string> },
  remarks: string[],
): Set<number> {
  const found = new Set<number>();
  for (const [caller, text] of settings) {
    if (!sharesComposeNetwork(caller, to)) continue;
    const names = hostNamesOf(to, caller).map((name) => name.replace(/\W/g, '\\$&'));
    const mentions = [
      ...text.matchAll(new RegExp(`(?<![\\w.-])(?:${names.join('|')})(?::(\\d{1,5}))?(?![\\w.-])`, 'g')),
    ];
    const linked = stringList(caller.raw['links']).map((link) => link.split(':')[0]);
    const needed = [...dependenciesOf(caller.raw).map(([name]) => name), ...linked];
    if (mentions.length === 0 && !needed.includes(to.name)) continue;
    const named = mentions.map(([, port]) => Number(port)).filter((port) => port > 0 && port <= 65_535);
    const ports = new Set([...named, ...listeningPorts(to), ...usualPortsOf(to)]);
    if (ports.size === 0)
      remarks.push(`${caller.name}: cannot reach ${to.name}, whose port is unknown: list it in "expose"`);
    for (const port of ports) {
      const rival = taken.get(port);
      if (!rival) found.add(port);
      else
        remarks.push(
          `${caller.name}: cannot reach ${to.name}:${port}, since ${rival} listens on that port in its group: change one of the ports`,
        );
    }
  }
  return found;
}
