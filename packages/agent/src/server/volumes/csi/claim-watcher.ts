// SPDX-License-Identifier: MPL-2.0
// The leader ends claims that no node will give back: of allocations that never got their volume, and of nodes that are lost.
// Once in a while also those that a node should have given back long ago.

import type { Allocation, Node } from '@serai/api';
import type { TaskSet } from '#base';
import { type CsiClaimRow, isClientTerminal } from '#model';
import { deleteCsiClaim, type RowChange, type StateSnapshot, upsertNodeEvents } from '#state';
import type { VolumeContext } from '../context.ts';
import { isOver, releaseClaim } from './claims.ts';

/** Before storage that could not detach a volume is asked again. Milliseconds. */
const retryMs = 30_000;

export class CsiClaimWatcher {
  readonly #context: VolumeContext;
  readonly #tasks: TaskSet;
  #running = false;
  /** something changed while a round was under way */
  #again = false;

  constructor(context: VolumeContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  restore(snapshot: StateSnapshot): void {
    if (snapshot.count('csiClaims') > 0) this.#kick();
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
    if (matters) this.#kick();
  }

  /** Also asks nodes that are there what they still have of allocations that are over. */
  async collect(signal: AbortSignal): Promise<void> {
    await this.#round({ signal, asksNodes: true });
  }

  #kick(): void {
    this.#again = true;
    if (this.#running) return;
    this.#running = true;
    this.#tasks.run('CSI claims', async (signal) => {
      try {
        while (this.#again && !signal.aborted) {
          this.#again = false;
          const isDone = await this.#round({ signal, asksNodes: false });
          if (isDone) continue;
          this.#again = true;
          await this.#context.clock.sleep(retryMs, signal);
        }
      } finally {
        this.#running = false;
      }
    });
  }

  /** One volume after another: storage is slow, and has its own limits. True: nothing failed. */
  async #round({
    signal,
    asksNodes,
  }: {
    readonly signal: AbortSignal;
    readonly asksNodes: boolean;
  }): Promise<boolean> {
    const { store, writes, log } = this.#context;
    let isDone = true;
    for (const claim of [...store.snapshot().list('csiClaims')]) {
      const state = store.snapshot();
      if (signal.aborted || !isOver(state, claim.AllocID)) continue;
      const row = state.csiVolume(claim.Namespace, claim.VolumeID);
      if (!row || claim.State === 'reserved') {
        await writes.write('release CSI volume', (tx) => deleteCsiClaim(tx, claim));
        continue;
      }
      const isLost = isNodeLost(state, claim);
      const isForgotten = asksNodes && this.#isLongOver(state, claim);
      if (!isLost && !isForgotten && claim.State !== 'unmounted') continue;
      try {
        await releaseClaim(this.#context, { row, claim, isUnmounted: isLost, signal });
        if (isLost) await this.#note(claim);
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

  /** For those who wonder why the volume is elsewhere: an event of the node that had it. */
  async #note({ VolumeID, AllocID, NodeID }: CsiClaimRow): Promise<void> {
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

  /** A node that is there takes its time to give it back, or never will. */
  #isLongOver(state: StateSnapshot, { AllocID }: CsiClaimRow): boolean {
    const { clock, options } = this.#context;
    const endedMs = (state.alloc(AllocID)?.ModifyTime ?? 0) / 1e6;
    return clock.nowMs() - endedMs >= options.gc.csiClaimThresholdMs;
  }
}

function isNodeLost(state: StateSnapshot, { NodeID }: CsiClaimRow): boolean {
  const node = state.node(NodeID);
  return node === undefined || node.Status === 'down';
}
