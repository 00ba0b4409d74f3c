// SPDX-License-Identifier: MPL-2.0
// The steps from plaintext to TLS. Each skips what is already done, so that an interrupted migration can resume.

import type { AgentTls } from '@serai/api';
import type { Clock } from '#base';
import { pollUntil } from '../poll.ts';
import type { FleetAgent } from './fleet.ts';
import { type CallerTlsFiles, checkAgentTls } from './preflight.ts';

/** The settings of a migration to TLS. */
interface TlsMigrationOptions {
  /** The heartbeat grace while clients switch, as a duration string. */
  readonly grace: string;
  /** How long to wait for each agent to become healthy, in milliseconds. */
  readonly waitMs: number;
  readonly dryRun: boolean;
  readonly own: CallerTlsFiles;
}

/** The operations on a cluster's agents that are needed to switch it from plaintext to TLS. */
export interface FleetOperations {
  agents(): Promise<readonly FleetAgent[]>;
  nodes(server: string): Promise<readonly { ID: string; Name: string; Status: string }[]>;
  tls(agent: FleetAgent, configured?: boolean): Promise<AgentTls>;
  reload(agent: FleetAgent, overrides: { upgrade: boolean; grace: string }): Promise<void>;
}

/** The agents, clock and progress output of a TLS migration. */
interface TlsMigrationDependencies {
  readonly fleet: FleetOperations;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

const steps = 6;

/** Switches a running cluster from plaintext to TLS without stopping its tasks. Resumable. */
export class TlsMigration {
  readonly #options: TlsMigrationOptions;
  readonly #deps: TlsMigrationDependencies;
  #step = 0;

  constructor(options: TlsMigrationOptions, dependencies: TlsMigrationDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** Runs all steps. Returns false if an agent's configuration must be fixed first. */
  async run(): Promise<boolean> {
    const agents = await this.#look();
    const servers = agents.filter(({ role }) => role === 'server');
    const clients = agents.filter(({ role }) => role === 'client');
    if (!(await this.#check(agents))) return false;
    if (this.#options.dryRun) return this.#plan(servers, clients);
    await this.#openServers(servers, clients);
    await this.#switchClients(servers, clients);
    await this.#nothingPlain(servers);
    await this.#demand(servers);
    this.#deps.say(`\nTLS is required by ${servers.length} servers and used by ${clients.length} clients.`);
    return true;
  }

  async #look(): Promise<readonly FleetAgent[]> {
    this.#title('Agents');
    const agents = await this.#deps.fleet.agents();
    for (const agent of agents) {
      const state = await this.#deps.fleet.tls(agent);
      this.#say(agent, `http ${state.HTTP ? 'TLS' : 'plain'}, rpc ${rpcWords[state.RPC] ?? state.RPC}`);
    }
    await this.#nameThoseThatAreDown(agents);
    return agents;
  }

  /** Lists the nodes that are down. If one still uses plaintext RPC, it cannot reconnect later. */
  async #nameThoseThatAreDown(agents: readonly FleetAgent[]): Promise<void> {
    const [server] = agents;
    const known = new Set(agents.map(({ nodeId }) => nodeId));
    for (const { ID, Name, Status } of server ? await this.#deps.fleet.nodes(server.address) : []) {
      if (Status !== 'down' || known.has(ID)) continue;
      this.#deps.say(`  --  client ${Name}: down and left out; give it its tls block before it starts again`);
    }
  }

  async #check(agents: readonly FleetAgent[]): Promise<boolean> {
    this.#title('Configuration and certificates');
    const found = await checkAgentTls(agents, this.#options.own, (agent) =>
      this.#deps.fleet.tls(agent, true),
    );
    for (const { agent, lines, ok } of found) for (const line of lines) this.#say(agent, line, ok);
    const bad = found.filter(({ ok }) => !ok).length;
    if (bad === 0) return true;
    this.#deps.say(`\n${bad} of ${agents.length} agents are not ready. Nothing was changed.`);
    return false;
  }

  #plan(servers: readonly FleetAgent[], clients: readonly FleetAgent[]): boolean {
    const { grace } = this.#options;
    this.#deps.say(
      [
        '\nWould then, without touching tasks:',
        `  let ${names(servers)} accept plain and TLS, heartbeats ${grace} late`,
        `  switch ${names(clients)} one after the other`,
        '  wait until no connection is plain',
        `  let ${names(servers)} require TLS, heartbeats as configured`,
      ].join('\n'),
    );
    return true;
  }

