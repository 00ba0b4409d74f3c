// SPDX-License-Identifier: MPL-2.0
// Allocation hook that waits for the allocations that this one replaces, and migrates its predecessor's ephemeral disk.

import { AppError, type Backoff, backoffMs } from '#base';
import { keepsDisk } from '#model';
import { taskEvents } from '../../task/task-events.ts';
import type { AllocHook, AllocHookContext } from '../alloc-hook.ts';

const retryBackoff: Backoff = { minMs: 2_000, maxMs: 60_000 };

/** Allocation hook that waits for replaced and preempted allocations, and migrates the ephemeral disk. */
export const previousAllocHook: AllocHook = {
  name: 'await_previous_allocations',
  async prerun(context) {
    await replacePrevious(context);
    return {};
  },
};

async function replacePrevious(context: AllocHookContext): Promise<void> {
  const { alloc, group, restored, localAllocs, signal, dir } = context;
  if (restored) return;
  for (const id of alloc.PreemptedAllocations ?? []) await localAllocs.untilTerminal(id, signal);
  const previous = localAllocs.predecessorOf(alloc);
  // The scheduler frees a volume when it stops its writer, whose tasks may take a while to exit.
  for (const id of localAllocs.earlierWriters(alloc).filter((each) => each !== previous)) {
    context.emit(taskEvents.hookMessage(`Waiting for allocation ${id.slice(0, 8)} to release a volume`));
    await localAllocs.untilTerminal(id, signal);
  }
  for (const id of localAllocs.earlierContainerUsers(alloc).filter((each) => each !== previous))
    await localAllocs.untilTerminal(id, signal);
  if (previous === '') return;

  await localAllocs.untilPredecessorsExit(alloc, signal, ({ ID, NodeName }) =>
    context.emit(
      taskEvents.hookMessage(`Waiting for allocation ${ID.slice(0, 8)} on node ${NodeName} to stop`),
    ),
  );

  if (!keepsDisk(group)) return;
  if (localAllocs.isLocal(previous)) await dir.takeOver(previous, taskNames(context));
  else await fetchDisk(context, previous);
}

function taskNames({ group }: AllocHookContext): string[] {
  return (group.Tasks ?? []).map((task) => task.Name);
}

/** Copies the disk from another node. It retries until the files or their node are gone, and only then starts empty. */
async function fetchDisk(context: AllocHookContext, previous: string): Promise<void> {
  const { dir, localAllocs, signal, clock, log } = context;
  const names = taskNames(context);
  for (let failures = 0; ; failures++) {
    try {
      const skipped = { count: 0, first: '' };
      const bytes = await dir.unpackDisk(localAllocs.readDisk(previous, signal), names, (path) => {
        skipped.count += 1;
        skipped.first ||= path;
      });
      if (skipped.count > 0)
        context.emit(
          taskEvents.hookMessage(
            `Symbolic links that lead outside the ephemeral disk were not migrated: ${JSON.stringify(skipped.first)} (${skipped.count} in total)`,
          ),
        );
      log.info('migrated ephemeral disk', { previous_alloc_id: previous, bytes });
      return;
    } catch (error) {
      signal.throwIfAborted();
      const failure = AppError.from(error);
      await dir.clearDisk(names);
      if (failure.code !== 'not-found') {
        if (failures === 0)
          context.emit(
            taskEvents.hookMessage(
              `Retrying the migration of the ephemeral disk: ${failure.message}. To start without its files, stop this allocation`,
            ),
          );
        log.warn('failed to migrate ephemeral disk; retrying', {
          previous_alloc_id: previous,
          error: failure.message,
        });
        await clock.sleep(backoffMs(retryBackoff, failures), signal);
        continue;
      }
      log.warn('failed to migrate ephemeral disk; the allocation starts with an empty one', {
        previous_alloc_id: previous,
        error: failure.message,
      });
      context.emit(
        taskEvents.hookMessage(
          `The ephemeral disk starts empty, because its migration failed: ${failure.message}`,
        ),
      );
      return;
    }
  }
}
