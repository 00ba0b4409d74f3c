// SPDX-License-Identifier: MPL-2.0
// The agent's top-level interface: start, reload and stop.

import { AppError, type Logger, must } from '#base';
import type { HttpServer, ReloadOverrides } from '#http';
import type { RpcCaller } from '#rpc';
import { takeLeave } from '#storage';
import { type AgentBase, agentBase } from './build/agent-base.ts';
import { buildAgent, type RunningAgent, type StartReason } from './build/build-agent.ts';
import type { StartOptions } from './build/certificates.ts';
import type { AgentOptions } from './options.ts';
import { type ConfigSource, RunningConfig } from './reload/running-config.ts';

export interface StopOptions {
  readonly tasks?: boolean;
  /** By some it ends for good, as configured: then the others do not wait for it to come back. */
  readonly signal?: NodeJS.Signals | undefined;
  /** … or because it was told to leave. */
  readonly leaves?: boolean;
}

export class Agent {
  readonly #base: AgentBase;
  readonly #again = Promise.withResolvers<StartReason>();
  readonly #leave: (() => void) | undefined;
  #running: RunningAgent | undefined;

  /**
   * @param write gets the log lines that go to the terminal
   * @param source where the options come from; without it the agent cannot reload
   * @param leave called for PUT /v1/agent/leave; left out: the agent refuses that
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

  /** Resolves when the HTTP API answers. An agent whose first certificate nobody gives yet waits for it. */
  async start(options: StartOptions = {}): Promise<void> {
    const hooks = {
      startAgain: this.#again.resolve,
      leave: this.#leave,
    };
    try {
      this.#running = await buildAgent(this.#base, hooks, options);
    } catch (error) {
      await this.#base.lifecycle.stop();
      throw AppError.from(error);
    }
  }

  /** Its tasks go on, unless `tasks` ends them too. */
  async stop({ tasks = false, signal, leaves: told = false }: StopOptions = {}): Promise<void> {
    const { options, lifecycle } = this.#base;
    const { interrupt, terminate } = options.leaveOn;
    const bySignal = (signal === 'SIGINT' && interrupt) || (signal === 'SIGTERM' && terminate);
    const leaves = (await takeLeave(options.dataDir)) || bySignal || told;
    const { client, side } = this.#running ?? {};
    if (tasks) client?.endTasksOnStop();
    if (leaves) {
      this.#running?.leaveOnStop();
      await side?.gossip?.leave();
    }
    await lifecycle.stop();
  }

  /** Where the HTTP API listens. */
  get httpAddresses(): ReturnType<HttpServer['addresses']> {
    return must(this.#running, 'agent').http.addresses();
  }

  get nodeId(): string | undefined {
    return this.#running?.client?.nodeId;
  }

  /** Calls the servers as this agent does; undefined before it has started. */
  get rpc(): RpcCaller | undefined {
    return this.#running?.rpc;
  }

  /** Rejects when this server was to join others and has tried often enough. */
  get givenUp(): Promise<never> {
    return this.#running?.side?.gossip?.givenUp ?? new Promise(() => {});
  }

  /** Resolves when this agent has to end and start again. */
  get mustStartAgain(): Promise<StartReason> {
    return this.#again.promise;
  }

  get log(): Logger {
    return this.#base.hub.logger('agent');
  }

  /**
   * Reads the configuration again and takes over what can change while the agent runs.
   * @throws AppError `invalid`; the agent goes on as before.
   */
  async reload(overrides: ReloadOverrides = {}): Promise<void> {
    await must(this.#running, 'agent').reload(overrides);
  }
}
