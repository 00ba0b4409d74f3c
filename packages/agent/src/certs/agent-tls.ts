// SPDX-License-Identifier: MPL-2.0
// The agent's certificates: loaded at startup and on reload, and monitored for expiry.

import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import type { AgentTls as AgentTlsState } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Timer } from '#base';
import {
  backdateMs,
  defaultLeafLifetimeMs,
  type ExpiryLevel,
  expiryLevel,
  maxPemBytes,
  pemText,
  type Role,
  readTlsFileContents,
  type TlsMaterial,
  type TlsRules,
  type TlsSetup,
  TlsStore,
  tlsMaterial,
} from '#pki';
import { tlsState } from './tls-state.ts';

/** The settings of the agent's `tls` block. */
export interface TlsOptions {
  readonly http: boolean;
  readonly rpc: boolean;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly verifyServerHostname: boolean;
  readonly verifyHttpsClient: boolean;
  readonly rpcUpgradeMode: boolean;
  readonly minVersion: string;
  readonly cipherSuites: string;
  /** The agent writes the files itself, with certificates from the region's CA. They need not exist yet. */
  readonly auto: boolean;
  /** Lifetime of the certificates that this server issues, in milliseconds. */
  readonly leafTtlMs: number;
  /** Empty if there is none. */
  readonly joinTokenFile: string;
  /** The agent's names and addresses for its certificate, besides its role name and localhost. */
  readonly names: { readonly dns: readonly string[]; readonly ip: readonly string[] };
}

/** TLS options with everything disabled, as for a configuration without a `tls` block. */
export const noTls: TlsOptions = {
  http: false,
  rpc: false,
  caFile: '',
  certFile: '',
  keyFile: '',
  verifyServerHostname: false,
  verifyHttpsClient: false,
  rpcUpgradeMode: false,
  minVersion: 'tls12',
  cipherSuites: '',
  auto: false,
  leafTtlMs: defaultLeafLifetimeMs,
  joinTokenFile: '',
  names: { dns: [], ip: [] },
};

/** The role and region that an agent's certificate is checked against. */
export interface AgentTlsContext {
  /** Loads the server's existing certificate immediately, because reaching the state requires it. */
  readonly early?: boolean;
  /** The agent is a server, so its certificate must have the server role. */
  readonly server: boolean;
  readonly region: string;
}

/** The services that `AgentTls` uses. */
interface AgentTlsDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** Interval between certificate expiry checks, in milliseconds. */
const watchIntervalMs = 60_000;

/** An agent's TLS configuration: loads and reloads its certificate files, and warns before they expire. */
export class AgentTls {
  readonly store: TlsStore;
  readonly #context: AgentTlsContext;
  readonly #dependencies: AgentTlsDependencies;
  readonly #warned = new Map<string, ExpiryLevel>();
  #options: TlsOptions;
  #watch: Timer | undefined;

  private constructor(
    of: { readonly setup: TlsSetup | undefined; readonly options: TlsOptions },
    context: AgentTlsContext,
    dependencies: AgentTlsDependencies,
  ) {
    const { setup, options } = of;
    this.#options = options;
    this.#context = context;
    this.#dependencies = dependencies;
    this.store = new TlsStore(setup, { ...dependencies, awaited: options.auto && options.rpc });
  }

  /** Loads the certificate files. @throws AppError `invalid` that names the file and the problem */
  static async load(
    options: TlsOptions,
    context: AgentTlsContext,
    dependencies: AgentTlsDependencies,
  ): Promise<AgentTls> {
    // A server's built-in CA renews its certificate, even one that expired while the machine was off.
    const later = options.auto && context.server;
    const setup = later
      ? await (context.early
          ? tlsSetup(options, context, dependencies.clock).catch(() => undefined)
          : undefined)
      : await tlsSetup(options, context, dependencies.clock);
    for (const warning of setup?.material.warnings ?? [])
      dependencies.log.warn('certificate files need attention', { reason: warning });
    return new AgentTls({ setup, options }, context, dependencies);
  }

  async start(): Promise<void> {
    this.#checkExpiry();
    this.#watch = this.#dependencies.clock.every(watchIntervalMs, () => this.#checkExpiry(), { unref: true });
  }

  async stop(): Promise<void> {
    this.#watch?.cancel();
  }

