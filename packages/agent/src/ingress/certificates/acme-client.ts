// SPDX-License-Identifier: MPL-2.0
// An ACME client (RFC 8555) that orders certificates for one name each, and reads renewal information (RFC 9773). An
// order is a URL and a key, so any client with the same account can continue it.

import { createHash, createHmac, createPublicKey, type KeyObject, sign, X509Certificate } from 'node:crypto';
import {
  AppError,
  backoffMs,
  type Clock,
  cleanPeerText,
  type HttpResponse,
  OutboundClient,
  OutboundError,
  retryAfterMsOf,
  retryOutbound,
} from '#base';
import { authorityKeyId, certificateRequest } from '#pki';
import type { AcmeSolver } from './challenges.ts';

/** Timeout in milliseconds for one request to an ACME CA. After it, the order is continued later. */
const acmeRequestTimeoutMs = 30_000;
/** Time in milliseconds for which an ACME CA is polled while it validates or issues. Then the order is continued later. */
const acmePollTimeoutMs = 120_000;
/** Maximum size in bytes of an ACME CA's response. A larger one fails the attempt. */
const maxAcmeResponseBytes = 256 * 1024;
/** Maximum number of times that an ACME request is resent because the CA rejected its nonce. */
const maxNonceRetries = 10;

/** The CA and account with which an ACME client works. */
interface AcmeAccount {
  readonly directory: string;
  /** A P-256 key. The account is created on first use, which accepts the CA's terms of service. */
  readonly key: KeyObject;
  readonly email: string;
  /** The roots that the CA's HTTPS certificate is verified with, or '' for the system's. */
  readonly rootsPem: string;
  readonly binding?: { readonly keyId: string; readonly macKey: string } | undefined;
}

/** How one challenge of an ACME order went. */
export interface AcmeChallengeResult {
  readonly type: string;
  /** `unpublished` means that the solver failed, so that the CA was not asked to validate. */
  readonly outcome: 'valid' | 'invalid' | 'unpublished';
  /** '' if it is valid. */
  readonly problem: string;
}

/** An order that an ACME CA has accepted, and the means to complete it. */
interface AcmeOrder {
  readonly url: string;
  readonly name: string;
  /** The certificate's key. It must be the same whenever the order is continued. */
  readonly key: KeyObject;
  /** In order of preference. The CA validates only one challenge of an order: the first that could be published. */
  readonly solvers: readonly AcmeSolver[];
  readonly onChallenge: (result: AcmeChallengeResult) => void;
}

interface Problem {
  readonly type?: string;
  readonly detail?: string;
}

interface Challenge {
  readonly type?: string;
  readonly url?: string;
  readonly token?: string;
  readonly status?: string;
  readonly error?: Problem;
}

/** An order or an authorization. */
interface Resource {
  readonly status?: string;
  readonly error?: Problem;
  readonly authorizations?: readonly string[];
  readonly finalize?: string;
  readonly certificate?: string;
  readonly challenges?: readonly Challenge[];
}

type Directory = Readonly<Partial<Record<'newNonce' | 'newAccount' | 'newOrder' | 'renewalInfo', string>>>;

/** A failure that an ACME CA reported. Any other error of the client leaves the order as it is. */
export class AcmeError extends AppError {
  /** The last part of the CA's problem type, such as `rateLimited`, or ''. */
  readonly type: string;
  /** Whether the order can't be continued. */
  readonly endsOrder: boolean;
  readonly retryAfterMs: number;

  constructor(message: string, { type = '', endsOrder = true, retryAfterMs = 0 } = {}) {
    super('unavailable', message);
    this.type = type;
    this.endsOrder = endsOrder;
    this.retryAfterMs = retryAfterMs;
  }
}

const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const kindOf = ({ type = '' }: Problem): string => String(type).split(':').at(-1) ?? '';
const hasType = (error: unknown, ...types: readonly string[]): boolean =>
  error instanceof AcmeError && types.includes(error.type);

function jsonOf<T>({ body }: HttpResponse): Partial<T> {
  try {
    return JSON.parse(body.toString()) ?? {};
  } catch {
    return {};
  }
}

/** Describes a problem in an order or a challenge. Its detail may quote a stranger's server. */
function describe(problem: Problem | undefined, fallback: string): string {
  const kind = kindOf(problem ?? {});
  return `the CA reports: ${cleanPeerText(`${problem?.detail ?? fallback}${kind && ` (${kind})`}`)}`;
}

/** Returns an error response as an AcmeError, and any other error as it is. */
function reported(error: unknown): unknown {
  if (!(error instanceof OutboundError) || !error.response) return error;
  const { httpStatus, reason, isTemporary, retryAfterMs } = error;
  const type = kindOf(jsonOf<Problem>(error.response));
  const endsOrder = !isTemporary && httpStatus < 500 && type !== 'badNonce';
  return new AcmeError(`the CA reports: ${reason || `status ${httpStatus}`}`, {
    type,
    endsOrder,
    retryAfterMs,
  });
}

