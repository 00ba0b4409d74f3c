// SPDX-License-Identifier: MPL-2.0
// Puts a task's outbound rules in place before it starts, and tells them how to recognize its packets.

import { createHash } from 'node:crypto';
import { AppError, type Clock, retry } from '#base';
import { attachmentOf, isRootlessPodman } from '#model';
import type { EgressSource } from '#network';
import type { EgressFeed } from '../../networks/egress-feed.ts';
import type { TaskContext, TaskHook, TaskRun } from '../../task/task-hook.ts';
import { cgroupOf, untilKnown } from './guest-source.ts';

type Source = Omit<EgressSource, 'task'>;

/** Returns `engine` or `host` if the rules can recognize a task by a MAC address or a cgroup of its own, even if only once nftables is installed. */
function ownAttachment({ group, task, job, node }: TaskContext): string {
  return isRootlessPodman(node, task) ? '' : attachmentOf(group, task, Boolean(job.ConfinedAs));
}

/** Returns a locally administered MAC address for a container, unless its job has chosen one. A kept container keeps it. */
function macOf({ alloc, task }: TaskContext): string {
  const chosen = String(task.Config?.['mac_address'] ?? '').toLowerCase();
  if (/^([\da-f]{2}:){5}[\da-f]{2}$/.test(chosen)) return chosen;
  const hash = createHash('sha256')
    .update(`${alloc.FirstAllocation ?? alloc.ID}/${task.Name}`)
    .digest('hex');
  return `06${hash.slice(0, 10).replace(/../g, ':$&')}`;
}

/** Returns what identifies a running task's packets: its cgroup on the host's network, or else its container's addresses. */
async function runningSource(attachment: string, run: TaskRun): Promise<Source | undefined> {
  if (attachment === 'host') {
    const cgroup = await cgroupOf(run);
    return cgroup ? { cgroup } : undefined;
  }
  const network = await run.process.network?.();
  return typeof network === 'object' ? (network.link ?? { addresses: [network.address] }) : undefined;
}

/**
 * Creates the task hook that applies outbound rules before a task starts. They recognize its packets by a `Source`: a cgroup on
 * the `host` network, or a MAC or IP address on the container `engine`'s network.
 */
export function egressSourceHook({
  outbound,
  clock,
}: {
  readonly outbound?: EgressFeed | undefined;
  readonly clock: Clock;
}): TaskHook {
  const name = 'egress';
  if (!outbound) return { name };
  const { egress } = outbound;
  const register = ({ alloc, task }: TaskContext, source?: Source): Promise<void> =>
    egress.setSource(alloc.ID, task.Name, source);
  const enforce = (context: TaskContext, source?: Source): Promise<void> =>
    register(context, source).catch((error: unknown) => {
      if (!egress.isRuled(context.alloc.ID)) return;
      throw new AppError('unavailable', `can't apply the outbound rules: ${AppError.from(error).message}`);
    });
  return {
    name,
    async prestart(context) {
      const { alloc, job, first: isFirstStart, signal } = context;
      if (isFirstStart || job.ConfinedAs)
        await outbound.untilKnown(alloc.Namespace, isFirstStart ? alloc.CreateIndex : 0, signal);
      const attachment = ownAttachment(context);
      // Its cgroup is known only in `beforeProcess`.
      if (attachment === 'host') return {};
      const mac = attachment === 'engine' && egress.isRuled(alloc.ID) && macOf(context);
      await enforce(context, mac ? { mac } : undefined);
      return mac ? { macAddress: mac } : {};
    },
    async beforeProcess(context, _setup, cgroup) {
      if (ownAttachment(context) === 'host') await enforce(context, cgroup ? { cgroup } : undefined);
    },
    async whileRunning(context, run) {
      const { alloc, task, signal } = context;
      signal.addEventListener('abort', () => outbound.noteExit(alloc.ID), { once: true });
      const attachment = ownAttachment(context);
      const known = egress.source(alloc.ID, task.Name);
      if (!['engine', 'host'].includes(attachment) || known?.cgroup) return;
      const source = await retry({ clock, signal }, untilKnown, () => runningSource(attachment, run));
      if (signal.aborted || !source) return;
      // On exit, drop the IP addresses, which another container may get. A cgroup stays while it can have processes.
      const kept = source.mac === macOf(context) ? { mac: source.mac } : undefined;
      if (!source.cgroup)
        signal.addEventListener('abort', () => void register(context, kept).catch(() => {}), { once: true });
      await register(context, source).catch(() => {});
    },
    stop: (context) => register(context).catch(() => {}),
  };
}
