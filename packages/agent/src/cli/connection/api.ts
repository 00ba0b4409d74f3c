// SPDX-License-Identifier: MPL-2.0
// Creates the typed API client that commands use.

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { ApiClient, type ApiTransport } from '@serai/api';
import type { ApiFlag } from '../api-flags.ts';
import type { CommandContext } from '../command.ts';
import { readContextIfValid, type SavedContext } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { NodeTransport } from './node-transport.ts';
import { withRateLimitRetries } from './rate-limit-retry.ts';
import { leaderRequest, withServerFailover } from './server-failover.ts';
import { type ApiSettings, apiSettings } from './settings.ts';
import { transportTls } from './tls-files.ts';

/**
 * A CLI command's connection to the agent's HTTP API: the typed client, and the region and namespace that the user
 * selected.
 */
export interface Api {
  readonly client: ApiClient;
  /** The selected region, or '' for the agent's own. */
  readonly region: string;
  /** The selected namespace, or `default`. */
  readonly namespace: string;
  /** Whether the user selected a namespace (or `*`) explicitly. */
  readonly namespaceGiven: boolean;
  /** Returns the address of the agent in use, which changes when a request fails over to another server. */
  readonly address: () => string;
  /**
   * Returns the address for a connection that does not go through `client`, such as a WebSocket. It first fails over to
   * another server if a request would.
   */
  readonly reachableAddress: () => Promise<string>;
}

/**
 * Creates the CLI's API client from the flags, the environment and the saved address and credentials. The first request
 * opens the connection.
 */
export function connect(context: CommandContext, flags: Flags<ApiFlag>): Api {
  const settings = apiSettings(flags, context.env);
  let current = settings.address;
  const to = (address: string): ApiTransport => {
    current = address;
    return nodeTransport({ ...settings, address }, context).send;
  };
  const { saved, anyServer } = settings;
  const failover =
    saved && anyServer && !context.transport ? withServerFailover(saved, to, context) : undefined;
  const direct = context.transport ?? failover ?? to(current);
  const transport = withRateLimitRetries(interruptible(direct, context.signal), context);
  return {
    client: new ApiClient(
      { region: settings.region, namespace: settings.namespace, token: settings.token },
      { transport },
    ),
    region: settings.region,
    namespace: settings.namespace === '' ? 'default' : settings.namespace,
    namespaceGiven: settings.namespace !== '',
    address: () => current,
    reachableAddress: async () => {
      try {
        if (failover) await (await transport(leaderRequest)).text();
      } catch (error) {
        // Any other failure is left to the caller's connection, which may still succeed.
        if (context.signal.aborted) throw error;
      }
      return current;
    },
  };
}

/**
 * Cancels the requests that wait for a response when the user interrupts the command. Later ones are sent, so that a
 * command can clean up.
 */
function interruptible(send: ApiTransport, interrupted: AbortSignal): ApiTransport {
  return async (request) => {
    if (request.signal || interrupted.aborted) return await send(request);
    const waiting = new AbortController();
    const cancel = (): void => waiting.abort();
    // A signal of its own, since many requests may wait at once and Node warns of more than ten listeners.
    const own = AbortSignal.any([interrupted]);
    own.addEventListener('abort', cancel);
    try {
      return await send({ ...request, signal: waiting.signal });
    } finally {
      own.removeEventListener('abort', cancel);
    }
  };
}

/**
 * Timeout in milliseconds for connecting to a server of the saved context. It is needed because a machine that is off
 * never refuses the connection.
 */
const connectTimeoutMs = 3_000;
/** Time in milliseconds after which the saved key and certificate are read once more if they are unusable. */
const contextRewriteMs = 1_000;
/** Minimum time in milliseconds between a running command's attempts to renew the saved certificate. */
const renewalRetryMs = 60_000;

