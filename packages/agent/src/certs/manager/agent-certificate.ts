// SPDX-License-Identifier: MPL-2.0
// The certificate of a client-only agent: where it comes from, how it is renewed, and how the trust bundle is followed.
// Without `tls.auto`, the files are the user's and only revocations are followed.

import { dirname } from 'node:path';
import type { Clock, Lifecycle, Logger, Metrics, Random } from '#base';
import type { AgentTls, TlsOptions } from '../agent-tls.ts';
import { BundleFollower, type BundleFollowerDependencies } from './bundle-follower.ts';
import { HeldFiles } from './certificate-files.ts';
import { CertificateHolder, type ObtainOptions } from './certificate-manager.ts';
import { Enrollment, type EnrollmentOptions } from './enrollment.ts';

export interface AgentCertificateOptions extends EnrollmentOptions {
  readonly tls: TlsOptions;
}

export interface AgentCertificateDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly servers: () => readonly string[];
}

export class AgentCertificate {
  readonly #options: AgentCertificateOptions;
  readonly #dependencies: AgentCertificateDependencies;
  /** undefined: the files are the user's */
  readonly #holder: CertificateHolder | undefined;
  #follower: BundleFollower | undefined;

  constructor(options: AgentCertificateOptions, dependencies: AgentCertificateDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    const { tls } = options;
    if (!tls.auto) return;
    this.#holder = new CertificateHolder(
      { ...options, joinTokenFile: tls.joinTokenFile },
      {
        ...dependencies,
        files: new HeldFiles(dirname(tls.keyFile)),
        enrollment: new Enrollment(options, dependencies),
      },
    );
  }

  /** Before anything listens: there is a certificate when this resolves. */
  async obtain(options: ObtainOptions): Promise<void> {
    await this.#holder?.obtain(options);
  }

  /** When the next one is asked for, and how the last attempt went; undefined: the files are the user's. */
  get status(): CertificateHolder['status'] | undefined {
    return this.#holder?.status;
  }

  async start(
    lifecycle: Lifecycle,
    {
      tls,
      rpc,
      nodeSecret,
    }: Pick<BundleFollowerDependencies, 'rpc' | 'nodeSecret'> & { readonly tls: AgentTls },
  ): Promise<void> {
    const { clock, random, log } = this.#dependencies;
    const holder = this.#holder;
    if (holder) {
      holder.start(rpc, () => tls.reread());
      lifecycle.onStop('certificate', () => holder.stop());
    }
    if (!tls.store.current) return;
    this.#follower = new BundleFollower(
      { region: this.#options.region },
      {
        rpc,
        nodeSecret,
        store: tls.store,
        clock,
        random,
        log,
        onBundle: async (bundle) => {
          await holder?.follow(bundle);
        },
      },
    );
    await lifecycle.start('trust', this.#follower);
  }
}
