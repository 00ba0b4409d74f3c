// SPDX-License-Identifier: MPL-2.0
// Opens an mTLS connection to a healthy instance of a mesh service. On the wire it is Consul's: TLS with certificates at
// both ends, then the application's bytes. Only between Serai's proxies, one byte first confirms the connection.

import { constants } from 'node:crypto';
import { connect as connectTcp, type Socket } from 'node:net';
import {
  connect,
  createSecureContext,
  DEFAULT_CIPHERS,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import type { MeshEndpoint } from '@serai/api';
import { AppError, backoffMs, type Clock } from '#base';
import { type MeshIdentity, meshKey, parseSpiffeId } from '../identity.ts';
import { failWhenPeerDies } from './dead-peers.ts';

/** Timeout in milliseconds for reaching any instance of a mesh upstream, including retries. Then the caller's connection is reset. */
const upstreamConnectTimeoutMs = 10_000;
/** Timeout in milliseconds for the first attempt to reach a mesh instance. It doubles after each attempt that times out. */
const attemptTimeoutMs = 1_500;
/** Time in milliseconds for which an instance that failed is tried only after all others. */
const penaltyMs = 10_000;
/** Pause in milliseconds when no instance is left to try. */
const retryMs = 100;

/**
 * The TLS server name (SNI) with which a caller asks Serai's mesh proxy to send a status byte that says whether the
 * connection was allowed and reached the application.
 */
export const confirmServerName = 'confirm.mesh.serai';
/**
 * The status bytes with which Serai's mesh proxy tells a calling proxy that its connection reached the application, was
 * denied, or found the application unavailable.
 */
export const meshConfirmations = { connected: 0, denied: 1, unavailable: 2 } as const;

/** Returns the TLS settings of a mesh service. Sessions are never resumed, since that would skip verification. */
export function meshTlsOptions(
  rootsPem: string,
  own: { readonly cert: string; readonly key: string },
): SecureContextOptions {
  return {
    ca: rootsPem,
    cert: own.cert,
    key: own.key,
    minVersion: 'TLSv1.2',
    // Node prefers AES-256, which costs more CPU and is no stronger than the certificates' P-256 keys.
    ciphers: `TLS_AES_128_GCM_SHA256:${DEFAULT_CIPHERS}`,
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Creates the TLS context of a service in the mesh. */
export function meshSecureContext(
  rootsPem: string,
  own: { readonly cert: string; readonly key: string },
): SecureContext {
  return createSecureContext(meshTlsOptions(rootsPem, own));
}

/** Returns the mesh identity of a TLS peer, or undefined unless its certificate is verified and has exactly that one name. */
export function meshPeerOf(socket: TLSSocket, trustDomain: string): MeshIdentity | undefined {
  if (!socket.authorized || socket.isSessionReused()) return undefined;
  // Node's `getPeerX509Certificate` leaks every issuer in the peer's chain.
  const names = socket.getPeerCertificate()?.subjectaltname ?? '';
  return names.startsWith('URI:') && !names.includes(',')
    ? parseSpiffeId(names.slice(4), trustDomain)
    : undefined;
}

/** The current settings for calling one mesh service. They are read again before each attempt. */
export interface MeshDialSettings {
  readonly context: SecureContext | undefined;
  readonly trustDomain: string;
  readonly endpoints: readonly MeshEndpoint[];
}

/** An mTLS connection of the mesh, and the TCP connection that carries it. */
export interface MeshSockets {
  readonly secure: TLSSocket;
  readonly transport: Socket;
}

const addressOf = ({ Address, Port }: MeshEndpoint): string =>
  `${Address.includes(':') ? `[${Address}]` : Address}:${Port}`;

/** Balances connections to one mesh service over its instances by weight, and retries those that fail before any data. */
export class MeshDialer {
  readonly #destination: string;
  readonly #settings: () => MeshDialSettings;
  readonly #clock: Clock;
  /** By address: the balance of smooth weighted round-robin, and when the instance last failed. */
  readonly #instances = new Map<string, { credit: number; failedMs: number }>();
  /** The empty list of instances that callers have been waiting on, and since when. */
  #empty: { readonly endpoints: readonly MeshEndpoint[]; readonly sinceMs: number } | undefined;

  /** @param destination `namespace/name` */
  constructor(destination: string, settings: () => MeshDialSettings, clock: Clock) {
    this.#destination = destination;
    this.#settings = settings;
    this.#clock = clock;
  }

  /**
   * Returns a verified connection that allows half-closing. The caller must listen for its errors.
   * @throws AppError `denied` if the intentions of all instances deny it, `unavailable` if no instance could be reached
   */
  async dial(isWanted: () => boolean = () => true): Promise<MeshSockets> {
    const endMs = this.#clock.monotonicMs() + upstreamConnectTimeoutMs;
    const tried = new Set<string>();
    const denying = new Set<number>();
    const mayAllow = ({ RuleSet }: MeshEndpoint): boolean => !denying.has(RuleSet ?? 0);
    let reason = 'it has no healthy instance';
    for (let timeoutMs = attemptTimeoutMs, pauses = 0; isWanted(); ) {
      const leftMs = endMs - this.#clock.monotonicMs();
      if (leftMs <= 0) break;
      const settings = this.#settings();
      if (this.#staysEmpty(settings.endpoints)) break;
      if (this.#instances.size > 2 * settings.endpoints.length + 16) this.#instances.clear();
      const endpoint = settings.context && this.#choose(settings.endpoints.filter(mayAllow), tried);
      if (!settings.context) reason = 'the caller has no certificate yet';
      if (!endpoint) {
        tried.clear();
        denying.clear();
        await this.#clock.sleep(Math.min(backoffMs({ minMs: retryMs, maxMs: 10 * retryMs }, pauses), leftMs));
        pauses += 1;
        continue;
      }
      const address = addressOf(endpoint);
      try {
        return await this.#attempt(endpoint, settings, Math.min(timeoutMs, leftMs));
      } catch (error) {
        const { code, message } = AppError.from(error);
        if (code === 'denied') {
          // During a deployment, instances of another job version may allow the caller.
          denying.add(endpoint.RuleSet ?? 0);
          if (!settings.endpoints.some(mayAllow)) throw error;
          continue;
        }
        if (code === 'timeout') timeoutMs *= 2;
        reason = `${address}: ${message}`;
        tried.add(address);
        this.#instances.set(address, { credit: 0, failedMs: this.#clock.monotonicMs() });
      }
    }
    throw new AppError('unavailable', `can't reach ${this.#destination}: ${reason}`);
  }

  /** Callers wait out a short gap, such as a restart. Once one has waited in vain, the others are refused at once. */
  #staysEmpty(endpoints: readonly MeshEndpoint[]): boolean {
    if (endpoints.length > 0) return false;
    const nowMs = this.#clock.monotonicMs();
    if (this.#empty?.endpoints !== endpoints) this.#empty = { endpoints, sinceMs: nowMs };
    return nowMs - this.#empty.sinceMs >= upstreamConnectTimeoutMs;
  }

  #choose(endpoints: readonly MeshEndpoint[], tried: ReadonlySet<string>): MeshEndpoint | undefined {
    const nowMs = this.#clock.monotonicMs();
    const left = endpoints.flatMap((endpoint) => {
      const address = addressOf(endpoint);
      const state = this.#instances.get(address) ?? { credit: 0, failedMs: -penaltyMs };
      this.#instances.set(address, state);
      return tried.has(address) ? [] : [{ endpoint, state }];
    });
    const sound = left.filter(({ state }) => nowMs - state.failedMs >= penaltyMs);
    const candidates = sound.length > 0 ? sound : left;
    let [best] = candidates;
    if (!best) return undefined;
    for (const each of candidates) {
      each.state.credit += each.endpoint.Weight;
      if (each.state.credit > best.state.credit) best = each;
    }
    best.state.credit -= candidates.reduce((sum, { endpoint }) => sum + endpoint.Weight, 0);
    return best.endpoint;
  }

  #attempt(
    endpoint: MeshEndpoint,
    { context, trustDomain }: MeshDialSettings,
    timeoutMs: number,
  ): Promise<MeshSockets> {
    const transport = connectTcp({
      host: endpoint.Address,
      port: endpoint.Port,
      allowHalfOpen: true,
      noDelay: true,
    });
    return new Promise((resolve, reject) => {
      let outermost = transport;
      const fail = (error: Error): void => {
        timer.cancel();
        outermost.destroy();
        reject(error);
      };
      const timer = this.#clock.after(timeoutMs, () =>
        fail(new AppError('timeout', 'the connection timed out')),
      );
      transport.on('error', fail).once('connect', () => {
        const secure = connect({
          socket: failWhenPeerDies(transport, this.#clock),
          secureContext: context,
          ...(endpoint.Confirms && { servername: confirmServerName }),
          // The chain is verified as usual. The identity is a URI, which is checked below before anything is sent.
          checkServerIdentity: () => undefined,
        });
        outermost = secure;
        const onEnd = (): void => fail(new Error('it closed the connection'));
        const succeed = (): void => {
          timer.cancel();
          secure.off('end', onEnd).off('readable', onReadable);
          resolve({ secure, transport });
        };
        const onReadable = (): void => {
          const answer: number | undefined = secure.read(1)?.[0];
          if (answer === meshConfirmations.connected) succeed();
          else if (answer === meshConfirmations.denied)
            fail(new AppError('denied', 'the destination denied the connection'));
          else if (answer !== undefined) fail(new Error('its application does not accept connections'));
        };
        secure.on('error', fail).on('end', onEnd);
        secure.once('secureConnect', () => {
          const peer = meshPeerOf(secure, trustDomain);
          if (!peer || meshKey(peer) !== this.#destination)
            fail(new Error(`it is not certified as ${this.#destination}`));
          else if (endpoint.Confirms) secure.on('readable', onReadable);
          else succeed();
        });
      });
    });
  }
}
