// SPDX-License-Identifier: MPL-2.0
// Confined jobs: those whose submitter may not act as the agent's user on a node.

import { createHash } from 'node:crypto';
import type { Job, Namespace, SchedulerConfiguration, Task } from '@serai/api';

/** The user IDs of confined tasks. systemd and shadow-utils assign none of them. */
const confinedUids = { first: 0x7000_0000, count: 0x0ffe_0000 };

/** The group that every confined task is in, which is denied the directories of other tasks. */
export const confinedGid = 60_600;

/** Returns the user ID of a namespace's confined tasks. It is the same on all nodes, and differs for a later namespace of that name. */
export function confinedUid({ Name, CreateIndex }: Pick<Namespace, 'Name' | 'CreateIndex'>): number {
  const hash = createHash('sha256').update(`${Name}/${CreateIndex}`).digest();
  return confinedUids.first + (hash.readUInt32BE() % confinedUids.count);
}

/** Whether a `raw_exec` task of a confined job runs as the `user` that it names, instead of its namespace's account. */
export const keepsUser = ({ ConfinedUsers }: Job, { User }: Task): boolean =>
  ConfinedUsers?.includes(User) === true;

/** Whether a job has a `raw_exec` task. */
export const usesRawExec = ({ TaskGroups }: Pick<Job, 'TaskGroups'>): boolean =>
  (TaskGroups ?? []).some(({ Tasks }) => (Tasks ?? []).some(({ Driver }) => Driver === 'raw_exec'));

/** Whether a job has something that acts as the agent unless it is confined: `raw_exec` tasks or artifacts. */
export const usesNodeAccess = (job: Pick<Job, 'TaskGroups'>): boolean =>
  usesRawExec(job) ||
  (job.TaskGroups ?? []).some(({ Tasks }) => Tasks?.some(({ Artifacts }) => Artifacts?.length));

/** Whether a namespace can allow its confined tasks a host account. Clients also reject other names for root. */
export const isAllowableUser = (user: string): boolean =>
  /^\w[\w.-]*$/.test(user) && !/^(root|0+)$/.test(user);

/** Whether a capability's name is that for creating device files, which a confined job doesn't get. */
export const isDeviceCapability = (name: string): boolean => /^\s*(cap_)?mknod\s*$/i.test(name);

/** The flag of `operator scheduler set-config` from which a namespace can be exempt. */
export type ConfinementSetting = 'confine-tenants' | 'confine-network';

/** Returns the namespaces that are exempt from a setting. */
export const exemptNamespaces = (config: SchedulerConfiguration, setting: ConfinementSetting): string[] =>
  Object.entries(config.ExemptNamespaces ?? {}).flatMap(([name, from]) => (from === setting ? name : []));

/** Whether the jobs that tenants submit to a namespace are confined. */
export const confinesTenants = (config: SchedulerConfiguration, namespace: string): boolean =>
  config.ConfineTenants === true && config.ExemptNamespaces?.[namespace] !== 'confine-tenants';

/** Whether confined tasks on the host's network need intentions. The settings may be unset until all servers are upgraded. */
export const confinesNetwork = ({ ConfineTenants, ConfineNetwork }: SchedulerConfiguration): boolean =>
  ConfineNetwork ?? typeof ConfineTenants !== 'boolean';
