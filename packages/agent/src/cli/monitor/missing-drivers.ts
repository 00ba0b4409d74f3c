// SPDX-License-Identifier: MPL-2.0
// Why groups could not be placed, with the names of the drivers that are missing and the way to get them. The reasons of an
// evaluation have neither; job and nodes know both.

import {
  type AllocMetric,
  type Evaluation,
  type Input,
  type JobSpec,
  type NodeListStub,
  routes,
} from '@serai/api';
import { driverAdvice, isDriverUsable } from '#model';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { isCanceled } from '../failure.ts';
import {
  driversOf,
  type FailedGroup,
  failedGroups,
  missingDriversReason,
} from '../sections/placement-failures.ts';

type FailedGroups = Readonly<Record<string, AllocMetric>> | null;
type JobDrivers = Pick<Input<JobSpec>, 'TaskGroups'>;

export interface ExplainedFailures {
  readonly groups: readonly FailedGroup[];
  /** a sentence for each driver that no node has */
  readonly advice: readonly string[];
}

/** With less to say for a user who may see neither job nor nodes. */
export async function explainFailures(
  { api, signal }: { readonly api: Api; readonly signal: CommandContext['signal'] },
  of: { readonly failed: FailedGroups; readonly job: () => Promise<JobDrivers> },
): Promise<ExplainedFailures> {
  const lacking = Object.entries(of.failed ?? {})
    .filter(([, metric]) => metric.ConstraintFiltered?.[missingDriversReason])
    .map(([name]) => name);
  if (lacking.length === 0) return { groups: failedGroups(of.failed), advice: [] };
  const unless = (error: unknown): undefined => {
    if (isCanceled(error)) throw error;
  };
  const [job, nodes] = await Promise.all([
    of.job().catch(unless),
    api.client.value(routes.nodes.list, { signal }).catch(unless),
  ]);
  const groups = failedGroups(of.failed, job);
  return { groups, advice: job && nodes ? missingDrivers(job, lacking, nodes) : [] };
}

/** Without what a warning of the job has said before. */
export function untold(advice: readonly string[], warnings: string): readonly string[] {
  return advice.filter((text) => !warnings.includes(text.slice(text.indexOf(': ') + 2)));
}

export function explainEvaluation(
  api: Api,
  { signal }: Pick<CommandContext, 'signal'>,
  { FailedTGAllocs: failed, JobID, Namespace }: Evaluation,
): Promise<ExplainedFailures> {
  const job = (): Promise<JobDrivers> =>
    api.client.value(routes.jobs.get, { params: { id: JobID }, options: { namespace: Namespace }, signal });
  return explainFailures({ api, signal }, { failed, job });
}

/** What to do for each driver of these groups that no node has. */
export function missingDrivers(
  job: JobDrivers,
  groups: readonly string[],
  nodes: readonly Pick<NodeListStub, 'Name' | 'Drivers'>[],
): string[] {
  const wanted = new Set(groups.flatMap((name) => driversOf(job, name)));
  return [...wanted]
    .filter((driver) => !nodes.some((node) => isDriverUsable(driver, node)))
    .map((driver) => `No client has the driver ${driver}: ${driverAdvice(driver, nodes)}`);
}
