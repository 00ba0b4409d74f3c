// SPDX-License-Identifier: MPL-2.0
// The `volume` commands that delete, deregister and detach a volume.

import { csiVolumeLoss, hostVolumeLoss, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { nodePrefixOf } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { confirmNamedLoss, guardFlags } from '../../guard.ts';
import { csiSecretFlag, csiSecretHeaders, findCsiVolume, requireCsiVolume } from './csi.ts';
import { findHostVolume, ignoreCsiDenial, volumeType } from './find.ts';

/** The `serai volume delete` command. */
export const remove = defineCommand({
  usage: 'volume delete [options] <volume>',
  help: `
Deletes a volume and its data. The directory of a registered host volume is preserved; to preserve a CSI volume, use
"volume deregister". A volume that is in use cannot be deleted.`,
  flags: {
    force: {
      kind: 'bool',
      help: 'Remove a host volume from the state even if its node is gone or fails to delete it.',
    },
    type: {
      kind: 'text',
      hint: 'host|csi',
      help: 'Type of the volume, if a host volume and a CSI volume have the same name.',
    },
    ...csiSecretFlag,
    ...guardFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the id or name of the volume');
    const { client } = connect(context, flags);
    const arg = args[0] ?? '';
    const type = volumeType(flags);
    const volume =
      type === 'host' ? undefined : await findCsiVolume(client, arg).catch(ignoreCsiDenial(type));
    if (volume && (type === 'csi' || volume.ID === arg)) {
      const { ID, Namespace } = volume;
      await confirmNamedLoss(context, csiVolumeLoss(ID, Namespace), flags.bool('yes'));
      const input = {
        params: { id: ID },
        options: { namespace: Namespace },
        headers: csiSecretHeaders(flags),
      };
      await attempting('Error deleting volume', client.value(routes.csi.delete, input));
      context.ui.output(`Successfully deleted volume ${JSON.stringify(ID)}!`);
      return 0;
    }
    if (type === 'csi') throw new Error(`No CSI volume with the id ${JSON.stringify(arg)}`);

    const { ID, Namespace } = await findHostVolume(client, arg);
    const target = { params: { id: ID }, options: { namespace: Namespace } };
    const force = flags.bool('force');
    const details = await client.value(routes.volumes.getHost, { ...target, query: { usage: true } });
    await confirmNamedLoss(context, hostVolumeLoss(details, force), flags.bool('yes'));
    const input = { ...target, query: { force } };
    await attempting('Error deleting volume', client.value(routes.volumes.deleteHost, input));
    context.ui.output(`Successfully deleted volume ${JSON.stringify(ID)}!`);
    return 0;
  },
});

/** The `serai volume deregister` command. */
export const deregister = defineCommand({
  usage: 'volume deregister [options] <volume>',
  help: `
Deregisters a CSI volume. The storage provider keeps the volume and its data. A volume that is in use cannot be
deregistered.`,
  flags: {
    force: {
      kind: 'bool',
      help: 'Deregister the volume even if it is in use, for allocations whose nodes are gone. It is not detached.',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the id of the volume');
    const { client } = connect(context, flags);
    const { ID, Namespace } = await requireCsiVolume(client, args[0] ?? '');
    const input = {
      params: { id: ID },
      query: { force: flags.bool('force') },
      options: { namespace: Namespace },
    };
    await attempting('Error deregistering volume', client.value(routes.csi.deregister, input));
    context.ui.output(`Successfully deregistered volume ${JSON.stringify(ID)}!`);
    return 0;
  },
});

/** The `serai volume detach` command. */
export const detach = defineCommand({
  usage: 'volume detach [options] <volume> <node>',
  help: `
Detaches a CSI volume from a node whose allocations no longer need it. This normally happens automatically. Use it
after a storage or node failure.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 2, 'the volume ID and the node ID');
    const { client } = connect(context, flags);
    const [volume = '', arg = ''] = args;
    const { ID, Namespace } = await requireCsiVolume(client, volume);
    const all = (await client.value(routes.nodes.list, {})) ?? [];
    const prefix = nodePrefixOf(all, arg);
    const nodes = all.filter((each) => each.ID.startsWith(prefix));
    // The volume may still be attached to a node that no longer exists.
    if (nodes.length > 1) throw new Error(`${nodes.length} nodes match the ID prefix ${arg}`);
    const node = nodes[0]?.ID ?? arg;
    const input = { params: { id: ID }, query: { node }, options: { namespace: Namespace } };
    await attempting('Error detaching volume', client.value(routes.csi.detach, input));
    context.ui.output(`Successfully detached volume ${JSON.stringify(ID)} from node ${node}!`);
    return 0;
  },
});
