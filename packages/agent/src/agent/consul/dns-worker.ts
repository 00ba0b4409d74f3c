// SPDX-License-Identifier: MPL-2.0
// Entry point of the process that serves the DNS queries of tasks. It runs unprivileged under a socket keeper.

import { formatIp, formatLogText, LogHub, systemClock, systemRandom } from '#base';
import {
  DnsProxy,
  type DnsProxyConfig,
  type DnsProxyQuery,
  type DnsProxyReply,
  readHostResolvers,
} from '#consul';
import { runKeptWorker } from '#supervisor';

/** Milliseconds for which a replaced proxy process still sends the responses to queries that it has read. */
const drainMs = 5_000;

// Loads the IPv6 library, which reverse lookups need, while the installation is still readable.
formatIp(new Uint8Array(16));

runKeptWorker<DnsProxyConfig, DnsProxyQuery>(systemClock, ({ openSocket, report }) => {
  const hub = new LogHub(systemClock);
  hub.addSink((entry) => process.stderr.write(`${formatLogText(entry)}\n`));
  const proxy = new DnsProxy({
    clock: systemClock,
    random: systemRandom,
    log: hub.logger('dns'),
    openSocket,
    askAgent: report,
    hostResolvers: readHostResolvers,
  });
  return {
    apply: (config) => proxy.apply(config),
    receive: (reply) => proxy.receive(reply as DnsProxyReply),
    drain: () => systemClock.sleep(drainMs),
  };
});
