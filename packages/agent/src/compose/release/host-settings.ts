// SPDX-License-Identifier: MPL-2.0
// Compares a job with what Docker provides outside the Compose file: firewall rules, port forwarding, proxies and DNS. Pure.

import type { TaskGroup } from '@serai/api';
import { AppError } from '#base';
import type { LocalDockerSettings } from '../docker/local-settings.ts';

type Group = Pick<TaskGroup, 'Networks' | 'Tasks'>;

const clusterNetworksOf = (groups: readonly Group[]) =>
  groups.flatMap(({ Networks }) => Networks ?? []).filter(({ Mode }) => Mode === 'cluster');

const portsOf = (groups: readonly Group[]) =>
  clusterNetworksOf(groups).flatMap(({ ReservedPorts, DynamicPorts }) => [
    ...(ReservedPorts ?? []),
    ...(DynamicPorts ?? []),
  ]);

const publishesPorts = (groups: readonly Group[]): boolean =>
  portsOf(groups).some(({ HostNetwork }) => HostNetwork !== 'loopback');

/** Returns the rules of `DOCKER-USER` that may block a packet, other than the jumps to Serai's own chains. */
function blockingRules(firewall: string): string[] {
  const harmless = / -j (ACCEPT|RETURN|LOG|SERAI-[\w-]+)( |$)/;
  return firewall.split('\n').filter((line) => line.startsWith('-A DOCKER-USER ') && !harmless.test(line));
}

/**
 * Keeps a job from opening ports that the operator has closed in Docker's firewall chain. An allow list on the nodes,
 * or any rule in `NOMAD-ADMIN`, shows that the operator has dealt with it.
 * @throws AppError `conflict` if only `DOCKER-USER` has rules
 */
export async function checkDockerFirewall(
  groups: readonly Group[],
  firewall: string | undefined,
  hasAllowList: () => Promise<boolean>,
): Promise<void> {
  if (firewall === undefined || !publishesPorts(groups) || /^-A NOMAD-ADMIN /m.test(firewall)) return;
  const rules = blockingRules(firewall);
  if (rules.length === 0 || (await hasAllowList())) return;
  throw new AppError(
    'conflict',
    [
      "the job's published ports would bypass these firewall rules of Docker:",
      ...rules.map((rule) => `  ${rule}`),
      'Set client { published_ports_allow_from = ["<network>"] } on every node and restart its agent. If the job needs no limit, run "iptables -N NOMAD-ADMIN; iptables -A NOMAD-ADMIN -j RETURN"',
    ].join('\n'),
  );
}

/** Rejects `services`, whose ports have no address, if Docker has a default bind `address`. @throws AppError `conflict` */
export function checkBindAddress(services: readonly string[], address: string | undefined): void {
  if (address && services.length > 0)
    throw new AppError(
      'conflict',
      `${services.join(', ')}: ports without an address would not be limited to ${address}, the default of Docker's daemon.json. Write them as "${address}:8080:80", or as "0.0.0.0:8080:80" to open them`,
    );
}

/** Describes how published ports differ from Docker's, and the `settings` of this machine that the job does not inherit. */
export function hostSettingNotes(
  groups: readonly Group[],
  settings: LocalDockerSettings,
  environments: ReadonlyMap<string, ReadonlyMap<string, string>>,
): string[] {
  const notes: string[] = [];
  if (
    publishesPorts(groups) &&
    (settings.firewall === undefined || blockingRules(settings.firewall).length > 0)
  )
    notes.push(
      "firewall rules in DOCKER-USER do not protect published ports: use the host's firewall, such as ufw, or published_ports_allow_from",
    );

  const withoutProxy = groups
    .flatMap(({ Tasks }) => Tasks ?? [])
    .filter(
      ({ Name }) =>
        ![...(environments.get(Name)?.keys() ?? [])].some((name) => /^(https?|all)_proxy$/i.test(name)),
    );
  if (settings.proxyFile !== undefined && withoutProxy.length > 0)
    notes.push(
      `${withoutProxy.map(({ Name }) => Name).join(', ')}: the "proxies" of ${settings.proxyFile} do not apply: set HTTP_PROXY, HTTPS_PROXY and NO_PROXY in "environment"`,
    );
  const fields = { dns: 'Servers', dns_search: 'Searches', dns_opt: 'Options' } as const;
  for (const [key, field] of Object.entries(fields)) {
    const values = settings.dns[key] ?? [];
    if (values.length > 0 && clusterNetworksOf(groups).some(({ DNS }) => !DNS?.[field]?.length))
      notes.push(
        `the DNS settings of Docker's daemon.json do not apply: set "${key}: [${values.join(', ')}]" in the services`,
      );
  }
  return notes;
}
