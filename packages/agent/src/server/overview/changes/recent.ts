// SPDX-License-Identifier: MPL-2.0
// Collects the recent API calls of all servers in the region.

import { make, Overview_ServerCalls, type RecentCall } from '@serai/api';
import { type LoggedCall, objectText } from '#audit';
import type { OverviewContext } from '../context.ts';

/** Timeout for fetching another server's recent calls, in milliseconds. */
const fetchTimeoutMs = 3_000;

/** Returns this server's recent API calls. */
export function localRecentCalls({ recentCalls, options }: OverviewContext): RecentCall[] {
  return (recentCalls?.() ?? []).map((call) => toApiCall(call, options.name));
}

function toApiCall(call: LoggedCall, agent: string): RecentCall {
  return {
    ID: call.id,
    Time: call.time,
    Operation: call.operation,
    ...(call.purge && { Purge: true }),
    Object: call.operation === 'alloc.exec' ? objectText(call) : call.object,
    Namespace: call.namespace,
    AccessorID: call.accessorId,
    TokenName: call.name,
    Address: call.address,
    Status: call.status,
    Error: call.error,
    ExplanationID: call.explanationId,
    Agent: agent,
  };
}

/** The recent API calls of all servers in the region. */
interface RegionCalls {
  /** newest first */
  readonly calls: readonly RecentCall[];
  /** Names of the servers that did not respond. */
  readonly silent: readonly string[];
}

/** Fetches and merges the recent API calls of all servers in the region. */
export async function fetchRegionCalls(
  context: OverviewContext,
  of: { readonly token: string; readonly signal: AbortSignal },
): Promise<RegionCalls> {
  const args = make(Overview_ServerCalls.request, { Region: context.options.region, AuthToken: of.token });
  const silent: string[] = [];
  const answers = await Promise.all(
    context.servers.livePeers.map((peer) =>
      context.calls
        .to(peer)
        .call(Overview_ServerCalls, args, { signal: of.signal, timeoutMs: fetchTimeoutMs })
        .then(
          ({ Calls }) => Calls ?? [],
          () => {
            silent.push(peer.name);
            return [];
          },
        ),
    ),
  );
  // Both servers record a forwarded call.
  const known = new Map([...answers.flat(), ...localRecentCalls(context)].map((call) => [call.ID, call]));
  return { calls: [...known.values()].sort((a, b) => (a.Time < b.Time ? 1 : -1)), silent };
}
