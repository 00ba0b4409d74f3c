// SPDX-License-Identifier: MPL-2.0
// System.*: upkeep on demand.

import { manages } from '../permissions/access.ts';
import { GenericRequest, GenericResponse, method } from './method.ts';

/** RPC that forces garbage collection of the cluster state, such as finished jobs, evaluations and allocations. */
export const System_GarbageCollect = method(
  'System.GarbageCollect',
  { ...manages, callers: ['user', 'server'] },
  {
    request: GenericRequest,
    reply: GenericResponse,
  },
);
/** RPC that recomputes the allocation counts of all jobs. */
export const System_ReconcileJobSummaries = method('System.ReconcileJobSummaries', manages, {
  request: GenericRequest,
  reply: GenericResponse,
});
