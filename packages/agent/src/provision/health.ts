// SPDX-License-Identifier: MPL-2.0
// Waits until a machine's agent runs, and its cluster confirms that.

import { AppError, poll, shellQuote } from '#base';
import type { Cluster, Machine, Members, Session } from './dependencies.ts';
import { type AgentFacts, factsScript, type HostFacts, parseFacts } from './facts.ts';

/** Time in milliseconds for a machine to become healthy after `serai machine` has changed it. After it, the command stops. */
const healthyTimeoutMs = 180_000;
/** Maximum number of times that systemd may restart an agent in that time. With more, it keeps crashing. */
const maxRestarts = 2;

interface Expectation {
  /** How long one process must stay healthy, in milliseconds. */
  readonly stableMs: number;
  /** Returns what else is wrong, if anything. */
  readonly problem?: (agent: AgentFacts, members: Members) => string | undefined;
}

/** Returns a cluster's records of an agent. */
export function recordsOf(
  { servers, nodes }: Members,
  agent: AgentFacts | undefined,
): {
  readonly server: Members['servers'][number] | undefined;
  readonly node: Members['nodes'][number] | undefined;
} {
  return {
    server: servers.find(({ ID }) => ID === agent?.serverId),
    node: nodes.find(({ ID }) => ID === agent?.nodeId),
  };
}

async function problemOf(
  cluster: Cluster,
  { agent }: HostFacts,
  expected: Expectation,
): Promise<string | undefined> {
  if (!agent?.runningVersion) return 'the agent has not started';

  const members = await cluster.members();
  const { server, node } = recordsOf(members, agent);
  if (!server && !node) return 'the cluster does not list it';
  if (server && !server.Healthy) return 'the server is not healthy';
  if (node && node.Status !== 'ready') return `the node is ${node.Status}`;
  // A node counts as ready for minutes while its agent restarts.
  if (node) await cluster.ping(node.ID);
  return expected.problem?.(agent, members);
}

/** Returns the machine as it is once it is healthy. @throws AppError with the problem and the end of the agent's log */
export async function untilHealthy(
  session: Session,
  cluster: Cluster,
  machine: Machine,
  expected: Expectation,
): Promise<Machine> {
  const { host } = machine;
  let { facts } = machine;
  let problem: string | undefined;
  let sinceMs = 0;
  let previousPid = 0;
  let earlierRestarts = Infinity;

  const outcome = await poll(session, { everyMs: 2_000, forMs: healthyTimeoutMs }, async () => {
    const previous = problem;
    try {
      facts = parseFacts(await host.run(factsScript));
      problem = await problemOf(cluster, facts, expected);
    } catch (error) {
      problem = AppError.from(error).message;
    }

    const { pid = 0, restarts = 0 } = facts.agent ?? {};
    if (previous || pid !== previousPid) sinceMs = session.clock.monotonicMs();
    previousPid = pid;
    earlierRestarts = Math.min(earlierRestarts, restarts);
    if (restarts - earlierRestarts > maxRestarts) return 'crashing';
    return !problem && session.clock.monotonicMs() - sinceMs >= expected.stableMs && 'healthy';
  });
  if (outcome === 'healthy') return { host, facts };

  const file = shellQuote(`${facts.agent?.dataDir}/log/serai.log`);
  const log = await host
    .run(`journalctl -q -u serai --since=-10min -n 20 -o cat | grep . || tail -n 20 ${file}`)
    .catch(() => '');
  const reason =
    outcome === 'crashing' ? 'the agent keeps crashing' : (problem ?? 'it does not stay healthy');
  throw new AppError('unavailable', log === '' ? reason : `${reason}. Its log ends with:\n${log.trimEnd()}`, {
    context: { isCrashing: outcome === 'crashing' },
  });
}
