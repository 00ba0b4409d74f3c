// SPDX-License-Identifier: MPL-2.0
// The agent's top-level interface: start, reload and stop.

import { AppError, type Logger, must } from '#base';
import type { HttpServer, ReloadOverrides } from '#http';
import type { RpcCaller } from '#rpc';
import { consumeLeaveMarker } from '#storage';
import { type AgentBase, agentBase } from './build/agent-base.ts';
import { buildAgent, type RestartReason, type RunningAgent } from './build/build-agent.ts';
import type { StartOptions } from './build/certificates.ts';
import type { AgentOptions } from './options.ts';
import { type ConfigSource, RunningConfig } from './reload/running-config.ts';
import { setResetNotice } from './servers/reset-notice.ts';

/** How an agent shuts down. */
interface StopOptions {
  /** `destroy` stops the tasks and deletes their files. `interrupt` stops them until the next agent starts. */
  readonly tasks?: 'keep' | 'destroy' | 'interrupt';
  /** The signal that caused the shutdown. `leave_on_interrupt` and `leave_on_terminate` make it a graceful leave. */
  readonly signal?: NodeJS.Signals | undefined;
  /** Leaves the cluster, so that the other servers do not wait for this one to return. */
  readonly leaves?: boolean;
}

/** A Serai agent: a server, a client or both, with the HTTP API. */
export class Agent {
  readonly #base: AgentBase;
  readonly #again = Promise.withResolvers<RestartReason>();
  readonly #leave: (() => void) | undefined;
  #running: RunningAgent | undefined;

  /**
   * @param write receives the log lines for the terminal
   * @param source where the options come from; without it the agent cannot reload
   * @param leave called for PUT /v1/agent/leave; if omitted, the agent rejects that request
   */
  constructor(
    options: AgentOptions,
    write: (line: string) => void,
    source?: ConfigSource,
    leave?: () => void,
  ) {
    this.#leave = leave;
    this.#base = agentBase(new RunningConfig(options, source), write, () => this.#running?.side?.server);
  }

  /** Resolves once the HTTP API is serving. An agent without a certificate first waits for one. */
  async start(options: StartOptions = {}): Promise<void> {
    const hooks = {
      restart: this.#again.resolve,
      leave: this.#leave,
    };
    try {
      this.#running = await buildAgent(this.#base, hooks, options);
    } catch (error) {
      await this.#base.lifecycle.stop();
      throw AppError.from(error);
    }
    const { telemetry, acl } = this.#base.options;
    // Nomad serves metrics without a token, so a scrape configuration from its guides is denied.
    if (telemetry.prometheus && acl.enabled)
      this.#base.hub.logger('http').warn('Prometheus needs a token with agent:read to scrape /v1/metrics');
  }

  /** Stops the agent. Its tasks keep running unless `tasks` is set. */
  async stop({ tasks = 'keep', signal, leaves: requested = false }: StopOptions = {}): Promise<void> {
    const { options, lifecycle } = this.#base;
    const { interrupt, terminate } = options.leaveOn;
    const bySignal = (signal === 'SIGINT' && interrupt) || (signal === 'SIGTERM' && terminate);
    const marker = await consumeLeaveMarker(options.dataDir);
    const leaves = marker !== undefined || bySignal || requested;
    if (marker === 'reset') this.#running?.announceOnStop('reset');
    else if (!leaves && tasks === 'keep' && !options.dev) this.#running?.announceOnStop('restart');
    const { client, side } = this.#running ?? {};
    if (marker === 'reset' && side && !client?.status.registered) await setResetNotice(side.server, true);
    if (tasks === 'destroy') client?.endTasksOnStop();
    if (tasks === 'interrupt') await client?.interruptTasks();
    if (leaves) {
      this.#running?.leaveOnStop();
      await side?.gossip?.leave();
    }
    await lifecycle.stop();
  }

  /** Has load balancers stop sending traffic here, until the agent has started again. */
  async withdrawIngress(): Promise<void> {
    await this.#running?.client?.withdrawIngress();
  }

  /** Where the HTTP API listens. */
  get httpAddresses(): ReturnType<HttpServer['addresses']> {
    return must(this.#running, 'agent').http.addresses();
  }

  get nodeId(): string | undefined {
    return this.#running?.client?.nodeId;
  }

  /** The IP address on which the node's tasks get their ports. */
  get nodeAddress(): string | undefined {
    return this.#running?.client?.node.Attributes?.['unique.network.ip-address'];
  }

  /** The agent's RPC client for the servers. Undefined until the agent has started. */
  get rpc(): RpcCaller | undefined {
    return this.#running?.rpc;
  }

  /** Rejects when this server has used up its attempts to join the others. */
  get joinFailed(): Promise<never> {
    return this.#running?.side?.gossip?.joinFailed ?? new Promise(() => {});
  }

  /** Resolves when the agent must be restarted. */
  get mustRestart(): Promise<RestartReason> {
    return this.#again.promise;
  }

  get log(): Logger {
    return this.#base.hub.logger('agent');
  }

  /**
   * Reads the configuration again and applies the keys that can change at run time.
   * @throws AppError `invalid`; the agent keeps its running configuration
   */
  async reload(overrides: ReloadOverrides = {}): Promise<void> {
    await must(this.#running, 'agent').reload(overrides);
  }
}
