// SPDX-License-Identifier: MPL-2.0
// Fetches object IDs and names from the agent for shell completion.

import { type ApiClient, routes } from '@serai/api';
import type { ObjectKind } from './plan.ts';

/**
 * Timeout in milliseconds for the agent's response during shell completion. It is short because the user is waiting.
 */
export const completionTimeoutMs = 1_500;
/**
 * Maximum number of shell completion candidates. Further ones are omitted, since shells prompt before listing hundreds.
 */
export const maxCandidates = 200;

/**
 * Fetches shell completion candidates from the agent: the IDs or names of one kind of API object, such as jobs, that
 * start with a prefix. Returns none on an error or timeout.
 */
export async function objectNames(
  client: ApiClient,
  of: { readonly kind: ObjectKind; readonly prefix: string },
): Promise<readonly string[]> {
  const signal = AbortSignal.timeout(completionTimeoutMs);
  try {
    const found = await fetchNames(client, { ...of, signal });
    return found.filter((name) => name.startsWith(of.prefix)).slice(0, maxCandidates);
  } catch {
    // Completion cannot show errors.
    return [];
  }
}

async function fetchNames(
  client: ApiClient,
  of: { readonly kind: ObjectKind; readonly prefix: string; readonly signal: AbortSignal },
): Promise<readonly string[]> {
  const { kind, prefix, signal } = of;
  switch (kind) {
    case 'regions':
      return (await client.value(routes.status.regions, { signal })) ?? [];
    case 'namespaces': {
      const found = (await client.value(routes.namespaces.list, { signal, options: { prefix } })) ?? [];
      return found.map(({ Name }) => Name);
    }
    case 'node_pools': {
      const found = (await client.value(routes.nodePools.list, { signal, options: { prefix } })) ?? [];
      return found.map(({ Name }) => Name);
    }
    case 'servers': {
      const { Members } = await client.value(routes.agent.members, { signal });
      return (Members ?? []).map(({ Name }) => Name);
    }
    case 'scaling_policy': {
      const found = (await client.value(routes.scaling.policies, { signal, options: { prefix } })) ?? [];
      return found.map(({ ID }) => ID);
    }
    default:
      return search(client, of);
  }
}

async function search(
  client: ApiClient,
  of: { readonly kind: ObjectKind; readonly prefix: string; readonly signal: AbortSignal },
): Promise<readonly string[]> {
  const body = { Prefix: of.prefix, Context: of.kind };
  const { Matches } = await client.value(routes.search.prefix, { body, signal: of.signal });
  return Object.values(Matches ?? {}).flatMap((ids) => ids ?? []);
}
