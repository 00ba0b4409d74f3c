// SPDX-License-Identifier: MPL-2.0
// Security checks of what is running, which may differ from what nodes would accept now.

import { type CheckFinding, type ClusterFacts, type SecurityCheck, stopJobCommand } from '../check.ts';

/** How to end an allocation that was stopped already, on which stopping its job again has no effect. */
function endAllocCommands(namespace: string, id: string): string {
  const target = `-namespace=${namespace} ${id}`;
  return `serai alloc stop -no-shutdown-delay ${target}; then, for a poststop task: serai alloc signal -s SIGKILL ${target}`;
}

const lingeringIds = ({ lingeringAllocs = [] }: ClusterFacts): ReadonlySet<string> =>
  new Set(lingeringAllocs.map(({ id }) => id));

function deniedLingeringAllocs({ lingeringAllocs = [] }: ClusterFacts): CheckFinding[] {
  return lingeringAllocs
    .filter(({ denial }) => denial !== '')
    .map(({ id, job, namespace, denial, usesRawExec }) => ({
      where: `job ${job} (${namespace}), allocation ${id.slice(0, 8)}`,
      what: `it was stopped but is still running, and its namespace does not allow it: ${denial}`,
      fix: endAllocCommands(namespace, id),
      // Until the job was stopped, `tenant-raw-exec` reported it with this severity.
      ...(usesRawExec && { severity: 'high' as const }),
    }));
}

function reportedTasks(isDenied: boolean, prefix: string): SecurityCheck['find'] {
  return (facts) => {
    const lingering = lingeringIds(facts);
    return facts.agents.flatMap(({ Name, Tasks }) =>
      (Tasks ?? [])
        .filter(({ Denied }) => Denied === isDenied)
        .map(({ AllocID, Namespace, JobID, Task, Reason }) => ({
          where: `job ${JobID} (${Namespace}), task ${Task} of allocation ${AllocID.slice(0, 8)} on ${Name}`,
          what: `${prefix}: ${Reason}`,
          fix: lingering.has(AllocID)
            ? endAllocCommands(Namespace, AllocID)
            : stopJobCommand({ ID: JobID, Namespace }),
        })),
    );
  };
}

/** The security checks of running tasks and their placement. */
export const runningTaskChecks: readonly SecurityCheck[] = [
  {
    id: 'task-denied',
    severity: 'high',
    title: 'Running tasks use only what their node allows',
    why: 'a task keeps the access that it was started with until it stops',
    find: reportedTasks(true, 'it is running, but its node would now refuse to start it'),
  },
  {
    id: 'task-host-access',
    severity: 'medium',
    title: 'Running tasks are isolated from their host',
    why: "a task with host access can reach the agent's files or other tenants' tasks",
    find: reportedTasks(false, 'it uses host access; a node without that access would reject it with'),
  },
  {
    id: 'alloc-node-pool',
    severity: 'high',
    title: "Allocations run in their job's node pool",
    why: 'they share a machine with the jobs that the pool should keep away from them',
    find: (facts) => {
      const lingering = lingeringIds(facts);
      return (facts.misplacedAllocs ?? []).map(({ id, job, namespace, jobPool, node, nodePool }) => ({
        where: `job ${job} (${namespace}), allocation ${id.slice(0, 8)}`,
        what: `its job belongs in the pool ${jobPool}, but its node ${node} is in ${nodePool}`,
        fix: lingering.has(id)
          ? endAllocCommands(namespace, id)
          : `serai alloc stop -namespace=${namespace} ${id}; or set client { node_pool = "${jobPool}" } on that node and restart it`,
      }));
    },
  },
  {
    id: 'job-denied',
    severity: 'medium',
    title: 'Jobs use only what their namespace allows',
    why: 'a job keeps the drivers, networks and node pool that it was submitted with',
    find: (facts) => [
      ...(facts.deniedJobs ?? []).map(({ job, namespace, reason }) => ({
        where: `job ${job} (${namespace})`,
        what: `its namespace would now reject it: ${reason}`,
        fix: `correct and resubmit the job, or stop it: ${stopJobCommand({ ID: job, Namespace: namespace })}`,
      })),
      ...deniedLingeringAllocs(facts),
    ],
  },
];
