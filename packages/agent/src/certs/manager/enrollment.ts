// SPDX-License-Identifier: MPL-2.0
// Requests a certificate on the join channel: the first with a token, later ones with proof of the machine's key.

import type { KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type IssuedCertificate, Join_Claim, Join_Rejoin, make, type Static } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { certificateRequest, type JoinToken, parseJoinToken, type Role, roleName, signKeyProof } from '#pki';
import { connectionFailure, type JoinChannel, type JoinDialOptions, joinDial } from '#rpc';

/**
 * A TLS certificate that the region's built-in CA issued to an agent, with the CAs that the agent should currently
 * trust.
 */
export type Issued = Static<typeof IssuedCertificate>;

/**
 * The identity for which an agent requests a TLS certificate from the built-in CA: its role, region, ID, DNS names and
 * IP addresses.
 */
export interface EnrollmentOptions {
  readonly role: Extract<Role, 'server' | 'client'>;
  readonly region: string;
  /** The node ID of a client, or the server ID of a server. */
  readonly holder: string;
  readonly nodeName: string;
  readonly nodePool: string;
  readonly names: { readonly dns: readonly string[]; readonly ip: readonly string[] };
}

/** Opens a join channel: the connection to a server on which an agent without a valid TLS certificate requests one. */
export type JoinDialer = (
  options: JoinDialOptions,
  dependencies: { readonly clock: Clock; readonly log: Logger; readonly signal: AbortSignal },
) => Promise<JoinChannel>;

/** The services that `Enrollment` uses. */
interface EnrollmentDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns the servers' `host:port`, in the order to try. */
  readonly servers: () => readonly string[];
  /** Replaced in tests. */
  readonly dial?: JoinDialer;
}

/** Timeout in milliseconds for one request on the join channel. After it, the attempt fails. */
const responseTimeoutMs = 15_000;
/** Maximum size in bytes of a join token file. Larger files are rejected. A token has about 120 characters. */
const maxTokenFileBytes = 4_096;

/**
 * Requests a TLS certificate from the region's built-in CA for an agent that has no valid one, trying each server in
 * turn.
 */
export class Enrollment {
  readonly #options: EnrollmentOptions;
  readonly #dependencies: EnrollmentDependencies;

  constructor(options: EnrollmentOptions, dependencies: EnrollmentDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Redeems a join token for a certificate. @throws the last server's AppError; see `isRetryableEnrollmentError` */
  async claim(token: JoinToken, key: KeyObject, signal: AbortSignal): Promise<Issued> {
    const { holder, nodeName, nodePool } = this.#options;
    if (token.role !== this.#options.role) {
      throw new AppError(
        'invalid',
        `the join token is for a ${token.role}, and this agent is a ${this.#options.role}: create one with "serai join-token create -role ${this.#options.role}"`,
      );
    }
    const common = await this.#common(key);
    return await this.#each({ pin: token.pin }, signal, async (channel) => {
      const args = make(Join_Claim.request, {
        ...common,
        TokenID: token.id,
        Secret: token.secret.reveal(),
        Holder: holder,
        NodeName: nodeName,
        NodePool: nodePool,
      });
      const reply = await channel.call(Join_Claim, args, { signal, timeoutMs: responseTimeoutMs });
      return reply.Issued;
    });
  }

  /** Requests a certificate by proving possession of a key that was certified before. */
  async rejoin(key: KeyObject, caPem: string, signal: AbortSignal): Promise<Issued> {
    const { holder, role } = this.#options;
    const common = await this.#common(key);
    return await this.#each({ caPem }, signal, async (channel) => {
      const args = make(Join_Rejoin.request, {
        ...common,
        Role: role,
        Holder: holder,
        Proof: signKeyProof(key, holder, channel.binding),
      });
      const reply = await channel.call(Join_Rejoin, args, { signal, timeoutMs: responseTimeoutMs });
      return reply.Issued;
    });
  }

  /** Returns the request fields that joining and rejoining share. */
  async #common(
    key: KeyObject,
  ): Promise<{ Region: string; RequestPEM: string; DNSNames: string[]; IPAddresses: string[] }> {
    const { role, region, names } = this.#options;
    return {
      Region: region,
      RequestPEM: await certificateRequest(key, roleName({ role, region })),
      DNSNames: [...names.dns],
      IPAddresses: [...names.ip],
    };
  }

  /** Tries each server until one issues a certificate or rejects the request. */
  async #each(
    trust: JoinDialOptions['trust'],
    signal: AbortSignal,
    ask: (channel: JoinChannel) => Promise<Issued | null>,
  ): Promise<Issued> {
    const { clock, log, servers, dial = joinDial } = this.#dependencies;
    let failure = new AppError(
      'invalid',
      'no servers are known: name them in client { servers = ["host:4647"] }',
    );
    for (const address of servers()) {
      try {
        const channel = await dial({ address, trust, region: this.#options.region }, { clock, log, signal });
        try {
          const issued = await ask(channel);
          if (issued) return issued;
          failure = new AppError('unavailable', `${address}: the server returned no certificate`);
        } finally {
          channel.close();
        }
      } catch (error) {
        const { code, message, context, reasonCode } = AppError.from(error);
        failure = new AppError(code, `${address}: ${message}`, { reason: reasonCode, context, cause: error });
        if (!isRetryableEnrollmentError(error)) throw failure;
        log.debug('no certificate from this server', { server: address, error: message });
      }
    }
    throw failure;
  }
}

const passing: readonly string[] = ['unavailable', 'timeout', 'limit', 'internal'];

/** Whether an agent's request for a TLS certificate failed for a temporary reason, so that a retry may succeed. */
export function isRetryableEnrollmentError(error: unknown): boolean {
  return connectionFailure(error) !== undefined || passing.includes(AppError.from(error).code);
}

/** Reads a join token from a file. @throws AppError `invalid` that names the file but never its contents */
export async function readJoinTokenFile(path: string): Promise<JoinToken> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const reason = missing ? 'does not exist' : `cannot be read: ${AppError.from(error).message}`;
    throw new AppError('invalid', `tls.join_token_file: ${path} ${reason}`, { cause: error });
  }
  if (text.length > maxTokenFileBytes) {
    throw new AppError('invalid', `tls.join_token_file: ${path} is too large for a join token`);
  }
  try {
    return parseJoinToken(text);
  } catch (error) {
    throw new AppError('invalid', `tls.join_token_file: ${path}: ${AppError.from(error).message}`);
  }
}
