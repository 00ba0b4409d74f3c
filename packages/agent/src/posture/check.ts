// SPDX-License-Identifier: MPL-2.0
// The types of security checks, which are functions of a cluster's facts, and helpers to write them.

import type {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLToken,
  AgentFacts,
  HostVolume,
  Job,
  Namespace,
  Node,
  OpenPorts,
  QuotaSpec,
  SentinelPolicy,
  Task,
  TaskGroup,
} from '@serai/api';
import type { PolicyRule } from '#acl';
import { shellQuote } from '#base';

/**
 * A snapshot of a region's tokens, policies, jobs and agent settings, which the cluster security audit inspects for
 * weaknesses. Times are Unix milliseconds.
 */
export interface ClusterFacts {
  readonly region: string;
  readonly nowMs: number;
  readonly agents: readonly AgentFacts[];
  /** The agents that did not respond, and why. */
  readonly silent: readonly { readonly name: string; readonly error: string }[];
  readonly tokens: readonly Omit<ACLToken, 'SecretID'>[];
  /** The IDs of the servers, which are also the accessor IDs of the tokens that joined servers have for their CLIs. */
  readonly serverIds?: readonly string[];
  /** The names of the invited CLI contexts, by the accessor IDs of their tokens. */
  readonly invitedContexts?: ReadonlyMap<string, string>;
  readonly policies: readonly (ACLPolicy & { readonly parsed: readonly PolicyRule[] })[];
  readonly roles: readonly ACLRole[];
  readonly authMethods: readonly ACLAuthMethod[];
  readonly bindingRules: readonly ACLBindingRule[];
  readonly namespaces: readonly Namespace[];
  readonly quotas?: readonly QuotaSpec[];
  readonly nodes: readonly Node[];
  readonly jobs: readonly Job[];
  /** Dynamic host volumes. Agents report their static ones. */
  readonly hostVolumes?: readonly HostVolume[];
  readonly sentinelPolicies: readonly SentinelPolicy[];
  /** The region's built-in CAs. */
  readonly cas: readonly {
    readonly name: string;
    readonly notAfterMs: number;
    readonly isActive: boolean;
  }[];
  readonly joinTokens: readonly {
    readonly name: string;
    readonly expiresMs: number;
    readonly usesLeft: number;
    /** The policies that it grants, if it is an invitation. */
    readonly policies?: readonly string[];
  }[];
  /** When the newest gossip key came into use. `rootKeyMs` is the same for the active root key. */
  readonly gossipKeyMs: number;
  readonly rootKeyMs: number;
  /** undefined: the catalog is disabled, or the region has no ACLs. */
  readonly catalog?: CatalogFacts | undefined;
  /** Vault clusters that tasks log in to with their workload identity. */
  readonly identityVaults?: readonly { readonly name: string; readonly address: string }[];
  /** The published ports through which services with a mesh sidecar can be reached directly. */
  readonly meshBypasses?: readonly Readonly<
    Record<'job' | 'namespace' | 'service' | 'label', string> & { byAddressMode?: true }
  >[];
  /** The route options and run variables that Compose projects show in plain text. */
  readonly exposedValues?: readonly {
    readonly job: string;
    readonly namespace: string;
    readonly place: 'tags' | 'earlier versions' | 'variables';
    readonly names: readonly string[];
  }[];
  /** The unfinished jobs that the current rules of their namespace would reject. */
  readonly deniedJobs?: readonly Readonly<Record<'job' | 'namespace' | 'reason', string>>[];
  /** The jobs that must obey outbound rules, and have an allocation for which they are not enforced. */
  readonly unenforcedEgress?: readonly Readonly<Record<'job' | 'namespace' | 'node' | 'reason', string>>[];
  /** The stopped allocations that a shutdown delay or a poststop task keeps running. */
  readonly lingeringAllocs?: readonly LingeringAlloc[];
  /** The unfinished allocations on a node outside their job's node pool. */
  readonly misplacedAllocs?: readonly Readonly<
    Record<'id' | 'job' | 'namespace' | 'jobPool' | 'node' | 'nodePool', string>
  >[];
  /** The namespaces that allow raw_exec in confined jobs, each with the command that ends this. */
  readonly rawExecGrants?: readonly Readonly<Record<'namespace' | 'withdrawal', string>>[];
  readonly rawExecExposures?: readonly RawExecExposure[];
  /** The ports of jobs that are open to everyone. */
  readonly openPorts?: readonly OpenPorts[];
  /** The hosts that namespaces other than `default` publish without a reservation. */
  readonly unreservedHosts?: readonly { readonly Name: string; readonly Namespace: string }[];
  readonly unfinishedLockouts?: readonly UnfinishedWork[];
  readonly unfinishedRotations?: readonly UnfinishedWork[];
  /** Deleted objects, with what still refers to their names. */
  readonly leftovers?: readonly { readonly object: string; readonly references: readonly string[] }[];
  readonly confinesTenants?: boolean;
  /** The namespaces that are exempt from a scheduler setting, each with that setting. */
  readonly exemptNamespaces?: Readonly<Record<string, string>>;
  /** If the cluster does not confine tenants: the jobs that doing so could affect. */
  readonly unconfinedJobs?: readonly string[];
  /** If confined tasks on the host's network reach other namespaces: the jobs that may have some. */
  readonly openNetworkJobs?: readonly string[] | undefined;
}

