// SPDX-License-Identifier: MPL-2.0
// /etc/hosts of the tasks that share a network. Pure.

/** Returns the content of /etc/hosts for an allocation's network. */
export function hostsFile(hostname: string, addresses: readonly string[], more: readonly string[]): string {
  return [
    '# Written by Serai for the tasks of this allocation.',
    '127.0.0.1 localhost',
    '::1 localhost ip6-localhost ip6-loopback',
    'ff02::1 ip6-allnodes',
    'ff02::2 ip6-allrouters',
    // The host name must resolve even without an address.
    ...(addresses.length > 0 ? addresses : ['127.0.1.1']).map((address) => `${address} ${hostname}`),
    ...more,
    '',
  ].join('\n');
}
