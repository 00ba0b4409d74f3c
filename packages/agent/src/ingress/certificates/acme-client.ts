// SPDX-License-Identifier: MPL-2.0
// An ACME client (RFC 8555) that orders certificates for one name each, and reads renewal information (RFC 9773).

import { createHash, createHmac, createPublicKey, type KeyObject, sign, X509Certificate } from 'node:crypto';
import type { IngressKeyPair } from '@serai/api';
import { AppError, backoffMs, type Clock, fetchHttp, type HttpResponse } from '#base';
import { authorityKeyId, certificateRequest, keyPem, newKey } from '#pki';

/** Timeout in milliseconds for one request to an ACME CA. After it, the order fails and is retried later. */
const acmeRequestTimeoutMs = 30_000;
/** Timeout in milliseconds for an ACME CA to validate a challenge, or to issue the certificate. */
const acmePollTimeoutMs = 120_000;
/** Maximum size in bytes of an ACME CA's response. A larger one fails the order. */
const maxAcmeResponseBytes = 256 * 1024;
/** Maximum number of times that an ACME request is resent because the CA rejected its nonce. */
const maxNonceRetries = 10;

/** The CA and account with which an ACME client works. */
interface AcmeAccount {
  readonly directory: string;
  /** A P-256 key. The account is created on first use, which accepts the CA's terms of service. */
  readonly key: KeyObject;
  readonly email: string;
  /** The roots that the CA's HTTPS certificate is verified with, or '' for the public ones. */
  readonly rootsPem: string;
  readonly binding?: { readonly keyId: string; readonly macKey: string } | undefined;
}

/** Proves control of a name to an ACME CA. */
export interface AcmeSolver {
  readonly type: 'http-01' | 'dns-01';
  /** Publishes the response to a challenge, and resolves once the CA can see it. */
  present(token: string, keyAuthorization: string): Promise<void>;
  /** Removes it again. A failure does not fail the order. */
  cleanUp(keyAuthorization: string): Promise<void>;
}

/** One certificate to order from an ACME CA. */
interface AcmeOrderRequest {
  readonly name: string;
  readonly solver: AcmeSolver;
  /** The chain from the same CA that it replaces. */
  readonly replaces?: string | undefined;
  /** Called when the CA has accepted the order. */
  readonly onOrdered: () => Promise<void>;
}

interface Problem {
  readonly type?: string;
  readonly detail?: string;
}

/** An order or an authorization. */
interface Resource {
  readonly status?: string;
  readonly error?: Problem;
  readonly authorizations?: readonly string[];
  readonly finalize?: string;
  readonly certificate?: string;
  readonly challenges?: readonly {
    type?: string;
    url?: string;
    token?: string;
    status?: string;
    error?: Problem;
  }[];
}

type Directory = Readonly<Partial<Record<'newNonce' | 'newAccount' | 'newOrder' | 'renewalInfo', string>>>;

const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

function jsonOf<T>({ body }: HttpResponse): Partial<T> {
  try {
    return JSON.parse(body.toString()) ?? {};
  } catch {
    return {};
  }
}

/** The error has the CA's problem type in `context.type`. The detail may quote a stranger's server, so it is cleaned. */
function problemError({ type = '', detail }: Problem, fallback: string, retryAfterMs = 0): AppError {
  const kind = String(type).split(':').at(-1) ?? '';
  const text = `${detail ?? fallback}${kind === '' ? '' : ` (${kind})`}`
    .replace(/[^ -~]+/g, ' ')
    .slice(0, 500);
  return new AppError('unavailable', `the CA reports: ${text}`, { context: { type: kind, retryAfterMs } });
}

/** Talks to one ACME CA with one account. */
export class AcmeClient {
  readonly #account: AcmeAccount;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  /** With its members in the order that a thumbprint needs (RFC 7638). */
  readonly #jwk: object;
  #directory: Directory | undefined;
  #accountUrl: string | undefined;
  #nonce: string | undefined;

