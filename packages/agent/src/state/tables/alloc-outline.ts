// SPDX-License-Identifier: MPL-2.0
// The part of an allocation that indexes and scans may read.

import type { Allocation } from '@serai/api';

/**
 * The fields of an allocation that the state can read without decoding a packed row. They may be getters, so don't copy
 * an outline by spreading it.
 */
export type AllocOutline = Pick<
  Allocation,
  | 'ID'
  | 'Namespace'
  | 'EvalID'
  | 'Name'
  | 'NodeID'
  | 'NodeName'
  | 'JobID'
  | 'Job'
  | 'TaskGroup'
  | 'AllocatedResources'
  | 'DesiredStatus'
  | 'ClientStatus'
  | 'PreviousAllocation'
  | 'NextAllocation'
  | 'DeploymentID'
  | 'CreateIndex'
  | 'ModifyIndex'
  | 'AllocModifyIndex'
  | 'CreateTime'
  | 'ModifyTime'
> & { readonly DesiredTransition: Pick<Allocation['DesiredTransition'], 'Restart'> };
