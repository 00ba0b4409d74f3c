// SPDX-License-Identifier: MPL-2.0
// State operations for who may connect to the cluster's machines.

import type { Allocation, OpenPorts, Port } from '@serai/api';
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

/** Whether a port of one of a job's allocations is open to everyone. */
export function isPortOpen(
  state: StateReader,
  { Namespace, JobID }: JobName,
  { label, port, isStatic }: ReturnType<typeof reachablePortsOf>[number],
): boolean {
  const { Labels, Static } = state.get('openPorts', jobKey(Namespace, JobID)) ?? {};
  if (!isStatic) return Labels?.includes(label) === true;
  return Static?.some(({ Label, Value }) => Label === label && Value === port) === true;
}

/** Opens ports of a job to everyone, besides those that are open. */
export function openJobPorts(tx: Tx, { Namespace, JobID }: JobName, ports: readonly Port[]): void {
  if (ports.length === 0) return;
  const before = tx.get('openPorts', jobKey(Namespace, JobID));
  const Labels = [...new Set([...(before?.Labels ?? []), ...ports.map(({ Label }) => Label)])].sort();
  const statics = [...(before?.Static ?? []), ...ports.filter(({ Value }) => Value > 0)];
  const distinct = new Map(statics.map(({ Label, Value }) => [`${Label}/${Value}`, { Label, Value }]));
  tx.put('openPorts', { Namespace, JobID, Labels, Static: [...distinct.values()] });
}

/** Closes the opened ports of a job that have these labels. Without labels, it closes all. */
export function closeJobPorts(tx: Tx, { Namespace, JobID }: JobName, labels: readonly string[] = []): void {
  const before = tx.get('openPorts', jobKey(Namespace, JobID));
  if (!before) return;
  const Labels = (before.Labels ?? []).filter((label) => labels.length > 0 && !labels.includes(label));
  const Static = (before.Static ?? []).filter(({ Label }) => Labels.includes(Label));
  if (Labels.length > 0) tx.put('openPorts', { Namespace, JobID, Labels, Static });
  else tx.delete('openPorts', jobKey(Namespace, JobID));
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
