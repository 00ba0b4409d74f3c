// SPDX-License-Identifier: MPL-2.0
// The configuration that an agent runs with, as opposed to what its files say now.

import { type AppError, must } from '#base';
import type { ExternalConsulOptions } from '#client';
import type { CompiledConfig } from '#config';
import { consulCertificateProblem } from '../client-options/consul-options.ts';
import type { AgentOptions } from '../options.ts';
import type { PendingChanges, PendingConfig } from '../pending-config.ts';
import { refusedDowngrades } from '../protections/directory-record.ts';
import { pendingChanges, reloadedConfig } from './reloadable.ts';

/** The effective agent configuration, validated and with defaults applied, and the warnings from loading its files. */
export interface LoadedConfig {
  readonly config: CompiledConfig;
  readonly warnings: readonly string[];
}

/**
 * An agent's initial configuration and the functions that read its files again on a reload. An agent without one cannot
 * reload.
 */
export interface ConfigSource {
  /** The configuration that the agent was started with. */
  readonly initial: CompiledConfig;
  /** Reads the files again. @throws AppError `invalid` */
  readonly read: () => LoadedConfig;
  readonly toOptions: (config: CompiledConfig) => AgentOptions;
  /** Called after each reload with the configuration now running and, if it failed, the reason. Must not reject. */
  readonly onReload?: (running: CompiledConfig, error: AppError | undefined) => Promise<void>;
}

/** What a configuration reload would change, computed before anything is applied. */
interface ReloadPlan extends PendingChanges {
  /** The options after the reload: the running ones plus the reloadable changes. */
  readonly options: AgentOptions;
  /** The options that a restart would use. */
  readonly configured: AgentOptions;
  readonly warnings: readonly string[];
  /** Marks `options` as running. */
  readonly commit: () => void;
}

/** Tracks the configuration that an agent runs with, and compares it with the files. */
export class RunningConfig {
  readonly #source: ConfigSource | undefined;
  #config: CompiledConfig | undefined;
  #options: AgentOptions;

  constructor(options: AgentOptions, source: ConfigSource | undefined) {
    this.#options = options;
    this.#source = source;
    this.#config = source?.initial;
  }

  get options(): AgentOptions {
    return this.#options;
  }

  /** Returns the current settings of an agent that has an external Consul. A reload neither adds nor removes one. */
  readonly consul = (): ExternalConsulOptions => must(this.#options.consul, 'consul block');

  /** Reads the files and changes nothing. @throws AppError `invalid` for mistakes in them */
  plan(): ReloadPlan {
    const source = this.#source;
    const running = this.#config;
    if (!source || !running) {
      // An agent that was built from options alone applies them again, which rereads its certificates.
      const options = this.#options;
      return { options, configured: options, warnings: [], reload: [], restart: [], commit: () => {} };
    }
    const { config: next, warnings } = source.read();
    const config = reloadedConfig(running, next);
    // A temporary data directory has a random name, which must not be chosen again.
    const { dataDir, temporaryData } = this.#options;
    const read = { ...source.toOptions({ ...config, dataDir }), temporaryData };
    // The rest of the reload, such as the agent's own certificate, must not wait for Consul's.
    const problem = read.consul && consulCertificateProblem(read.consul);
    const options = problem ? { ...read, consul: this.consul() } : read;
    const commit = (): void => {
      this.#config = problem ? { ...config, consul: running.consul } : config;
      this.#options = options;
    };
    return {
      ...pendingChanges(running, next),
      options,
      configured: source.toOptions(next),
      warnings: problem ? [...warnings, `${problem}. The previous Consul credentials stay in use`] : warnings,
      commit,
    };
  }

  /** How the files differ from what runs; `invalid` when they cannot be loaded. */
  pending(): PendingConfig | 'invalid' {
    if (!this.#source || !this.#config) return { reload: [], restart: [], refused: [] };
    try {
      const { config } = this.#source.read();
      const configured = this.#source.toOptions({ ...config, dataDir: this.#options.dataDir });
      return { ...pendingChanges(this.#config, config), refused: refusedDowngrades(configured) };
    } catch {
      return 'invalid';
    }
  }

  async reportReload(error?: AppError): Promise<void> {
    if (this.#config) await this.#source?.onReload?.(this.#config, error);
  }
}
