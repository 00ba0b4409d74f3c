// SPDX-License-Identifier: MPL-2.0
// CSI.*: RPCs with which servers call this node's CSI plugins.

import { type CSISnapshot, CSISnapshot as CSISnapshotSchema, csiCalls, make } from '@serai/api';
import { AppError } from '#base';
import type { Router } from '#rpc';
import {
  type CsiPluginClient,
  type CsiWireSnapshot,
  type CsiWireVolume,
  csiMethods,
  csiWireCapability,
} from '#volumes';
import type { CsiVolumes } from '../volumes/open-csi.ts';
import type { Timed } from './timed.ts';

/** Registers the client endpoints that forward the servers' calls to this node's CSI plugins. */
export function registerCsi(
  router: Router,
  deps: {
    readonly timed: Timed;
    readonly checkNode: (nodeId: string) => void;
    readonly csi: () => CsiVolumes;
  },
): void {
  const at = async <T>(
    name: string,
    of: { readonly ControllerNodeID: string; readonly PluginID: string },
    work: (plugin: CsiPluginClient) => Promise<T>,
  ): Promise<T> =>
    await deps.timed(`csi_controller.${name}`, async () => {
      deps.checkNode(of.ControllerNodeID);
      return await work(deps.csi().plugins.controller(of.PluginID).caller);
    });
  registerAttaching(router, at);
  registerMaking(router, at);
  registerSnapshots(router, at);
  router.handle(csiCalls.nodeExpand.to, ({ Claim, VolumeID, Capacity, Secrets }) =>
    deps.timed('csi_node.expand_volume', async () => {
      deps.checkNode(Claim?.NodeID ?? '');
      const CapacityBytes = await deps.csi().mounts.enlarge(Claim?.AllocationID ?? '', VolumeID, {
        bytes: Capacity?.RequiredBytes ?? 0,
        use: { AccessMode: Claim?.AccessMode ?? '', AttachmentMode: Claim?.AttachmentMode ?? '' },
        secrets: Secrets ?? {},
      });
      return { CapacityBytes };
    }),
  );
  router.handle(csiCalls.nodeDetach.to, ({ NodeID, AllocID, VolumeID }) =>
    deps.timed('csi_node.detach_volume', async () => {
      deps.checkNode(NodeID);
      await deps.csi().mounts.detach(AllocID, VolumeID);
      return {};
    }),
  );
}

type At = <T>(
  name: string,
  of: { readonly ControllerNodeID: string; readonly PluginID: string },
  work: (plugin: CsiPluginClient) => Promise<T>,
) => Promise<T>;

function registerAttaching(router: Router, at: At): void {
  router
    .handle(csiCalls.attach.to, (args) =>
      at('publish_volume', args, async (plugin) => {
        const { publishContext } = await plugin.work(csiMethods.controllerPublish, {
          volumeId: args.VolumeID,
          nodeId: args.ClientCSINodeID,
          capability: csiWireCapability(args),
          readOnly: args.ReadOnly,
          secrets: args.Secrets ?? {},
          context: args.VolumeContext ?? {},
        });
        return { PublishContext: publishContext };
      }),
    )
    .handle(csiCalls.detach.to, (args) =>
      at('unpublish_volume', args, async (plugin) => {
        const request = {
          volumeId: args.VolumeID,
          nodeId: args.ClientCSINodeID,
          secrets: args.Secrets ?? {},
        };
        await plugin.work(csiMethods.controllerUnpublish, request).catch(unlessGone);
        return {};
      }),
    )
    .handle(csiCalls.validate.to, (args) =>
      at('validate_volume', args, async (plugin) => {
        const { confirmed, message } = await plugin.work(csiMethods.validate, {
          volumeId: args.VolumeID,
          context: args.Context ?? {},
          capabilities: capabilitiesOf(args),
          parameters: args.Parameters ?? {},
          secrets: args.Secrets ?? {},
        });
        if (!confirmed)
          throw new AppError(
            'invalid',
            `CSI plugin "${args.PluginID}": volume ${args.VolumeID} does not support the requested capabilities${message === '' ? '' : `: ${message}`}`,
          );
        return {};
      }),
    );
}

