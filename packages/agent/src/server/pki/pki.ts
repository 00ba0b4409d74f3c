// SPDX-License-Identifier: MPL-2.0
// The region's built-in CA.

import { zeroTime } from '@serai/api';
import { ClockJumpDetector, TaskSet, type Timer } from '#base';
import { createIntermediate, createRoot, revocationCheck } from '#pki';
import { makePrivateDirectory } from '#secrets';
import {
  activeCa,
  bootstrapCas,
  type CaRow,
  clusterMetadata,
  ensureCluster,
  expirePki,
  maxExpiredRows,
  type RowChange,
  rejoinWindowMs,
} from '#state';
import { CaKeyStore } from './ca-key-store.ts';
import { CertificateIssuer } from './issuer.ts';
import type { PkiDependencies, PkiOptions, PkiServerIdentity } from './options.ts';
import { CaRotation } from './rotation.ts';
import { ServerCertificate } from './server-certificate.ts';
import { trustBundle } from './trust-bundle.ts';

/** Interval for removing expired certificates and join tokens, in milliseconds. */
const tidyMs = 60_000;
/** How long a server runs before it forgets absent machines, in milliseconds. The whole cluster may have been off. */
const rejoinGraceMs = 7 * 86_400_000;

const pkiTables: ReadonlySet<string> = new Set(['pkiAuthorities', 'pkiCertificates', 'pkiHolders']);

interface Running {
  readonly issuer: CertificateIssuer;
  readonly rotation: CaRotation;
  readonly own: ServerCertificate | undefined;
}

/** The built-in CA on this server: creates or loads it, issues and rotates certificates, and enforces revocations. */
export class Pki {
  readonly options: PkiOptions;
  readonly server: PkiServerIdentity;
  readonly #dependencies: PkiDependencies;
  readonly #tasks: TaskSet;
  readonly #clockJumps: ClockJumpDetector;
  readonly #startedMs: number;
  #running: Running | undefined;
  #timer: Timer | undefined;
  #unsubscribe = (): void => {};

  constructor(options: PkiOptions, place: PkiServerIdentity, dependencies: PkiDependencies) {
    this.options = options;
    this.server = place;
    this.#dependencies = dependencies;
    this.#clockJumps = new ClockJumpDetector(dependencies.clock);
    this.#startedMs = dependencies.clock.monotonicMs();
    this.#tasks = new TaskSet(dependencies.log);
  }

