// SPDX-License-Identifier: MPL-2.0
// Decides whether a submitted job is a new version of the stored one.

import type { Constraint, Job, TaskGroup } from '@serai/api';
import { usesNodeAccess } from './confinement.ts';
import { equalObjects } from './equality.ts';

/** Fields that the servers set, which are not part of the desired state. */
const bookkeeping: ReadonlySet<string> = new Set([
  'Status',
  'StatusDescription',
  'Stable',
  'Version',
  'VersionTag',
  'Origin',
  'ConfinedAs',
  'OneOff',
  'OneOffMode',
  'Release',
  'SubmitTime',
  'CreateIndex',
  'ModifyIndex',
  'JobModifyIndex',
  'NomadTokenID',
  'ConsulToken',
  'VaultToken',
]);

const withoutGroups: ReadonlySet<string> = new Set([...bookkeeping, 'TaskGroups']);

/** For the network alone, a batch job is not run again, and a Compose project gets no release. */
const isConfinementAChange = (job: Job): boolean =>
  usesNodeAccess(job) ||
  Boolean(job.Periodic || job.ParameterizedJob) ||
  !(job.Type.endsWith('batch') || job.Meta?.['compose_project']);

/** Whether two canonicalized jobs differ in their desired state, so that a new version is needed. */
export function jobSpecChanged(a: Job, b: Job): boolean {
  if (!equalObjects(a, b, withoutGroups)) return true;
  if ((a.ConfinedAs ?? 0) !== (b.ConfinedAs ?? 0) && isConfinementAChange(b)) return true;
  return (
    a.TaskGroups !== b.TaskGroups && !equalObjects(a.TaskGroups?.map(userPart), b.TaskGroups?.map(userPart))
  );
}

/**
 * Returns a group without the server-assigned ID and indexes of its scaling policy, and with sorted constraints: in an
 * imported job, the implied constraints are in Nomad's order.
 */
function userPart(group: TaskGroup): TaskGroup {
  const { Scaling, Constraints } = group;
  return {
    ...group,
    ...(Scaling && { Scaling: { ...Scaling, ID: '', CreateIndex: 0, ModifyIndex: 0 } }),
    ...(Constraints && { Constraints: Constraints.toSorted(compareConstraints) }),
  };
}

function compareConstraints(a: Constraint, b: Constraint): number {
  const key = (['LTarget', 'Operand', 'RTarget'] as const).find((name) => a[name] !== b[name]);
  if (key === undefined) return 0;
  return a[key] < b[key] ? -1 : 1;
}
