// SPDX-License-Identifier: MPL-2.0
// What the servers of the region remember of their calls, together.

import { make, Overview_ServerCalls, type RecentCall } from '@serai/api';
import { type LoggedCall, objectText } from '#audit';
import type { OverviewContext } from '../context.ts';

/** For another server to say what it remembers. Milliseconds. */
const askTimeoutMs = 3_000;

export function ownCalls({ recentCalls, options }: OverviewContext): RecentCall[] {
  return (recentCalls?.() ?? []).map((call) => shown(call, options.name));
}

function shown(call: LoggedCall, agent: string): RecentCall {
  return {
    ID: call.id,
    Time: call.time,
    Operation: call.operation,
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

export interface AllCalls {
  /** newest first */
  readonly calls: readonly RecentCall[];
  /** names of servers that did not answer */
  readonly silent: readonly string[];
}

export async function allCalls(
  context: OverviewContext,
  of: { readonly token: string; readonly signal: AbortSignal },
): Promise<AllCalls> {
  const args = make(Overview_ServerCalls.request, { Region: context.options.region, AuthToken: of.token });
  const silent: string[] = [];
  const answers = await Promise.all(
    context.servers.neighbours.map((peer) =>
      context.calls
        .to(peer)
        .call(Overview_ServerCalls, args, { signal: of.signal, timeoutMs: askTimeoutMs })
        .then(
          ({ Calls }) => Calls ?? [],
          () => {
            silent.push(peer.name);
            return [];
          },
        ),
    ),
  );
  // A call that was passed on is known to both servers.
  const known = new Map([...answers.flat(), ...ownCalls(context)].map((call) => [call.ID, call]));
  return { calls: [...known.values()].sort((a, b) => (a.Time < b.Time ? 1 : -1)), silent };
}
