// SPDX-License-Identifier: MPL-2.0
// Converts the networks, ports, host names and DNS settings of Compose services to a group's `network` block.

import { createHash } from 'node:crypto';
import { allocAddressKeyword } from '@serai/api';
import { AppError } from '#base';
import { isClusterName, isHostName } from '#model';
import type { ComposeFile } from '../read/document.ts';
import {
  extraHostEntries,
  isAnyAddress,
  isExternal,
  isYamlMapping,
  isYamlTrue,
  mappingOf,
  type PortMapping,
  scalarString,
  stringList,
  type YamlMapping,
} from '../read/values.ts';
import type { Finding } from './findings.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import type { ComposeService, ProjectContext, ServiceContext } from './service-context.ts';

/** The number of aliases that a group in the cluster network can have. */
const groupAliases = 32;

function networkNames({ networks, network_mode: mode }: YamlMapping): string[] {
  if (mode !== undefined && mode !== '') return [];
  const names = isYamlMapping(networks) ? Object.keys(networks) : stringList(networks);
  return names.length > 0 ? names : ['default'];
}

interface NetworkContext extends Pick<ProjectContext, 'file' | 'project' | 'allowEgress'> {
  readonly findings: Finding[];
}

/** Reads a network. Its name is the one that Docker has for it, so that projects can share an external one. */
function networkOf(key: string, { file, project }: NetworkContext): { name: string; isInternal: boolean } {
  const network = mappingOf(file.networks[key]);
  const given = scalarString(network['name']) ?? scalarString(mappingOf(network['external'])['name']);
  const name = given ?? (isExternal(network) ? key : `${project}_${key}`);
  return { name, isInternal: isYamlTrue(network['internal']) };
}

/** Gives Compose services their networks. As in Compose, those that have only internal ones publish no ports. */
export function applyComposeNetworks(
  services: readonly ComposeService[],
  context: NetworkContext,
): ComposeService[] {
  const { file, findings, allowEgress } = context;
  for (const [key, network] of Object.entries(file.networks)) {
    const { name } = networkOf(key, context);
    if (isExternal(mappingOf(network)))
      findings.push({
        kind: 'difference',
        text: `the external network ${name} connects the jobs of this namespace, but not Docker's other containers`,
      });
  }
  return services.map((service) => {
    const own = networkNames(service.section).map((key) => networkOf(key, context));
    const isClosed = own.length > 0 && own.every(({ isInternal }) => isInternal);
    const networks = own.length > 0 ? own.map(({ name }) => name) : [`${context.project}_bridge`];
    const attached = { ...service, networks, isInternal: isClosed && !allowEgress };
    if (!isClosed && service.network !== 'none' && service.group === service.name)
      return withDefaultAddress(attached, file);
    if (service.ports.length > 0)
      findings.push({
        kind: 'difference',
        text: `${service.name}: its "ports" are not published, because its network is closed or another service's`,
      });
    return { ...attached, ports: [] };
  });
}

/** The option of a Docker bridge network that sets the default address of published ports. */
export const hostBindingOption = 'com.docker.network.bridge.host_binding_ipv4';

/** Binds the ports that have no address to the `host_binding_ipv4` of the service's networks, as Docker does. */
function withDefaultAddress(service: ComposeService, { networks }: ComposeFile): ComposeService {
  if (service.ports.length === 0) return service;
  const address = networkNames(service.section)
    .map((name) => scalarString(mappingOf(mappingOf(networks[name])['driver_opts'])[hostBindingOption]) ?? '')
    .find((each) => !isAnyAddress(each));
  if (address === undefined) return service;
  const ports = service.ports.map((port) => (isAnyAddress(port.address) ? { ...port, address } : port));
  return { ...service, ports };
}

/** Returns the names that Docker gives a service on one of its networks. */
const namesOn = (key: string, { name, section }: ComposeService): string[] => [
  name,
  ...stringList([section['container_name'], section['hostname']]),
  ...stringList(mappingOf(mappingOf(section['networks'])[key])['aliases']),
];

/** Returns the names that the file gives a service, on any network and in the `links` of any other. */
const givenNames = (service: ComposeService, services: readonly ComposeService[]): string[] => [
  ...['default', ...networkNames(service.section)].flatMap((key) => namesOn(key, service)),
  ...services
    .flatMap(({ section, privateLinks }) =>
      stringList(section['links']).filter((link) => !privateLinks?.includes(link)),
    )
    .flatMap((link) => (link.startsWith(`${service.name}:`) ? link.slice(service.name.length + 1) : [])),
];

/**
 * Lets an alias in `links` take precedence for its service alone, as in Docker, if another service has that name too.
 * The two linked services get a network of their own, which the caller searches first.
 */
