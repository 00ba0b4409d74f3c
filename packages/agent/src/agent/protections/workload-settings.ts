// SPDX-License-Identifier: MPL-2.0
// The settings that decide which tasks a machine accepts. Unlike ACLs and TLS they are routinely edited, so a change is
// refused only if it arrives with other configuration files, where it is probably an omission, or if it can destroy
// data. Pure.

import { bool, list, ptr, type Static, str, struct } from '@serai/api';
import { nameFilter } from '#client';
import type { WorkloadKey } from '#config';
import { boolField } from '#model';
import type { AgentOptions } from '../options.ts';

/** The settings that decided which tasks an agent accepted when it last ran, and the files that they came from. */
export const WorkloadSettings = struct('WorkloadSettings', {
  files: list(str),
  client: bool,
  rawExec: bool,
  /** Empty if the agent never ran a client. */
  nodePool: str,
  /** Whether the agent ever ran a server; null if that was not recorded. */
  server: ptr(bool),
});
/** The settings that decided which tasks an agent accepted when it last ran. */
export interface WorkloadSettings extends Static<typeof WorkloadSettings> {}

/** A configuration change with which an agent accepts tasks that it did not accept before. */
export interface WorkloadChange {
  readonly key: WorkloadKey;
  readonly description: string;
  /** The configuration that undoes it. */
  readonly previous: string;
  /** Whether it can destroy data, and so needs confirmation even as an edit of the same files. */
  readonly destructive?: boolean;
}

/** Whether an agent with these options runs tasks of the raw_exec driver. */
export function runsRawExec({ client, drivers }: AgentOptions): boolean {
  return (
    client !== null &&
    boolField().read(drivers.plugins['raw_exec']?.['enabled']) === true &&
    nameFilter(client.options, 'driver')('raw_exec')
  );
}

/** Returns an agent's task-related settings to record. Those of a client that is now disabled are kept. */
export function workloadSettings(options: AgentOptions, before: WorkloadSettings | null): WorkloadSettings {
  const { client, configFiles = [] } = options;
  return {
    files: configFiles.toSorted(),
    client: client !== null,
    rawExec: client ? runsRawExec(options) : before?.rawExec === true,
    nodePool: client ? client.nodePool || 'default' : (before?.nodePool ?? ''),
    server: options.server !== null || before?.server === true,
  };
}

/** Returns the changes with which an agent would accept other tasks than it did with the recorded settings. */
export function workloadChanges(before: WorkloadSettings, options: AgentOptions): WorkloadChange[] {
  const now = workloadSettings(options, before);
  const changes: WorkloadChange[] = [];
  if (now.server && before.server === false && before.client)
    changes.push({
      key: 'server.enabled',
      description:
        'makes this client a server (in a new cluster, its tasks are stopped and their files deleted)',
      previous: 'server { enabled = false }',
      destructive: true,
    });
  if (now.client && !before.client)
    changes.push({
      key: 'client.enabled',
      description: 'makes this server run tasks',
      previous: 'client { enabled = false }',
    });
  if (before.nodePool === '') return changes;
  if (now.nodePool !== before.nodePool)
    changes.push({
      key: 'client.node_pool',
      description: `moves the node from the pool "${before.nodePool}" to "${now.nodePool}"`,
      previous: `client { node_pool = "${before.nodePool}" }`,
    });
  if (now.rawExec && !before.rawExec)
    changes.push({
      key: 'plugin.raw_exec.enabled',
      description: 'enables raw_exec',
      previous: 'plugin "raw_exec" { config { enabled = false } }',
    });
  return changes;
}

/** Returns the unconfirmed task-related changes that are destructive or come from other configuration files. */
export function refusedWorkloadChanges(before: WorkloadSettings, options: AgentOptions): WorkloadChange[] {
  const { files } = workloadSettings(options, before);
  const sameFiles = files?.join('\0') === (before.files ?? []).join('\0');
  return workloadChanges(before, options).filter(
    ({ key, destructive }) => (destructive || !sameFiles) && !options.allowedDowngrades?.includes(key),
  );
}
