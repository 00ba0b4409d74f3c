// SPDX-License-Identifier: MPL-2.0
// Translates the settings of a Consul agent that its callers depend on into keys of the `catalog` block. Pure.

import { memberOf, stringOf } from './nomad-api.ts';

/** A domain or an address. Anything else stays out of a file that root loads. */
const plainValue = /^[\w.:[\]-]+$/;

/**
 * Returns a line of the `catalog` block for each setting that differs from the catalog's default.
 * `debugConfig` is the member of that name in Consul's `/v1/agent/self`.
 */
export function catalogSettings(debugConfig: unknown): string[] {
  const get = (name: string): unknown => memberOf(debugConfig, name);
  const domain = (key: string, name: string, usual: string): string[] => {
    const value = stringOf(get(name)).replace(/\.$/, '');
    return value !== usual && plainValue.test(value) ? [`${key} = "${value}"`] : [];
  };
  // A port that this agent has disabled may be in use on the others.
  const port = (key: string, name: string, usual: number): string[] => {
    const value = Number(get(name));
    return value > 0 && value !== usual ? [`${key} = ${value}`] : [];
  };
  const ports = [
    ...port('dns', 'DNSPort', 8600),
    ...port('http', 'HTTPPort', 8500),
    ...port('https', 'HTTPSPort', 8501),
  ];
  const recursors = [get('DNSRecursors')]
    .flat()
    .map(stringOf)
    .filter((address) => plainValue.test(address));
  return [
    ...domain('domain', 'DNSDomain', 'consul'),
    ...domain('alt_domain', 'DNSAltDomain', ''),
    ...(recursors.length > 0 ? [`recursors = ${JSON.stringify(recursors)}`] : []),
    ...(ports.length > 0 ? [`ports = { ${ports.join(', ')} }`] : []),
    ...(get('DNSOnlyPassing') === true ? ['dns_config { only_passing = true }'] : []),
  ];
}
