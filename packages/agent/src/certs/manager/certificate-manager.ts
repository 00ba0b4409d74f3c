// SPDX-License-Identifier: MPL-2.0
// The certificate manager: joins once, renews with the current certificate, rejoins after expiry, and migrates to a new
// root. next-step.ts makes the decisions. New certificates are written to disk first, then passed to the listeners.

import type { KeyObject } from 'node:crypto';
import { existsSync } from 'node:fs';
import { make, Pki_Renew, type TrustBundle } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random, SerialQueue, TaskSet } from '#base';
import { certificateRequest, renewAtMs, renewalBackoffMs, roleName } from '#pki';
import type { RpcCaller } from '#rpc';
import type { CertificateFiles, StoredCredentials } from './certificate-files.ts';
import {
  type Enrollment,
  type EnrollmentOptions,
  type Issued,
  isRetryableEnrollmentError,
  readJoinTokenFile,
} from './enrollment.ts';
import { newJoinTokenTimeMs } from './new-token.ts';
import {
  type CertificateStep,
  nextCertificateStep,
  renewalUrgency,
  rootRotationSpreadMs,
} from './next-step.ts';

/** Longest time between attempts to rejoin, in milliseconds. `serai join` waits for the next to use its token. */
const maxRejoinRetryMs = 60_000;

/** The identity that the certificate manager requests certificates for, and its join token. */
interface CertificateManagerOptions extends EnrollmentOptions {
  /** Empty if there is none. */
  readonly joinTokenFile: string;
}

/** The services that the certificate manager uses. */
interface CertificateManagerDependencies {
  readonly files: CertificateFiles;
  readonly enrollment: Pick<Enrollment, 'claim' | 'rejoin'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** The abort signal and the callback for a starting agent that must wait for its first usable TLS certificate. */
export interface ObtainCertificateOptions {
  readonly signal: AbortSignal;
  /** Called when it has to wait, because no server responds or the clock is wrong. */
  readonly onWait?: () => void;
}

/**
 * Maximum time in milliseconds that the certificate manager sleeps before it checks the clock again. Timers stop while
 * a machine is suspended, but certificates still expire.
 */
const maxSleepMs = 30_000;
/** Timeout in milliseconds for a certificate renewal request. After it, the attempt fails. */
const renewTimeoutMs = 30_000;
/** The lifetime in milliseconds that scales the backoff while there is no certificate. */
const fallbackLifetimeMs = 600_000;

const nothing: StoredCredentials = {
  key: undefined,
  caPem: undefined,
  certificate: undefined,
  rootId: '',
  problems: [],
};

/** Obtains an agent's certificate from the region's CA, renews it, and stores it on disk. */
export class CertificateManager {
  readonly #options: CertificateManagerOptions;
  readonly #dependencies: CertificateManagerDependencies;
  readonly #tasks: TaskSet;
  #held: StoredCredentials = nothing;
  #renewAtMs = 0;
  #activeRootId = '';
  #moveAtMs = 0;
  #retryAtMs = 0;
  #attempt = 0;
  #lastError = '';
  /** Modification time of a new join token that was rejected. It is not tried again. */
  #refusedTokenMs: number | undefined;
  #wake: () => void = () => {};
  /** Serializes writes to the files. */
  readonly #writing = new SerialQueue();
  #changed: () => Promise<void> = async () => {};

