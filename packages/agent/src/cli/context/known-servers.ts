// SPDX-License-Identifier: MPL-2.0
// Other servers of the saved cluster: commands turn to them when the one they know first can't be reached. Their
// certificates are checked against the same CA and name, so a wrong address costs nothing but a failed attempt.

import { join } from 'node:path';
import { writeFileAtomic } from '#base';
import { readOwn } from './saved-context.ts';

const fileName = 'servers.json';
/** Maximum number of server addresses that the CLI context remembers. Further ones are ignored. */
const maxServers = 16;
/** How long the list counts as new, in milliseconds; an empty one may have its second server any moment. */
const freshMs = { some: 300_000, none: 10_000 } as const;

export interface KnownServers {
  /** URLs of their HTTP APIs */
  readonly others: readonly string[];
  /** when they were asked for, Unix milliseconds */
  readonly atMs: number;
}

const nobody: KnownServers = { others: [], atMs: 0 };

/** A file that is missing or damaged is written anew. @throws AppError when others can write it */
export function readServers(directory: string): KnownServers {
  try {
    const text = readOwn(join(directory, fileName));
    const { others, at } = JSON.parse(text ?? '{}') as { others?: unknown; at?: unknown };
    const atMs = Date.parse(String(at));
    if (!Array.isArray(others) || Number.isNaN(atMs)) return nobody;
    return { others: others.filter((each) => typeof each === 'string' && URL.canParse(each)), atMs };
  } catch (error) {
    if (error instanceof SyntaxError) return nobody;
    throw error;
  }
}

export async function writeServers(directory: string, { others, atMs }: KnownServers): Promise<void> {
  const stored = { others, at: new Date(atMs).toISOString() };
  await writeFileAtomic(join(directory, fileName), `${JSON.stringify(stored, null, 2)}\n`);
}

export function isStale({ others, atMs }: KnownServers, nowMs: number): boolean {
  return nowMs - atMs >= (others.length > 0 ? freshMs.some : freshMs.none);
}

/** HTTP APIs of the servers with these RPC addresses (`host:port`), if they have the same port as the known one. */
export function othersOf(address: string, peers: readonly string[]): readonly string[] {
  const known = new URL(address);
  const urls = peers.map((peer) => {
    const url = new URL(address);
    url.host = `${peer.slice(0, peer.lastIndexOf(':'))}:${known.port}`;
    return url.origin;
  });
  return [...new Set(urls)].filter((url) => url !== known.origin).slice(0, maxServers);
}
