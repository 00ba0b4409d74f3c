// SPDX-License-Identifier: MPL-2.0
// Finds the host name of the pause container that Nomad started for an allocation's network.

import { SafeDir } from '#base';

/**
 * Returns the name that Nomad's hosts file in an allocation's directory gives to `address`. Containers that join the
 * network inherit this host name, also when Serai starts them. Returns undefined if there is no such entry.
 */
export async function pauseHostname(allocDir: string, address: string): Promise<string | undefined> {
  const text = String(await new SafeDir(allocDir).readFile('hosts').catch(() => ''));
  const entries = text.split('\n').map((line) => line.trim().split(/\s+/));
  const name = entries.find(([first]) => first === address)?.[1] ?? '';
  // Containers can write to the file.
  return /^[\w.-]{1,64}$/.test(name) ? name : undefined;
}