  constructor(options: CertificateManagerOptions, dependencies: CertificateManagerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  /** The next renewal time in Unix milliseconds, the failed attempts and the last error. */
  get status(): { readonly renewAtMs: number; readonly attempts: number; readonly lastError: string } {
    return { renewAtMs: this.#renewAtMs, attempts: this.#attempt, lastError: this.#lastError };
  }

  /**
   * Resolves once there is a usable certificate, joining or rejoining if necessary.
   * @throws AppError if retrying cannot help: the token is missing or rejected, or the server is in another cluster
   */
  async obtain({ signal, onWait }: ObtainCertificateOptions): Promise<void> {
    await this.#read();
    for (;;) {
      signal.throwIfAborted();
      const step = this.#step();
      if (step.kind === 'renew' || (step.kind === 'wait' && this.#usable())) return;
      if (step.kind === 'stuck') throw new AppError('invalid', step.message);
      if (step.kind === 'wait' || step.kind === 'clock') {
        onWait?.();
        if (step.kind === 'clock') this.#dependencies.log.error('clock is wrong', { reason: step.message });
        await this.#sleep(step.kind === 'wait' ? step.untilMs : undefined, signal);
        continue;
      }
      await this.#attemptOf(step, { signal, fatal: (error) => this.#fatal(step, error) });
    }
  }

  /** Starts renewing in the background. `changed` is called to load the files after each change. */
  start(rpc: RpcCaller, changed: () => Promise<void>): void {
    this.#changed = changed;
    this.#tasks.run('renew certificate', (signal) => this.#run(rpc, signal));
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
    await this.#writing.settled();
  }

  /** Applies a trust bundle: stores its CAs, and schedules a renewal if the active root changed. */
  async follow(bundle: TrustBundle): Promise<void> {
    const caPem = bundle.CAPEM;
    if (caPem !== '' && caPem !== this.#held.caPem) {
      await this.#write(() => this.#dependencies.files.writeCa(caPem));
      await this.#load();
    }
    if (bundle.ActiveRootID === this.#activeRootId) return;
    this.#activeRootId = bundle.ActiveRootID;
    const { clock, random } = this.#dependencies;
    const validity = this.#held.certificate?.lifetime;
    this.#moveAtMs = clock.nowMs() + (validity ? random.float() * rootRotationSpreadMs(validity) : 0);
    this.#wake();
  }

  async #run(rpc: RpcCaller, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const step = this.#step();
      if (step.kind === 'wait') await this.#sleep(step.untilMs, signal);
      else if (step.kind === 'clock' || step.kind === 'stuck') await this.#sleep(undefined, signal);
      else await this.#attemptOf(step, { signal, rpc, fatal: () => false });
    }
  }

  #step(): CertificateStep {
    return nextCertificateStep({
      held: this.#held,
      nowMs: this.#dependencies.clock.nowMs(),
      hasToken: this.#hasToken(),
      hasNewToken: this.#newTokenMs() !== undefined,
      renewAtMs: this.#renewAtMs,
      activeRootId: this.#activeRootId,
      moveAtMs: this.#moveAtMs,
      retryAtMs: this.#retryAtMs,
    });
  }

  async #attemptOf(
    step: CertificateStep,
    of: {
      readonly signal: AbortSignal;
      readonly rpc?: RpcCaller;
      readonly fatal: (error: AppError) => boolean;
    },
  ): Promise<void> {
    const { log, metrics } = this.#dependencies;
    const activeBefore = this.#activeRootId;
    try {
      const issued = await this.#request(step, of);
      await this.#accept(issued, activeBefore);
      metrics.incr('nomad.agent.tls.renewed');
      log.info('certificate received', {
        by: step.kind,
        serial: issued.Serial,
        expires: this.#held.certificate && new Date(this.#held.certificate.identity.notAfterMs).toISOString(),
      });
    } catch (caught) {
      if (of.signal.aborted) throw caught;
      const error = AppError.from(caught);
      if (step.kind === 'join' && !isRetryableEnrollmentError(error))
        this.#refusedTokenMs = this.#newTokenMs();
      if (of.fatal(error)) throw error;
      this.#failed(step, error);
    }
  }

  async #request(
    step: CertificateStep,
    { signal, rpc }: { readonly signal: AbortSignal; readonly rpc?: RpcCaller },
  ): Promise<Issued> {
    const { files, enrollment } = this.#dependencies;
    const key = this.#held.key ?? (await files.makeKey());
    const { caPem } = this.#held;
    this.#held = { ...this.#held, key };
    if (step.kind === 'renew' && rpc) return await this.#renew(rpc, key, signal);
    if (step.kind !== 'rejoin' || caPem === undefined) return await this.#join(key, signal);
    try {
      return await enrollment.rejoin(key, caPem, signal);
    } catch (error) {
      // The CA may have been replaced. A join token pins the new one.
      if (isRetryableEnrollmentError(error) || !this.#hasToken()) throw error;
      return await this.#join(key, signal);
    }
  }

  async #join(key: KeyObject, signal: AbortSignal): Promise<Issued> {
    const token = await readJoinTokenFile(this.#options.joinTokenFile);
    return await this.#dependencies.enrollment.claim(token, key, signal);
  }

  async #renew(rpc: RpcCaller, key: KeyObject, signal: AbortSignal): Promise<Issued> {
    const { role, region, names } = this.#options;
    const args = make(Pki_Renew.request, {
      Region: region,
      RequestPEM: await certificateRequest(key, roleName({ role, region })),
      DNSNames: [...names.dns],
      IPAddresses: [...names.ip],
    });
    const { Issued } = await rpc.call(Pki_Renew, args, { signal, timeoutMs: renewTimeoutMs });
    if (!Issued) throw new AppError('unavailable', 'the server returned no certificate');
    return Issued;
  }

