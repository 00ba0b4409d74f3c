// SPDX-License-Identifier: MPL-2.0
// Fails over to other servers when the server of the saved context is unreachable or has no leader. This is safe because
// the request was not sent, or was rejected.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ApiError, type ApiRequest, type ApiResponse, type ApiTransport, hasApiReason } from '@serai/api';
import { AppError } from '#base';
import type { CommandContext } from '../command.ts';
import {
  isServerListStale,
  type KnownServers,
  otherServerUrls,
  readKnownServers,
  writeKnownServers,
} from '../context/known-servers.ts';
import type { SavedContext } from '../context/saved-context.ts';
import { isLocalUrl, isLoopbackUrl } from './local-endpoint.ts';
import { fetchServerAddresses, inOrderOfReach } from './server-addresses.ts';
import { isUnknownAuthority } from './tls-error.ts';

/** Error codes of a server that cannot be reached. */
const unreached = new Set(['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT']);
/** The TLS error of an address that leads to a client agent, as a copied context's loopback address may. Nothing was sent. */
const wrongAgent = new Set(['ERR_TLS_CERT_ALTNAME_INVALID']);

type SavedServer = Pick<SavedContext, 'address' | 'directory'> & { readonly dataDir?: string };

/** Returns the addresses of the saved cluster's servers, in the order in which a CLI command tries them. */
export function serversToTry(
  saved: SavedServer,
  { others }: KnownServers = readKnownServers(saved.directory),
): readonly string[] {
  const isLast = isCopy(saved) || (others.includes(saved.address) && !isLocalUrl(saved.address));
  const known = isLast ? [...others, saved.address] : [saved.address, ...others];
  return [...new Set(known)];
}

/**
 * Wraps the CLI's HTTP transport so that it fails over to the cluster's other known servers, and refreshes their cached
 * list when it is stale. Later commands start with the server that worked, unless the context's own is on this machine.
 */
export function withServerFailover(
  saved: SavedServer,
  to: (address: string) => ApiTransport,
  { clock, ui }: Pick<CommandContext, 'clock' | 'ui'>,
): ApiTransport {
  const known = readKnownServers(saved.directory);
  const all = serversToTry(saved, known);
  let addresses = all;
  let send = to(addresses[0] ?? saved.address);
  /** Whether every server has failed since the last response. Further rounds are silent. */
  let haveAllFailed = false;
  let refreshed = !isServerListStale(known, clock.nowMs());
  const refreshServers = async (request: ApiRequest): Promise<void> => {
    refreshed = true;
    try {
      const servers = await fetchServerAddresses(send, request);
      // A server that is cut off may list only itself.
      const kept = servers.length === 1 ? known.others : [];
      const others = listToCache(saved.address, addresses[0], [
        ...otherServerUrls(saved.address, inOrderOfReach(servers, addresses[0] ?? saved.address)),
        ...kept,
      ]);
      await writeKnownServers(saved.directory, { others, atMs: clock.nowMs() });
    } catch {
      // Best effort: the next command tries again.
    }
  };
  /** Switches to a server that has a leader. Returns false if there is none. */
  const followLeader = async (request: ApiRequest): Promise<boolean> => {
    const [current = saved.address, ...others] = addresses;
    for (const [at, other] of others.entries()) {
      send = to(other);
      if (!(await hasLeader(send, request))) continue;
      ui.warn(`==> ${current} has no leader: trying ${other}`);
      addresses = others.slice(at);
      return true;
    }
    send = to(current);
    return false;
  };
  const sendWithFailover: ApiTransport = async (request) => {
    for (;;) {
      const [tried] = addresses;
      try {
        const response = await send(request);
        if (response.status >= 500 && addresses.length > 1 && isRepeatable(request)) {
          const text = await response.text();
          const isLeaderless = hasApiReason(new ApiError(response.status, text), 'no-leader');
          if (isLeaderless && (await followLeader(request))) continue;
          return withText(response, text);
        }
        // The servers that failed earlier may be back by the time this one fails, as in a rolling reboot.
        addresses = [...new Set([...addresses, ...all])];
        haveAllFailed = false;
        if (!refreshed || request.path.startsWith(membersPath)) await refreshServers(request);
        return response;
      } catch (error) {
        const isOtherAgent = tried === saved.address && isLoopbackUrl(tried) && wrongAgent.has(codeOf(error));
        // The machine of a removed server may belong to another cluster by now.
        const isStranger = isUnknownAuthority(codeOf(error)) || wrongAgent.has(codeOf(error));
        if (!isStranger && !canResend(request, error)) throw error;
        const [failed, next] = addresses;
        // A concurrent request has failed over already.
        if (failed !== tried) continue;
        if (next === undefined) {
          haveAllFailed = true;
          throw error;
        }
        addresses = addresses.slice(1);
        const reason = isStranger ? 'is not known as a server of this cluster' : 'is unreachable';
        if (!isOtherAgent && !haveAllFailed) ui.warn(`==> ${failed} ${reason}: trying ${next}`);
        if (!isLocalUrl(saved.address)) refreshed = false;
        send = to(next);
      }
    }
  };
  return async (request) => {
    // Any of them may be the first to return.
    if (haveAllFailed && addresses.length === 1 && all.length > 1) {
      addresses = all;
      send = to(all[0] ?? saved.address);
    }
    // A streamed body cannot be resent, so find a reachable server first.
    if (!isRepeatable(request)) (await sendWithFailover(leaderRequest)).close();
    return await sendWithFailover(request);
  };
}