/** Talks to one ACME CA with one account. */
export class AcmeClient {
  readonly #account: AcmeAccount;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #http: OutboundClient;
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
    this.#http = new OutboundClient(
      {
        peer: `the CA at ${new URL(account.directory).host}`,
        roots: [account.rootsPem],
        rootsAdvice: 'name its root with -acme-roots',
        timeoutMs: acmeRequestTimeoutMs,
      },
      clock,
    );
  }

  /** Places an order, and returns its URL. @param replaces the chain from the same CA that it replaces */
  async place(name: string, replaces?: string): Promise<string> {
    const { newOrder, renewalInfo } = await this.#getDirectory();
    this.#accountUrl ??= await this.#register();
    const identifiers = [{ type: 'dns', value: name }];
    const id = renewalInfo && replaces ? await renewalId(replaces) : undefined;
    const { headers } = await this.#post(newOrder, { identifiers, replaces: id }).catch((error: unknown) => {
      // The CA refuses `replaces` if an earlier order has used it, or if another account got that certificate.
      if (!id || !hasType(error, 'alreadyReplaced', 'conflict', 'malformed', 'unauthorized')) throw error;
      return this.#post(newOrder, { identifiers });
    });
    return secureUrl(headers.location).href;
  }

  /** Continues an order from whatever state it is in, and returns the certificate chain. */
  async complete(order: AcmeOrder): Promise<string> {
    const { url, name, key } = order;
    this.#accountUrl ??= await this.#register();
    let current = jsonOf<Resource>(await this.#post(url));
    // The reason for an invalid order is usually in its authorization.
    if (current.status === 'pending' || current.status === 'invalid') {
      for (const each of current.authorizations?.slice(0, 2) ?? []) await this.#authorize(each, order);
      current = await this.#pollWhile(url, 'pending');
    }
    if (current.status === 'ready') {
      const request = await certificateRequest(key, name.length <= 64 ? name : '', [name]);
      const csr = Buffer.from(request.replace(/-----.*-----/g, ''), 'base64').toString('base64url');
      await this.#post(current.finalize, { csr }).catch((error: unknown) => {
        // An earlier attempt arrived, though its response didn't.
        if (!hasType(error, 'orderNotReady')) throw error;
      });
    }
    const {
      status = 'unknown',
      error,
      certificate,
    } = await this.#pollWhile(url, 'pending', 'ready', 'processing');
    if (status !== 'valid') throw new AcmeError(describe(error, `the order is ${status}`));
    return (await this.#post(certificate)).body.toString();
  }

  /** Returns the period in which the CA wants a certificate renewed, or undefined if it offers no such information. */
  async renewalWindow(
    chainPem: string,
  ): Promise<{ startMs: number; endMs: number; retryAfterMs: number } | undefined> {
    const { renewalInfo } = await this.#getDirectory();
    const id = await renewalId(chainPem);
    if (!renewalInfo || !id) return undefined;
    const response = await this.#retrying(() => this.#send('GET', `${renewalInfo.replace(/\/$/, '')}/${id}`));
    const { suggestedWindow } = jsonOf<{ suggestedWindow: { start: string; end: string } }>(response);
    const startMs = Date.parse(suggestedWindow?.start ?? '');
    const endMs = Date.parse(suggestedWindow?.end ?? '');
    const retryAfterMs = retryAfterMsOf(response, this.#clock.nowMs());
    return startMs < endMs ? { startMs, endMs, retryAfterMs } : undefined;
  }

  async #getDirectory(): Promise<Directory> {
    const { directory } = this.#account;
    this.#directory ??= jsonOf<Directory>(await this.#retrying(() => this.#send('GET', directory)));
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

  async #authorize(url: string, { solvers, onChallenge }: AcmeOrder): Promise<void> {
    let authorization = jsonOf<Resource>(await this.#post(url));
    let used: string | undefined;
    if (authorization.status === 'pending') {
      const { challenges = [] } = authorization;
      const { solver, challenge, withdraw } = await this.#publish(url, challenges, { solvers, onChallenge });
      used = solver.type;
      try {
        if (challenge.status === 'pending') await this.#post(challenge.url, {});
        authorization = await this.#pollWhile(url, 'pending', 'processing');
      } finally {
        await withdraw();
      }
    }
    const { status = 'unknown', challenges } = authorization;
    if (status === 'valid') {
      if (used) onChallenge({ type: used, outcome: 'valid', problem: '' });
      return;
    }
    const failed = challenges?.find(({ error }) => error);
    const problem = describe(failed?.error, `the authorization is ${status}`);
    const type = used ?? failed?.type;
    if (type) onChallenge({ type, outcome: 'invalid', problem });
    throw new AcmeError(problem);
  }

  /** Publishes the response to one of an authorization's challenges. Trying the next solver costs no validation. */
  async #publish(
    url: string,
    challenges: readonly Challenge[],
    { solvers, onChallenge }: Pick<AcmeOrder, 'solvers' | 'onChallenge'>,
  ): Promise<{ solver: AcmeSolver; challenge: Challenge; withdraw: () => Promise<void> }> {
    const thumbprint = createHash('sha256').update(JSON.stringify(this.#jwk)).digest('base64url');
    const begun = challenges.find(({ status }) => status === 'processing');
    for (const solver of solvers.filter(({ type }) => !begun || type === begun.type)) {
      const challenge = challenges.find(({ type }) => type === solver.type);
      try {
        const token = challenge?.token ?? '';
        if (!challenge || !/^[\w-]{1,256}$/.test(token))
          throw new Error('the CA does not offer this challenge for this name');
        const response = { token, keyAuthorization: `${token}.${thumbprint}`, accountKey: this.#account.key };
        return { solver, challenge, withdraw: await solver.publish(response) };
      } catch (error) {
        this.#signal.throwIfAborted();
        onChallenge({ type: solver.type, outcome: 'unpublished', problem: AppError.from(error).message });
      }
    }
    // The next order gets a new token. With this one, a DNS provider may keep rejecting a record that was left behind.
    await this.#post(url, { status: 'deactivated' }).catch(() => {});
    throw new AcmeError('no challenge could be published');
  }

  /** Reads a resource until it has none of the given statuses. */
  async #pollWhile(url: string, ...statuses: readonly string[]): Promise<Resource> {
    const endMs = this.#clock.monotonicMs() + acmePollTimeoutMs;
    for (let retry = 0; ; retry++) {
      const response = await this.#post(url);
      const resource = jsonOf<Resource>(response);
      if (!statuses.includes(resource.status ?? '')) return resource;
      const leftMs = endMs - this.#clock.monotonicMs();
      if (leftMs <= 0) throw new AppError('timeout', `the order is still ${resource.status} at the CA`);
      const askedMs = retryAfterMsOf(response, this.#clock.nowMs());
      const waitMs = Math.max(backoffMs({ minMs: 250, maxMs: 5_000 }, retry), askedMs);
      await this.#clock.sleep(Math.min(leftMs, waitMs), this.#signal);
    }
  }

  /** Without a payload, it reads the resource. Each attempt is signed again, because a nonce is valid once. */
  async #post(url: string | undefined, payload?: object): Promise<HttpResponse> {
    const { newNonce } = await this.#getDirectory();
    const attempt = async (): Promise<HttpResponse> => {
      if (!this.#nonce) await this.#send('HEAD', newNonce);
      const signer = this.#accountUrl ? { kid: this.#accountUrl } : { jwk: this.#jwk };
      const jws = {
        protected: encoded({ alg: 'ES256', nonce: this.#nonce, url, ...signer }),
        payload: payload ? encoded(payload) : '',
      };
      const by = { key: this.#account.key, dsaEncoding: 'ieee-p1363' } as const;
      const signature = sign('sha256', Buffer.from(`${jws.protected}.${jws.payload}`), by);
      this.#nonce = undefined;
      return await this.#send(
        'POST',
        url,
        JSON.stringify({ ...jws, signature: signature.toString('base64url') }),
      );
    };
    for (let retries = 0; ; retries++) {
      try {
        return await this.#retrying(attempt);
      } catch (error) {
        if (!hasType(error, 'badNonce') || retries >= maxNonceRetries) throw error;
      }
    }
  }

  async #retrying(attempt: () => Promise<HttpResponse>): Promise<HttpResponse> {
    return await retryOutbound(attempt, { clock: this.#clock, signal: this.#signal }).catch(
      (error: unknown) => {
        throw reported(error);
      },
    );
  }

  async #send(method: string, url: string | undefined, body?: string): Promise<HttpResponse> {
    const headers: Record<string, string> =
      body === undefined ? {} : { 'content-type': 'application/jose+json' };
    const request = { url: secureUrl(url), method, headers, body, signal: this.#signal };
    try {
      return this.#takeNonce(await this.#http.send(request, maxAcmeResponseBytes));
    } catch (error) {
      if (error instanceof OutboundError && error.response) this.#takeNonce(error.response);
      throw error;
    }
  }

  #takeNonce(response: HttpResponse): HttpResponse {
    this.#nonce = response.headers['replay-nonce']?.toString() ?? this.#nonce;
    return response;
  }
}

function secureUrl(text: string | undefined): URL {
  const url = URL.parse(text ?? '');
  if (url?.protocol !== 'https:') throw new AcmeError('the CA returned a missing or unencrypted URL');
  return url;
}

/** RFC 9773 4.1. The serial is in DER, where a leading zero byte keeps it positive. */
async function renewalId(chainPem: string): Promise<string | undefined> {
  const keyId = await authorityKeyId(chainPem);
  const serial = new X509Certificate(chainPem).serialNumber.replace(/^(?=[89a-f])/i, '00');
  return keyId && [keyId, serial].map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.');
}