  /**
   * Reads and validates the files without applying them. Returns the function that applies them.
   * @throws AppError `invalid` that names the file and the problem
   */
  async prepare(options: TlsOptions): Promise<() => void> {
    if (options.auto !== this.#options.auto) {
      throw new AppError('invalid', 'tls.auto cannot change while the agent runs: restart it');
    }
    const setup = await tlsSetup(options, this.#context, this.#dependencies.clock);
    if (options.auto && !setup && this.store.current) {
      throw new AppError(
        'invalid',
        `the certificate files of tls.auto are missing (${options.certFile}): restore them or restart the agent`,
      );
    }
    if (sameSetup(setup, this.store.current)) return () => {};
    // Let OpenSSL reject the files before anything changes.
    if (setup) new TlsStore(setup, this.#dependencies);
    return () => {
      this.#options = options;
      this.store.replace(setup);
      for (const warning of setup?.material.warnings ?? [])
        this.#dependencies.log.warn('certificate files need attention', { reason: warning });
      this.#warned.clear();
      this.#checkExpiry();
    };
  }

  /** Returns the TLS state that is in effect. */
  state(): AgentTlsState {
    const { current, generation, sessions } = this.store;
    return tlsState({ setup: current, generation, sessions: sessions.list() });
  }

  /** Returns the TLS state that a reload would produce. @throws AppError `invalid` that names the file and the problem */
  async configured(options: TlsOptions): Promise<AgentTlsState> {
    const setup = await tlsSetup(options, this.#context, this.#dependencies.clock);
    // Let OpenSSL validate the files, too.
    new TlsStore(setup, this.#dependencies);
    const { generation, sessions } = this.store;
    return tlsState({ setup, generation, sessions: sessions.list() });
  }

  /** Loads the files again after they changed. @throws AppError `invalid` if they are unusable; the old ones stay in use */
  async reread(): Promise<void> {
    const apply = await this.prepare(this.#options);
    apply();
  }

  /** The TLS options that are in effect. */
  get options(): TlsOptions {
    return this.#options;
  }

  /** Updates the expiry gauges, and logs once at each expiry level. */
  #checkExpiry(): void {
    const material = this.store.current?.material;
    if (!material) return;
    const { leaf, cas } = material;
    // The region's CA backdates certificates by a few minutes.
    const early = this.#options.auto ? backdateMs : 0;
    this.#reportExpiry('cert', leaf.validFromDate.getTime() + early, leaf.validToDate.getTime());
    const shortest = cas.toSorted((a, b) => a.validToDate.getTime() - b.validToDate.getTime())[0];
    if (shortest) this.#reportExpiry('ca', shortest.validFromDate.getTime(), shortest.validToDate.getTime());
  }

  #reportExpiry(what: 'cert' | 'ca', issuedMs: number, notAfterMs: number): void {
    const { clock, log, metrics } = this.#dependencies;
    const nowMs = clock.nowMs();
    const seconds = Math.round((notAfterMs - nowMs) / 1000);
    if (what === 'cert') metrics.gauge('nomad.agent.tls.cert.expiration_seconds', seconds);
    else metrics.gauge('nomad.agent.tls.ca.expiration_seconds', seconds);
    const level = expiryLevel({ issuedMs, notAfterMs }, nowMs);
    if (level === undefined || this.#warned.get(what) === level) return;
    this.#warned.set(what, level);
    const fields = { what, percent_left: level, expires: new Date(notAfterMs).toISOString() };
    if (level === 0) log.error('certificate has expired', fields);
    else if (level <= 20) log.warn('certificate expires soon', fields);
    else log.info('certificate is past half of its lifetime', fields);
  }
}

/** The mode bit that lets other users read a file. */
const othersRead = 0o004;

async function tlsSetup(
  options: TlsOptions,
  context: AgentTlsContext,
  clock: Clock,
): Promise<TlsSetup | undefined> {
  if (!options.http && !options.rpc) return undefined;
  const files = { ca: options.caFile, certificate: options.certFile, key: options.keyFile };
  if (options.auto && !Object.values(files).every((path) => existsSync(path))) return undefined;
  const texts = await readTlsFileContents(files, readText);
  const roles: readonly Role[] = context.server ? ['server'] : ['client', 'server'];
  const named = options.rpc && options.verifyServerHostname;
  const material = tlsMaterial(texts, {
    nowMs: clock.nowMs(),
    expect: named ? { roles, region: context.region } : undefined,
  });
  const warnings = [...material.warnings, ...(await openKey(options.keyFile))];
  return { material: { ...material, warnings }, rules: tlsRules(options) };
}

/** Warns if the private key is world-readable: anyone who reads it can impersonate this agent. */
async function openKey(path: string): Promise<string[]> {
  const { mode } = await stat(path);
  return (mode & othersRead) === 0
    ? []
    : [`${path}: every user of this machine can read the private key: chmod 600 ${path}`];
}

/** Reads a PEM file, and rejects one that is too large to be a certificate file. */
async function readText(path: string): Promise<string> {
  const text = pemText(await readFile(path));
  if (text.length > maxPemBytes) throw new AppError('invalid', `is larger than ${maxPemBytes} bytes`);
  return text;
}

/**
 * Converts an agent's `tls` block into what its RPC and HTTP listeners enforce: whether TLS is required, which
 * certificates are verified, and the allowed versions and ciphers.
 */
export function tlsRules(options: TlsOptions): TlsRules {
  return {
    rpc: options.rpc ? (options.rpcUpgradeMode ? 'both' : 'required') : 'off',
    http: options.http,
    verifyServerHostname: options.verifyServerHostname,
    verifyHttpsClient: options.verifyHttpsClient,
    policy: { minVersion: options.minVersion, cipherSuites: options.cipherSuites },
  };
}

function sameSetup(a: TlsSetup | undefined, b: TlsSetup | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const rules = (setup: TlsSetup): string =>
    JSON.stringify([
      setup.rules.rpc,
      setup.rules.http,
      setup.rules.verifyServerHostname,
      setup.rules.verifyHttpsClient,
      setup.rules.policy.minVersion,
      setup.rules.policy.cipherSuites,
    ]);
  const files = (material: TlsMaterial): string =>
    material.caPem + material.certificatePem + material.keyPem.reveal();
  return rules(a) === rules(b) && files(a.material) === files(b.material);
}
