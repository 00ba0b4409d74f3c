// SPDX-License-Identifier: MPL-2.0
// The `backup` commands.

import {
  type BackupSettings,
  type BackupSetup,
  type BackupSource,
  BackupTargetSpec,
  routes,
  unlessStatus,
  zero,
} from '@serai/api';
import { newRecoveryKey, recoveryKeyId } from '#backup';
import { type Secret, systemRandom, UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf, incompleteExitCode } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { confirmNamedLoss } from '../../guard.ts';
import { scheduleText, trialText } from './list.ts';
import { detachFlag, findSource, followBackup, readOverview, sourceName } from './operations.ts';
import {
  givenRecoveryKey,
  nodeTargetFlags,
  readNodeTarget,
  readTarget,
  recoveryKeyFlag,
  targetFlags,
  targetHelp,
} from './target.ts';

/** The `serai backup setup` command. */
export const setup = defineCommand({
  usage: 'backup setup [options] [target]',
  help: `
Adds a backup target outside the cluster, prints the recovery key, and makes the first backup. From then on, the state
and all volumes are backed up on a schedule. Every machine needs restic, and must reach the target:

${targetHelp}

Keep the recovery key outside the cluster. It is shown once, and nothing else can decrypt the backups. It stays valid
through key rotations, restores and changes of the target.

Without a target, the command changes only the schedule, the retention and -node-target. It needs a management token.`,
  flags: {
    ...targetFlags,
    ...nodeTargetFlags,
    interval: { kind: 'duration', help: 'Time between backups, or 0 for none. At first 1h.' },
    rehearse: {
      kind: 'duration',
      help: 'Time between rehearsals of each restore, as with "backup verify -rehearse": at least 1h, or 0 for none. At first 168h.',
    },
    'keep-last': { kind: 'int', help: 'Number of the latest backups to keep. At first 24.' },
    'keep-daily': { kind: 'int', help: 'Number of days whose last backup is kept. At first 7.' },
    'keep-weekly': { kind: 'int', help: 'Number of weeks whose last backup is kept. At first 4.' },
    'new-key': {
      kind: 'bool',
      help: 'Replace a lost or leaked recovery key. The target must be a new, empty path.',
    },
    'take-over': {
      kind: 'bool',
      help: 'End a trial restore, or take the target from another cluster, which can then no longer back up to it.',
    },
    yes: { kind: 'bool', help: 'Do not ask before -take-over or a shorter retention.' },
    'first-backup': { kind: 'bool', default: true, help: 'Make a backup once the target is set.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    const [url, ...more] = args;
    if (more.length > 0) throw new UsageError('this command takes at most one argument: the target');
    const api = connect(context, flags);
    const { Configured, Trial, Settings } = await readOverview(api);
    const needsTarget = (['new-key', 'take-over', 'ssh-key', 'known-hosts', 's3-ca-file'] as const).some(
      (name) => flags.has(name),
    );
    if (url === undefined && (!Configured || needsTarget))
      throw new UsageError(`name the backup target:\n${targetHelp}`);

    const Target = url === undefined ? zero(BackupTargetSpec) : await readTarget(context, flags, url);
    const key = !Configured || flags.bool('new-key') ? newRecoveryKey(systemRandom) : undefined;
    const NodeTarget = await readNodeTarget(context, flags);
    if (flags.bool('take-over'))
      await confirmNamedLoss(context, takeOverLines(Target, Trial), flags.bool('yes'));
    await confirmNamedLoss(context, retentionWarnings(Settings, flags), flags.bool('yes'));

    const settings = await saveSettings(api, flags, { Target, ...(NodeTarget && { NodeTarget }), key });
    const isTrial = Trial && !flags.bool('take-over');
    context.ui.output(isTrial ? trialText : `Backups go to ${settings.URL}: ${scheduleText(settings)}.`);
    if (settings.NodeURL) context.ui.output(`Nodes reach the target through ${settings.NodeURL}.`);
    if (key) context.ui.output(keyText(key, settings));

    if (url === undefined || !flags.bool('first-backup')) return 0;
    const operation = await api.client.value(routes.backup.run, { body: { VolumeIDs: [] } });
    return await followBackup(context, api, { operation });
  },
});

const takeOverLines = ({ URL }: BackupTargetSpec, isTrial: boolean): string[] => [
  `Any other cluster that backs up to ${URL} can no longer do so, and "serai restore" will restore this one.`,
  ...(isTrial
    ? [
        "This ends the trial: this cluster sends alerts and logs, orders certificates, revokes the source cluster's Vault tokens and takes its CSI volumes.",
        'The jobs and Git sources that the trial has stopped stay stopped until you start them.',
      ]
    : []),
];

async function saveSettings(
  api: Api,
  flags: FlagsOf<typeof setup>,
  { key, ...targets }: Pick<BackupSetup, 'Target' | 'NodeTarget'> & { readonly key: Secret | undefined },
): Promise<BackupSettings> {
  const count = (name: 'keep-last' | 'keep-daily' | 'keep-weekly'): number | null =>
    flags.has(name) ? flags.int(name) : null;
  const body = {
    ...targets,
    RecoveryKey: key?.reveal() ?? '',
    TakeOver: flags.bool('take-over'),
    Interval: flags.has('interval') ? flags.durationMs('interval') * 1e6 : null,
    ...(flags.has('rehearse') && { RehearsalInterval: flags.durationMs('rehearse') * 1e6 }),
    KeepLast: count('keep-last'),
    KeepDaily: count('keep-daily'),
    KeepWeekly: count('keep-weekly'),
  };
  try {
    return await api.client.value(routes.backup.setup, { body });
  } catch (error) {
    // If only the response was lost, the key is in use and must still be shown.
    const stored = key && (await readOverview(api).catch(() => undefined))?.Settings;
    if (key && stored && stored.KeyID === recoveryKeyId(key)) return stored;
    throw error;
  }
}

function retentionWarnings(
  now: BackupSettings | null,
  flags: Flags<'keep-last' | 'keep-daily' | 'keep-weekly'>,
): string[] {
  if (!now) return [];
  const counts = [
    ['keep-last', now.KeepLast],
    ['keep-daily', now.KeepDaily],
    ['keep-weekly', now.KeepWeekly],
  ] as const;
  return counts
    .filter(([name, count]) => flags.has(name) && flags.int(name) < count)
    .map(([name, count]) => `This lowers -${name} from ${count}, so older backups are deleted for good.`);
}

const keyText = (key: Secret, { URL }: BackupSettings): string => `
Recovery key: ${key.reveal()}

Store it outside the cluster now, with the target's credentials. It is not shown again.
To restore the cluster on an empty machine: serai restore ${URL}
`;

/** Starts one operation per namespace of the named volumes, or one for everything that the token may back up. */
async function runOn(
  context: CommandContext,
  api: Api,
  of: {
    readonly route: 'run' | 'verify' | 'rehearse';
    readonly names: readonly string[];
    readonly detach: boolean;
  },
): Promise<number> {
  const overview = await readOverview(api);
  if (!overview.Configured)
    throw new Error('The cluster has no backup target: add one with "serai backup setup"');

  const own = (overview.Sources ?? []).filter(({ Kind, NodeID, Mode, Backups }) =>
    of.route !== 'verify' ? NodeID !== '' && Mode !== 'off' : Kind !== 'state' && Backups?.length,
  );
  const volumes = of.names.length > 0 ? of.names.map((name) => findSource(overview, name)) : own;
  const isAll =
    of.names.length === 0 && overview.Settings !== null && (!api.namespaceGiven || api.namespace === '*');

  // The servers take a selected volume for one that the user has named, and would accept its contents.
  const isImplied = of.route === 'run' && of.names.length === 0 && !isAll;
  const unloaded = volumes.filter(({ AwaitsDump }) => isImplied && AwaitsDump);
  for (const source of unloaded)
    context.ui.error(
      `==> Skipped volume ${sourceName(source)}: its dump was not loaded after its restore. If its job was stopped then, start it. Otherwise restore it again, or back it up by name to accept its present contents`,
    );

  const wanted = volumes.filter((source) => !unloaded.includes(source));
  const selections: BackupSource[][] = isAll
    ? [[]]
    : [...Map.groupBy(wanted, ({ Namespace }) => Namespace).values()];
  if (selections.length === 0)
    throw new Error(`There is no volume to ${of.route === 'run' ? 'back up' : of.route}`);

  const codes = unloaded.length === 0 ? [] : [incompleteExitCode];
  for (const selected of selections) {
    const body = { VolumeIDs: selected.map(({ ID }) => ID) };
    const operation = await api.client.value(routes.backup[of.route], { body });
    codes.push(await followBackup(context, api, { operation, detach: of.detach }));
  }
  return codes.includes(1) ? 1 : Math.max(...codes);
}

/** The `serai backup run` command. */
export const run = defineCommand({
  usage: 'backup run [options] [volume...]',
  help: `
Backs up the named volumes now, or by default all that your token may back up, and then the cluster state. It exits with
1 if any of them fails. Interrupting the command does not cancel the backup, but "serai operation cancel" does.`,
  flags: { ...detachFlag },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, names) =>
    await runOn(context, connect(context, flags), { route: 'run', names, detach: flags.bool('detach') }),
});

