// SPDX-License-Identifier: MPL-2.0
// Tells the cluster on which other addresses this server listens, so that a CLI outside its peers' network finds it.

import { networkInterfaces } from 'node:os';
import { make, ServerJoin_Hosts } from '@serai/api';
import { AppError, isContainerInterface, splitHostPort } from '#base';
import type { Server } from '#server';

/** Maximum number of a server's other addresses that a CLI may try. IPv4 addresses come first. */
const maxHosts = 3;
/** Milliseconds between checks of the machine's addresses. */
const checkEveryMs = 60_000;
/** Milliseconds that the leader has to store them. The next check tries again. */
const reportTimeoutMs = 10_000;

function otherHosts(advertised: string): string[] {
  return Object.entries(networkInterfaces())
    .flatMap(([name, addresses = []]) => (isContainerInterface(name) ? [] : addresses))
    .filter(({ internal, scopeid, address }) => !internal && !scopeid && address !== advertised)
    .toSorted((a, b) => a.family.localeCompare(b.family))
    .slice(0, maxHosts)
    .map(({ address }) => address);
}

/** Keeps the cluster's list of this server's other addresses current. Only for a server that listens on all addresses. */
export async function reportOwnHosts(server: Server, signal: AbortSignal): Promise<void> {
  const { options, store, clock, log, rpcAddress } = server.context;
  for (;;) {
    const Hosts = otherHosts(splitHostPort(rpcAddress())?.host ?? '');
    const stored = store.snapshot().get('machineContacts', options.serverId)?.Hosts ?? [];
    if (Hosts.join() !== stored.join()) {
      const args = make(ServerJoin_Hosts.request, {
        ServerID: options.serverId,
        Hosts,
        Region: options.region,
      });
      const caller = server.localCaller();
      await caller
        .call(ServerJoin_Hosts, args, { signal, timeoutMs: reportTimeoutMs })
        // A leader of the previous release lacks the method.
        .catch((error: unknown) =>
          log.debug('failed to report the addresses', { error: AppError.from(error) }),
        )
        .finally(() => caller.stop());
    }
    await clock.sleep(checkEveryMs, signal);
  }
}
