// SPDX-License-Identifier: MPL-2.0
// Shell completion: reads the line from COMP_LINE and COMP_POINT, and prints one candidate per line. A shell that
// splits words at "=" passes the last piece as the second argument, and only that piece is replaced.

import { ApiClient, type ApiTransport, routes } from '@serai/api';
import { apiFlags } from '../api-flags.ts';
import { nodeTransport } from '../connection/api.ts';
import { serversToTry } from '../connection/server-failover.ts';
import { apiSettings, type Environment } from '../connection/settings.ts';
import { parseFlags } from '../flags.ts';
import { typedLine } from './line.ts';
import { type CompletionPlan, type ObjectKind, planCompletion } from './plan.ts';

/**
 * Timeout in milliseconds for the agent's response during shell completion. It is short because the user is waiting.
 */
const completionTimeoutMs = 1_500;
/**
 * Maximum number of shell completion candidates. Further ones are omitted, since shells prompt before listing hundreds.
 */
const maxCandidates = 200;

/**
 * Fetches shell completion candidates from the agent: the IDs or names of one kind of API object, such as jobs, that
 * start with a prefix. Returns none on an error or timeout.
 */
async function objectNames(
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

interface CompletionInput {
  readonly env: Environment;
  /** The shell's arguments: the command, the current word and the previous word. */
  readonly argv: readonly string[];
  /** Replaces the connection to the agent, for tests. */
  readonly transport?: ApiTransport;
}

/** Returns the completion candidates for the command line in COMP_LINE. */
export async function completionCandidates({
  env,
  argv,
  transport,
}: CompletionInput): Promise<readonly string[]> {
  const point = Number(env['COMP_POINT']);
  const hasCursor = env['COMP_POINT'] !== undefined && Number.isInteger(point) && point >= 0;
  // Shells count bytes, so a line with multibyte characters is cut too late rather than too early.
  const line = typedLine(env['COMP_LINE'] ?? '', hasCursor ? point : undefined);
  const plan = await planCompletion(line);
  const objects = plan.objects === undefined ? [] : await fromAgent(plan, { env, transport });
  const all = [...plan.words, ...objects.map((name) => plan.lead + name)];
  return all.map(prefixStripper(line.current, argv[1]));
}

async function fromAgent(
  plan: CompletionPlan,
  of: { readonly env: Environment; readonly transport: ApiTransport | undefined },
): Promise<readonly string[]> {
  if (plan.objects === undefined) return [];
  try {
    const settings = apiSettings(parseFlags(apiFlags, plan.settings).flags, of.env);
    const { region, namespace, token, saved, anyServer } = settings;
    // There is no time to fail over, so it asks only the server that commands try first.
    const [address = settings.address] = saved && anyServer ? serversToTry(saved) : [];
    const own = of.transport ? undefined : nodeTransport({ ...settings, address });
    const transport = of.transport ?? own?.send;
    if (!transport) return [];
    const names = await objectNames(new ApiClient({ region, namespace, token }, { transport }), plan.objects);
    own?.close();
    return names;
  } catch {
    return [];
  }
}

/** Returns a function that strips a prefix such as `-namespace=` if the shell replaces only what follows it. */
function prefixStripper(current: string, word: string | undefined): (candidate: string) => string {
  const at = current.lastIndexOf('=') + 1;
  const breaks =
    word !== undefined && at > 0 && (word === current.slice(at) || (word === '=' && at === current.length));
  return breaks ? (candidate) => candidate.slice(at) : (candidate) => candidate;
}