/** The `serai backup verify` command. */
export const verify = defineCommand({
  usage: 'backup verify [options] [volume...]',
  help: `
Reads the backups of the named volumes back from the target, or by default all that your token may, and exits with 1 if
any is missing or damaged. With -key-file, it first checks that your copy of the recovery key is the right one.

With -rehearse, each volume's node also restores its newest backup into a scratch volume. A dump is loaded by a copy of
its container without a network, and checked. The command exits with 1 if a restore fails or cannot be tried.`,
  flags: {
    ...detachFlag,
    ...recoveryKeyFlag,
    rehearse: { kind: 'bool', help: 'Also rehearse the restores. Needs the permission to run jobs.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, names) => {
    const api = connect(context, flags);
    const key = await givenRecoveryKey(context, flags);
    if (key) {
      const { Settings } = await readOverview(api);
      if (!Settings) throw new Error('Checking the recovery key needs a backup target, and operator:read');
      if (Settings.KeyID !== recoveryKeyId(key))
        throw new Error(
          'This is not the recovery key of the backup target: see "serai backup setup -new-key"',
        );
      context.ui.output('==> The recovery key is correct');
    }
    const route = flags.bool('rehearse') ? 'rehearse' : 'verify';
    return await runOn(context, api, { route, names, detach: flags.bool('detach') });
  },
});

/** The `serai backup dismiss` command. */
export const dismiss = defineCommand({
  usage: 'backup dismiss [options] <volume>',
  help: `
Lets the data expire that is kept of a volume until you decide: its diverged copies, its backup from before a sharp
shrink, and its backups if it is a Docker or static volume that was lost with its node. This ends their alerts.

With -delete, it frees the space of one copy that a restore or move has kept, instead of waiting 7 days. That restore
can then no longer be undone.`,
  flags: {
    item: {
      kind: 'text',
      hint: 'id',
      help: 'The copy or backup to dismiss, "lost" or "all". Required if there is more than one. "empty" accepts a start without the earlier data, and "restore" the return to it after a failed restore.',
    },
    delete: { kind: 'bool', help: 'Delete the kept copy -item now. A diverged one must be dismissed first.' },
    yes: { kind: 'bool', help: 'Do not ask for confirmation.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the volume');
    const api = connect(context, flags);
    const source = findSource(await readOverview(api), args[0] ?? '', { mayBeLost: true });
    const Item = flags.text('item');
    if (flags.bool('delete')) {
      await confirmNamedLoss(context, [deletionText(source, Item)], flags.bool('yes'));
      await api.client.value(routes.backup.dismiss, { body: { VolumeID: source.ID, Item, Delete: true } });
      context.ui.output(
        `==> Copy ${Item} of volume ${sourceName(source)} is deleted as soon as its node is ready`,
      );
      const { NodeName } = source.Copies?.find(({ ID }) => ID.startsWith(Item)) ?? {};
      const nodes = await unlessStatus([403], api.client.value(routes.nodes.list, {}));
      return nodes?.some(({ Name, Status }) => Name === NodeName && Status !== 'ready')
        ? incompleteExitCode
        : 0;
    }

    const chosen = dismissibleItems(source).filter(({ id }) => Item === 'all' || id.startsWith(Item));
    if (Item === 'restore') chosen.push({ id: Item, effect: 'Its failed restore is no longer reported.' });
    if (Item === 'empty')
      chosen.push({ id: Item, effect: 'Its start without the earlier data is no longer reported.' });
    if (chosen.length === 0)
      throw new Error(`Volume ${sourceName(source)} has ${Item ? `no item ${Item}` : 'nothing'} to dismiss`);
    if (chosen.length > 1 && Item !== 'all')
      throw new Error(
        `Nothing was dismissed. Choose one of these, or -item=all:\n${chosen.map(({ id, effect }) => `  -item=${id.slice(0, 8)}  ${effect}`).join('\n')}`,
      );

    const effects = chosen.map(({ effect }) => effect);
    await confirmNamedLoss(context, effects, flags.bool('yes'));
    await api.client.value(routes.backup.dismiss, { body: { VolumeID: source.ID, Item } });
    context.ui.output(
      `==> Dismissed ${Item === '' || Item === 'all' ? 'the kept data' : `item ${Item}`} of volume ${sourceName(source)}`,
    );
    return 0;
  },
});

/** Describes the loss of a kept copy. @throws Error unless `item` names exactly one that may be deleted */
function deletionText(source: BackupSource, item: string): string {
  const [copy, ...others] = (source.Copies ?? []).filter(({ ID }) => ID.startsWith(item));
  if (item === '' || !copy || others.length > 0)
    throw new Error(
      `-delete needs the ID of one kept copy in -item: see "serai backup list ${source.ID.slice(0, 8)}"`,
    );
  // A server that doesn't know Delete would dismiss the copy instead.
  if (copy.Diverged) throw new Error('That copy has diverged: dismiss it without -delete first');
  return `The copy from ${copy.Time} on node ${copy.NodeName} is deleted now. What it has beyond the backups is lost.`;
}

function dismissibleItems(source: BackupSource): { id: string; effect: string }[] {
  const { Kind, NodeID, NodeName, Copies, BeforeShrink, BeforeEarlierShrinks } = source;
  const items = (Copies ?? [])
    .filter(({ Diverged }) => Diverged)
    .map((copy) => ({
      id: copy.ID,
      effect: `The diverged copy on node ${copy.NodeName} ${copy.InPlace ? 'stays, but is no longer reported' : 'is deleted in 7 days'}.`,
    }));
  for (const id of [BeforeShrink, ...(BeforeEarlierShrinks ?? [])])
    if (id) items.push({ id, effect: `Backup ${id}, from before a shrink, expires like any other.` });
  if (Kind !== 'host' && NodeID !== '' && NodeName === '')
    items.push({
      id: 'lost',
      effect: 'The lost volume counts as deleted: its backups expire, and its jobs run without its data.',
    });
  return items;
}
