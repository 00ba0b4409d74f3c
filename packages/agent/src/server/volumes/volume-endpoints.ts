// SPDX-License-Identifier: MPL-2.0
// HostVolume.* and TaskGroupHostVolumeClaim.*

import {
  type HostVolume,
  HostVolume_CheckSeed,
  HostVolume_Create,
  HostVolume_Delete,
  HostVolume_Get,
  HostVolume_List,
  HostVolume_Register,
  HostVolumeStub,
  type HostVolumeUsage,
  TaskGroupHostVolumeClaim,
  TaskGroupHostVolumeClaim_Delete,
  TaskGroupHostVolumeClaim_List,
} from '@serai/api';
import { AppError } from '#base';
import { namespaceIdToken, paginate } from '#model';
import { deleteVolumeClaim } from '#state';
import { withHostVolumeState } from '#volumes';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { VolumeContext } from './context.ts';
import { isUnwrittenVolume } from './seed-check.ts';
import { removeHostVolume, usageOf } from './volume-deletion.ts';
import { upsertHostVolume } from './volume-writes.ts';

/** Returns the `HostVolume.*` and `TaskGroupHostVolumeClaim.*` endpoints. */
export function volumeEndpoints(context: VolumeContext): readonly Endpoint[] {
  return [
    endpoint(HostVolume_Create, (args, rpc) => upsertHostVolume(context, { args, rpc, isCreate: true })),
    endpoint(HostVolume_Register, (args, rpc) => upsertHostVolume(context, { args, rpc, isCreate: false })),
    endpoint(HostVolume_Delete, (args, rpc) => removeHostVolume(context, args, rpc)),
    endpoint(HostVolume_Get, (args, rpc) =>
      query<{ readonly Volume: HostVolume | null; readonly Usage?: HostVolumeUsage }>(
        context,
        { args, rpc },
        (snapshot, watch) => {
          watch.row('hostVolumes', args.ID);
          const row = rpc.guard.ifVisible(snapshot.get('hostVolumes', args.ID));
          if (!row) return { index: snapshot.tableIndex('hostVolumes'), value: { Volume: null } };
          watch.row('nodes', row.NodeID);
          const index = Math.max(row.ModifyIndex, snapshot.node(row.NodeID)?.ModifyIndex ?? 0);
          const usage = args.WithUsage && { Usage: usageOf(snapshot, row, rpc.guard) };
          return { index, value: { Volume: withHostVolumeState(snapshot, row), ...usage } };
        },
      ),
    ),
    endpoint(HostVolume_CheckSeed, async ({ ID }, { guard, signal }) => {
      const volume = guard.ifVisible(context.store.snapshot().get('hostVolumes', ID));
      if (!volume) throw new AppError('not-found', 'volume not found');
      return { IsUnwritten: await isUnwrittenVolume(context, volume, signal) };
    }),
    listEndpoint(context),
    ...claimEndpoints(context),
  ];
}

function listEndpoint(context: VolumeContext): Endpoint {
  return endpoint(HostVolume_List, (args, rpc) =>
    query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('hostVolumes', 'nodes');
      const visible = rpc.guard.listFilter();
      const rows = [...snapshot.list('hostVolumes', { prefix: args.Prefix })]
        .filter((row) => visible(row) && row.NodeID.startsWith(args.NodeID))
        .filter((row) => args.NodePool === '' || row.NodePool === args.NodePool)
        .filter((row) => row.PluginID.startsWith(args.PluginID))
        .map((row): HostVolumeStub => withHostVolumeState(snapshot, row));

      const page = paginate<HostVolumeStub>(inOrder(rows), {
        perPage: args.PerPage,
        nextToken: args.NextToken,
        filter: args.Filter,
        schema: HostVolumeStub,
        reverse: args.Reverse,
        tokenizer: namespaceIdToken,
      });
      const value = { Volumes: page.items, NextToken: page.nextToken };
      return { index: snapshot.tableIndex('hostVolumes', 'nodes'), value };
    }),
  );
}

function claimEndpoints(context: VolumeContext): readonly Endpoint[] {
  return [
    endpoint(TaskGroupHostVolumeClaim_List, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('volumeClaims');
        const visible = rpc.guard.listFilter();
        const fits = (asked: string, value: string): boolean => asked === '' || asked === value;
        const rows = [...snapshot.list('volumeClaims')]
          .filter((row) => visible(row) && fits(args.JobID, row.JobID))
          .filter((row) => fits(args.TaskGroup, row.TaskGroupName) && fits(args.VolumeName, row.VolumeName));

        const page = paginate<TaskGroupHostVolumeClaim>(inOrder(rows), {
          perPage: args.PerPage,
          nextToken: args.NextToken,
          filter: args.Filter,
          schema: TaskGroupHostVolumeClaim,
          reverse: args.Reverse,
          tokenizer: namespaceIdToken,
        });
        const value = { Claims: page.items, NextToken: page.nextToken };
        return { index: snapshot.tableIndex('volumeClaims'), value };
      }),
    ),

    endpoint(TaskGroupHostVolumeClaim_Delete, async ({ ClaimID }, rpc) => {
      // Authorize against the claim's namespace, not the request's.
      const claim = rpc.guard.ifVisible(context.store.snapshot().get('volumeClaims', ClaimID));
      if (!claim) throw new AppError('not-found', 'claim not found');
      const { index } = await context.writes.write('delete volume claim', (tx) =>
        deleteVolumeClaim(tx, claim.ID),
      );
      return { Index: index };
    }),
  ];
}

function inOrder<T extends { readonly Namespace: string; readonly ID: string }>(rows: readonly T[]): T[] {
  return rows.toSorted((a, b) => namespaceIdToken.compare(namespaceIdToken.of(a), namespaceIdToken.of(b)));
}
