// SPDX-License-Identifier: MPL-2.0
// Every change of an allocation goes through here, so that summary, deployment, services, quota and job
// status follow it.

import type { Allocation } from '@serai/api';
import { hasFinished, isClientTerminal, isTerminal } from '#model';
import type { Tx } from '../../tx.ts';
import { DeploymentCounts } from '../deployment-counts.ts';
import { TouchedJobs } from '../job/job-status.ts';
import { SummaryChanges } from '../job/job-summary.ts';
import { QuotaChanges } from '../quota.ts';
import { deleteServicesOfAlloc } from '../service.ts';
import { nsToIso } from '../timestamp.ts';
import { allocRow } from './alloc-row.ts';

/**
 * Writes allocations and keeps job summaries, deployments, services, quotas and job status consistent with them. Use
 * one per operation and call `finish` at the end.
 */
export class AllocWriter {
  readonly #tx: Tx;
  readonly #nowNs: number;
  readonly #summaries: SummaryChanges;
  readonly #deployments: DeploymentCounts;
  readonly #jobs: TouchedJobs;
  readonly #quotas: QuotaChanges;

  constructor(tx: Tx, nowNs: number) {
    this.#tx = tx;
    this.#nowNs = nowNs;
    this.#summaries = new SummaryChanges(tx);
    this.#deployments = new DeploymentCounts(tx, nowNs);
    this.#jobs = new TouchedJobs(tx);
    this.#quotas = new QuotaChanges(tx);
  }

  /** Writes an allocation. `byServer` also advances AllocModifyIndex, which tells the client to fetch it. */
  put(before: Allocation | undefined, after: Allocation, options: { byServer: boolean }): Allocation {
    const { index } = this.#tx;
    const row = allocRow(this.#healthyIfFinished(after), {
      CreateIndex: before?.CreateIndex ?? index,
      ModifyIndex: index,
      AllocModifyIndex: options.byServer ? index : (before?.AllocModifyIndex ?? index),
      CreateTime: before?.CreateTime ?? (after.CreateTime === 0 ? this.#nowNs : after.CreateTime),
      ModifyTime: this.#nowNs,
    });
    this.#summaries.add(before, row);
    this.#deployments.add(before, row);
    this.#tx.put('allocs', row);
    if (isClientTerminal(row)) deleteServicesOfAlloc(this.#tx, row.ID);
    if (!before || isTerminal(before) !== isTerminal(row)) this.#jobs.add(row);
    this.#quotas.add(before, row);
    return row;
  }

  /** An allocation that has done its work counts as healthy. Its client no longer tracks its health. */
  #healthyIfFinished(alloc: Allocation): Allocation {
    if (alloc.DeploymentStatus?.Healthy === true || !hasFinished(alloc)) return alloc;
    const status = {
      Healthy: true,
      Canary: false,
      Timestamp: nsToIso(this.#nowNs),
      ModifyIndex: this.#tx.index,
    };
    return { ...alloc, DeploymentStatus: status };
  }

  finish(): void {
    this.#summaries.apply();
    this.#deployments.apply();
    this.#jobs.apply();
    this.#quotas.apply();
  }
}
