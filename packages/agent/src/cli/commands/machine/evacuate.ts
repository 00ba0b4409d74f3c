// SPDX-License-Identifier: MPL-2.0
// Moves the volumes and allocations off a running machine that is being removed.

import {
  failingGroups,
  interruptionWarnings,
  type MachineRemovalPlan,
  routes,
  soleRoleWarnings,
  strandedWarnings,
} from '@serai/api';
import { AppError } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { DrainMonitor } from '../../monitor/drain-monitor.ts';
import { shortId } from '../../output/format.ts';
import { drainWithVolumes, volumesToDrain } from '../backup/drain.ts';
import { warningLines } from '../node/drain.ts';

/** Milliseconds that load balancers get to notice a drained ingress before it stops. */
const balancerDelayMs = 15_000;

/** What moving a machine's work involves. */
interface Evacuation {
  readonly notes: readonly string[];
  /** What would stay down. */
  readonly outages: readonly string[];
}

/** Previews draining a node and moving its volumes: `notes` are temporary effects, and `outages` what would stay down. */
export async function previewEvacuation(api: Api, nodeId: string): Promise<Evacuation> {
  const volumes = await volumesToDrain(api, nodeId);
  const impact = await api.client.value(routes.overview.impact, { query: { action: 'drain', node: nodeId } });
  const moves = volumes.map(
    ({ Namespace, Name }) => `Volume ${Name} (${Namespace}) moves, and its jobs stop briefly.`,
  );
  const waits = failingGroups(impact).map((line) => `The removal waits for ${line}.`);
  const movingWithVolumes = volumes.flatMap(({ AllocIDs }) => AllocIDs ?? []);
  return {
    notes: [...moves, ...warningLines(interruptionWarnings(impact)), ...waits],
    outages: warningLines([
      ...soleRoleWarnings(impact),
      ...strandedWarnings(impact, movingWithVolumes, 'they go down, or hold up the removal'),
    ]),
  };
}

/**
 * Drains a node, moves its volumes, and returns once nothing runs on it. A rerun waits for the drain that is under way.
 * `Deadline: 0` means none, so nothing is stopped by force. @throws Error if a volume can't move, or the drain is canceled
 */
export async function evacuate(context: CommandContext, api: Api, plan: MachineRemovalPlan): Promise<void> {
  const { NodeID, Name, HasIngress } = plan;
  const Meta = { message: 'serai machine remove' };
  await drainWithVolumes(context, api, { NodeID, Deadline: 0, IgnoreSystemJobs: false, Meta });
  await printBatchJobs(context, api, NodeID);
  await new DrainMonitor(api, context, { nodeId: NodeID, ignoreSystem: false }).follow();

  if (HasIngress) {
    context.ui.output('==> Waiting for load balancers to notice');
    await context.clock.sleep(balancerDelayMs, context.signal);
  }
  const node = await api.client.value(routes.nodes.get, { params: { id: NodeID } });
  if (node.SchedulingEligibility === 'eligible' || node.LastDrain?.Status !== 'complete')
    throw new AppError('conflict', `someone has changed the drain of ${Name}, so it was not removed`);
  if ((await volumesToDrain(api, NodeID)).length > 0)
    throw new AppError('conflict', `a volume has arrived on ${Name}: run this command again`);
}

/** Prints the batch jobs that run on a node, because its drain waits for them to finish. */
async function printBatchJobs({ ui }: CommandContext, api: Api, id: string): Promise<void> {
  const query = { brief_jobs: true };
  const allocs = (await api.client.value(routes.nodes.allocations, { params: { id }, query })) ?? [];
  const names = allocs
    .filter(({ Job, ClientStatus }) => Job?.Type === 'batch' && ClientStatus === 'running')
    .map(({ JobID, Namespace }) => `${JobID} (${Namespace})`);
  if (names.length === 0) return;
  ui.output(
    `==> Waiting for the batch jobs ${[...new Set(names)].join(', ')}. "serai node drain -enable -force ${shortId(id)}" stops them`,
  );
}