  /**
   * Stores a certificate before serving it, so that it survives a crash.
   * @param activeBefore the active root at request time; one learned since then is newer than the response's
   */
  async #accept(issued: Issued, activeBefore: string): Promise<void> {
    const { files } = this.#dependencies;
    const caPem = issued.Bundle?.CAPEM || (this.#held.caPem ?? '');
    const rootId = issued.Bundle?.ActiveRootID ?? this.#activeRootId;
    await this.#write(() => files.writeIssued({ caPem, certificatePem: issued.CertificatePEM, rootId }));
    const { problems } = this.#held;
    if (problems.length > 0) throw new AppError('internal', problems.join('; '));
    if (this.#activeRootId === activeBefore) this.#activeRootId = rootId;
    this.#attempt = 0;
    this.#retryAtMs = 0;
    this.#lastError = '';
    await this.#load();
  }

  /** Loads the new files. After a failure the old certificate stays in use until the next change. */
  async #load(): Promise<void> {
    try {
      await this.#changed();
    } catch (error) {
      this.#dependencies.log.error('failed to load the new certificate', { error });
    }
  }

  #failed(step: CertificateStep, error: AppError): void {
    const { clock, random, log, metrics } = this.#dependencies;
    const nowMs = clock.nowMs();
    const validity = this.#held.certificate?.lifetime ?? {
      issuedMs: nowMs,
      notAfterMs: nowMs + fallbackLifetimeMs,
    };
    const backoffMs = renewalBackoffMs(this.#attempt, validity, random);
    const retryMs = step.kind === 'rejoin' ? Math.min(backoffMs, maxRejoinRetryMs) : backoffMs;
    this.#attempt += 1;
    this.#retryAtMs = nowMs + retryMs;
    this.#lastError = error.message;
    metrics.incr('nomad.agent.tls.renew_failed');
    const urgency = step.kind === 'renew' ? renewalUrgency(validity, nowMs) : 'warn';
    log[urgency]('no new certificate', {
      by: step.kind,
      ...('why' in step ? { why: step.why } : {}),
      error: error.message,
      retry_in_seconds: Math.round(retryMs / 1000),
    });
  }

  /** A rejected join is final. A rejoin is retried, because the machine was a member and may be running tasks. */
  #fatal(step: CertificateStep, error: AppError): boolean {
    if (isRetryableEnrollmentError(error) || (step.kind === 'join' && this.#usable())) return false;
    return step.kind === 'join' || error.code === 'invalid';
  }

  async #read(): Promise<void> {
    const before = this.#held.certificate?.pem;
    this.#held = await this.#dependencies.files.read();
    for (const problem of this.#held.problems) {
      this.#dependencies.log.warn('certificate files are damaged', { problem });
    }
    const { certificate } = this.#held;
    if (certificate && certificate.pem !== before) {
      this.#renewAtMs = renewAtMs(certificate.lifetime, this.#dependencies.random);
    }
  }

  #write(work: () => Promise<void>): Promise<void> {
    return this.#writing.run(async () => {
      await work();
      await this.#read();
    });
  }

  #usable(): boolean {
    const nowMs = this.#dependencies.clock.nowMs();
    const { certificate, caPem, key } = this.#held;
    if (!certificate || caPem === undefined || !key) return false;
    const { notBeforeMs, notAfterMs } = certificate.identity;
    return notBeforeMs <= nowMs && nowMs < notAfterMs;
  }

  #hasToken(): boolean {
    const { joinTokenFile } = this.#options;
    return joinTokenFile !== '' && existsSync(joinTokenFile);
  }

  #newTokenMs(): number | undefined {
    const { caPem, certificate } = this.#held;
    const { joinTokenFile } = this.#options;
    if (joinTokenFile === '' || caPem === undefined || !certificate) return undefined;
    const certificateFile = this.#dependencies.files.paths.certificate;
    const atMs = newJoinTokenTimeMs(joinTokenFile, {
      caPem,
      certificatePem: certificate.pem,
      certificateFile,
    });
    return atMs === this.#refusedTokenMs ? undefined : atMs;
  }

  async #sleep(untilMs: number | undefined, signal: AbortSignal): Promise<void> {
    const { clock } = this.#dependencies;
    const delayMs = Math.min(maxSleepMs, Math.max(0, (untilMs ?? Number.POSITIVE_INFINITY) - clock.nowMs()));
    const woken = new AbortController();
    this.#wake = () => woken.abort();
    await clock.sleep(delayMs, AbortSignal.any([signal, woken.signal])).catch((reason: unknown) => {
      if (signal.aborted) throw reason;
    });
  }
}
