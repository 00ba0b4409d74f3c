// SPDX-License-Identifier: MPL-2.0
// Hypothetical states for dry runs of the scheduler.

import type { StateView } from './fleet/state-view.ts';

type Lookups = Omit<StateView, 'index' | 'changedNodesSince'>;

/** Every lookup must be listed, because the scheduler treats a missing one as "there are none". */
const lookups: Readonly<Record<keyof Lookups, true>> = {
  nodes: true,
  node: true,
  namespace: true,
  nodePool: true,
  allocsByNode: true,
  nodeAllocs: true,
  alloc: true,
  allocsByJob: true,
  allocsIncludingPurged: true,
  job: true,
  jobVersion: true,
  latestDeployment: true,
  deploymentsIncludingPurged: true,
  schedulerConfig: true,
  hasCurrentSchema: true,
  quotaOf: true,
  heldPorts: true,
  hostVolume: true,
  hostVolumesOf: true,
  volumeClaims: true,
  volumeRecords: true,
  reportedChecks: true,
  csiVolume: true,
  csiClaims: true,
  hasCsiController: true,
};

/** Returns the scheduler's view of a cluster state in which some lookups, such as `job`, are replaced for a dry run. */
export function overlayState(state: StateView, replaced: Partial<Lookups>): StateView {
  const names = Object.keys(lookups) as (keyof Lookups)[];
  const forwarded = Object.fromEntries(names.map((name) => [name, state[name]?.bind(state)])) as Lookups;
  return { index: state.index, ...forwarded, ...replaced };
}
