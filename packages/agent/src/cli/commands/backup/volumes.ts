// SPDX-License-Identifier: MPL-2.0
// The `volume restore` and `volume move` commands.

import { type BackupOverview, type BackupSource, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { confirmNamedLoss, confirmUnnamedLoss } from '../../guard.ts';
import { formatAge } from '../../output/format.ts';
import {
  deletedNamesakeLines,
  detachFlag,
  findSource,
  followBackup,
  readOverview,
  sourceName,
} from './operations.ts';

/** The `serai volume restore` command. */
export const restore = defineCommand({
  usage: 'volume restore [options] <volume>',
  help: `
Restores a host volume or a job's Docker volume from a backup, even if it was deleted or its node is lost. The data is
downloaded first. Then the volume's allocations are stopped, and start again on the restored data.

What the restore replaces is kept on its node for 7 days. "serai backup list <volume>" shows it, and -backup with its
ID undoes the restore. If a lost node returns, its copy is set aside, reported and kept until you dismiss it.

All members of a replicated volume go back together. Only -backup=empty applies to one member.

-as leaves the volume and its tasks alone, and prints where the files are. For single files, use "serai backup cp".

Exits with 2 if the data is in place but a service is not ready, or if a dump waits for its stopped job.`,
  flags: {
    as: { kind: 'text', hint: 'name', help: 'Restore into a new host volume with this name.' },
    backup: {
      kind: 'text',
      hint: 'id',
      help: 'The backup or kept copy to restore, or "empty" to start without data. Default: the newest backup, unless the volume has shrunk sharply or a deleted one had its name.',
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
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the volume');
    const api = connect(context, flags);
    const overview = await readOverview(api);
    const source = findSource(overview, args[0] ?? '', { mayBeLost: true });
    const wanted = flags.text('backup');
    if (wanted === '') requireUnambiguousBackup(overview, source, args[0] ?? '');
    const copies = wanted === '' ? [] : (source.Copies ?? []);
    const found = [...(source.Backups ?? []), ...copies].find(({ ID }) => ID.startsWith(wanted));
    const age = found && `its contents of ${formatAge(Date.parse(found.Time), context.clock.nowMs())}`;

    // Without a match, the servers reject the request.
    if (!flags.has('as') && source.NodeID !== '' && (found || wanted === 'empty')) {
      const losses = [
        ...lossLines(source, age),
        ...replicaLines(source, wanted),
        ...sameNameLines(source, overview.Sources ?? []),
      ];
      await (found ? confirmNamedLoss : confirmUnnamedLoss)(context, losses, flags.bool('yes'));
    }

    const body = { VolumeID: source.ID, Node: flags.text('node'), Backup: wanted || (found?.ID ?? '') };
    const operation = flags.has('as')
      ? await api.client.value(routes.backup.clone, { body: { ...body, As: flags.text('as') } })
      : await api.client.value(routes.backup.restore, { body });
    return await followBackup(context, api, { operation, detach: flags.bool('detach') });
  },
});

/** Says what a restore replaces. `contents` is undefined if the volume starts empty. */
function lossLines(source: BackupSource, contents: string | undefined): string[] {
  const effect = `Volume ${sourceName(source)} gets ${contents ?? 'no contents'}, and its tasks restart.`;
  if (source.CutOff)
    return [
      effect,
      `The servers cannot reach its node ${source.NodeName}, whose tasks may still serve and accept writes that the restored volume will lack.`,
      'Turn that machine off first, or keep clients from it. If it returns, its copy is kept and reported as diverged.',
    ];
  if (source.NodeName !== '') return [`${effect} Its present data is kept for 7 days.`];
  const lines = [effect, 'This abandons its data on a machine that is no longer in the cluster.'];
  if (source.Kind !== 'host') return lines;
  return [
    ...lines,
    'If that disk still exists, join the machine again with its data directory instead: the volume then returns.',
  ];
}

function replicaLines({ Replicated, Copies }: BackupSource, wanted: string): string[] {
  if (!Replicated) return [];
  if (wanted === 'empty')
    return ['It is replicated, so its task can copy the data again if another member has it.'];
  const member = wanted && Copies?.find(({ ID }) => ID.startsWith(wanted))?.Member;
  return [
    ...(member === 'unhealthy'
      ? [
          'This copy is of a member that was not healthy, and may lack data. "serai backup list" with the volume shows the others.',
        ]
      : []),
    "It is replicated, so all members stop and go back together, and their group's catalog keys are deleted.",
  ];
}

/**
 * Throws if restoring the newest backup by default could be a mistake: the volume shrank sharply before it, or `input`
 * is a name rather than an ID, and a deleted volume with backups had that name too.
 */
function requireUnambiguousBackup(overview: BackupOverview, source: BackupSource, input: string): void {
  const { ID, Backups, BeforeShrink } = source;
  const doubts = [
    ...(BeforeShrink
      ? [
          `The newest backup was made after the volume shrank sharply. To restore the one from before, pass -backup=${BeforeShrink}`,
        ]
      : []),
    ...(ID.startsWith(input) ? [] : deletedNamesakeLines(overview, source)),
  ];
  if (doubts.length === 0) return;
  const newest = Backups?.[0]
    ? `To restore the newest backup of this volume, pass -backup=${Backups[0].ID}`
    : 'This volume has no backup';
  throw new Error([...doubts, `Nothing was changed. ${newest}`].join('\n'));
}

/** Warns that a static or Docker volume which is restored on another node replaces the one of its name there. */
function sameNameLines(
  { ID, Kind, Namespace, Name, NodeName, CutOff }: BackupSource,
  all: readonly BackupSource[],
): string[] {
  const nodes = all
    .filter(
      (other) =>
        other.ID !== ID && other.Kind === Kind && other.Namespace === Namespace && other.Name === Name,
    )
    .flatMap((other) => other.NodeName || []);
  if (Kind === 'host' || nodes.length === 0 || (NodeName !== '' && !CutOff)) return [];
  return [
    `It can replace the volume of that name on node ${nodes.join(' or ')}, which may have newer data. That is then kept as a diverged copy.`,
  ];
}

/** The `serai volume move` command. */
export const move = defineCommand({
  usage: 'volume move [options] <volume>',
  help: `
Moves a host volume or a job's Docker volume to another node, together with the other volumes of its allocations. The
files are copied through the servers while the allocations run. Then these stop, the changes are copied, and they start
on the new node. If the move fails or is canceled, they start on the old one. It needs no backup target.

The old node keeps its copy for 7 days. Exits with 2 if the data has moved, but a service has not come back.`,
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
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the volume');
    const api = connect(context, flags);
    const { ID: VolumeID } = findSource(await readOverview(api), args[0] ?? '');
    const operation = await api.client.value(routes.backup.move, {
      body: { VolumeID, Node: flags.text('node') },
    });
    return await followBackup(context, api, { operation, detach: flags.bool('detach') });
  },
});
