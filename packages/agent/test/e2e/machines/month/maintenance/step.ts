// SPDX-License-Identifier: MPL-2.0
// One step of the simulated year. The region is healthy before it and must be healthy after it.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Region } from './region.ts';

export interface Step {
  /** The name to pass to `--only`. */
  readonly name: string;
  readonly what: string;
  /** Whether the short version includes this step. */
  readonly isShort?: true;
  /** Lifetime of the region's certificates, if not the default. */
  readonly leafTtl?: string;
  /** Whether the step destroys the region or replaces its state, so that the next step needs a new one. */
  readonly isLast?: true;
  readonly run: (region: Region) => Promise<void>;
}

/** Returns the name of the leader. */
export async function leader(region: Region, from = 's1'): Promise<string> {
  let found = '';
  await region.until('there is a leader', async () => {
    const peers = await region.look(from, 'serai operator raft list-peers');
    found = /^(s\d)\.\S+ .* leader /m.exec(peers)?.[1] ?? '';
    return found !== '';
  });
  return found;
}

/** Returns the listed ID of a ready client. */
export async function idOf(region: Region, name: string): Promise<string> {
  const rows = await region.look('s1', 'serai node status');
  return new RegExp(`^([0-9a-f]{8}) .* ${name} .* ready\\s*$`, 'm').exec(rows)?.[1] ?? '';
}

/** Long enough for a client to be marked down, which happens after 30 s without a heartbeat. */
export const givenUpMs = 40_000;

/** Waits longer than the heartbeat timeout. No node may be marked down during this time. */
export async function outlast(region: Region): Promise<void> {
  region.note(`${givenUpMs / 1_000} s pass`);
  await sleep(givenUpMs);
}
