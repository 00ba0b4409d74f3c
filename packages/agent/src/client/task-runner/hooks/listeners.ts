// SPDX-License-Identifier: MPL-2.0
// Reports the static ports on which a task listens in the host's network, so that its namespace reaches them from other nodes.

import { backoffMs, type Clock } from '#base';
import { attachmentOf, hostPortsOf } from '#model';
import { listenersHeld } from '#network';
import type { EgressFeed } from '../../networks/egress-feed.ts';
import type { TaskHook } from '../../task/task-hook.ts';
import { cgroupOf } from './guest-source.ts';

/** A task usually listens soon after its start. */
const pauses = { minMs: 200, maxMs: 10_000, factor: 1.2 };

/** Creates the hook that reports a task's listening static host ports, so that outbound rules let its namespace reach them. */
export function listenersHook({
  outbound,
  clock,
}: {
  readonly outbound?: EgressFeed | undefined;
  readonly clock: Clock;
}): TaskHook {
  const name = 'listeners';
  if (!outbound) return { name };
  return {
    name,
    async whileRunning({ alloc, group, task, signal }, run) {
      const ports = hostPortsOf(alloc).flatMap(({ isStatic, port, protocols }) =>
        isStatic ? protocols.map((protocol) => `${port}/${protocol}`) : [],
      );
      if (ports.length === 0 || run.setup.network || attachmentOf(group, task, false) === 'engine') return;
      for (let round = 0, cgroup = ''; ; await clock.sleep(backoffMs(pauses, round++), signal)) {
        const isNeeded = outbound.egress.closesNodes(alloc.Namespace);
        // A container's engine may be away for a while.
        if (isNeeded) cgroup ||= await cgroupOf(run).catch(() => '');
        const held = isNeeded && cgroup ? await listenersHeld(ports, [cgroup]) : undefined;
        signal.throwIfAborted();
        run.reportListeners?.(ports.filter((port) => held?.get(port)));
      }
    },
  };
}
