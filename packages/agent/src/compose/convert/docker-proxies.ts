// SPDX-License-Identifier: MPL-2.0
// Handles the Compose services that find others through Docker's API, such as a Traefik that the ingress does not replace.
// A task's container has no address there: Traefik would send every request to its own 127.0.0.1. Pure.

import { scalarString, volumeMounts } from '../read/values.ts';
import type { ComposeService } from './service-context.ts';
import { isTraefik, traefikLabelsOf } from './traefik.ts';

const backendLabel = /^traefik\.http\.services\.([^.]+)\./i;
/** The labels that a backend's URL replaces. Traefik rejects a backend that has both. */
export const traefikAddressLabel = /^traefik\.http\.services\.[^.]+\.loadbalancer\.server\.(port|scheme)$/i;
interface Report {
  readonly remarks: string[];
  /** Collects why a site that works in Compose would not work in the job. */
  readonly brokenRoutes: string[];
}

/** Points the Traefik labels that remain in the job at the names of their services, and reports what can't work. */
export function applyDockerProxies(services: readonly ComposeService[], report: Report): ComposeService[] {
  const proxy = services.find(isTraefik);
  const problems = proxy ? report.brokenRoutes : [];
  const changed = services.map((service) => withBackendUrls(service, problems));
  const addresses = changed.flatMap(({ backendUrls }) => Object.values(backendUrls ?? {}));
  report.remarks.push(...services.filter((each) => each !== proxy).flatMap(socketRemarks));
  if (addresses.length === 0) return changed;
  if (!proxy) {
    report.remarks.push('a Traefik outside the project cannot reach these services through their labels');
    return changed;
  }
  report.brokenRoutes.push(...proxyProblems(proxy));
  report.remarks.push(
    `${proxy.name}: reaches its backends by name, through "loadbalancer.server.url" labels`,
  );
  return changed.map((service) => ({
    ...service,
    isBesideProxy: service.name === proxy.name || service.backendUrls !== undefined,
  }));
}

function withBackendUrls(service: ComposeService, problems: string[]): ComposeService {
  const { name, routes, network, listens } = service;
  const given = Object.entries(traefikLabelsOf(service));
  const labels = new Map(given.map(([key, value]) => [key.toLowerCase(), value.trim()]));
  const isDisabled = labels.get('traefik.enable')?.toLowerCase() === 'false';
  if (routes || network !== 'bridge' || labels.size === 0 || isDisabled) return service;
  if (given.some(([key]) => /^traefik\.(tcp|udp)\.routers\./i.test(key)))
    problems.push(`Traefik can't reach ${name} through a TCP or UDP router: publish its port instead`);
  const declared = new Set(given.flatMap(([key]) => backendLabel.exec(key)?.[1] ?? []));
  const backendUrls: Record<string, string> = {};

  for (const backend of declared.size > 0 ? declared : [name.replaceAll('.', '-')]) {
    const prefix = `traefik.http.services.${backend}.loadbalancer.server`;
    const option = (key: string): string | undefined => labels.get(`${prefix}.${key}`.toLowerCase());
    if (option('url') !== undefined) continue;
    const port = Number(option('port') ?? Math.min(...listens));
    if (Number.isInteger(port) && port > 0 && port <= 65_535)
      backendUrls[`${prefix}.url`] = `${option('scheme') ?? 'http'}://${name}:${port}`;
    else if (given.some(([key]) => !/^traefik\.(tcp|udp)\./i.test(key) && /\.routers\./i.test(key)))
      problems.push(`Traefik does not know the port of ${name}: add the label ${prefix}.port`);
  }
  return { ...service, backendUrls };
}

function proxyProblems({ name, section, variables, network }: ComposeService): string[] {
  const [, major, minor] =
    /:v?(\d+)(?:\.(\d+))?[^/]*$/.exec(scalarString(section['image'])?.split('@')[0] ?? '') ?? [];
  if (Number(major) < 3 || (Number(major) === 3 && Number(minor) < 4))
    return [`${name} can't reach the other services: it needs Traefik 3.4 or later`];
  if (/providers[._](swarm|docker[._]swarmmode)/i.test(JSON.stringify([section['command'], [...variables]])))
    return [`${name} finds no services through Swarm: use Traefik's Docker provider`];
  return network === 'bridge' ? [] : [`${name} can't reach the other services from the ${network} network`];
}

function socketRemarks({ name, section }: ComposeService): string[] {
  if (!volumeMounts(section['volumes']).some(({ source }) => source.endsWith('/docker.sock'))) return [];
  return [
    `${name}: through Docker's socket, the project's containers have other names, no Compose labels and no address, and the job replaces any that it stops or recreates`,
  ];
}