/** Returns the servers to cache. If one has taken the place of the context's remote server, it is first and that one last. */
function listToCache(
  own: string,
  current: string | undefined,
  servers: readonly string[],
): readonly string[] {
  const others = [...new Set(servers)].filter((each) => each !== own);
  if (current === undefined || current === own || isLocalUrl(own)) return others;
  return [...new Set([current, ...others, own])];
}

/** A request for the member list also refreshes the cached servers. */
const membersPath = '/v1/agent/members';

/** An HTTP request without effect that any agent answers, with which the CLI finds a reachable server. */
export const leaderRequest: ApiRequest = { method: 'GET', path: '/v1/status/leader', headers: {} };

async function hasLeader(send: ApiTransport, { signal }: ApiRequest): Promise<boolean> {
  try {
    const response = await send({ ...leaderRequest, ...(signal && { signal }) });
    return /^"[^"]/.test(await response.text());
  } catch {
    return false;
  }
}

/** Returns a response whose body has been read, so that it can be read again. */
export function withText(
  { status, headers }: Pick<ApiResponse, 'status' | 'headers'>,
  text: string,
): ApiResponse {
  return {
    status,
    headers,
    text: async () => text,
    async *chunks() {
      yield Buffer.from(text);
    },
    async *textChunks() {
      yield text;
    },
    close: () => {},
  };
}

const codeOf = (error: unknown): string => String(AppError.from(error).context?.['code']);

/** Whether the server is unreachable and the request had no effect there. */
function canResend({ method }: ApiRequest, error: unknown): boolean {
  // The renewal of an expired certificate has failed, which comes before the request.
  if (AppError.from(error).context['mayTryOthers'] === true) return true;
  // An open connection to a machine that dies fails with the same codes, after the request may have arrived.
  const { syscall } = (AppError.from(error).cause ?? {}) as { readonly syscall?: string };
  const wasConnected = syscall === 'read' || syscall === 'write';
  return unreached.has(codeOf(error)) && (method === 'GET' || !wasConnected);
}

/** Whether a context was copied from its server's machine, so that its loopback address leads nowhere. */
function isCopy({ address, dataDir }: { readonly address: string; readonly dataDir?: string }): boolean {
  return Boolean(dataDir) && isLoopbackUrl(address) && !existsSync(join(dataDir ?? '', 'server'));
}

const isRepeatable = ({ body }: ApiRequest): boolean =>
  body === undefined || typeof body === 'string' || body instanceof Uint8Array;
