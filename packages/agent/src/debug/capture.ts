// SPDX-License-Identifier: MPL-2.0
// The schedule of a debug capture: cluster information once, lists at each interval, logs and profiles throughout.

import { AppError, type Clock, type Timer } from '#base';
import type { DebugBundle } from './bundle.ts';

/** Maximum number of profiling rounds per agent in a debug capture. After that, no more profiles are taken. */
const maxProfileRounds = 120;

/** Delay in milliseconds before retrying an agent that was taking another profile. */
const busyDelayMs = 100;

/** An agent to capture: the query parameter that selects it, and its directory in the debug bundle. */
export interface CaptureTarget {
  readonly query: string;
  readonly directory: string;
}

/** The agents, duration and intervals of a debug capture. */
export interface DebugCaptureOptions {
  readonly targets: readonly CaptureTarget[];
  readonly durationMs: number;
  readonly intervalMs: number;
  readonly profileSeconds: number;
  readonly profileIntervalMs: number;
  readonly logLevel: string;
  readonly logLocation: boolean;
  /** The query that selects each agent's stored log, or '' for none. */
  readonly logExport: string;
  /** `topic=…&index=…`; '' for no events */
  readonly events: string;
  /** `region=…&stale` to be added to every path; may be '' */
  readonly common: string;
}

/** Path in the bundle → path of the API. */
const once: Readonly<Record<string, string>> = {
  'cluster/agent-self.json': '/v1/agent/self',
  'cluster/members.json': '/v1/agent/members',
  'cluster/namespaces.json': '/v1/namespaces',
  'cluster/regions.json': '/v1/regions',
  'cluster/leader.json': '/v1/status/leader',
  'cluster/peers.json': '/v1/status/peers',
};

const everyInterval: Readonly<Record<string, string>> = {
  'allocations.json': '/v1/allocations?namespace=*',
  'deployments.json': '/v1/deployments?namespace=*',
  'evaluations.json': '/v1/evaluations?namespace=*',
  'jobs.json': '/v1/jobs?namespace=*',
  'metrics.json': '/v1/metrics',
  'node-pools.json': '/v1/node/pools',
  'nodes.json': '/v1/nodes?resources=true&os=true',
  'operator-autopilot-configuration.json': '/v1/operator/autopilot/configuration',
  'operator-autopilot-health.json': '/v1/operator/autopilot/health',
  'operator-raft.json': '/v1/operator/raft/configuration',
  'operator-scheduler.json': '/v1/operator/scheduler/configuration',
  'scaling-policies.json': '/v1/scaling/policies?namespace=*',
  'services.json': '/v1/services?namespace=*',
};

/** The profile kinds of /v1/agent/pprof, with their file extensions. */
const profiles = [
  ['profile', 'cpuprofile'],
  ['trace', 'json'],
  ['goroutine', 'txt'],
  ['threadcreate', 'txt'],
  ['heap', 'heapprofile'],
  ['allocs', 'heapprofile'],
] as const;

/** Collects cluster state, logs, events and profiles into a debug bundle for a fixed time. */
export class DebugCapture {
  readonly #options: DebugCaptureOptions;
  readonly #bundle: DebugBundle;
  readonly #clock: Clock;
  readonly #progress: (text: string) => void;

  constructor(
    options: DebugCaptureOptions,
    dependencies: {
      readonly bundle: DebugBundle;
      readonly clock: Clock;
      readonly progress: (text: string) => void;
    },
  ) {
    this.#options = options;
    this.#bundle = dependencies.bundle;
    this.#clock = dependencies.clock;
    this.#progress = dependencies.progress;
  }

  /** Captures until the duration has passed or the signal aborts. Whatever was captured is kept. */
  async run(signal: AbortSignal): Promise<void> {
    const over = new AbortController();
    const end = (): void => over.abort(new AppError('canceled', 'the capture is over'));
    signal.addEventListener('abort', end, { once: true });
    let timer: Timer | undefined;
    try {
      await this.#clusterOnce(signal);
      // Start the timer now, so that a slow cluster is observed for the full duration.
      timer = this.#clock.after(this.#options.durationMs, end);
      await Promise.all([
        this.#intervals(over.signal, signal),
        this.#events(over.signal),
        ...this.#options.targets.map((target) => this.#agent(target, over.signal, signal)),
      ]);
    } finally {
      end();
      timer?.cancel();
      signal.removeEventListener('abort', end);
    }
  }

  #path(path: string): string {
    const { common } = this.#options;
    return common === '' ? path : `${path}${path.includes('?') ? '&' : '?'}${common}`;
  }

  async #clusterOnce(signal: AbortSignal): Promise<void> {
    for (const [file, path] of Object.entries(once)) await this.#bundle.json(file, this.#path(path), signal);
  }

  /** An interval is completed even if the duration ends meanwhile. Only the user's signal aborts it. */
  async #intervals(over: AbortSignal, signal: AbortSignal): Promise<void> {
    for (let number = 0; number === 0 || !over.aborted; number++) {
      const directory = `interval/${String(number).padStart(4, '0')}`;
      this.#progress(`    Capture interval ${String(number).padStart(4, '0')}`);
      for (const [file, path] of Object.entries(everyInterval)) {
        if (signal.aborted) return;
        await this.#bundle.json(`${directory}/${file}`, this.#path(path), signal);
      }
      await this.#pause(this.#options.intervalMs, over);
    }
  }

  async #events(over: AbortSignal): Promise<void> {
    const { events } = this.#options;
    if (events === '') return;
    await this.#bundle.follow(
      'cluster/eventstream.json',
      this.#path(`/v1/event/stream?namespace=*&${events}`),
      over,
    );
  }

  async #agent(target: CaptureTarget, over: AbortSignal, signal: AbortSignal): Promise<void> {
    const { logLevel, logLocation, logExport } = this.#options;
    const { directory, query } = target;
    const log = `/v1/agent/monitor?${query}&plain=true&log_level=${encodeURIComponent(logLevel)}&log_include_location=${logLocation}`;
    const stored = `/v1/agent/monitor/export?${query}&plain=true&${logExport}`;
    await Promise.all([
      this.#bundle.profile(`${directory}/agent-host.json`, this.#path(`/v1/agent/host?${query}`), signal),
      this.#bundle.follow(`${directory}/monitor.log`, this.#path(log), over),
      logExport !== '' && this.#bundle.follow(`${directory}/monitor_export.log`, this.#path(stored), signal),
      this.#profiles(target, over),
    ]);
  }

  async #profiles({ directory, query }: CaptureTarget, over: AbortSignal): Promise<void> {
    const { profileSeconds: seconds, profileIntervalMs } = this.#options;
    for (let number = 0; number < maxProfileRounds && !over.aborted; number++) {
      const suffix = String(number).padStart(4, '0');
      for (const [kind, ending] of profiles) {
        if (over.aborted) return;
        const path = `/v1/agent/pprof/${kind}?${query}&seconds=${seconds}&debug=1`;
        const file = `${directory}/${kind}_${suffix}.${ending}`;
        let outcome = await this.#bundle.profile(file, this.#path(path), over);
        // An agent with both roles is profiled twice.
        while (outcome === 'busy' && !over.aborted) {
          await this.#pause(busyDelayMs, over);
          outcome = await this.#bundle.profile(file, this.#path(path), over);
        }
        // If one profile is denied, all are.
        if (outcome === 'refused') return;
      }
      await this.#pause(profileIntervalMs, over);
    }
  }

  async #pause(ms: number, over: AbortSignal): Promise<void> {
    await this.#clock.sleep(ms, over).catch(() => {});
  }
}
