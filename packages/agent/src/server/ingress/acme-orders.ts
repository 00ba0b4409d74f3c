// SPDX-License-Identifier: MPL-2.0
// Orders one ingress certificate from the ACME CA and stores the outcome. Runs on the leader.

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { AppError, hourMs, type Semaphore } from '#base';
import {
  type AcmeChallengeResult,
  AcmeClient,
  AcmeError,
  acmeChallengesFor,
  acmeOrderWindowMs,
  acmeRetryDelayMs,
  resumableOrderUrl,
} from '#ingress';
import { keyPem, newKey } from '#pki';
import {
  dropIngressOrder,
  type IngressCertificateRow,
  ingressOrderKeyName,
  ingressSettingsRow,
  noIngressFailures,
  putIngressCertificate,
  putIngressSecret,
  updateIngressCertificate,
  updateIngressSettings,
} from '#state';
import { ingressPurpose } from '../keyring/sealed-fields.ts';
import { acmeSolver } from './acme-solvers.ts';
import {
  ensureIngressSecret,
  ingressSecretNames,
  openIngressSecret,
  type SecureHost,
  sealedCertificate,
} from './certificates.ts';
import type { IngressContext } from './context.ts';

/** Interval in milliseconds at which the ACME CA is asked for a certificate's renewal window, unless it names another. */
const renewalCheckMs = 6 * hourMs;

/**
 * The ingress host and its stored certificate for which the leader places an ACME order or checks the renewal time,
 * with a cancellation signal.
 */
export interface AcmeWork {
  readonly row: IngressCertificateRow;
  readonly host: SecureHost;
  readonly signal: AbortSignal;
  /** Lets one lego run at a time. */
  readonly legoTurns: Semaphore;
}

/** What happened during one attempt to obtain a certificate. */
interface Attempt {
  /** The challenge types that the settings allow, in the order in which they were to be tried. */
  readonly types: readonly string[];
  readonly results: AcmeChallengeResult[];
  hasOrder: boolean;
}

async function clientFor(
  context: IngressContext,
  { host: { directory }, signal }: AcmeWork,
): Promise<AcmeClient> {
  const { secret } = await ensureIngressSecret(context, ingressSecretNames.account(directory), async () => ({
    secret: keyPem(newKey()).reveal(),
    open: '',
  }));
  const {
    ACMEEmail: email,
    ACMERootsPEM: rootsPem,
    ACMEKeyID: keyId,
  } = ingressSettingsRow(context.store.snapshot()).Settings;
  const macKey = openIngressSecret(context, ingressSecretNames.binding)?.secret;
  const binding = macKey && keyId !== '' ? { keyId, macKey } : undefined;
  return new AcmeClient(
    { directory, key: createPrivateKey(secret), email, rootsPem, binding },
    { clock: context.clock, signal },
  );
}

/** Returns the host's stored order. Without one, it places an order and stores it, so that any leader can continue it. */
async function orderOf(
  context: IngressContext,
  client: AcmeClient,
  { row, host: { directory: Directory, namespace: Namespace } }: AcmeWork,
): Promise<{ readonly url: string; readonly key: KeyObject }> {
  const { writes, clock, keyring } = context;
  const Name = ingressOrderKeyName(row.ID);
  const stored = resumableOrderUrl(row.Order, Directory, clock.nowMs());
  const storedKey = stored && openIngressSecret(context, Name)?.secret;
  if (stored && storedKey) return { url: stored, key: createPrivateKey(storedKey) };
  const IsRenewal = row.Directory === Directory;
  const url = await client.place(row.ID, IsRenewal ? row.CertificatePEM : undefined);
  const key = newKey();
  const AtMs = clock.nowMs();
  const Sealed = keyring.seal(keyPem(key).reveal(), ingressPurpose(Name));
  await writes.write('record ingress order', (tx) => {
    const recent = ingressSettingsRow(tx).Orders.filter((order) => order.AtMs > AtMs - acmeOrderWindowMs);
    updateIngressSettings(tx, { Orders: [...recent, { Namespace, AtMs, IsRenewal, Directory }] });
    putIngressSecret(tx, { Name, Public: '', Sealed });
    updateIngressCertificate(tx, row.ID, { Order: { Directory, URL: url, AtMs }, Refusals: 0 });
  });
  return { url, key };
}

