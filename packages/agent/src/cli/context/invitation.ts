// SPDX-License-Identifier: MPL-2.0
// Gets and renews the certificate of an invited CLI context on the join channel, which needs no certificate.

import type { KeyObject } from 'node:crypto';
import { Join_Claim, Join_Rejoin, make } from '@serai/api';
import { AppError, type Clock, nullLogger, Secret } from '#base';
import { certificateRequest, type JoinToken, signKeyProof } from '#pki';
import { type JoinChannel, type JoinDialOptions, joinDial } from '#rpc';
import { type CliCertificate, cliCertificateOf } from './cli-certificate.ts';

/** Timeout in milliseconds for exchanging an invitation, or for renewing the certificate of an invited CLI context. */
const invitationTimeoutMs = 15_000;

/**
 * The credentials that a CLI receives for a token from `serai context invite`: a TLS client certificate, an ACL token
 * and the servers' addresses.
 */
export interface AcceptedInvitation {
  readonly issued: CliCertificate;
  /** Undefined if the cluster has no ACLs. */
  readonly token: Secret | undefined;
  readonly httpPort: number;
  /** The servers' RPC addresses. */
  readonly servers: readonly string[];
}

interface Server {
  /** The RPC `host:port`. */
  readonly address: string;
  readonly region: string;
  readonly clock: Clock;
}

async function onJoinChannel<T>(
  { address, region, clock }: Server,
  trust: JoinDialOptions['trust'],
  work: (channel: JoinChannel) => Promise<T>,
): Promise<T> {
  const { signal } = new AbortController();
  const channel = await joinDial({ address, region, trust }, { clock, log: nullLogger, signal });
  try {
    return await work(channel);
  } finally {
    channel.close();
  }
}

/**
 * Redeems a token from `serai context invite` for the CLI's TLS client certificate and ACL token. The server must have
 * a certificate from the CA that the invitation pins.
 */
export async function acceptInvitation(
  server: Server,
  token: JoinToken,
  key: KeyObject,
): Promise<AcceptedInvitation> {
  const args = make(Join_Claim.request, {
    Region: server.region,
    TokenID: token.id,
    Secret: token.secret.reveal(),
    RequestPEM: await certificateRequest(key, 'cli'),
  });
  const { Issued, Context, Servers } = await onJoinChannel(server, { pin: token.pin }, (channel) =>
    channel.call(Join_Claim, args, { timeoutMs: invitationTimeoutMs }),
  );
  if (!Context) throw new AppError('unavailable', 'the server returned no context');
  return {
    issued: cliCertificateOf(Issued),
    token: Context.SecretID === '' ? undefined : new Secret(Context.SecretID),
    httpPort: Context.HTTPPort,
    servers: Servers ?? [],
  };
}

/**
 * Renews the TLS client certificate that a CLI got through `serai context invite`, even an expired one, by proving
 * possession of its key. The CLI's ACL token must still be valid. Also returns its new secret, if it was rotated.
 */
export async function renewInvitedCertificate(
  server: Server,
  {
    key,
    holder,
    caPem,
    token,
  }: {
    readonly key: KeyObject;
    readonly holder: string;
    readonly caPem: string;
    readonly token?: Secret | undefined;
  },
): Promise<CliCertificate & { readonly rotated: Secret | undefined }> {
  const request = {
    Region: server.region,
    Role: 'cli',
    Holder: holder,
    ...(token && { TokenSecret: token.reveal() }),
    RequestPEM: await certificateRequest(key, 'cli'),
  };
  const { Issued, TokenSecret } = await onJoinChannel(server, { caPem }, (channel) => {
    const args = make(Join_Rejoin.request, { ...request, Proof: signKeyProof(key, holder, channel.binding) });
    return channel.call(Join_Rejoin, args, { timeoutMs: invitationTimeoutMs });
  });
  return { ...cliCertificateOf(Issued), rotated: TokenSecret ? new Secret(TokenSecret) : undefined };
}
