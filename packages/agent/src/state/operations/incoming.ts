// SPDX-License-Identifier: MPL-2.0
// State operations for who may connect to the cluster's machines.

import type { Allocation, OpenPorts } from '@serai/api';
import { isClientTerminal, reachablePortsOf } from '#model';
import type { StateReader } from '../reader.ts';
import { jobKey } from '../tables/keys.ts';
import { networkSettingsKey } from '../tables/network-rows.ts';
import type { Tx } from '../tx.ts';

/** Returns the networks that may reach the API. Empty for all. */
export const apiAllowFrom = (state: StateReader): readonly string[] =>
  state.get('apiLimit', networkSettingsKey)?.AllowFrom ?? [];

/** Limits the API to some networks, or lifts the limit if there are none. */
export function limitApi(tx: Tx, AllowFrom: readonly string[]): void {
  if (AllowFrom.length > 0) tx.put('apiLimit', { AllowFrom });
  else if (apiAllowFrom(tx).length > 0) tx.delete('apiLimit', networkSettingsKey);
}

type JobName = Pick<OpenPorts, 'Namespace' | 'JobID'>;

/** Returns the labels of a job's ports that are open to everyone. */
export const openPortLabels = (state: StateReader, { Namespace, JobID }: JobName): readonly string[] =>
  state.get('openPorts', jobKey(Namespace, JobID))?.Labels ?? [];

/** Replaces the labels of a job's ports that are open to everyone. */
export function setOpenPorts(tx: Tx, job: JobName, labels: readonly string[]): void {
  const { Namespace, JobID } = job;
  if (labels.length > 0) tx.put('openPorts', { Namespace, JobID, Labels: [...new Set(labels)].sort() });
  else if (openPortLabels(tx, job).length > 0) tx.delete('openPorts', jobKey(Namespace, JobID));
}

/** Returns the host ports of an allocation that has not ended, and the job in whose name they are opened. */
export function portsInUse(alloc: Allocation): {
  readonly job: JobName;
  readonly ports: ReturnType<typeof reachablePortsOf>;
} {
  return {
    job: { Namespace: alloc.Namespace, JobID: alloc.Job?.ParentID || alloc.JobID },
    ports: isClientTerminal(alloc) ? [] : reachablePortsOf(alloc),
  };
}
