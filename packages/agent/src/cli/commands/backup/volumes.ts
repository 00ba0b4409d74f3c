// SPDX-License-Identifier: MPL-2.0
// The `volume restore` and `volume move` commands, and the moves of a drain.

import { type BackupOperation, type BackupSource, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { confirmLoss } from '../../guard.ts';
import { formatAge } from '../../output/format.ts';
import { detachFlag, findSource, followOperation, readOverview, sourceName } from './operations.ts';

/** The `serai volume restore` command. */
export const restore = defineCommand({
  usage: 'volume restore [options] <volume>',
  help: `
Restores a host volume or a job's Docker volume from a backup, even if it was deleted or its node is lost. The data is
downloaded first. Then the volume's allocations are stopped, and start again on the restored data.

What the restore replaces is kept on its node for 7 days. "serai backup list <volume>" shows it, and -backup with its
ID undoes the restore. If a lost node returns, its copy is set aside and never used.`,
  flags: {
    backup: {
      kind: 'text',
      hint: 'id',
      help: 'The backup or kept copy to restore, or "empty" to start without data. Default: the newest backup.',
    },
    node: {
      kind: 'text',
      hint: 'name',
      help: 'Name or ID of the node to restore to. Default: the node of the volume, or another if that is not ready.',
    },
    ...detachFlag,
    yes: {
      kind: 'bool',
      help: 'Do not ask before replacing the data. Without a terminal, -backup=empty requires it.',
    },
  },
  usesApi: true,
  flagsAnywhere: true,
  finishesWithoutReader: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the volume');
    const api = connect(context, flags);
    const source = findSource(await readOverview(api), args[0] ?? '');
    const wanted = flags.text('backup');
    const copies = wanted === '' ? [] : (source.Copies ?? []);
    const found = [...(source.Backups ?? []), ...copies].find(({ ID }) => ID.startsWith(wanted));
    const age = found && `its contents of ${formatAge(Date.parse(found.Time), context.clock.nowMs())}`;
    // Without a match, the servers reject the request.
    if (source.NodeID !== '' && (found || wanted === 'empty')) {
      await confirmLoss(context, lossLines(source, age), flags.bool('yes'));
      if (!found && !context.ask && !flags.bool('yes'))
        throw new UsageError('nothing was changed: confirm with -yes');
    }
    const body = { VolumeID: source.ID, Node: flags.text('node'), Backup: wanted || (found?.ID ?? '') };
    const start = (): Promise<BackupOperation> => api.client.value(routes.backup.restore, { body });
    const operation = await start();
    if (await followOperation(context, api, { operation, detach: flags.bool('detach') })) return 0;
    // A machine that has just failed still counts as ready, so the servers may have chosen it.
    if (body.Node !== '' || !(await isNodeLost(api, operation.NodeID))) return 1;
    context.ui.output(`==> Node ${operation.NodeName} is lost: repeating the restore on another node`);
    return (await followOperation(context, api, { operation: await start() })) ? 0 : 1;
  },
});

/** Whether a node is down or disconnected. False if it can't be read. */
async function isNodeLost({ client }: Api, id: string): Promise<boolean> {
  const node = await client.value(routes.nodes.get, { params: { id } }).catch(() => undefined);
  return node?.Status === 'down' || node?.Status === 'disconnected';
}

/** Says what a restore replaces. `contents` is undefined if the volume starts empty. */
function lossLines(source: BackupSource, contents: string | undefined): string[] {
  const effect = `Volume ${sourceName(source)} gets ${contents ?? 'no contents'}, and its tasks restart.`;
  if (source.NodeName !== '') return [`${effect} Its present data is kept for 7 days.`];
  const lines = [effect, 'This abandons its data on a machine that is no longer in the cluster.'];
  if (source.Kind !== 'host') return lines;
  return [
    ...lines,
    'If that disk still exists, join the machine again with its data directory instead: the volume then returns.',
  ];
}

/** The `serai volume move` command. */
export const move = defineCommand({
  usage: 'volume move [options] <volume>',
  help: `
Moves a host volume or a job's Docker volume to another node, together with the other volumes of its allocations. The
allocations are stopped while the files are copied through the servers, and then start on the new node. If the move
fails, they start on the old one. It needs no backup target.

The old node keeps its copy for 7 days.`,
  flags: {
    node: {
      kind: 'text',
      hint: 'name',
      help: 'Name or ID of the node to move to. Default: any on which the jobs of the volume can run.',
    },
    ...detachFlag,
  },
  usesApi: true,
  flagsAnywhere: true,
  finishesWithoutReader: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the volume');
    const api = connect(context, flags);
    const { ID: VolumeID } = findSource(await readOverview(api), args[0] ?? '');
    const operation = await api.client.value(routes.backup.move, {
      body: { VolumeID, Node: flags.text('node'), Drain: false },
    });
    return (await followOperation(context, api, { operation, detach: flags.bool('detach') })) ? 0 : 1;
  },
});

/** Moves a node's volumes to other nodes, one set after the other, if all have a destination. @throws Error if one stays */
export async function moveVolumesOff(context: CommandContext, api: Api, nodeId: string): Promise<void> {
  for (;;) {
    const { Sources } = await readOverview({ ...api, namespaceGiven: false });
    const next = Sources?.find(
      ({ NodeID, Kind, PerNode }) => NodeID === nodeId && Kind !== 'static' && !PerNode,
    );
    if (!next) return;
    const operation = await attempting(
      'The drain was not started, because not all volumes can move',
      api.client.value(routes.backup.move, { body: { VolumeID: next.ID, Node: '', Drain: true } }),
    );
    if (!(await followOperation(context, api, { operation })))
      throw new Error(`The drain was not started, because volume ${sourceName(next)} is still on the node`);
  }
}
