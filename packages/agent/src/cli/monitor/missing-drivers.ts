// SPDX-License-Identifier: MPL-2.0
// Adds missing task drivers, and how to install them, to placement failures. An evaluation does not name them, so
// they are derived from the job and the nodes.

import {
  type AllocMetric,
  type Evaluation,
  type Input,
  type JobSpec,
  type NodeListStub,
  routes,
} from '@serai/api';
import { driverAdvice, isDriverUsable, missingDrivers } from '#model';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { isCanceled } from '../failure.ts';
import { type FailedGroup, failedGroups, groupDrivers } from '../sections/placement-failures.ts';

type FailedGroups = Readonly<Record<string, AllocMetric>> | null;
type JobDrivers = Pick<Input<JobSpec>, 'TaskGroups'>;

/** Placement failures by task group, with advice on missing task drivers. */
export interface ExplainedFailures {
  readonly groups: readonly FailedGroup[];
  /** a sentence for each driver that no node has */
  readonly advice: readonly string[];
}

/**
 * Adds advice on missing task drivers to the placement failures that the CLI prints, if the token can read the job and
 * the nodes.
 */
export async function explainFailures(
  { api, signal }: { readonly api: Api; readonly signal: CommandContext['signal'] },
  of: {
    readonly failed: FailedGroups;
    readonly job: () => Promise<JobDrivers>;
    readonly isCompose?: boolean;
  },
): Promise<ExplainedFailures> {
  const lacking = Object.entries(of.failed ?? {})
    .filter(([, metric]) => metric.ConstraintFiltered?.[missingDrivers])
    .map(([name]) => name);
  if (lacking.length === 0) return { groups: failedGroups(of.failed, undefined, of.isCompose), advice: [] };
  const unless = (error: unknown): undefined => {
    if (isCanceled(error)) throw error;
  };
  const [job, nodes] = await Promise.all([
    of.job().catch(unless),
    api.client.value(routes.nodes.list, { signal }).catch(unless),
  ]);
  const groups = failedGroups(of.failed, job, of.isCompose);
  return { groups, advice: job && nodes ? missingDriverAdvice(job, lacking, nodes) : [] };
}

/** Returns the advice on missing task drivers that a job's submission warnings do not already contain. */
export function withoutRepeatedAdvice(advice: readonly string[], warnings: string): readonly string[] {
  return advice.filter((text) => !warnings.includes(text.slice(text.indexOf(': ') + 2)));
}

/**
 * Returns an evaluation's placement failures for the CLI to print, with advice on installing any task drivers that the
 * nodes lack.
 */
export function explainEvaluation(
  api: Api,
  { signal, composeFlags }: Pick<CommandContext, 'signal' | 'composeFlags'>,
  { FailedTGAllocs: failed, JobID, Namespace }: Evaluation,
): Promise<ExplainedFailures> {
  const job = (): Promise<JobDrivers> =>
    api.client.value(routes.jobs.get, { params: { id: JobID }, options: { namespace: Namespace }, signal });
  return explainFailures({ api, signal }, { failed, job, isCompose: composeFlags !== undefined });
}

/** Returns installation advice for each driver that the groups need and no node has. */
export function missingDriverAdvice(
  job: JobDrivers,
  groups: readonly string[],
  nodes: readonly Pick<NodeListStub, 'Name' | 'Drivers'>[],
): string[] {
  const required = new Set(groups.flatMap((name) => groupDrivers(job, name)));
  return [...required]
    .filter((driver) => !nodes.some((node) => isDriverUsable(driver, node)))
    .map((driver) => `No client has the driver ${driver}: ${driverAdvice(driver, nodes)}`);
}
