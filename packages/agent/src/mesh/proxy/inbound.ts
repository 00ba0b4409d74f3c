// SPDX-License-Identifier: MPL-2.0
// The mesh proxy's public listener of one service: verifies the caller, asks the intentions, and only then connects to
// the application.

import { createServer as createTcpServer, type Socket } from 'node:net';
import { createServer, type SecureContext, type TLSSocket } from 'node:tls';
import { AppError } from '#base';
import { meshInstanceKey, meshKey } from '../identity.ts';
import { allowsSource } from '../intentions.ts';
import type { ProxyListener } from './config.ts';
import { proxyKeepAliveMs } from './dead-peers.ts';
import {
  confirmServerName,
  meshConfirmations,
  meshPeerOf,
  meshSecureContext,
  meshTlsOptions,
} from './dial.ts';
import { connectLocal, type ListenerContext, type ListenerServer } from './listener-context.ts';

/** Timeout in milliseconds for a caller's TLS handshake with the mesh proxy. Then the connection is closed. */
const meshHandshakeTimeoutMs = 10_000;
/**
 * Maximum number of unfinished TLS handshakes on one mesh service's listener. Beyond it the oldest is closed, so that
 * silent peers can't keep callers out.
 */
export const maxPendingHandshakes = 512;

type Inbound = ProxyListener & { readonly kind: 'inbound' };

const peerAddress = (socket: Socket): string => `${socket.remoteAddress}:${socket.remotePort}`;

/** Creates the server that accepts mTLS connections for a mesh service. */
export function inboundServer(context: ListenerContext, listener: Inbound): ListenerServer {
  const { connections, clock } = context;
  let aliasContext: SecureContext | undefined;
  /** Traefik expects the name that the catalog lists, and sends `<namespace>-<datacenter>-<that name>`. */
  const contextFor = (serverName: string): SecureContext | undefined => {
    const { rootsPem, certificates } = context.config();
    const own = certificates[listener.identity];
    if (!own?.alias || !serverName.endsWith(`-${own.alias.name}`)) return undefined;
    aliasContext ??= meshSecureContext(rootsPem, { cert: own.alias.cert, key: own.key });
    return aliasContext;
  };
  const tls = createServer({
    requestCert: true,
    // `meshPeerOf` rejects an unverified peer, so that the reason can be recorded.
    rejectUnauthorized: false,
    allowHalfOpen: true,
    SNICallback: (serverName, use) => use(null, contextFor(serverName)),
  });
  const pending = new Map<string, { readonly socket: Socket; readonly done: () => void }>();
  let applied = '';
  const server = createTcpServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true }, (socket) => {
    const key = peerAddress(socket);
    socket.on('error', () => {}).setKeepAlive(true, proxyKeepAliveMs);
    const reason =
      applied === '' ? 'the service has no certificate yet' : connections.admit(listener, socket);
    if (reason !== undefined || socket.remotePort === undefined) {
      if (reason !== undefined) connections.refuse({ listener, peer: '' }, { kind: 'Failed', reason });
      socket.destroy();
      return;
    }
    const [oldest] = pending.size >= maxPendingHandshakes ? pending.values() : [];
    if (oldest) {
      const reason = `the service has reached its limit of ${maxPendingHandshakes} unfinished TLS handshakes`;
      connections.refuse({ listener, peer: '' }, { kind: 'Failed', reason });
      oldest.done();
      oldest.socket.destroy();
    }
    const timer = clock.after(meshHandshakeTimeoutMs, () => socket.destroy());
    const done = (): void => {
      timer.cancel();
      if (pending.get(key)?.socket === socket) pending.delete(key);
    };
    pending.set(key, { socket: socket.once('close', done), done });
    tls.emit('connection', socket);
  });
  tls.on('tlsClientError', (_error, socket) => socket.destroy());
  tls.on('secureConnection', (socket) => {
    const accepted = pending.get(peerAddress(socket));
    accepted?.done();
    socket.on('error', () => {}).disableRenegotiation();
    void serve(context, listener, { secure: socket, transport: accepted?.socket });
  });
  const update = (): void => {
    const { rootsPem, certificates } = context.config();
    const own = certificates[listener.identity];
    if (!own || applied === rootsPem + own.cert) return;
    tls.setSecureContext(meshTlsOptions(rootsPem, own));
    aliasContext = undefined;
    applied = rootsPem + own.cert;
  };
  return { server, update };
}

async function serve(
  context: ListenerContext,
  listener: Inbound,
  { secure, transport }: { readonly secure: TLSSocket; readonly transport: Socket | undefined },
): Promise<void> {
  const { connections, clock } = context;
  const { trustDomain, generation } = context.config();
  const source = meshPeerOf(secure, trustDomain);
  const peer = source ? meshKey(source) : '';
  const confirms = secure.servername === confirmServerName;
  const refuse = (kind: 'Denied' | 'Failed', reason: string): void => {
    connections.refuse({ listener, peer }, { kind, reason, address: secure.remoteAddress });
    if (!confirms || !source) return void secure.destroy();
    const timer = clock.after(meshHandshakeTimeoutMs, () => secure.destroy());
    secure.once('close', () => timer.cancel());
    secure.end(Buffer.of(kind === 'Denied' ? meshConfirmations.denied : meshConfirmations.unavailable), () =>
      secure.destroy(),
    );
  };
  if (!source)
    return refuse('Denied', `the caller has no valid mesh certificate (${certificateProblem(secure)})`);
  const isAllowed = (): boolean => {
    const config = context.config();
    return (
      config.generation === generation && allowsSource(config.sources[meshInstanceKey(listener)], source)
    );
  };
  if (!isAllowed()) return refuse('Denied', 'denied by the intentions');
  try {
    const plain = await connectLocal(context, listener.local);
    const connection = { listener, peer, plain, secure, transport };
    // The intentions may have changed meanwhile.
    if (!isAllowed()) return connections.cut(connection);
    if (confirms) secure.write(Buffer.of(meshConfirmations.connected));
    connections.join(connection);
  } catch (error) {
    refuse(
      'Failed',
      `the application does not accept connections on the service's port (${AppError.from(error).message})`,
    );
  }
}

function certificateProblem(socket: TLSSocket): string {
  if (!socket.getPeerCertificate()?.raw) return 'it presented none';
  return socket.authorized ? 'it names no service of this mesh' : String(socket.authorizationError);
}