  /** Makes the servers accept both protocols while any client still uses plaintext. */
  async #openServers(servers: readonly FleetAgent[], clients: readonly FleetAgent[]): Promise<void> {
    this.#title('Servers accept plain and TLS');
    const states = await Promise.all(clients.map((client) => this.#deps.fleet.tls(client)));
    const allDone = states.every(({ RPC }) => RPC !== 'off');
    for (const server of servers) {
      const { RPC } = await this.#deps.fleet.tls(server);
      if (RPC === 'both' || (RPC === 'required' && allDone)) {
        this.#say(server, `${rpcWords[RPC]} already`);
        continue;
      }
      await this.#deps.fleet.reload(server, { upgrade: true, grace: this.#options.grace });
      const state = await this.#until(server, async () => {
        const now = await this.#deps.fleet.tls(server);
        return now.RPC === 'both' ? now : `rpc is ${rpcWords[now.RPC] ?? now.RPC}`;
      });
      this.#say(server, `rpc ${rpcWords['both']}, certificate ${serial(state)}, ${counted(state)}`);
    }
  }

  async #switchClients(servers: readonly FleetAgent[], clients: readonly FleetAgent[]): Promise<void> {
    this.#title('Clients, one after the other');
    for (const client of clients) {
      const before = await this.#deps.fleet.tls(client);
      const isDone = sameSettings(before, await this.#deps.fleet.tls(client, true));
      if (!isDone) await this.#deps.fleet.reload(client, { upgrade: false, grace: '' });
      const state = await this.#until(client, () => this.#switched(client));
      await this.#until(client, () => this.#ready(servers, client));
      const done = isDone ? 'already, ' : '';
      this.#say(client, `${done}certificate ${serial(state)}, ${counted(state)}, node ready`);
    }
  }

  async #switched(client: FleetAgent): Promise<AgentTls | string> {
    const state = await this.#deps.fleet.tls(client);
    if (state.RPC === 'off') return 'rpc is still plain';
    const out = (state.Connections ?? []).find(({ Kind }) => Kind === 'rpc out');
    if (!out || out.Encrypted === 0) return 'it has no TLS connection to a server';
    return out.Plain > 0 ? `${out.Plain} connections to servers are still plain` : state;
  }

  async #ready(servers: readonly FleetAgent[], client: FleetAgent): Promise<true | string> {
    const nodes = await this.#deps.fleet.nodes(servers[0]?.address ?? '');
    const status = nodes.find(({ ID }) => ID === client.nodeId)?.Status ?? 'unknown';
    return status === 'ready' ? true : `the node is ${status}`;
  }

  /** Waits until no server has a plaintext connection, including ones from unknown agents. */
  async #nothingPlain(servers: readonly FleetAgent[]): Promise<void> {
    this.#title('No plain connections remain');
    for (const server of servers) {
      const state = await this.#until(server, async () => {
        const now = await this.#deps.fleet.tls(server);
        const rpc = (now.PlainPeers ?? []).filter((peer) => peer.startsWith('rpc '));
        return rpc.length === 0
          ? now
          : `plain connections from ${rpc.join(', ')}: switch those agents to TLS, or stop them`;
      });
      this.#say(server, counted(state));
    }
  }

  async #demand(servers: readonly FleetAgent[]): Promise<void> {
    this.#title('Servers require TLS, heartbeats as configured');
    for (const server of servers) {
      await this.#deps.fleet.reload(server, { upgrade: false, grace: '' });
      await this.#until(server, async () => {
        const { RPC } = await this.#deps.fleet.tls(server);
        if (RPC === 'required') return true;
        return 'it still accepts plain connections: remove rpc_upgrade_mode from its tls block';
      });
      this.#say(server, `rpc ${rpcWords['required']}`);
    }
  }

  #until<T>(agent: FleetAgent, look: () => Promise<T | string>): Promise<Exclude<T, string>> {
    const { clock, signal } = this.#deps;
    return pollUntil(`${agent.role} ${agent.name}`, { clock, signal, forMs: this.#options.waitMs }, look);
  }

  #title(text: string): void {
    this.#step += 1;
    this.#deps.say(`${this.#step === 1 ? '' : '\n'}${this.#step}/${steps} ${text}`);
  }

  #say(agent: FleetAgent, text: string, ok = true): void {
    this.#deps.say(`  ${ok ? 'ok ' : 'BAD'} ${agent.role} ${agent.name} (${agent.address}): ${text}`);
  }
}

const rpcWords: Readonly<Record<string, string>> = {
  off: 'plain',
  both: 'plain and TLS',
  required: 'TLS only',
};

const names = (agents: readonly FleetAgent[]): string => agents.map(({ name }) => name).join(', ') || 'none';
const serial = (state: AgentTls): string => state.Certificate?.Serial ?? 'none';

/** Whether two TLS states of an agent encrypt and verify the same connections. */
const sameSettings = (a: AgentTls, b: AgentTls): boolean =>
  (['RPC', 'HTTP', 'VerifyServerHostname', 'VerifyHTTPSClient'] as const).every((key) => a[key] === b[key]);

function counted(state: AgentTls): string {
  const parts = (state.Connections ?? []).map(
    ({ Kind, Plain, Encrypted }) => `${Kind}: ${Encrypted} TLS, ${Plain} plain`,
  );
  return parts.join('; ') || 'no connections';
}
