// SPDX-License-Identifier: MPL-2.0
// The leader releases CSI claims that no node will release: those of allocations that never mounted their volume, and
// those of lost nodes. Garbage collection also releases claims that a live node has left behind.

import type { Allocation, Node } from '@serai/api';
import type { TaskSet } from '#base';
import { type CsiClaimRow, isClientTerminal } from '#model';
import { deleteCsiClaim, type RowChange, type StateSnapshot, upsertNodeEvents } from '#state';
import type { VolumeContext } from '../context.ts';
import { hasAllocStopped, releaseClaim } from './claims.ts';

/** Delay in milliseconds before a failed detach is retried. */
const retryMs = 30_000;

/** A background service on the leader that releases the CSI volume claims of terminal allocations and lost nodes. */
export class CsiClaimWatcher {
  readonly #context: VolumeContext;
  readonly #tasks: TaskSet;
  #running = false;
  /** Whether another pass is needed after the current one. */
  #again = false;

  constructor(context: VolumeContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  restore(snapshot: StateSnapshot): void {
    if (snapshot.count('csiClaims') > 0) this.#scheduleRound();
  }

  onCommit(changes: readonly RowChange[], snapshot: StateSnapshot): void {
    if (snapshot.count('csiClaims') === 0) return;
    const matters = changes.some(({ table, key, after }) => {
      if (table === 'allocs' && (!after || isClientTerminal(after as Allocation)))
        return snapshot.byIndex('csiClaims', 'alloc', key).length > 0;
      if (table === 'nodes' && (!after || (after as Node).Status === 'down'))
        return snapshot.byIndex('csiClaims', 'node', key).length > 0;
      return false;
    });
    if (matters) this.#scheduleRound();
  }

  /** Runs a pass that also has live nodes unmount the volumes of long-terminal allocations. */
  async collect(signal: AbortSignal): Promise<void> {
    await this.#round(signal, { asksNodes: true });
  }

  #scheduleRound(): void {
    this.#again = true;
    if (this.#running) return;
    this.#running = true;
    this.#tasks.run('CSI claims', async (signal) => {
      try {
        while (this.#again && !signal.aborted) {
          this.#again = false;
          const isDone = await this.#round(signal, { asksNodes: false });
          if (isDone) continue;
          this.#again = true;
          await this.#context.clock.sleep(retryMs, signal);
        }
      } finally {
        this.#running = false;
      }
    });
  }

  /** Releases claims one at a time, since storage is slow and rate-limited. Returns whether all succeeded. */
  async #round(signal: AbortSignal, { asksNodes }: { readonly asksNodes: boolean }): Promise<boolean> {
    const { store, writes, log } = this.#context;
    let isDone = true;
    for (const claim of [...store.snapshot().list('csiClaims')]) {
      const state = store.snapshot();
      if (signal.aborted || !hasAllocStopped(state, claim.AllocID)) continue;
      const row = state.csiVolume(claim.Namespace, claim.VolumeID);
      if (!row || claim.State === 'reserved') {
        await writes.write('release CSI volume', (tx) => deleteCsiClaim(tx, claim));
        continue;
      }

      const isLost = isNodeLost(state, claim);
      const isForgotten = asksNodes && this.#isPastGcThreshold(state, claim);
      if (!isLost && !isForgotten && claim.State !== 'unmounted') continue;
      try {
        await releaseClaim(this.#context, { row, claim, isUnmounted: isLost, signal });
        if (isLost) await this.#recordDetachEvent(claim);
        log.info('CSI volume released', {
          volume_id: row.ID,
          node_id: claim.NodeID,
          alloc_id: claim.AllocID,
        });
      } catch (error) {
        isDone = false;
        log.warn('CSI volume could not be released', { volume_id: row.ID, node_id: claim.NodeID, error });
      }
    }
    return isDone;
  }

  /** Records a node event that explains why the volume was detached. */
  async #recordDetachEvent({ VolumeID, AllocID, NodeID }: CsiClaimRow): Promise<void> {
    const event = {
      message: `CSI volume "${VolumeID}" was taken from this node, which is lost`,
      subsystem: 'Storage',
      details: { volume_id: VolumeID, alloc_id: AllocID },
      timestamp: this.#context.clock.nowIso(),
    };
    await this.#context.writes.write('node events', (tx) =>
      upsertNodeEvents(tx, new Map([[NodeID, [event]]])),
    );
  }

  /** Whether an allocation has been terminal for longer than the claim GC threshold. */
  #isPastGcThreshold(state: StateSnapshot, { AllocID }: CsiClaimRow): boolean {
    const { clock, options } = this.#context;
    const endedMs = (state.alloc(AllocID)?.ModifyTime ?? 0) / 1e6;
    return clock.nowMs() - endedMs >= options.gc.csiClaimThresholdMs;
  }
}

function isNodeLost(state: StateSnapshot, { NodeID }: CsiClaimRow): boolean {
  const node = state.node(NodeID);
  return node === undefined || node.Status === 'down';
}
