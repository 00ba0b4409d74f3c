// SPDX-License-Identifier: MPL-2.0
// Connects `consul` commands through the context that "serai up" saved. Its token goes only to the catalog's HTTPS port,
// after the agent has shown a certificate of the context's cluster: anything may listen on the plain HTTP port.

import type { ApiTransport } from '@serai/api';
import type { CommandContext } from '../command.ts';
import { nodeTransport } from '../connection/api.ts';
import { isSameLocalEndpoint } from '../connection/local-endpoint.ts';
import { readContextIfValid, type SavedContext } from '../context/saved-context.ts';

/** The catalog's default HTTPS port on this machine. */
const localHttpsAddress = 'https://127.0.0.1:8501';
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
 * @param address the URL that the user set, or undefined for this machine's Consul-compatible API
 */
export async function connectWithContext(
  context: Pick<CommandContext, 'env' | 'clock' | 'ui' | 'signal'>,
  address: string = localHttpsAddress,
): Promise<ConsulConnection | undefined> {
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