  constructor(
    account: AcmeAccount,
    { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  ) {
    const { crv, kty, x, y } = createPublicKey(account.key).export({ format: 'jwk' });
    this.#account = account;
    this.#clock = clock;
    this.#signal = signal;
    this.#jwk = { crv, kty, x, y };
  }

  /** Orders a certificate with a new key. @throws AppError with the CA's `Retry-After` in `context.retryAfterMs` */
  async order({
    name,
    solver,
    replaces,
    onOrdered,
  }: AcmeOrderRequest): Promise<Omit<IngressKeyPair, 'Names'>> {
    const { newOrder, renewalInfo } = await this.#getDirectory();
    this.#accountUrl ??= await this.#register();
    const identifiers = [{ type: 'dns', value: name }];
    const id = renewalInfo && replaces ? await renewalId(replaces) : undefined;
    const created = await this.#post(newOrder, { identifiers, replaces: id }).catch((error: unknown) => {
      // The CA refuses `replaces` if an earlier order has used it, or if another account got that certificate.
      const { type } = AppError.from(error).context;
      if (!id || !['alreadyReplaced', 'conflict', 'malformed', 'unauthorized'].includes(String(type)))
        throw error;
      return this.#post(newOrder, { identifiers });
    });
    await onOrdered();
    const { authorizations = [], finalize } = jsonOf<Resource>(created);
    for (const url of authorizations.slice(0, 2)) await this.#authorize(url, solver);
    await this.#poll(created.headers.location, 'ready');
    const key = newKey();
    const request = await certificateRequest(key, name.length <= 64 ? name : '', [name]);
    const csr = Buffer.from(request.replace(/-----.*-----/g, ''), 'base64').toString('base64url');
    await this.#post(finalize, { csr });
    const { certificate } = await this.#poll(created.headers.location, 'valid');
    return { CertificatePEM: (await this.#post(certificate)).body.toString(), KeyPEM: keyPem(key).reveal() };
  }

  /** Returns the period in which the CA wants a certificate renewed, or undefined if it offers no such information. */
  async renewalWindow(
    chainPem: string,
  ): Promise<{ startMs: number; endMs: number; retryAfterMs: number } | undefined> {
    const [{ renewalInfo }, id] = [await this.#getDirectory(), await renewalId(chainPem)];
    if (!renewalInfo || !id) return undefined;
    const response = await this.#send('GET', `${renewalInfo.replace(/\/$/, '')}/${id}`);
    const { suggestedWindow } = jsonOf<{ suggestedWindow: { start: string; end: string } }>(response);
    const [startMs, endMs] = [
      Date.parse(suggestedWindow?.start ?? ''),
      Date.parse(suggestedWindow?.end ?? ''),
    ];
    return startMs < endMs ? { startMs, endMs, retryAfterMs: this.#retryAfterMs(response) } : undefined;
  }

  async #getDirectory(): Promise<Directory> {
    const { directory } = this.#account;
    this.#directory ??= jsonOf<Directory>(await this.#send('GET', directory));
    if (!this.#directory.newOrder) throw new AppError('invalid', `${directory} is not an ACME directory`);
    return this.#directory;
  }

  /** Returns the existing account if the key has one. */
  async #register(): Promise<string | undefined> {
    const { email, binding } = this.#account;
    const { newAccount: url } = await this.#getDirectory();
    const outer = binding && {
      protected: encoded({ alg: 'HS256', kid: binding.keyId, url }),
      payload: encoded(this.#jwk),
    };
    const mac = binding && createHmac('sha256', Buffer.from(binding.macKey, 'base64url'));
    const { headers } = await this.#post(url, {
      termsOfServiceAgreed: true,
      contact: email === '' ? undefined : [`mailto:${email}`],
      externalAccountBinding: outer && {
        ...outer,
        signature: mac?.update(`${outer.protected}.${outer.payload}`).digest('base64url'),
      },
    });
    return headers.location;
  }

  async #authorize(url: string, solver: AcmeSolver): Promise<void> {
    const { status, challenges } = jsonOf<Resource>(await this.#post(url));
    if (status === 'valid') return;
    const challenge = challenges?.find(({ type }) => type === solver.type);
    if (!challenge?.token || !/^[\w-]{1,256}$/.test(challenge.token))
      throw new AppError('unsupported', `the CA offers no ${solver.type} challenge for this name`);
    const proof = `${challenge.token}.${createHash('sha256').update(JSON.stringify(this.#jwk)).digest('base64url')}`;
    try {
      await solver.present(challenge.token, proof);
      if (challenge.status === 'pending') await this.#post(challenge.url, {});
      await this.#poll(url, 'valid');
    } finally {
      await solver.cleanUp(proof).catch(() => {});
    }
  }

  async #poll(url: string | undefined, wanted: string): Promise<Resource> {
    const endMs = this.#clock.monotonicMs() + acmePollTimeoutMs;
    for (let retry = 0; ; retry++) {
      const response = await this.#post(url);
      const resource = jsonOf<Resource>(response);
      const { status = 'unknown', error, challenges } = resource;
      if (status === wanted) return resource;
      if (status !== 'pending' && status !== 'processing')
        throw problemError(
          challenges?.find((each) => each.error)?.error ?? error ?? {},
          `the order is ${status}`,
        );
      const leftMs = endMs - this.#clock.monotonicMs();
      if (leftMs <= 0) throw new AppError('timeout', `the order is still ${status} at the CA`);
      await this.#clock.sleep(
        Math.min(
          leftMs,
          Math.max(backoffMs({ minMs: 250, maxMs: 5_000 }, retry), this.#retryAfterMs(response)),
        ),
        this.#signal,
      );
    }
  }