/** Orders a host's ingress certificate. On failure, the current one stays and the row says why and when to retry. */
export async function orderIngressCertificate(context: IngressContext, work: AcmeWork): Promise<void> {
  const { store, writes, clock, log, metrics } = context;
  const { row, host, signal, legoTurns } = work;
  const { ID } = row;
  const types = acmeChallengesFor(ID, ingressSettingsRow(store.snapshot()).Settings, row.NextChallenge);
  const attempt: Attempt = { types, results: [], hasOrder: false };
  try {
    const client = await clientFor(context, work);
    const solvers = types.map((type) => acmeSolver(context, type, { name: ID, signal, legoTurns }));
    const order = await orderOf(context, client, work);
    attempt.hasOrder = true;
    const onChallenge = (result: AcmeChallengeResult): void => void attempt.results.push(result);
    const CertificatePEM = await client.complete({ ...order, name: ID, solvers, onChallenge });
    const pems = { CertificatePEM, KeyPEM: keyPem(order.key).reveal() };
    const issued = sealedCertificate(context, { ID, Source: 'acme', Directory: host.directory }, pems);
    if (!issued.Names.includes(ID))
      throw new AppError('invalid', 'the CA issued a certificate for other names');
    // A CA that always suggests renewing at once must not cause a loop.
    const RetryAtMs = Math.round(clock.nowMs() + Math.min(hourMs, (issued.NotAfterMs - clock.nowMs()) / 3));
    const NextChallenge = nextChallenge(row, attempt);
    await writes.write('store ingress certificate', (tx) => {
      // The order was dropped because a server that knew its key has been stolen.
      if (tx.get('ingressCertificates', ID)?.Order?.URL !== order.url) return;
      dropIngressOrder(tx, ID);
      putIngressCertificate(tx, {
        ...issued,
        ...noIngressFailures,
        RetryAtMs,
        NextChallenge,
        IsRequested: false,
      });
    });
    metrics.incr('nomad.nomad.ingress.orders', 1, { result: 'issued' });
    log.info('obtained an ingress certificate', { host: ID, serial: issued.Serial });
  } catch (error) {
    if (signal.aborted) throw error;
    metrics.incr('nomad.nomad.ingress.orders', 1, { result: 'failed' });
    await recordFailure(context, work, { attempt, error: AppError.from(error) });
  }
}

/** Returns the challenge type that worked, or the one after the type whose validation failed. */
function nextChallenge({ NextChallenge = '' }: IngressCertificateRow, { types, results }: Attempt): string {
  const last = results.findLast(({ outcome }) => outcome !== 'unpublished');
  if (!last) return NextChallenge;
  return last.outcome === 'valid' ? last.type : (types[(types.indexOf(last.type) + 1) % types.length] ?? '');
}

async function recordFailure(
  { writes, clock, log }: IngressContext,
  { row, host }: AcmeWork,
  { attempt, error }: { readonly attempt: Attempt; readonly error: AppError },
): Promise<void> {
  const { types, results, hasOrder } = attempt;
  const nowMs = clock.nowMs();
  const hasEnded = hasOrder && (error instanceof AcmeError ? error.endsOrder : error.code === 'invalid');
  const outcome = results.at(-1)?.outcome;
  const problems: Record<string, string> = outcome === 'valid' ? {} : { ...row.ChallengeProblems };
  if (outcome !== 'valid') for (const { type, problem } of results) problems[type] = problem;
  // Each type's reason is shown, since the one that the operator meant to work may not have been the last.
  const reasons = Object.entries(problems).map(([type, problem]) => `${type}: ${problem}`);
  const Problem =
    hasEnded && outcome !== undefined && outcome !== 'valid' ? reasons.join('; ') : withLimitAdvice(error);
  log.warn('failed to obtain an ingress certificate', { host: row.ID, error: Problem });
  await writes.write('record ingress failure', (tx) => {
    const now = tx.get('ingressCertificates', row.ID) ?? row;
    const failures = (hasEnded ? now.Failures : now.Refusals) + 1;
    const delayMs = acmeRetryDelayMs({
      failures,
      wasOrdered: hasEnded,
      hasOtherChallenge: outcome === 'invalid' && types.length > 1,
      retryAfterMs: error instanceof AcmeError ? error.retryAfterMs : 0,
      remainingMs: row.Directory === host.directory ? row.NotAfterMs - nowMs : 0,
    });
    if (hasEnded) dropIngressOrder(tx, row.ID);
    updateIngressCertificate(tx, row.ID, {
      ...(hasEnded ? { Failures: failures, Refusals: 0, Challenge: '' } : { Refusals: failures }),
      Problem,
      ChallengeProblems: problems,
      NextChallenge: nextChallenge(row, attempt),
      RetryAtMs: nowMs + delayMs,
      FailingSinceMs: now.FailingSinceMs || nowMs,
    });
  });
}

/** Moves an ingress certificate's renewal into the window that its CA suggests. Without one, the time stays. */
export async function checkIngressRenewal(context: IngressContext, work: AcmeWork): Promise<void> {
  const { writes, clock, random } = context;
  const { ID, CertificatePEM, RenewAtMs: beforeMs, NotBeforeMs, NotAfterMs } = work.row;
  const window = await (await clientFor(context, work)).renewalWindow(CertificatePEM).catch(() => undefined);
  work.signal.throwIfAborted();
  const isOutside = window && (beforeMs < window.startMs || beforeMs > window.endMs);
  const chosenMs = isOutside ? window.startMs + random.float() * (window.endMs - window.startMs) : beforeMs;
  const RenewAtMs = Math.round(Math.min(chosenMs, NotAfterMs - (NotAfterMs - NotBeforeMs) / 10));
  const usualMs = Math.min(renewalCheckMs, Math.round((NotAfterMs - NotBeforeMs) / 6));
  const CheckAtMs = clock.nowMs() + Math.min(24 * hourMs, Math.max(60_000, window?.retryAfterMs || usualMs));
  await writes.write('schedule ingress renewal', (tx) => {
    // An operator may have asked for a renewal meanwhile.
    if (tx.get('ingressCertificates', ID)?.RenewAtMs === beforeMs)
      updateIngressCertificate(tx, ID, { RenewAtMs, CheckAtMs });
  });
}

/** Let's Encrypt issues 50 new certificates a week for one registered domain, and its message links to that limit. */
function withLimitAdvice({ message }: Error): string {
  return message.includes('new-certificates-per-registered-domain')
    ? `${message}. One wildcard certificate covers all subdomains: see "Wildcard certificates" in docs/guides/certificates.md`
    : message;
}
