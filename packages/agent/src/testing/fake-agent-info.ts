// SPDX-License-Identifier: MPL-2.0
// A fake source for the agent's own HTTP endpoints.

import {
  type AgentMember,
  AgentMember as AgentMemberSchema,
  AgentTls,
  AgentTlsStatus,
  GossipKeyring,
  HostData,
  make,
} from '@serai/api';
import type { Labels, MetricsSnapshot } from '#base';
import type { AgentInfo, AgentPool, AgentWorkers, ModeHealth } from '#http';
import type { MonitorOptions } from '#rpc';

const noMetrics: MetricsSnapshot = { timestampMs: 0, gauges: [], counters: [], samples: [] };

/**
 * A test double for the source of an agent's own HTTP endpoints, whose configuration, health, metrics and other values
 * a test can set.
 */
export class FakeAgentInfo implements AgentInfo {
  config: Record<string, unknown> = { Region: 'global' };
  member: AgentMember = make(AgentMemberSchema, { Name: 'test.global', Status: 'alive' });
  stats: Record<string, Record<string, string>> = {};
  modes: { server?: ModeHealth; client?: ModeHealth } = { server: { ok: true, message: 'ok' } };
  node: string | undefined;
  knownServers: readonly string[] | undefined;
  interval: MetricsSnapshot = noMetrics;
  totals: MetricsSnapshot = noMetrics;
  labels: Labels = {};
  prometheus = false;
  debug = false;
  lines: (options: MonitorOptions, signal: AbortSignal) => AsyncIterable<string> = noLines;

  self() {
    return { config: this.config, member: this.member, stats: this.stats };
  }
  health() {
    return this.modes;
  }
  nodeId() {
    return this.node;
  }
  movedDisk() {
    return undefined;
  }
  servers() {
    return this.knownServers;
  }
  async setServers(addresses: readonly string[]): Promise<void> {
    this.knownServers = addresses;
  }
  report = make(AgentTlsStatus, { Name: 'test' });
  async tlsStatus() {
    return this.report;
  }
  reloads = 0;
  async reload(): Promise<void> {
    this.reloads += 1;
  }
  async tls() {
    return make(AgentTls, { RPC: 'off' });
  }
  async metrics() {
    return { interval: this.interval, totals: this.totals, labels: this.labels };
  }
  async profile(kind: string, seconds: number) {
    return { contentType: 'text/plain', text: `${kind} of ${seconds} s` };
  }
  async host() {
    return make(HostData, { OS: 'test' });
  }
  schedulers: AgentWorkers | undefined = {
    list: () => ({ server_id: 's1', schedulers: [] }),
    config: { server_id: 's1', num_schedulers: 1, enabled_schedulers: ['service'] },
    configure: (wanted) => ({ ...wanted, server_id: 's1' }),
  };
  serverPool: AgentPool | undefined = {
    join: async (addresses) => ({ joined: addresses.length, error: '' }),
    forceLeave: async () => {},
    keyring: async () => make(GossipKeyring, { NumNodes: 1 }),
  };
  pool() {
    return this.serverPool;
  }
  workers() {
    return this.schedulers;
  }
  exportLog() {
    return noLines();
  }
  monitor(options: MonitorOptions, signal: AbortSignal) {
    return this.lines(options, signal);
  }
}

async function* noLines(): AsyncGenerator<string> {}
