// SPDX-License-Identifier: MPL-2.0
// Evaluates the stored Sentinel policies against a job.

import type { Job, SentinelPolicy, Task } from '@serai/api';
import { AppError, type SlicedWork } from '#base';
import { elevatedCommandsOf, maxTaskCommands, tasksOf } from '#model';
import { formatTrace, nomadImport, Policy, type PolicyInput, submissionGlobals } from '#sentinel';
import type { StateReader } from '#state';
import type { AdmissionResult, Submitter } from './rule.ts';

const imports = new Map([['nomad', nomadImport]]);

/** Parsed policies, cached by their immutable rows. */
const read = new WeakMap<SentinelPolicy, Policy>();

/** Parses a stored Sentinel policy, with caching. @throws AppError `invalid` with line and column */
export function parseSentinelPolicy(row: SentinelPolicy): Policy {
  let policy = read.get(row);
  if (!policy) {
    policy = new Policy(row.Name, row.Policy ?? '', { imports });
    read.set(row, policy);
  }
  return policy;
}

/** The job submission that Sentinel policies evaluate. */
interface SentinelSubmission {
  readonly job: Job;
  readonly state: StateReader;
  readonly submitter: Submitter;
  readonly nowMs: number;
}

/** Evaluates every applicable Sentinel policy against a job, yielding after each. */
export function* evaluateSentinelPolicies({
  job,
  state,
  submitter,
  nowMs,
}: SentinelSubmission): SlicedWork<AdmissionResult> {
  const policies = [...state.list('sentinelPolicies')].filter(
    ({ Namespace }) => (Namespace ?? '') === '' || Namespace === job.Namespace,
  );
  if (policies.length === 0) return {};
  const variants = variantsOf(job).map((each) => globalsOf({ job: each, state, submitter }));
  const errors: string[] = [];
  const warnings: string[] = [];
  const deniedBy: string[] = [];
  for (const row of policies) {
    let failure: string | undefined;
    for (const globals of variants) {
      failure ??= failureOf(row, { globals, nowMs });
      yield;
    }
    if (failure === undefined) continue;
    const isLetThrough =
      row.EnforcementLevel === 'advisory' ||
      (row.EnforcementLevel === 'soft-mandatory' && submitter.overrides);
    // The submitter may not be allowed to read the policy.
    const description = row.Description && `\n\nDescription: ${row.Description.replace(/\s+/g, ' ')}`;
    const report = `${description}\n${failure}`;
    if (isLetThrough) {
      warnings.push(`${row.Name} : Result: false (allowed failure based on level)${report}`);
      continue;
    }
    errors.push(`${row.Name} : Result: false${hintFor(row)}${report}`);
    deniedBy.push(`Sentinel policy ${row.Name} (${row.EnforcementLevel})`);
  }
  return { errors, warnings, deniedBy };
}

/**
 * Returns a job, and copies in which its tasks have the user and privileges of their first, second and further elevated
 * commands. So a policy about tasks also binds their `post_start` and `pre_stop` commands.
 */
function variantsOf(job: Job): Job[] {
  const elevate = (task: Task, at: number): Task => {
    const { User, Privileged } = elevatedCommandsOf(task)[at] ?? {};
    const Config = Privileged ? { ...task.Config, privileged: true } : task.Config;
    return { ...task, User: User || task.User, Config };
  };
  const most = tasksOf(job).reduce((count, task) => Math.max(count, elevatedCommandsOf(task).length), 0);
  // A valid task has at most `maxTaskCommands` of each of the two kinds.
  const copies = Array.from({ length: Math.min(most, 2 * maxTaskCommands) }, (_, at) => ({
    ...job,
    TaskGroups: (job.TaskGroups ?? []).map((group) => ({
      ...group,
      Tasks: (group.Tasks ?? []).map((task) => elevate(task, at)),
    })),
  }));
  return [job, ...copies];
}

/** Runs one Sentinel policy against a job. Returns its failure report, or undefined if the job passes. */
export function testSentinelPolicy(row: SentinelPolicy, submission: SentinelSubmission): string | undefined {
  return variantsOf(submission.job)
    .values()
    .map((job) => failureOf(row, { globals: globalsOf({ ...submission, job }), nowMs: submission.nowMs }))
    .find((failure) => failure !== undefined);
}

function globalsOf({
  job,
  state,
  submitter,
}: Omit<SentinelSubmission, 'nowMs'>): ReturnType<typeof submissionGlobals> {
  return submissionGlobals({
    job,
    existing: state.job(job.Namespace, job.ID),
    namespace: state.namespace(job.Namespace),
    token: state.get('aclTokens', submitter.accessorId),
  });
}

function hintFor({ EnforcementLevel }: SentinelPolicy): string {
  return EnforcementLevel === 'soft-mandatory' ? ' (soft-mandatory: use -policy-override to override)' : '';
}

/** Returns the failure report, or undefined if the job passes. A policy that can't be evaluated fails. */
function failureOf(row: SentinelPolicy, input: PolicyInput): string | undefined {
  try {
    const policy = parseSentinelPolicy(row);
    if (policy.run(input).passed) return undefined;
    const { message, position, output, rules } = policy.explain(input);
    const place = position ? `${row.Name}:${position.line}:${position.column}: ` : '';
    const printedLines = output === '' ? [] : ['', 'Print messages:', output.trimEnd()];
    return ['', `${place}${message}`, ...printedLines, '', ...formatTrace(policy, rules)].join('\n');
  } catch (error) {
    return AppError.from(error).message;
  }
}
