// SPDX-License-Identifier: MPL-2.0
// Allocation hook that mounts a group's CSI volumes before its first task starts and releases them after the last one
// exits.

import { csiRequests } from '#model';
import { taskEvents } from '../../task/task-events.ts';
import type { CsiVolumes } from '../../volumes/open-csi.ts';
import type { AllocHook } from '../alloc-hook.ts';

/** The CSI volume mounter used by the allocation hook that mounts a group's volumes. */
export interface CsiHookDependencies {
  readonly csi: Pick<CsiVolumes, 'mounts'>;
}

/** Allocation hook that mounts and releases the group's CSI volumes. */
export const csiVolumesHook = ({ csi }: CsiHookDependencies): AllocHook => ({
  name: 'csi_volumes',
  async prerun({ alloc, group, signal, emit }) {
    const report = (text: string): void => emit(taskEvents.hookMessage(text));
    for (const request of csiRequests(group, alloc.Name))
      await csi.mounts.mount({ ...request, allocId: alloc.ID, namespace: alloc.Namespace, signal, report });
    return {};
  },
  async postrun({ alloc, signal }) {
    await csi.mounts.release(alloc.ID, signal);
  },
});
