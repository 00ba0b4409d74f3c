// SPDX-License-Identifier: MPL-2.0
// The certificate of a client-only agent: where it comes from, how it is renewed, and how the trust bundle is followed.
// Without `tls.auto`, the files are the user's and only revocations are followed.

import { dirname } from 'node:path';
import type { Clock, Lifecycle, Logger, Metrics, Random } from '#base';
import type { AgentTls, TlsOptions } from '../agent-tls.ts';
import { CertificateFiles } from './certificate-files.ts';
import { CertificateManager, type ObtainCertificateOptions } from './certificate-manager.ts';
import { Enrollment, type EnrollmentOptions } from './enrollment.ts';
import { TrustBundleWatcher, type TrustBundleWatcherDependencies } from './trust-bundle-watcher.ts';

/** The identity of an agent and its `tls` block. */
interface AgentCertificateOptions extends EnrollmentOptions {
  readonly tls: TlsOptions;
}

/** The services that `AgentCertificate` uses. */
interface AgentCertificateDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly servers: () => readonly string[];
}

/**
 * Keeps an agent's TLS certificate and trusted CAs current: renews the certificate, and watches the region's CAs and
 * revocations.
 */
export class AgentCertificate {
  readonly #options: AgentCertificateOptions;
  readonly #dependencies: AgentCertificateDependencies;
  /** Undefined if the operator provides the files. */
  readonly #manager: CertificateManager | undefined;
  #follower: TrustBundleWatcher | undefined;

  constructor(options: AgentCertificateOptions, dependencies: AgentCertificateDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    const { tls } = options;
    if (!tls.auto) return;
    this.#manager = new CertificateManager(
      { ...options, joinTokenFile: tls.joinTokenFile },
      {
        ...dependencies,
        files: new CertificateFiles(dirname(tls.keyFile)),
        enrollment: new Enrollment(options, dependencies),
      },
    );
  }

  /** Resolves once the agent has a certificate. Call it before opening any listener. */
  async obtain(options: ObtainCertificateOptions): Promise<void> {
    await this.#manager?.obtain(options);
  }

  /** The renewal status, or undefined if the operator provides the files. */
  get status(): CertificateManager['status'] | undefined {
    return this.#manager?.status;
  }

  /** Starts renewing the certificate and following the trust bundle. */
  async start(
    lifecycle: Lifecycle,
    {
      tls,
      rpc,
      nodeSecret,
    }: Pick<TrustBundleWatcherDependencies, 'rpc' | 'nodeSecret'> & { readonly tls: AgentTls },
  ): Promise<void> {
    const { clock, random, log } = this.#dependencies;
    const manager = this.#manager;
    if (manager) {
      manager.start(rpc, () => tls.reread());
      lifecycle.onStop('certificate', () => manager.stop());
    }
    if (!tls.store.current) return;
    this.#follower = new TrustBundleWatcher(
      { region: this.#options.region },
      {
        rpc,
        nodeSecret,
        store: tls.store,
        clock,
        random,
        log,
        onBundle: async (bundle) => {
          await manager?.follow(bundle);
        },
      },
    );
    await lifecycle.start('trust', this.#follower);
  }
}