export function withPrivateLinks(services: readonly ComposeService[], project: string): ComposeService[] {
  if (!services.some(({ section }) => section['links'])) return [...services];
  const names = new Map(services.map((each) => [each.name, new Set(givenNames(each, services))]));
  const links = services.flatMap((caller) => {
    const hash = createHash('sha256').update(`${project} ${caller.name}`).digest('hex').slice(0, 12);
    const own = stringList(caller.section['links']).map((link) => link.split(':'));
    return own.flatMap(([to = '', alias = to]) => {
      const target = services.find(({ name }) => name === to);
      const isContested = [...names].some(([name, taken]) => name !== to && taken.has(alias));
      if (!target || alias === to || !isContested) return [];
      const isReachable = networkNames(caller.section).some((key) =>
        networkNames(target.section).includes(key),
      );
      // The target brings its other names into that network, where they would hide those of further links.
      const hides = own.some(([other, name = '']) => other !== to && names.get(to)?.has(name));
      return isReachable && !hides ? [{ from: caller.name, to, alias, network: `link-${hash}` }] : [];
    });
  });
  return services.map((service) => {
    const outgoing = links.filter(({ from }) => from === service.name);
    const incoming = links.filter(({ to }) => to === service.name);
    const first = outgoing.map(({ network }) => network);
    const last = incoming.map(({ network }) => network);
    return {
      ...service,
      networks: [...new Set([...first, ...service.networks, ...last])],
      privateLinks: outgoing.map(({ to, alias }) => `${to}:${alias}`),
      linkAliases: incoming.map(({ alias, network }) => `${alias}.${network}`),
    };
  });
}

/**
 * A group's aliases apply to all of its callers, while Docker limits one to a network or to the service with the link.
 * @throws AppError `invalid` if a name would lead to two services that do not share it in Docker
 */
export function checkComposeAliases(services: readonly ComposeService[]): void {
  const all = services.map((service) => ({
    name: service.name,
    names: new Set(givenNames(service, services)),
    networks: new Map(
      networkNames(service.section).map((key) => [key, new Set(namesOn(key, service))] as const),
    ),
  }));
  for (const [at, one] of all.entries())
    for (const other of all.slice(at + 1)) {
      const shared = one.names.intersection(other.names);
      if (shared.size === 0) continue;
      const common = [...one.networks].filter(([key]) => other.networks.has(key));
      for (const [key, names] of common)
        for (const name of names) if (other.networks.get(key)?.has(name)) shared.delete(name);
      const [alias] = shared;
      if (alias !== undefined && common[0])
        throw new AppError(
          'invalid',
          `the alias ${alias} would lead to both ${one.name} and ${other.name} on the network ${common[0][0]}: rename it, or put the two on separate networks`,
        );
    }
}

/** Returns the names by which others reach a service: those in the file, and those that Compose and Swarm generate. */
function aliasesOf(service: ComposeService, { services, project }: ProjectContext): string[] {
  const { name, networks } = service;
  const all = [
    ...givenNames(service, services),
    ...(service.linkAliases ?? []),
    ...[`${project}-${name}-1`, `${project}_${name}`, `tasks.${name}`, `tasks.${project}_${name}`],
    ...networks.map((network) => `${name}.${network}`),
  ];
  return [...new Set(all)].filter(isClusterName).slice(0, groupAliases);
}

/** Returns a task's `extra_hosts`. Its own name leads to its own address, on which many servers want to listen. */
export function extraHostsOf({ name, group, network, section }: ComposeService): string[] {
  const listed = extraHostEntries(section['extra_hosts']);
  const hasOwnName = network === 'bridge' && isClusterName(group) && name === group;
  return hasOwnName && !listed.some((entry) => entry.startsWith(`${name}:`))
    ? [`${name}:${allocAddressKeyword}`, ...listed]
    : listed;
}

type NetworkReport = ProjectContext & Pick<ServiceContext, 'remark'>;

/** Returns the `network` block of a Compose service's group, and the labels of its published ports. */
export function composeGroupNetwork(
  service: ComposeService,
  report: NetworkReport,
): { readonly block: HclNode; readonly portLabels: readonly string[] } {
  const { network, networks, isInternal } = service;
  const ports = portBlocks(service, report);
  const cluster = (): HclNode[] => [
    ...attribute('networks', networks),
    ...attribute('aliases', aliasesOf(service, report)),
    ...attribute('internal', isInternal || undefined),
  ];
  const body = [
    ...attribute('mode', network === 'bridge' ? 'cluster' : network),
    ...(network === 'bridge' ? cluster() : []),
    ...(network === 'host' ? [] : [...hostnameOf(service, report), ...resolverOf(service, report)]),
    ...ports.values(),
  ];
  return { block: block('network', [], body), portLabels: [...ports.keys()] };
}

function hostnameOf({ section }: ComposeService, { remark }: NetworkReport): readonly HclNode[] {
  const hostname = scalarString(section['hostname']);
  if (hostname === undefined || isHostName(hostname)) return attribute('hostname', hostname);
  remark(`the "hostname" ${hostname} is left out: it is not a valid DNS name`);
  return [];
}

