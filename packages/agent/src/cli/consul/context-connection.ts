// SPDX-License-Identifier: MPL-2.0
// Connects `consul` commands through the context that "serai up" saved. Its token goes only to the catalog's HTTPS port,
// after the agent has shown a certificate of the context's cluster: anything may listen on the plain HTTP port.

import { type ApiTransport, decode, list, str, struct } from '@serai/api';
import type { CommandContext } from '../command.ts';
import { nodeTransport } from '../connection/api.ts';
import { isLocalUrl, isSameLocalEndpoint } from '../connection/local-endpoint.ts';
import { readContextIfValid, type SavedContext } from '../context/saved-context.ts';

/** The catalog's default ports. */
const defaultPorts = { http: 8500, https: 8501 };
/** Timeout in milliseconds for verifying the agent of the saved context. After it, the context is not used. */
const verifyTimeoutMs = 10_000;

/** A transport to a Consul-compatible agent, and the token to send over it. */
export interface ConsulConnection {
  readonly send: ApiTransport;
  readonly token: string;
}

/**
 * Connects a `consul` command with the certificate and token that `serai up` saved for the CLI, or with
 * NOMAD_TOKEN instead of that token, as other commands do. Returns undefined if none were saved, or if a different agent responds at the address.
 * @param given the URL that the user set, or undefined for this machine's Consul-compatible API. The local agent's plain
 * HTTP port stands for its HTTPS port.
 */
export async function connectWithContext(
  context: Pick<CommandContext, 'env' | 'clock' | 'ui' | 'signal'>,
  given?: string,
  ports = defaultPorts,
): Promise<ConsulConnection | undefined> {
  if (given?.startsWith('http://') && isLocalUrl(given) && new URL(given).port === String(ports.http)) {
    const secure = await connectWithContext(context, undefined, ports);
    return secure && (await listensAt(secure, new URL(given), context.signal)) ? secure : undefined;
  }
  const localHttpsAddress = `https://127.0.0.1:${ports.https}`;
  const address = given ?? localHttpsAddress;
  const saved = address.startsWith('https://') ? readContextIfValid(context.env) : undefined;
  if (!saved?.token || (address !== localHttpsAddress && !isHostOf(saved, address))) return undefined;
  // This machine's agent may be a client. Its root user can read the context anyway, unlike that of another machine.
  const localNames = address === localHttpsAddress ? [saved.serverName.replace(/^server\./, 'client.')] : [];
  for (const serverName of new Set([saved.serverName, ...localNames])) {
    const send = await verifiedTransport(context, { saved, address, serverName });
    if (send) return { send, token: context.env['NOMAD_TOKEN'] || saved.token.reveal() };
  }
  return undefined;
}

const AgentSelf = struct('AgentSelf', { DebugConfig: struct('DebugConfig', { HTTPAddrs: list(str) }) });

/** Whether the agent behind a TLS connection also listens at the plain HTTP `url`, rather than an external Consul. */
async function listensAt({ send, token }: ConsulConnection, url: URL, signal: AbortSignal): Promise<boolean> {
  const headers = { 'x-consul-token': token };
  const response = await send({ method: 'GET', path: '/v1/agent/self', headers, signal });
  const body = await response.text();
  if (response.status !== 200) return false;
  const { HTTPAddrs } = decode(AgentSelf, JSON.parse(body)).DebugConfig;
  const hosts = [url.hostname.replace(/^localhost$/, '127.0.0.1'), '0.0.0.0', '[::]'];
  return hosts.some((host) => HTTPAddrs?.includes(`tcp://${host}:${url.port}`));
}

/** Returns a transport to the agent at `address` if it shows a certificate of the context's cluster with this name. */
async function verifiedTransport(
  context: Pick<CommandContext, 'env' | 'clock' | 'ui' | 'signal'>,
  {
    saved,
    address,
    serverName,
  }: { readonly saved: SavedContext; readonly address: string; readonly serverName: string },
): Promise<ApiTransport | undefined> {
  const { caCert, clientCert, clientKey } = saved;
  const tls = { caCert, caPath: '', clientCert, clientKey, serverName, skipVerify: false };
  const settings = {
    address,
    anyServer: false,
    region: '',
    namespace: '',
    token: saved.token?.reveal() ?? '',
    isTokenSaved: !context.env['NOMAD_TOKEN'],
    httpAuth: '',
    tls,
    saved,
  };
  const transport = nodeTransport(settings, context, saved.address);
  try {
    const signal = AbortSignal.any([context.signal, AbortSignal.timeout(verifyTimeoutMs)]);
    await (await transport.send({ method: 'GET', path: '/', headers: {}, signal })).text();
  } catch {
    transport.close();
    return undefined;
  }
  return transport.send;
}

/** Whether a URL names the machine of the context's agent, on any port. */
function isHostOf(saved: SavedContext, address: string): boolean {
  if (!URL.canParse(address) || !URL.canParse(saved.address)) return false;
  const own = new URL(saved.address);
  const other = new URL(address);
  other.port = own.port;
  return own.host === other.host || isSameLocalEndpoint(own.href, other.href);
}
