// SPDX-License-Identifier: MPL-2.0
// The X.509 part of the SPIFFE Workload API, a gRPC service on a task's own Unix socket. The socket identifies the caller.

import { createPrivateKey } from 'node:crypto';
import type { Http2Server, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { MeshTrust } from '@serai/api';
import { AppError } from '#base';
import { frameMessage, grpcStatus, ProtoWriter } from '#grpc';
import { readCertificates } from '#pki';
import type { MeshCredential } from './leaf-cache.ts';

/** Maximum number of concurrent calls on one connection to the SPIFFE Workload API. Further ones are refused. */
const maxWorkloadCalls = 4;

/** A mesh service's certificate together with the roots that verify its peers. */
export interface WorkloadSvid {
  readonly trust: MeshTrust;
  readonly credential: MeshCredential;
}

const derOf = (pem: string): Buffer =>
  Buffer.concat(readCertificates(pem, 'a mesh certificate').map(({ raw }) => raw));
const bundleOf = ({ Roots }: MeshTrust): Buffer =>
  derOf((Roots ?? []).map(({ CertificatePEM }) => CertificatePEM).join(''));

/** The response of each method. */
const encoders = new Map<string, (writer: ProtoWriter, svid: WorkloadSvid) => void>([
  [
    '/SpiffeWorkloadAPI/FetchX509SVID',
    (writer, { trust, credential: { leaf, keyPem } }) =>
      writer.message(1, () => {
        writer.bytes(1, leaf.URI);
        writer.bytes(2, derOf(leaf.CertificatePEM));
        writer.bytes(3, createPrivateKey(keyPem).export({ type: 'pkcs8', format: 'der' }));
        writer.bytes(4, bundleOf(trust));
      }),
  ],
  [
    '/SpiffeWorkloadAPI/FetchX509Bundles',
    (writer, { trust }) =>
      writer.message(2, () => {
        writer.bytes(1, `spiffe://${trust.TrustDomain}`);
        writer.bytes(2, bundleOf(trust));
      }),
  ],
]);

/** Returns a function that serves the SPIFFE Workload API on one task's connections. `watch` yields each new certificate. */
export function workloadApi(
  watch: (signal: AbortSignal) => AsyncIterable<WorkloadSvid>,
): (socket: Socket) => void {
  let server: Http2Server | undefined;
  const create = (): Http2Server =>
    process
      .getBuiltinModule('node:http2')
      .createServer({ settings: { maxConcurrentStreams: maxWorkloadCalls }, maxSessionMemory: 1 })
      .on('session', (session) => session.on('error', () => {}))
      .on('stream', (stream: ServerHttp2Stream, headers) => {
        stream.on('error', () => {}).resume();
        const encode = encoders.get(headers[':path'] ?? '');
        if (headers['workload.spiffe.io'] !== 'true')
          finish(stream, grpcStatus.invalidArgument, 'security header missing from request');
        else if (!encode)
          finish(stream, grpcStatus.unimplemented, 'only X.509 SVIDs and bundles are supported');
        else void respond(stream, watch, encode);
      });
  return (socket) => {
    server ??= create();
    server.emit('connection', socket);
  };
}

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' };

function finish(stream: ServerHttp2Stream, status: number, message: string): void {
  if (stream.closed || stream.destroyed) return;
  const trailers = {
    'grpc-status': String(status),
    'grpc-message': encodeURIComponent(message.toWellFormed()),
  };
  if (!stream.headersSent) stream.respond({ ...responseHeaders, ...trailers }, { endStream: true });
  else stream.once('wantTrailers', () => stream.sendTrailers(trailers)).end();
}

async function respond(
  stream: ServerHttp2Stream,
  watch: (signal: AbortSignal) => AsyncIterable<WorkloadSvid>,
  encode: (writer: ProtoWriter, svid: WorkloadSvid) => void,
): Promise<void> {
  const closed = new AbortController();
  stream.once('close', () => closed.abort());
  try {
    for await (const svid of watch(closed.signal)) {
      const writer = new ProtoWriter();
      encode(writer, svid);
      if (!stream.headersSent) stream.respond(responseHeaders, { waitForTrailers: true });
      if (stream.writableNeedDrain) throw new AppError('limit', 'the caller does not read its certificates');
      stream.write(frameMessage(writer.finish()));
    }
  } catch (error) {
    const { code, message } = AppError.from(error);
    finish(stream, code === 'denied' ? grpcStatus.permissionDenied : grpcStatus.unavailable, message);
  }
}