  /** Without a payload, it reads the resource. */
  async #post(url: string | undefined, payload?: object): Promise<HttpResponse> {
    for (let retries = 0; ; retries++) {
      if (!this.#nonce) await this.#send('HEAD', (await this.#getDirectory()).newNonce);
      const signer = this.#accountUrl ? { kid: this.#accountUrl } : { jwk: this.#jwk };
      const jws = {
        protected: encoded({ alg: 'ES256', nonce: this.#nonce, url, ...signer }),
        payload: payload ? encoded(payload) : '',
      };
      const by = { key: this.#account.key, dsaEncoding: 'ieee-p1363' } as const;
      const signature = sign('sha256', Buffer.from(`${jws.protected}.${jws.payload}`), by).toString(
        'base64url',
      );
      this.#nonce = undefined;
      try {
        return await this.#send('POST', url, JSON.stringify({ ...jws, signature }));
      } catch (error) {
        if (AppError.from(error).context['type'] !== 'badNonce' || retries >= maxNonceRetries) throw error;
      }
    }
  }

  async #send(method: string, url: string | undefined, body?: string): Promise<HttpResponse> {
    const target = URL.parse(url ?? '');
    if (target?.protocol !== 'https:')
      throw new AppError('invalid', 'the CA returned a missing or unencrypted URL');
    const { rootsPem } = this.#account;
    const unreachable = (why: string): AppError =>
      new AppError('unavailable', `can't reach the CA at ${target.host}: ${why}`);
    const response = await fetchHttp(
      {
        ...{ target, method, body, signal: this.#signal, connection: 'proxy' },
        headers: {
          'User-Agent': 'serai',
          ...(body !== undefined && { 'Content-Type': 'application/jose+json' }),
        },
        tls: rootsPem === '' ? undefined : { ca: rootsPem, allowPartialTrustChain: true },
        timeout: {
          clock: this.#clock,
          ms: acmeRequestTimeoutMs,
          error: () => new Error('the request timed out'),
        },
        mapError: (error) => unreachable(error.message || String(error.code)),
      },
      { maxBytes: maxAcmeResponseBytes, error: () => new Error('its response is too large') },
    );
    this.#nonce = response.headers['replay-nonce']?.toString() ?? this.#nonce;
    if (response.status < 300) return response;
    throw problemError(jsonOf<Problem>(response), `status ${response.status}`, this.#retryAfterMs(response));
  }

  #retryAfterMs({ headers }: HttpResponse): number {
    const text = headers['retry-after'] ?? '0';
    return Math.max(
      0,
      /^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - this.#clock.nowMs() || 0,
    );
  }
}

/** RFC 9773 4.1. The serial is in DER, where a leading zero byte keeps it positive. */
async function renewalId(chainPem: string): Promise<string | undefined> {
  const keyId = await authorityKeyId(chainPem);
  const serial = new X509Certificate(chainPem).serialNumber.replace(/^(?=[89a-f])/i, '00');
  return keyId && [keyId, serial].map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.');
}