function resolverOf({ section, ports }: ComposeService, { remark, services }: NetworkReport): HclNode[] {
  if (ports.some(({ target, published }) => target === 53 || published === 53) && services.length > 1)
    remark('cannot resolve the names of other services, since it publishes port 53');
  const dns = [
    ...attribute('servers', stringList(section['dns'])),
    ...attribute('searches', stringList(section['dns_search'])),
    ...attribute('options', stringList(section['dns_opt'])),
  ];
  return dns.length > 0 ? [block('dns', [], dns)] : [];
}

/** Returns the `host_network` that limits a port to one address, or undefined for all addresses. */
function hostNetworkOf({ address }: PortMapping, { hostNetworks }: NetworkReport): string | undefined {
  if (isAnyAddress(address)) return undefined;
  // Every node has this one for the cluster network.
  if (address === '127.0.0.1') return 'loopback';
  const name = `ip-${address.replace(/\W/g, '-')}`;
  hostNetworks.set(name, `${address}/${address.includes(':') ? 128 : 32}`);
  return name;
}

/** One `port` block. Its host port can lead to only one container port, for one protocol or both. */
interface PublishedPort {
  readonly target: number;
  readonly protocols: Set<string>;
  readonly label: string;
  readonly body: readonly HclNode[];
}

/** Returns a service's `port` blocks by their labels. */
function portBlocks({ name, ports, network }: ComposeService, report: NetworkReport): Map<string, HclNode> {
  const onHost = network === 'host';
  const byHostPort = new Map<string, PublishedPort>();
  const labels = new Set<string>();
  const reject = (problem: string) =>
    report.findings.push(rejection({ ...report, serviceName: name }, 'ports', problem));
  for (const port of ports) {
    const { target, protocol } = port;
    const published = onHost ? target : port.published || undefined;
    if (!onHost && protocol === 'sctp') {
      reject(`port ${target}/sctp is not supported: only TCP and UDP can be published`);
      continue;
    }
    const hostNetwork = onHost ? undefined : hostNetworkOf(port, report);
    // As in Docker, each protocol gets a dynamic port of its own.
    const key = `${hostNetwork} ${published ?? `${target}/${protocol}`}`;
    const taken = byHostPort.get(key);
    if (taken?.target === target) taken.protocols.add(protocol);
    else if (taken)
      reject(
        `port ${published}:${target}/${protocol} is not supported, since ${published} already leads to ${taken.target}: publish another port`,
      );
    if (taken) continue;
    const base = `${name}_${target}${protocol === 'tcp' ? '' : `_${protocol}`}`.replace(/\W/g, '_');
    let label = base;
    for (let count = 2; labels.has(label); count++) label = `${base}_${count}`;
    labels.add(label);
    const body = [
      ...attribute('static', published),
      ...attribute('to', onHost ? undefined : target),
      ...attribute('host_network', hostNetwork),
    ];
    byHostPort.set(key, { target, protocols: new Set([protocol]), label, body });
  }
  return new Map(
    [...byHostPort.values()].map(({ label, protocols, body }) => {
      const only = protocols.size === 1 && !onHost ? [...protocols][0] : undefined;
      return [label, block('port', [label], [...body, ...attribute('protocol', only)])];
    }),
  );
}

/** Returns the name of the Compose service whose network a service joins with `network_mode: service:NAME`. */
export function networkOwnerOf({ network_mode: mode }: YamlMapping): string | undefined {
  return /^service:(.+)$/.exec(scalarString(mode) ?? '')?.[1];
}

/** Rewrites `network_mode: container:NAME` to `service:…` where NAME is the `container_name` of a Compose service. */
export function withNetworkOwners(services: ComposeFile['services']): ComposeFile['services'] {
  const entries = Object.entries(services);
  const owners = new Map(
    entries.map(([name, service]) => [`container:${scalarString(service['container_name'])}`, name]),
  );
  return Object.fromEntries(
    entries.map(([name, service]) => {
      const owner = owners.get(scalarString(service['network_mode']) ?? '');
      return [name, owner === undefined ? service : { ...service, network_mode: `service:${owner}` }];
    }),
  );
}

/** Rewrites Swarm's form of host networking, an external network named `host`, to `network_mode: host`. */
export function withHostNetwork(file: ComposeFile, remarks: string[]): ComposeFile {
  const isHost = (key: string): boolean => {
    const network = mappingOf(file.networks[key]);
    const name = scalarString(network['name'] ?? mappingOf(network['external'])['name']) ?? key;
    return isExternal(network) && name === 'host';
  };
  const services = Object.entries(file.services).map(([name, service]) => {
    const { networks: _, ...rest } = service;
    if (!networkNames(service).some(isHost)) return [name, service];
    const others = networkNames(service).filter((key) => !isHost(key));
    if (others.length > 0)
      remarks.push(`${name}: uses the host's network, and does not join ${others.join(', ')}`);
    return [name, { ...rest, network_mode: 'host' }];
  });
  const networks = Object.entries(file.networks).filter(([key]) => !isHost(key));
  return { ...file, services: Object.fromEntries(services), networks: Object.fromEntries(networks) };
}
