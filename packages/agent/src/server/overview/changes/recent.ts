// SPDX-License-Identifier: MPL-2.0
// Collects the recent changes that the servers of the region remember.

import { type AuditEvent, make, Overview_ServerCalls } from '@serai/api';
import type { OverviewContext } from '../context.ts';

/** Timeout for fetching another server's recent changes, in milliseconds. */
const fetchTimeoutMs = 3_000;

/** Returns the recent changes that this server remembers. */
export const localRecentCalls = ({ serverEvidence }: OverviewContext): readonly AuditEvent[] =>
  serverEvidence?.recent.events ?? [];

/** Fetches and merges the recent changes of all servers in the region, newest first. */
export async function fetchRegionCalls(
  context: OverviewContext,
  of: { readonly token: string; readonly signal: AbortSignal },
): Promise<AuditEvent[]> {
  const args = make(Overview_ServerCalls.request, { Region: context.options.region, AuthToken: of.token });
  const answers = await Promise.all(
    context.servers.livePeers.map((peer) =>
      context.calls
        .to(peer)
        .call(Overview_ServerCalls, args, { signal: of.signal, timeoutMs: fetchTimeoutMs })
        .then(
          ({ Calls }) => Calls ?? [],
          () => [],
        ),
    ),
  );
  // A server that has restarted remembers the others' changes too.
  const known = new Map([...answers.flat(), ...localRecentCalls(context)].map((call) => [call.ID, call]));
  return [...known.values()].sort((a, b) => (a.Time < b.Time ? 1 : -1));
}
