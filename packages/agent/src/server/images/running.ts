// SPDX-License-Identifier: MPL-2.0
// Lists the images that tasks run, from what their nodes have reported.

import type { Allocation, RunningImage } from '@serai/api';
import { clientStatus, findTaskGroup, isClientTerminal, isContainerTask } from '#model';
import { isNodeAlive, type StateReader } from '#state';

/** Returns a row for each container task that runs, or may still run on a node that doesn't respond. */
export function runningImages(
  state: StateReader,
  isVisible: (object: { readonly Namespace: string }) => boolean,
): RunningImage[] {
  const rows: RunningImage[] = [];
  for (const outline of state.allocOutlinesByPrefix('')) {
    if (!isVisible(outline)) continue;
    const node = state.node(outline.NodeID);
    const isDown = !node || !isNodeAlive(node);
    // The servers gave it up, but nothing has stopped its containers.
    const mayBeLeft = isDown && node !== undefined && outline.ClientStatus === clientStatus.lost;
    const alloc = mayBeLeft || !isClientTerminal(outline) ? state.alloc(outline.ID) : undefined;
    if (alloc) rows.push(...imagesOfAlloc(alloc, isDown));
  }
  return rows;
}

function imagesOfAlloc(alloc: Allocation, isDown: boolean): RunningImage[] {
  const { Namespace, JobID, TaskGroup, ID: AllocID, NodeID, NodeName } = alloc;
  const tasks = findTaskGroup(alloc.Job, TaskGroup)?.Tasks ?? [];
  return tasks.filter(isContainerTask).flatMap(({ Name: Task, Driver, Config }) => {
    const { State = 'pending', Image: reported } = alloc.TaskStates?.[Task] ?? {};
    // A node that doesn't respond may have started a pending task.
    if (isDown ? State === 'dead' : State !== 'running') return [];
    const doubt = reported ? '' : 'not-reported';
    return {
      Namespace,
      JobID,
      TaskGroup,
      Task,
      AllocID,
      NodeID,
      NodeName,
      Driver,
      Image: reported?.Name || String(Config?.['image'] ?? ''),
      ImageID: reported?.ID ?? '',
      Digest: reported?.Digest ?? '',
      Unknown: isDown ? 'node-down' : doubt,
    };
  });
}
