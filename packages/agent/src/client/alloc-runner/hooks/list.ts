// SPDX-License-Identifier: MPL-2.0
// The hooks of an allocation in the order in which they run. Networks and volumes go after `await_previous_allocations`.

import type { AllocHook } from '../alloc-hook.ts';
import { allocDirHook } from './alloc-dir.ts';
import { type CsiHookNeeds, csiVolumesHook } from './csi-volumes.ts';
import { healthHook } from './health.ts';
import { type NetworkHookNeeds, networkHook } from './network.ts';
import { previousAllocHook } from './previous-alloc.ts';
import { shutdownDelayHook } from './shutdown-delay.ts';

/** The dependencies of all allocation hooks. Each hook uses a subset. */
export interface AllocHookNeeds extends NetworkHookNeeds, CsiHookNeeds {}

/** Returns all allocation hooks in execution order. */
export const allocHooks = (needs: AllocHookNeeds): readonly AllocHook[] => [
  allocDirHook(needs),
  previousAllocHook,
  csiVolumesHook(needs),
  networkHook(needs),
  healthHook,
  shutdownDelayHook,
];
