// SPDX-License-Identifier: MPL-2.0
// A minimal ACME server on loopback that passes one DNS-01 challenge of the real CA on to lego, which has no command for
// publishing a record. See docs/adr/0027-acme-challenges.md.

import { type KeyObject, verify } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { decode, str, struct } from '@serai/api';
import { type Clock, dayMs, type Random, readBodyPrefix } from '#base';
import { keyPem, newKey, rootLifetimeMs, signCertificate } from '#pki';

/** Number of bytes of a request from lego that are read. Its requests are far smaller. */
const requestBytes = 16 * 1024;
/** Time in milliseconds for which lego's poll is held while the real CA validates. lego gives up after 30 seconds. */
const holdMs = 20_000;

const Jws = struct('Jws', { protected: str, payload: str, signature: str });

/** The challenge that a relay passes on. Without a token, it only notes that lego has started. */
export interface RelayedChallenge {
  readonly domain: string;
  readonly token: string | undefined;
  /** The real account's key. lego signs with it, so it derives the same record, and no other process is served. */
  readonly key: KeyObject;
}

type Reply = readonly [status: number, body: object];

const denial = (detail: string): Reply => [403, { type: 'urn:ietf:params:acme:error:unauthorized', detail }];

/** Plays the CA for one run of lego. */
export class LegoRelay {
  /** The certificate that lego has to trust. */
  readonly certificatePem: string;
  readonly #challenge: RelayedChallenge;
  readonly #clock: Clock;
  readonly #server: Server;
  readonly #started = Promise.withResolvers<void>();
  readonly #published = Promise.withResolvers<void>();
  readonly #released = new AbortController();
  #isPublished = false;
  #origin = '';

  private constructor(challenge: RelayedChallenge, clock: Clock, tls: { cert: string; key: string }) {
    this.#challenge = challenge;
    this.#clock = clock;
    this.certificatePem = tls.cert;
    this.#server = createServer(tls, (request, response) => {
      this.#serve(request, response).catch(() => response.destroy());
    });
  }

  static async start(
    challenge: RelayedChallenge,
    tools: { readonly clock: Clock; readonly random: Random },
  ): Promise<LegoRelay> {
    const key = newKey();
    const nowMs = tools.clock.nowMs();
    const template = {
      subject: { commonName: 'Serai' },
      publicKey: key,
      ipAddresses: ['127.0.0.1'],
      notBeforeMs: nowMs - dayMs,
      notAfterMs: nowMs + rootLifetimeMs,
    };
    const cert = await signCertificate(template, { selfKey: key }, tools);
    const relay = new LegoRelay(challenge, tools.clock, { cert, key: keyPem(key).reveal() });
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening');
    relay.#origin = `https://127.0.0.1:${(relay.#server.address() as AddressInfo).port}`;
    return relay;
  }

  /** The URL of the relay's ACME directory. */
  get directory(): string {
    return `${this.#origin}/directory`;
  }

  /** Resolves at lego's first signed request. By then it has loaded the key and configured the provider. */
  get started(): Promise<void> {
    return this.#started.promise;
  }

  /** Resolves when lego asks for validation, which it does once the name servers have the record. */
  get published(): Promise<void> {
    return this.#published.promise;
  }

  /** Ends the authorization, so that lego removes the record and exits. */
  release(): void {
    this.#released.abort();
  }

  close(): void {
    this.release();
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const origin = this.#origin;
    const resource = request.url?.slice(1) ?? '';
    const [status, body]: Reply =
      request.method === 'POST'
        ? await this.#respond(resource, await readBodyPrefix(request, requestBytes))
        : [
            200,
            { newNonce: `${origin}/nonce`, newAccount: `${origin}/account`, newOrder: `${origin}/order` },
          ];
    response.writeHead(status, {
      'content-type': 'application/json',
      'replay-nonce': 'relay',
      location: `${origin}/${resource}`,
      link: `<${origin}/authorization>;rel="up"`,
      // lego polls for a hundred times as long.
      'retry-after': '5',
    });
    response.end(JSON.stringify(body));
  }

  async #respond(resource: string, body: Buffer): Promise<Reply> {
    const { domain, token, key } = this.#challenge;
    const jws = decode(Jws, JSON.parse(body.toString()));
    const signed = Buffer.from(`${jws.protected}.${jws.payload}`);
    if (
      !verify('sha256', signed, { key, dsaEncoding: 'ieee-p1363' }, Buffer.from(jws.signature, 'base64url'))
    )
      return denial("this version of lego did not load Serai's account key");
    this.#started.resolve();
    if (token === undefined) return denial('there is nothing to order');
    const identifier = { type: 'dns', value: domain };
    const challenge = { type: 'dns-01', status: 'pending', url: `${this.#origin}/challenge`, token };
    if (resource === 'account') return [200, { status: 'valid' }];
    if (resource === 'order')
      return [
        201,
        { status: 'pending', identifiers: [identifier], authorizations: [`${this.#origin}/authorization`] },
      ];
    if (resource === 'challenge') {
      this.#isPublished = true;
      this.#published.resolve();
      return [200, { ...challenge, status: 'processing' }];
    }
    const { signal } = this.#released;
    if (this.#isPublished) await this.#clock.sleep(holdMs, signal).catch(() => {});
    return [200, { status: signal.aborted ? 'deactivated' : 'pending', identifier, challenges: [challenge] }];
  }
}