  /** Starts the CA and resolves once this server has its certificate. The state must be loaded. */
  async start(): Promise<void> {
    const { store, clock, sealer } = this.#dependencies;
    await makePrivateDirectory(this.options.directory);
    const keyStore = new CaKeyStore(sealer);
    await this.#openAuthorities(keyStore);
    const parts = { keyStore, dependencies: this.#dependencies };
    const issuer = new CertificateIssuer(this.options, this.server, parts);
    const rotation = new CaRotation(this.server, parts);
    this.#running = { issuer, rotation, own: this.#makeOwn(issuer) };
    this.#refuseRevoked();
    const { leader } = this.#dependencies;
    // It may have expired while the servers were off.
    if (!leader || leader.isSelf()) await rotation.renewSigning();
    await this.#running.own?.start();
    this.#unsubscribe = store.onCommit(({ changes, reset }) => this.#onCommit(changes, reset));
    this.#timer = clock.every(tidyMs, () => this.#tasks.run('tidy certificates', () => this.tidy()), {
      unref: true,
    });
    this.#gauges();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    this.#timer?.cancel();
    this.#running?.own?.stop();
    await this.#tasks.stop();
  }

  get issuer(): CertificateIssuer {
    return this.#parts().issuer;
  }

  get rotation(): CaRotation {
    return this.#parts().rotation;
  }

  /**
   * The root of the certificate that this server currently serves, which join tokens pin. During a rotation it is the old
   * root until this server has renewed.
   */
  get servedRoot(): CaRow | undefined {
    const state = this.#dependencies.store.snapshot();
    const serial = this.#dependencies.tls?.current?.material.identity.serial ?? '';
    const rootId = state.get('pkiCertificates', serial)?.RootID;
    const served = rootId === undefined ? undefined : state.get('pkiAuthorities', rootId);
    return served ?? activeCa(state, 'root');
  }

  /** Removes expired rows and renews a signing CA that is past half of its lifetime. */
  async tidy(): Promise<void> {
    const { leader } = this.#dependencies;
    // Only the leader cleans up the shared state.
    if (!leader || leader.isSelf()) await this.#tidyState();
    this.#gauges();
    this.#running?.own?.renewIfInvalid();
  }

  async #tidyState(): Promise<void> {
    const { writes, clock, store, log } = this.#dependencies;
    const nowMs = clock.nowMs();
    const { isStable: isSteady } = this.#clockJumps;
    const keepsHolders = clock.monotonicMs() - this.#startedMs < rejoinGraceMs;
    for (;;) {
      if (!isSteady || !this.#hasExpired(nowMs, keepsHolders)) break;
      const { result: gone } = await writes.write('expire certificates', (tx) =>
        expirePki(tx, nowMs, { keepsHolders }),
      );
      if (gone > 0) log.debug('expired certificates and tokens removed', { rows: gone });
      if (gone < maxExpiredRows) break;
    }
    if (activeCa(store.snapshot(), 'signing')) await this.rotation.renewSigning();
    await this.#signElsewhere();
  }

  /** Renews the CA through the external signer. If that fails, the current CA stays in use. */
  async #signElsewhere(): Promise<void> {
    const { signer, log } = this.#dependencies;
    try {
      if (signer) await this.rotation.signedBy(signer);
    } catch (error) {
      log.error('the CA of the region could not be signed', { by: signer?.name, error });
    }
  }

  #parts(): Running {
    if (!this.#running) throw new Error('the CA is not started');
    return this.#running;
  }

  #makeOwn(issuer: CertificateIssuer): ServerCertificate | undefined {
    const { rules } = this.options;
    if (!rules) return undefined;
    const options = { ...this.options, rules };
    return new ServerCertificate(options, this.server, {
      issuer,
      tasks: this.#tasks,
      dependencies: this.#dependencies,
    });
  }

  /** Creates the cluster ID, root and signing CA on first start. Otherwise checks that the key can be decrypted. */
  async #openAuthorities(keyStore: CaKeyStore): Promise<void> {
    const { store, writes, clock, random, log } = this.#dependencies;
    const known = activeCa(store.snapshot(), 'signing');
    if (known) {
      keyStore.open(known);
      return;
    }
    const made = { id: random.uuid(), nowNs: clock.nowNs() };
    const { result: cluster } = await writes.write('name cluster', (tx) => ensureCluster(tx, made));
    const names = { clusterId: cluster.ClusterID, region: this.server.region };
    const sources = { clock, random };
    const root = await createRoot(names, sources);
    const signing = await createIntermediate(root, names, sources);
    const nowIso = clock.nowIso();
    const rootRow = keyStore.row(root, { kind: 'root', nowIso });
    const rows = [rootRow, keyStore.row(signing, { kind: 'signing', rootId: rootRow.ID, nowIso })];
    await writes.write('create CA', (tx) => bootstrapCas(tx, rows));
    log.info('CA created', { cluster_id: cluster.ClusterID, root_id: rootRow.ID, expires: rootRow.NotAfter });
  }

  #onCommit(changes: readonly RowChange[], reset: boolean): void {
    if (!reset && !changes.some(({ table }) => pkiTables.has(table))) return;
    const revoked = changes.some(({ table, after }) => table !== 'pkiAuthorities' && isRevoked(after));
    if (reset || revoked) this.#refuseRevoked();
    if (reset || changes.some(({ table }) => table === 'pkiAuthorities')) this.#running?.own?.trustChanged();
  }

  /** Rejects handshakes with revoked certificates and closes their open connections. */
  #refuseRevoked(): void {
    const { tls, store, clock, log } = this.#dependencies;
    if (!tls) return;
    const state = store.snapshot();
    const bundle = trustBundle(state, {
      leafLifetimeMs: this.options.leafLifetimeMs,
      nowMs: clock.nowMs(),
    });
    const closed = tls.setRevoked(revocationCheck(bundle));
    if (closed > 0) log.info('connections of revoked certificates closed', { connections: closed });
  }

  #hasExpired(nowMs: number, keepsHolders: boolean): boolean {
    const state = this.#dependencies.store.snapshot();
    for (const { NotAfter } of state.list('pkiCertificates')) if (Date.parse(NotAfter) <= nowMs) return true;
    for (const { Expires } of state.list('joinTokens')) if (Date.parse(Expires) <= nowMs) return true;
    if (keepsHolders) return false;
    for (const { NotAfter } of state.list('pkiHolders')) {
      if (Date.parse(NotAfter) + rejoinWindowMs <= nowMs) return true;
    }
    return false;
  }

  #gauges(): void {
    const { store, metrics, clock } = this.#dependencies;
    const state = store.snapshot();
    metrics.gauge('nomad.pki.certificates', state.count('pkiCertificates'));
    metrics.gauge('nomad.pki.join_tokens', state.count('joinTokens'));
    const secondsLeft = (kind: 'root' | 'signing'): number =>
      Math.round((Date.parse(activeCa(state, kind)?.NotAfter ?? '') - clock.nowMs()) / 1000) || 0;
    metrics.gauge('nomad.pki.root.expiration_seconds', secondsLeft('root'));
    metrics.gauge('nomad.pki.signing.expiration_seconds', secondsLeft('signing'));
  }

  get clusterId(): string {
    return clusterMetadata(this.#dependencies.store.snapshot())?.ClusterID ?? '';
  }
}

const isRevoked = (row: RowChange['after']): boolean =>
  row !== undefined && 'Revoked' in row && row.Revoked !== zeroTime;
