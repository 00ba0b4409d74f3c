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
  readTlsTexts,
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
  /** The files are written by the agent itself, with certificates of the region's CA; they need not exist yet. */
  readonly auto: boolean;
  /** of certificates that this server issues, in milliseconds */
  readonly leafTtlMs: number;
  /** '' : none */
  readonly joinTokenFile: string;
  /** under which this agent is reached, beside its role name and localhost: in certificates that are made for it */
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

export interface AgentTlsContext {
  /** the certificate that a server's own CA made at an earlier start is needed before the state can be read */
  readonly early?: boolean;
  /** server mode runs here: its certificate must say so */
  readonly server: boolean;
  readonly region: string;
}

export interface AgentTlsDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** Between two looks at the time that certificates have left. Milliseconds. */
const watchIntervalMs = 60_000;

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

  /** @throws AppError `invalid` that names the file and what is wrong with it. */
  static async load(
    options: TlsOptions,
    context: AgentTlsContext,
    dependencies: AgentTlsDependencies,
  ): Promise<AgentTls> {
    // A server's own CA sees to its certificate, also to one that expired while the machine was off.
    const later = options.auto && context.server;
    const setup = later
      ? await (context.early
          ? tlsSetup(options, context, dependencies.clock).catch(() => undefined)
          : undefined)
      : await tlsSetup(options, context, dependencies.clock);
    for (const warning of setup?.material.warnings ?? [])
      dependencies.log.warn('certificate files should be mended', { reason: warning });
    return new AgentTls({ setup, options }, context, dependencies);
  }

  async start(): Promise<void> {
    this.#look();
    this.#watch = this.#dependencies.clock.every(watchIntervalMs, () => this.#look(), { unref: true });
  }

  async stop(): Promise<void> {
    this.#watch?.cancel();
  }

  /**
   * Reads and checks everything, and changes nothing; the result takes it over.
   * @throws AppError `invalid` that names the file and what is wrong with it.
   */
  async prepare(options: TlsOptions): Promise<() => void> {
    if (options.auto !== this.#options.auto) {
      throw new AppError('invalid', 'tls.auto can not change while the agent runs: restart it');
    }
    const setup = await tlsSetup(options, this.#context, this.#dependencies.clock);
    if (options.auto && !setup && this.store.current) {
      throw new AppError(
        'invalid',
        `the certificate files of tls.auto are missing (${options.certFile}): restore them or restart the agent`,
      );
    }
    if (sameSetup(setup, this.store.current)) return () => {};
    // Refused by OpenSSL, if at all, before anything has changed.
    if (setup) new TlsStore(setup, this.#dependencies);
    return () => {
      this.#options = options;
      this.store.replace(setup);
      for (const warning of setup?.material.warnings ?? [])
        this.#dependencies.log.warn('certificate files should be mended', { reason: warning });
      this.#warned.clear();
      this.#look();
    };
  }

  /** As it is in use. */
  state(): AgentTlsState {
    const { current, generation, sessions } = this.store;
    return tlsState({ setup: current, generation, sessions: sessions.list() });
  }

  /** As it would be after a reload. @throws AppError `invalid` that names the file and what is wrong with it. */
  async configured(options: TlsOptions): Promise<AgentTlsState> {
    const setup = await tlsSetup(options, this.#context, this.#dependencies.clock);
    // OpenSSL has its say, too.
    new TlsStore(setup, this.#dependencies);
    const { generation, sessions } = this.store;
    return tlsState({ setup, generation, sessions: sessions.list() });
  }

  /** The files were written anew. @throws AppError `invalid` when they can't be used; the old ones stay in use. */
  async reread(): Promise<void> {
    const takeOver = await this.prepare(this.#options);
    takeOver();
  }

  /** As the agent was told to use it. */
  get options(): TlsOptions {
    return this.#options;
  }

  /** Gauges, and a line in the log at each level of time left. */
  #look(): void {
    const material = this.store.current?.material;
    if (!material) return;
    const { leaf, cas } = material;
    // A certificate of the region's CA is valid some minutes before it was made.
    const early = this.#options.auto ? backdateMs : 0;
    this.#one('cert', leaf.validFromDate.getTime() + early, leaf.validToDate.getTime());
    const shortest = cas.toSorted((a, b) => a.validToDate.getTime() - b.validToDate.getTime())[0];
    if (shortest) this.#one('ca', shortest.validFromDate.getTime(), shortest.validToDate.getTime());
  }

  #one(what: 'cert' | 'ca', issuedMs: number, notAfterMs: number): void {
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
    else log.info('half of the life of a certificate is over', fields);
  }
}

/** Permission of neither owner nor group. */
const othersRead = 0o004;

async function tlsSetup(
  options: TlsOptions,
  context: AgentTlsContext,
  clock: Clock,
): Promise<TlsSetup | undefined> {
  if (!options.http && !options.rpc) return undefined;
  const files = { ca: options.caFile, certificate: options.certFile, key: options.keyFile };
  if (options.auto && !Object.values(files).every((path) => existsSync(path))) return undefined;
  const texts = await readTlsTexts(files, readText);
  const roles: readonly Role[] = context.server ? ['server'] : ['client', 'server'];
  const named = options.rpc && options.verifyServerHostname;
  const material = tlsMaterial(texts, {
    nowMs: clock.nowMs(),
    expect: named ? { roles, region: context.region } : undefined,
  });
  const warnings = [...material.warnings, ...(await openKey(options.keyFile))];
  return { material: { ...material, warnings }, rules: tlsRules(options) };
}

/** Whoever can read the key can act as this agent. */
async function openKey(path: string): Promise<string[]> {
  const { mode } = await stat(path);
  return (mode & othersRead) === 0
    ? []
    : [`${path}: every user of this machine can read the private key: chmod 600 ${path}`];
}

/** A file that is no certificate may be endless: never more than a certificate file can have is read. */
async function readText(path: string): Promise<string> {
  const text = pemText(await readFile(path));
  if (text.length > maxPemBytes) throw new AppError('invalid', `is larger than ${maxPemBytes} bytes`);
  return text;
}

/** Derives the TLS rules of this agent's ports from its `tls` block. */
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
