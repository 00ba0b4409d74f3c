// SPDX-License-Identifier: MPL-2.0
// The other servers of the saved cluster, used for failover when the primary address is unreachable. They are
// verified against the same CA and server name, so a wrong address costs only a failed attempt.

import { join } from 'node:path';
import { DecodeError, decode, list, str, struct } from '@serai/api';
import { writeFileAtomic } from '#base';
import { readContextFile } from './saved-context.ts';

/** The name of the list's file in a context. */
export const knownServersFile = 'servers.json';
/** Maximum number of server addresses that the CLI context remembers. Further ones are ignored. */
const maxServers = 32;
/** How long the list stays fresh, in milliseconds. An empty list expires sooner, as more servers may be joining. */
const freshMs = { some: 300_000, none: 10_000 } as const;

/** The cluster's servers that the CLI can fail over to, cached with its saved address and credentials. */
export interface KnownServers {
  /** URLs of their HTTP APIs, in the order to try. After a failover, they end with the context's own address. */
  readonly others: readonly string[];
  /** When the list was fetched, in Unix milliseconds. */
  readonly atMs: number;
}

const StoredServers = struct('KnownServers', { others: list(str), at: str });

const noServers: KnownServers = { others: [], atMs: 0 };

/**
 * Reads the CLI's cached list of servers to fail over to. A missing or corrupt file counts as empty.
 * @throws AppError if others can write it
 */
export function readKnownServers(directory: string): KnownServers {
  try {
    const text = readContextFile(join(directory, knownServersFile));
    const { others, at } = decode(StoredServers, JSON.parse(text ?? '{}'));
    const atMs = Date.parse(at);
    if (Number.isNaN(atMs)) return noServers;
    return { others: (others ?? []).filter((each) => URL.canParse(each)), atMs };
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof DecodeError) return noServers;
    throw error;
  }
}

/** Caches the list of servers that the CLI can fail over to, in the directory of its saved credentials. */
export async function writeKnownServers(directory: string, { others, atMs }: KnownServers): Promise<void> {
  const stored = { others, at: new Date(atMs).toISOString() };
  await writeFileAtomic(join(directory, knownServersFile), `${JSON.stringify(stored, null, 2)}\n`);
}

/** Whether the CLI's cached list of failover servers is old enough to be fetched again. */
export function isServerListStale({ others, atMs }: KnownServers, nowMs: number): boolean {
  return nowMs - atMs >= (others.length > 0 ? freshMs.some : freshMs.none);
}

/**
 * Derives the HTTP URLs of the servers that the CLI can fail over to from their RPC addresses, assuming the same HTTP
 * port as `address`.
 */
export function otherServerUrls(address: string, peers: readonly string[]): readonly string[] {
  const known = new URL(address);
  const urls = peers.map((peer) => {
    const url = new URL(address);
    url.host = `${peer.slice(0, peer.lastIndexOf(':'))}:${known.port}`;
    return url.origin;
  });
  return [...new Set(urls)].filter((url) => url !== known.origin).slice(0, maxServers);
}