/**
 * What the security checks know about the ACLs of the Consul-compatible catalog, such as the anonymous token's
 * privileges.
 */
export interface CatalogFacts {
  /** Writes and sensitive reads of the anonymous token, such as `key:write`. */
  readonly anonymousPrivileges: readonly string[];
  /** Present if the catalog was bootstrapped without authentication. `accessorId`: its token, if that still exists. */
  readonly openBootstrap?: { readonly accessorId: string | undefined } | undefined;
  /** Other catalog tokens that may write ACLs or read the gossip key. */
  readonly privilegedTokens: readonly { readonly accessorId: string; readonly description: string }[];
}

/** A lockout or CA rotation that is not finished, with the command that finishes it. */
export interface UnfinishedWork {
  readonly name: string;
  readonly why: string;
  readonly command: string;
  /** It is not reported before this time. */
  readonly fromMs?: number;
}

/** A stopped allocation whose job can keep its tasks running indefinitely, even after a purge. */
export interface LingeringAlloc {
  readonly id: string;
  readonly job: string;
  readonly namespace: string;
  /** Why its namespace does not allow it, or '' if it does. */
  readonly denial: string;
  readonly usesRawExec: boolean;
}

/** A namespace in which someone without a management token can run raw_exec tasks. */
export interface RawExecExposure {
  readonly namespace: string;
  /** Descriptions of who may submit jobs: `token 5e2cb6f0 "ci"`. */
  readonly submitters: readonly string[];
  /** Names of the nodes with raw_exec that its jobs can be placed on. */
  readonly nodes: readonly string[];
  /** If the namespace denies or confines new raw_exec jobs: the IDs of those with an unconfined version that can still run. */
  readonly remainingJobs?: readonly string[];
}

/** The severity of a finding in the cluster security audit. */
export type Severity = 'high' | 'medium' | 'low';

/** One finding of a security check: where it is, what is wrong, and how to fix it. */
export interface CheckFinding {
  readonly where: string;
  readonly what: string;
  /** A command, or a setting of the agent named in `where`. */
  readonly fix: string;
  /** Overrides the check's severity. */
  readonly severity?: Severity;
  /** `fix` is a command that does not affect running workloads. */
  readonly safe?: boolean;
}

/** A security check: its description, and the function that finds violations in a cluster's facts. */
export interface SecurityCheck {
  readonly id: string;
  readonly severity: Severity;
  /** The property that holds if nothing is found. */
  readonly title: string;
  /** The risk if it does not hold. */
  readonly why: string;
  readonly find: (facts: ClusterFacts) => readonly CheckFinding[];
}

/** Advice of the security audit that affects no score, exit code or alert. Its title names what it reports. */
export type SecurityNote = Omit<SecurityCheck, 'severity'>;

/**
 * Builds the function with which a check of the cluster security audit reports one finding for each agent that the
 * predicate `isWeak` matches.
 */
export function agentCheck(
  isWeak: (agent: AgentFacts, facts: ClusterFacts) => boolean | undefined,
  what: (agent: AgentFacts) => Omit<CheckFinding, 'where'>,
): SecurityCheck['find'] {
  return (facts) =>
    facts.agents
      .filter((agent) => isWeak(agent, facts))
      .map((agent) => ({ where: `agent ${agent.Name}`, ...what(agent) }));
}

/** Returns the command with which the security audit tells an operator to stop a job. Tenants choose IDs, so it quotes them. */
export function stopJobCommand({ ID, Namespace }: Pick<Job, 'ID' | 'Namespace'>): string {
  return `serai job stop -namespace=${Namespace} ${ID.startsWith('-') ? '-- ' : ''}${shellQuote(ID)}`;
}

/** A task together with its job and group. */
export interface TaskInJob {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
}

/**
 * Builds the function with which a check of the cluster security audit reports the tasks that the predicate `isWeak`
 * matches, as one finding per running job.
 */
export function taskCheck(
  isWeak: (placed: TaskInJob) => boolean,
  what: (placed: TaskInJob) => Omit<CheckFinding, 'where'>,
): SecurityCheck['find'] {
  return ({ jobs }) =>
    jobs
      .filter(({ Stop }) => !Stop)
      .flatMap((job) => {
        const tasks = (job.TaskGroups ?? []).flatMap((group) =>
          (group.Tasks ?? []).map((task) => ({ job, group, task })),
        );
        const [first, ...more] = tasks.filter(isWeak);
        if (!first) return [];
        const others = more.length > 0 ? ` and ${more.length} more` : '';
        const where = `job ${job.ID} (${job.Namespace}), task ${first.group.Name}/${first.task.Name}${others}`;
        return [{ where, ...what(first) }];
      });
}

/**
 * Returns an option of a task's driver `config` as a string ('' if unset), so that the security audit treats `true` and
 * `"true"` alike, as drivers do.
 */
export function driverOption({ task }: Pick<TaskInJob, 'task'>, name: string): string {
  const value = task.Config?.[name];
  return value === undefined || value === null
    ? ''
    : typeof value === 'object'
      ? JSON.stringify(value)
      : String(value);
}
