// SPDX-License-Identifier: MPL-2.0
// The hooks of an allocation in the order in which they run. Networks and volumes go after `await_previous_allocations`.

import type { AllocHook } from '../alloc-hook.ts';
import { allocDirHook } from './alloc-dir.ts';
import { createdVolumesHook } from './created-volumes.ts';
import { type CsiHookDependencies, csiVolumesHook } from './csi-volumes.ts';
import { type EgressHookDependencies, egressHook } from './egress.ts';
import { type GuestHookDependencies, guestHook } from './guest.ts';
import { healthHook } from './health.ts';
import { type MeshHookDependencies, meshHook } from './mesh.ts';
import { type NetworkHookDependencies, networkHook } from './network.ts';
import { previousAllocHook } from './previous-alloc.ts';

/**
 * The client services needed to build all allocation setup and teardown steps (hooks), such as those for networks and
 * CSI volumes. Each hook uses a subset.
 */
export interface AllocHookDependencies
  extends NetworkHookDependencies,
    CsiHookDependencies,
    EgressHookDependencies,
    GuestHookDependencies,
    MeshHookDependencies {}

/** Creates the setup and teardown steps (hooks) that a client runs around an allocation's tasks, in execution order. */
export const allocHooks = (deps: AllocHookDependencies): readonly AllocHook[] => [
  allocDirHook(deps),
  previousAllocHook,
  createdVolumesHook(deps),
  csiVolumesHook(deps),
  networkHook(deps),
  guestHook(deps),
  egressHook(deps),
  meshHook(deps),
  healthHook,
];
