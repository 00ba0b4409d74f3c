// SPDX-License-Identifier: MPL-2.0
// Tells the cluster network how to recognize the packets of a task whose group has no network of its own.

import { existsSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { dirname, join } from 'node:path';
import { AppError, type Clock, retry } from '#base';
import type { TaskSetup } from '#drivers';
import type { GuestSource, Guests } from '#network';
import type { TaskContext, TaskHook, TaskRun } from '../../task/task-hook.ts';

type Source = Omit<GuestSource, 'task'>;

/** A container's engine may be away for a while. The task's end stops the attempts. */
export const untilKnown = { everyMs: 2_000, when: () => true };

const onHost = ({ user }: TaskSetup, cgroup = ''): Source => ({ cgroup, uid: user?.uid ?? 0 });

/** Returns the v2 cgroup of a running task, or ''. */
export async function cgroupOf({ process }: TaskRun): Promise<string> {
  const freezer = await process.freezer?.();
  // With both hierarchies, a container has the same path in each.
  const cgroup = freezer && dirname(freezer).replace('/cgroup/freezer/', '/cgroup/unified/');
  return cgroup && existsSync(join(cgroup, 'cgroup.freeze')) ? cgroup : '';
}

async function sourceOf(run: TaskRun): Promise<Source> {
  const network = await run.process.network?.();
  if (typeof network === 'object' && isIPv4(network.address)) return { address: network.address };
  return onHost(run.setup, await cgroupOf(run));
}

/** Creates the task hook that registers a task with the node's guests. A confined process starts only once its rules are in place. */
export function guestSourceHook({
  guests,
  clock,
}: {
  readonly guests?: Guests | undefined;
  readonly clock: Clock;
}): TaskHook {
  const name = 'guest_source';
  if (!guests) return { name };
  const forget = async ({ alloc, task }: TaskContext): Promise<void> => {
    if (guests.source(alloc.ID, task.Name)) await guests.setSource(alloc.ID, task.Name).catch(() => {});
  };
  return {
    name,
    async prestart(context) {
      await forget(context);
      return {};
    },
    async beforeProcess({ alloc, job, task }, setup, cgroup) {
      if (setup.network) return;
      await guests.setSource(alloc.ID, task.Name, onHost(setup, cgroup)).catch((error: unknown) => {
        if (!job.ConfinedAs) return;
        const { message } = AppError.from(error);
        throw new AppError('unavailable', `can't limit the task's access to the cluster network: ${message}`);
      });
    },
    async whileRunning(context, run) {
      const { alloc, task, signal } = context;
      if (run.setup.network) return;
      const source =
        guests.source(alloc.ID, task.Name) ??
        (await retry({ clock, signal }, untilKnown, () => sourceOf(run)));
      if (signal.aborted) return;
      // Another task may get its address next. A cgroup's rules stay for as long as it can have processes.
      if (!source.cgroup) signal.addEventListener('abort', () => void forget(context), { once: true });
      await guests.setSource(alloc.ID, task.Name, source);
    },
    stop: forget,
  };
}
