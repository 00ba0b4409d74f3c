// SPDX-License-Identifier: MPL-2.0
// Builds /etc/resolv.conf for an allocation's network, from which resolvers on the host's loopback are unreachable. Pure.

import type { DNSConfig } from '@serai/api';
import { isLoopback } from '../ports.ts';

/** The host's resolver files and the job's DNS settings, from which a task's resolv.conf is built. */
export interface ResolverInput {
  /** Content of the host's /etc/resolv.conf. */
  readonly host: string;
  /** Content of systemd-resolved's list of upstream servers, or empty. */
  readonly upstream: string;
  /** The group's or its network's DNS settings. Empty fields fall back to the host's. */
  readonly wanted: DNSConfig | null;
  /** Whether the tasks have their own loopback interface. */
  readonly isIsolated: boolean;
}

/** The generated /etc/resolv.conf (DNS resolver configuration) for an allocation's tasks. */
export interface Resolver {
  readonly text: string;
  /** The host's loopback resolvers, if they were dropped and no other remains. Names can't be resolved then. */
  readonly lost: readonly string[];
}

/** Returns the content of /etc/resolv.conf for an allocation. */
export function resolvConf({ host, upstream, wanted, isIsolated }: ResolverInput): Resolver {
  const own = parse(host);
  const given = wanted?.Servers ?? [];
  const usable = (servers: readonly string[]): readonly string[] =>
    isIsolated ? servers.filter((server) => !isLoopback(server)) : servers;
  const fromHost = usable(own.servers);
  const servers = given.length > 0 ? given : fromHost.length > 0 ? fromHost : usable(parse(upstream).servers);
  const searches = wanted?.Searches?.length ? wanted.Searches : own.searches;
  const options = wanted?.Options?.length ? wanted.Options : own.options;
  const lines = [
    ...(searches.length > 0 ? [`search ${searches.join(' ')}`] : []),
    ...servers.map((server) => `nameserver ${server}`),
    ...(options.length > 0 ? [`options ${options.join(' ')}`] : []),
  ];
  return {
    text: lines.map((line) => `${line}\n`).join(''),
    lost: servers.length > 0 ? [] : own.servers,
  };
}

interface Settings {
  readonly servers: readonly string[];
  readonly searches: readonly string[];
  readonly options: readonly string[];
}

/** Parses resolv.conf. As in the C library, the last `search` or `domain` line wins. */
function parse(text: string): Settings {
  const found = { servers: [] as string[], searches: [] as string[], options: [] as string[] };
  for (const line of text.split(/\r?\n/)) {
    const [key, ...values] = line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/);
    if (key === 'nameserver') found.servers.push(...values.slice(0, 1));
    else if (key === 'search' || key === 'domain') found.searches = values.filter((value) => value !== '.');
    else if (key === 'options') found.options.push(...values);
  }
  return found;
}