function registerMaking(router: Router, at: At): void {
  router
    .handle(csiCalls.create.to, (args) =>
      at('create_volume', args, async (plugin) => {
        const { SnapshotID, CloneID, RequestedTopologies: wanted, CapacityMin, CapacityMax } = args;
        const topologies = (
          list: typeof wanted extends infer W | null ? W : never,
          key: 'Required' | 'Preferred',
        ) => (list?.[key] ?? []).map(({ Segments }) => ({ segments: Segments ?? {} }));
        const source = {
          snapshot: SnapshotID === '' ? undefined : { id: SnapshotID },
          volume: CloneID === '' ? undefined : { id: CloneID },
        };
        const { volume } = await plugin.work(csiMethods.createVolume, {
          name: args.Name,
          capacity:
            CapacityMin + CapacityMax > 0
              ? { requiredBytes: CapacityMin, limitBytes: CapacityMax }
              : undefined,
          capabilities: capabilitiesOf(args),
          parameters: args.Parameters ?? {},
          secrets: args.Secrets ?? {},
          source: source.snapshot || source.volume ? source : undefined,
          topology: wanted
            ? { required: topologies(wanted, 'Required'), preferred: topologies(wanted, 'Preferred') }
            : undefined,
        });
        if (!volume || volume.id === '')
          throw new AppError('internal', `CSI plugin "${args.PluginID}": CreateVolume returned no volume`);
        return {
          ExternalVolumeID: volume.id,
          CapacityBytes: volume.capacityBytes,
          VolumeContext: volume.context,
          CloneID: volume.source?.volume?.id ?? '',
          SnapshotID: volume.source?.snapshot?.id ?? '',
          Topologies: volume.topologies.map(({ segments }) => ({ Segments: segments })),
        };
      }),
    )
    .handle(csiCalls.expand.to, (args) =>
      at('expand_volume', args, async (plugin) => {
        const { RequiredBytes = 0, LimitBytes = 0 } = args.CapacityRange ?? {};
        const { capacityBytes, nodeExpansionRequired } = await plugin.work(csiMethods.expandVolume, {
          volumeId: args.ExternalVolumeID,
          capacity: { requiredBytes: RequiredBytes, limitBytes: LimitBytes },
          capability: args.AccessMode === '' ? undefined : csiWireCapability(args),
          secrets: args.Secrets ?? {},
        });
        return { CapacityBytes: capacityBytes, NodeExpansionRequired: nodeExpansionRequired };
      }),
    )
    .handle(csiCalls.delete.to, (args) =>
      at('delete_volume', args, async (plugin) => {
        const request = { volumeId: args.ExternalVolumeID, secrets: args.Secrets ?? {} };
        await plugin.work(csiMethods.deleteVolume, request).catch(unlessGone);
        return {};
      }),
    )
    .handle(csiCalls.list.to, (args) =>
      at('list_volumes', args, async (plugin) => {
        const { entries, nextToken } = await plugin.work(csiMethods.listVolumes, {
          maxEntries: args.MaxEntries,
          startingToken: args.StartingToken,
        });
        const Entries = entries.flatMap(({ volume, status }) =>
          volume ? [{ ...externalStub(volume), ...statusOf(status) }] : [],
        );
        return { Entries, NextToken: nextToken };
      }),
    );
}

function registerSnapshots(router: Router, at: At): void {
  router
    .handle(csiCalls.createSnapshot.to, (args) =>
      at('create_snapshot', args, async (plugin) => {
        const { snapshot } = await plugin.work(csiMethods.createSnapshot, {
          sourceVolumeId: args.ExternalSourceVolumeID,
          name: args.Name,
          secrets: args.Secrets ?? {},
          parameters: args.Parameters ?? {},
        });
        if (!snapshot)
          throw new AppError(
            'internal',
            `CSI plugin "${args.PluginID}": CreateSnapshot returned no snapshot`,
          );
        return snapshotFields(snapshot);
      }),
    )
    .handle(csiCalls.deleteSnapshot.to, (args) =>
      at('delete_snapshot', args, async (plugin) => {
        const request = { snapshotId: args.ID, secrets: args.Secrets ?? {} };
        await plugin.work(csiMethods.deleteSnapshot, request).catch(unlessGone);
        return {};
      }),
    )
    .handle(csiCalls.listSnapshots.to, (args) =>
      at('list_snapshots', args, async (plugin) => {
        const { entries, nextToken } = await plugin.work(csiMethods.listSnapshots, {
          maxEntries: args.MaxEntries,
          startingToken: args.StartingToken,
          secrets: args.Secrets ?? {},
        });
        const Entries = entries.flatMap(({ snapshot }): CSISnapshot[] =>
          snapshot ? [make(CSISnapshotSchema, snapshotFields(snapshot))] : [],
        );
        return { Entries, NextToken: nextToken };
      }),
    );
}

/** Ignores `not-found`, so that a repeated call succeeds. */
function unlessGone(error: unknown): void {
  if (AppError.from(error).code !== 'not-found') throw error;
}

function capabilitiesOf({
  VolumeCapabilities,
  MountOptions,
}: Pick<Parameters<typeof csiWireCapability>[0], 'MountOptions'> & {
  readonly VolumeCapabilities:
    | readonly { readonly AccessMode: string; readonly AttachmentMode: string }[]
    | null;
}): ReturnType<typeof csiWireCapability>[] {
  return (VolumeCapabilities ?? []).map((each) =>
    csiWireCapability({ ...each, ...(MountOptions ? { MountOptions } : {}) }),
  );
}

const externalStub = (volume: CsiWireVolume) => ({
  ExternalID: volume.id,
  CapacityBytes: volume.capacityBytes,
  VolumeContext: volume.context,
  CloneID: volume.source?.volume?.id ?? '',
  SnapshotID: volume.source?.snapshot?.id ?? '',
});

const statusOf = (
  status:
    | {
        readonly nodeIds: readonly string[];
        readonly condition: { readonly abnormal: boolean; readonly message: string } | undefined;
      }
    | undefined,
) => ({
  PublishedExternalNodeIDs: status?.nodeIds ?? [],
  IsAbnormal: status?.condition?.abnormal ?? false,
  Status: status?.condition?.message ?? '',
});

const snapshotFields = (snapshot: CsiWireSnapshot) => ({
  ID: snapshot.id,
  ExternalSourceVolumeID: snapshot.sourceVolumeId,
  SizeBytes: snapshot.sizeBytes,
  CreateTime: snapshot.created?.seconds ?? 0,
  IsReady: snapshot.ready,
});
