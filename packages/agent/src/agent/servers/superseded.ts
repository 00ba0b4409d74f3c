// SPDX-License-Identifier: MPL-2.0
// Stops a server whose cluster lives on beside one that was recovered from it. The recovery wins, as it does for a server
// that starts later, because an operator has declared the others lost.

import { type Clock, type Lifecycle, type Logger, TaskSet } from '#base';
import type { ManagedEtcd } from '#engine';
import type { AgentGossip } from '#membership';
import type { Server } from '#server';
import { saveDivergedState } from '#storage';

/** Delay before the lineage is read again after a failure, in milliseconds. */
const retryMs = 2_000;

/** The parts of a server that `watchForRecovery` works on. */
interface RecoveryWatch {
  readonly server: Server;
  readonly managed: ManagedEtcd;
  readonly gossip: AgentGossip;
  /** The server's directory. */
  readonly directory: string;
}

/**
 * Returns the function that starts the watch. Call this before the server starts, so that the state is saved after the
 * server has stopped accepting writes.
 */
export function watchForRecovery(
  { server, managed, gossip, directory }: RecoveryWatch,
  deps: { readonly lifecycle: Lifecycle; readonly clock: Clock; readonly log: Logger; onRemoved(): void },
): () => void {
  const { lifecycle, clock, log } = deps;
  const tasks = new TaskSet(log);
  let isSuperseded = false;
  lifecycle.onStop('diverged state', async () => {
    await tasks.stop();
    if (!isSuperseded) return;
    const file = await saveDivergedState(directory, server.context.store.snapshot());
    log.warn('saved the state of the superseded cluster', { file });
  });
  const untilSuperseded = async (signal: AbortSignal): Promise<void> => {
    for (;;) {
      const found = await managed.lineage().catch(() => undefined);
      if (found !== undefined) return await gossip.untilSuperseded(found, signal);
      // A server that has started without a quorum never gets one if the others have gone on without it.
      const members = await gossip.fetchEtcdMembers(signal);
      if (members?.every(({ Name }) => Name !== '' && Name !== server.context.options.serverId)) return;
      await clock.sleep(retryMs, signal);
    }
  };
  return () =>
    tasks.run('watch for a recovery', async (signal) => {
      await untilSuperseded(signal);
      log.error('another server has recovered the state without this one: stopping, and joining it');
      isSuperseded = true;
      managed.abandonOnStop();
      deps.onRemoved();
    });
}