/** Reads the saved context again, because it may have been renewed. Ignores one that now belongs to another agent. */
function reread(saved: SavedContext): SavedContext {
  const now = readContextIfValid({ SERAI_CONTEXT: saved.directory });
  return now?.address === saved.address && now.dataDir === saved.dataDir ? now : saved;
}

/** Renews the certificate of the CLI's saved context if that is due, and returns the context as it is then. */
export async function renewIfDue(
  saved: SavedContext,
  context: Pick<CommandContext, 'clock' | 'ui'>,
  address: string,
): Promise<SavedContext> {
  const current = reread(saved);
  if (context.clock.nowMs() < current.renewAtMs) return current;
  await (await import('./renewal.ts')).renewContext(current, context, address);
  return reread(current);
}

/** Returns a function that renews the saved certificate if the agent's is from a newer CA, once for each of the agent's. */
function caFollower(
  saved: SavedContext,
  context: Pick<CommandContext, 'clock' | 'ui'>,
  address: string,
): (ofAgent: X509Certificate) => Promise<void> {
  let checked = '';
  return async (ofAgent) => {
    if (checked === ofAgent.serialNumber) return;
    checked = ofAgent.serialNumber;
    try {
      const chain = readFileSync(saved.clientCert, 'utf8').split(/(?=-----BEGIN)/, 2);
      const [own, issuer] = chain.map((pem) => new X509Certificate(pem));
      if (!own || !issuer || ofAgent.validFromDate < own.validFromDate || ofAgent.verify(issuer.publicKey))
        return;
      await (await import('./renewal.ts')).renewContext(reread(saved), context, address);
    } catch {
      // The request has succeeded, and the next command tries again.
    }
  };
}

/**
 * Creates the CLI's Node.js HTTP transport from its connection settings. With `context`, it renews the saved client
 * certificate when that is due or the CA has changed, and uses a certificate or token that another command has renewed,
 * for as long as the command runs.
 */
export function nodeTransport(
  { address, httpAuth, tls, saved, token, isTokenSaved }: ApiSettings,
  context?: Pick<CommandContext, 'clock' | 'ui'>,
  renewAt = address,
): NodeTransport {
  /** The context whose certificate is in use. Undefined while it is being loaded. */
  let loaded: { readonly saved: SavedContext; readonly atMs: number } | undefined;
  return new NodeTransport({
    address,
    caFile: tls.caCert,
    isTlsStale: () => {
      if (!loaded || !context) return false;
      const { renewAtMs, expiresMs, isMachine } = loaded.saved;
      if (isMachine) return context.clock.nowMs() >= loaded.atMs + renewalRetryMs;
      const isDue = context.clock.nowMs() >= Math.max(renewAtMs, loaded.atMs + renewalRetryMs);
      return isDue || reread(loaded.saved).expiresMs !== expiresMs;
    },
    tls: async () => {
      loaded = undefined;
      if (saved && context)
        loaded = { saved: await renewIfDue(saved, context, renewAt), atMs: context.clock.nowMs() };
      // A renewal may have turned the context into a machine's, whose files are elsewhere.
      const { clientCert, clientKey } = loaded && tls.clientCert === saved?.clientCert ? loaded.saved : tls;
      const files = { ...tls, clientCert, clientKey };
      return await transportTls(files).catch(async (error: unknown) => {
        if (!saved || !context) throw error;
        // A starting agent or another command may be between writing the saved key and its certificate.
        await context.clock.sleep(contextRewriteMs);
        return await transportTls(files);
      });
    },
    currentToken: (given) =>
      (saved && isTokenSaved && given === token && reread(saved).token?.reveal()) || given,
    ...(saved && !saved.isMachine && context ? { onCertificate: caFollower(saved, context, renewAt) } : {}),
    ...(saved ? { connectTimeoutMs } : {}),
    ...(saved ? { source: `${saved.directory}/context.json` } : {}),
    ...(httpAuth === '' ? {} : { httpAuth }),
  });
}
