// SPDX-License-Identifier: MPL-2.0
// The services that all components of an agent share.

import {
  type Clock,
  Conditions,
  formatLogJson,
  formatLogText,
  Lifecycle,
  LogHub,
  MetricsRegistry,
  type Random,
  StoppableClock,
  systemRandom,
} from '#base';
import type { AgentDiagnostics } from '#rpc';
import { Profiler } from '#runtime';
import type { Server } from '#server';
import { agentClock } from '../diagnostics/agent-clock.ts';
import { createDiagnostics } from '../diagnostics/diagnostics.ts';
import type { AgentOptions } from '../options.ts';
import type { RunningConfig } from '../reload/running-config.ts';

/** The configuration, clock, log, metrics and lifecycle that all components of an agent share. */
export interface AgentBase {
  /** The options at startup. Keys that a reload can change are current in `config.options`. */
  readonly options: AgentOptions;
  readonly config: RunningConfig;
  readonly hub: LogHub;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: MetricsRegistry;
  /** Published by the agent's server, or by its client if it has no server. */
  readonly conditions: Conditions;
  readonly lifecycle: Lifecycle;
  readonly diagnostics: AgentDiagnostics;
}

/**
 * Builds the services that all parts of an agent share. `write` receives the terminal's log lines, and `server` returns
 * the server once it runs.
 */
export function agentBase(
  config: RunningConfig,
  write: (line: string) => void,
  server: () => Server | undefined,
): AgentBase {
  const { options } = config;
  const clock: StoppableClock = new StoppableClock(agentClock(() => ({ log, metrics, server: server() })));
  const hub = new LogHub(clock, options.log.level);
  hub.addSink((entry) => write(options.log.json ? formatLogJson(entry) : formatLogText(entry)));
  const log = hub.logger('agent');
  const metrics = new MetricsRegistry({
    nowMs: () => clock.nowMs(),
    intervalMs: options.telemetry.intervalMs,
  });
  const diagnostics = createDiagnostics({
    debug: options.debug,
    hub,
    logFile: options.log.file,
    profiles: new Profiler({ clock }),
    environment: process.env,
  });
  const lifecycle = new Lifecycle(log);
  // Another agent may follow in this process. A timer of this one would take the new one's containers for leftovers.
  lifecycle.onStop('timers', async () => clock.stop());
  return {
    options,
    config,
    hub,
    clock,
    random: systemRandom,
    metrics,
    conditions: new Conditions(clock),
    lifecycle,
    diagnostics,
  };
}
