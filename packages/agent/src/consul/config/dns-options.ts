// SPDX-License-Identifier: MPL-2.0
// Converts the DNS configuration keys into the DNS server's options.

import { parseDuration } from '@serai/api';
import { AppError } from '#base';
import type { CompiledConfig } from '#config';
import type { DnsServerOptions } from '../dns/dns-server.ts';
import type { DnsSettings } from '../dns/settings.ts';
import { listeners } from './listeners.ts';

/** Returns the DNS server's options from the `catalog` configuration block. */
export function dnsOptions(config: CompiledConfig): DnsServerOptions {
  const { catalog } = config;
  const { dnsConfig: dns } = catalog;
  return {
    listeners: listeners(catalog.addresses.dns, catalog.ports.dns),
    settings: settingsOf(config),
    recursors: {
      addresses: catalog.recursors,
      timeoutMs: dns.recursorTimeoutMs,
      strategy: dns.recursorStrategy === 'random' ? 'random' : 'sequential',
    },
    clients: dns.clients,
    ratePerAddress: dns.ratePerAddress,
  };
}

function settingsOf({ datacenter, catalog }: CompiledConfig): DnsSettings {
  const { dnsConfig: dns } = catalog;
  const plain = (domain: string): string => domain.toLowerCase().replace(/^\.+|(?<!\.)\.+$/g, '');
  const alternative = plain(catalog.altDomain);
  return {
    datacenter,
    domains: alternative === '' ? [plain(catalog.domain)] : [plain(catalog.domain), alternative],
    nodeTtl: Math.floor(dns.nodeTtlMs / 1_000),
    serviceTtl: Object.fromEntries(
      Object.entries(dns.serviceTtl).map(([name, ttl]) => [name, secondsOf(name, ttl)]),
    ),
    onlyPassing: dns.onlyPassing,
    allowStale: dns.allowStale,
    maxStaleMs: dns.maxStaleMs,
    maxAgeMs: dns.useCache ? dns.cacheMaxAgeMs : 0,
    enableTruncate: dns.enableTruncate,
    compress: !dns.disableCompression,
    udpAnswerLimit: dns.udpAnswerLimit,
    addressLimit: dns.aRecordLimit,
    nodeMetaText: dns.enableAdditionalNodeMetaTxt,
    authority: dns.soa,
  };
}

function secondsOf(service: string, text: string): number {
  const ttl = parseDuration(text);
  if (ttl === undefined || ttl < 0)
    throw new AppError(
      'invalid',
      `catalog.dns_config.service_ttl: ${JSON.stringify(text)} of ${service} is not a duration such as "10s"`,
    );
  return Math.floor(ttl / 1e9);
}
