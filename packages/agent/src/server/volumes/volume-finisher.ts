// SPDX-License-Identifier: MPL-2.0
// The leader has nodes create the host volumes that were recorded when an allocation with `create = true` was placed,
// and delete those whose deletion was interrupted.

import { type HostVolume, hostVolumeStates } from '@serai/api';
import type { TaskSet } from '#base';
import { backoffMs } from '#base';
import { isBeingDeleted } from '#model';
import { putHostVolume, type RowChange, type StateSnapshot } from '#state';
import type { VolumeContext } from './context.ts';
import { resumeDeletion } from './volume-deletion.ts';
import { createOnNode } from './volume-writes.ts';

/** First and longest delay before a node is asked again, in milliseconds. */
const retryBackoff = { minMs: 1_000, maxMs: 60_000 };

/** A background service on the leader that completes the host volumes that are stored as `pending` or as being deleted. */
export class VolumeFinisher {
  readonly #context: VolumeContext;
  readonly #tasks: TaskSet;
  readonly #running = new Set<string>();

  constructor(context: VolumeContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  restore(snapshot: StateSnapshot): void {
    for (const volume of snapshot.list('hostVolumes')) this.#startIfUnfinished(volume);
  }

  onCommit(changes: readonly RowChange[]): void {
    for (const { table, after } of changes)
      if (table === 'hostVolumes' && after) this.#startIfUnfinished(after as HostVolume);
  }

  /** Starts one background task per volume that retries its pending creation or deletion until that completes. */
  #startIfUnfinished(volume: HostVolume): void {
    if (!isUnfinished(volume) || this.#running.has(volume.ID)) return;
    this.#running.add(volume.ID);
    this.#tasks.run('finish volume', (signal) =>
      this.#retryUntilFinished(volume, signal).finally(() => this.#running.delete(volume.ID)),
    );
  }

  async #retryUntilFinished(first: HostVolume, signal: AbortSignal): Promise<void> {
    const { store, clock, log } = this.#context;
    let volume: HostVolume | undefined = first;
    for (let retries = 0; volume && isUnfinished(volume); retries++) {
      try {
        if (isBeingDeleted(volume)) await resumeDeletion(this.#context, volume, signal);
        else await this.#create(volume, signal);
      } catch (error) {
        if (signal.aborted) return;
        log.warn(`a node failed to ${isBeingDeleted(volume) ? 'delete' : 'create'} a volume`, {
          volume: volume.Name,
          node_id: volume.NodeID,
          error,
        });
      }
      if (!isUnfinished(store.snapshot().hostVolume(first.ID))) return;
      await clock.sleep(backoffMs(retryBackoff, retries), signal);
      volume = store.snapshot().hostVolume(first.ID);
    }
  }

  async #create(volume: HostVolume, signal: AbortSignal): Promise<void> {
    const { HostPath, CapacityBytes } = await createOnNode(this.#context, volume, { signal });
    await this.#context.writes.write('register host volume', (tx) => {
      const stored = tx.hostVolume(volume.ID);
      if (stored && isPending(stored)) putHostVolume(tx, { ...stored, HostPath, CapacityBytes, State: '' });
    });
  }
}

const isPending = ({ State }: HostVolume): boolean => State === hostVolumeStates.pending;

const isUnfinished = (volume: HostVolume | undefined): boolean =>
  volume !== undefined && (isPending(volume) || isBeingDeleted(volume));
