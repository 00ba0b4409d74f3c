// SPDX-License-Identifier: MPL-2.0
// The probes over HTTP/2: the gRPC health protocol (grpc.health.v1) and a ping.

import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';
import { AppError } from '#base';
import {
  decodeMessage,
  encodeMessage,
  GrpcError,
  GrpcSession,
  type GrpcTls,
  intField,
  stringField,
} from '#grpc';
import type { CheckOutcome, CheckTls, ProbeContext } from './probe.ts';

/** Bytes of a gRPC health response; a longer one fails the probe. */
const maxHealthResponseBytes = 4 * 1024;
/** The values of HealthCheckResponse.ServingStatus. */
const servingStatuses = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];

/** The address and TLS settings of a gRPC health check. */
export interface Http2Target {
  /** `host:port`, with brackets around an IPv6 address. */
  readonly address: string;
  /** Undefined: plain text. */
  readonly tls: CheckTls | undefined;
}

/**
 * Runs a gRPC health check, which passes if the server reports `service` (empty: the whole server) as SERVING. `name`
 * is the target in the output.
 */
export async function probeGrpc(
  target: Http2Target & { readonly name: string; readonly service: string },
  context: ProbeContext,
): Promise<CheckOutcome> {
  const request = encodeMessage({ service: stringField(1) }, { service: target.service });
  const response = await withSession(target, context, (session) =>
    session.call('/grpc.health.v1.Health/Check', request, {}),
  );
  const { status } = decodeMessage({ status: intField(1) }, response);
  const servingStatus = servingStatuses[status] ?? String(status);
  return {
    status: servingStatus === 'SERVING' ? 'passing' : 'critical',
    output: context.conventions.text.grpc(target.name, servingStatus),
  };
}

/** Runs an HTTP/2 ping health check, which passes if the server acknowledges the ping. Only Consul has this type. */
export async function probeHttp2Ping(target: Http2Target, context: ProbeContext): Promise<CheckOutcome> {
  await withSession(target, context, (session) => session.ping());
  return { status: 'passing', output: 'HTTP2 ping was successful' };
}

async function withSession<T>(
  { address, tls }: Http2Target,
  { conventions, clock, signal }: ProbeContext,
  use: (session: GrpcSession) => Promise<T>,
): Promise<T> {
  const endpoint = `${tls ? 'https' : 'http'}://${address}`;
  const options = {
    peer: 'the service',
    endpoint,
    tls: tls && sessionTls(tls, new URL(endpoint).hostname),
    pings: false,
    maxMessageBytes: maxHealthResponseBytes,
    signal,
  };
  let session: GrpcSession | undefined;
  try {
    session = await GrpcSession.connect(options, clock);
    return await use(session);
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    if (error.fromServer)
      throw new AppError('unavailable', conventions.text.grpcError(error.grpc, error.message));
    // The output shows a network error as the other probes do.
    throw error.cause ?? error;
  } finally {
    session?.close();
  }
}

function sessionTls({ TLSServerName, TLSSkipVerify }: CheckTls, hostname: string): GrpcTls {
  // SNI carries names only.
  const isAddress = hostname.startsWith('[') || isIP(hostname) !== 0;
  return {
    context: () => createSecureContext(),
    serverName: TLSServerName || (isAddress ? '' : hostname),
    skipVerify: TLSSkipVerify,
  };
}
