// SPDX-License-Identifier: MPL-2.0
// The operation that moves a node's volumes to other nodes, and then starts its drain.

import { Node_UpdateDrain, type VolumeDrain, zeroTime } from '@serai/api';
import { attend, type BackupKind, type BackupRun, coverageOf } from './operation.ts';
import { cancelParts, type Part, type Parts, requireNoErrors, runParts } from './parts.ts';
import { startRelocation } from './relocate.ts';
import { linkedSets, volumeSources } from './sources.ts';

interface Args {
  readonly Drain: VolumeDrain;
  /** The volumes that the starter was found to be allowed to move. */
  readonly VolumeIDs: readonly string[];
}

/** A drain that takes volumes along. If it fails or is canceled, those that have moved stay where they are. */
export const volumeDrain: BackupKind<Args, Parts> = {
  name: 'volume-drain',
  permissions: () => ({ read: 'node:write', write: 'node:write' }),
  steps: {
    move: { description: 'Move the volumes', run: moveVolumes },
    drain: {
      description: 'Start the drain',
      isIrreversible: true,
      run: async (run) => {
        using _attended = await attend(run);
        const { NodeID, Deadline, IgnoreSystemJobs, Meta } = run.args.Drain;
        const DrainStrategy = { Deadline, IgnoreSystemJobs, ForceDeadline: zeroTime, StartedAt: zeroTime };
        await run.call(Node_UpdateDrain, { NodeID, DrainStrategy, Meta });
      },
    },
  },
  undo: cancelParts,
};

/** One set after the other, so that few jobs are down at once. */
async function moveVolumes(run: BackupRun<Args, Parts>): Promise<void> {
  const { context, args } = run;
  using _attended = await attend(run);
  // The first round only waits for a move that an earlier leader has started.
  for (let parts: Part[] = []; ; ) {
    await runParts(run, parts);
    requireNoErrors(run);
    const [sources] = linkedSets(
      volumeSources(context.store.snapshot()).filter(
        ({ row, nodeId }) => nodeId === args.Drain.NodeID && args.VolumeIDs.includes(row.ID),
      ),
    );
    if (!sources) return;
    parts = [
      {
        key: String(run.stored().Data.Started?.length ?? 0),
        label: `${coverageOf(sources.map(({ row }) => row)).Subject} is still on the node`,
        obstacle: () => undefined,
        start: (tx, stamp) => startRelocation(tx, { context, sources, wanted: '', by: run.stored() }, stamp),
      },
    ];
  }
}
