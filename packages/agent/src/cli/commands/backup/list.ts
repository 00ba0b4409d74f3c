// SPDX-License-Identifier: MPL-2.0

import {
  type BackupOverview,
  type BackupSettings,
  type BackupSource,
  backupOperationText,
  formatDuration,
  routes,
} from '@serai/api';
import { counted, UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatAge, formatBytes, formatTime, shortId } from '../../output/format.ts';
import { formatKeyValue, formatList } from '../../output/ui.ts';
import { deletedNamesakeLines, findSource, readOverview, sourceName } from './operations.ts';

/** Number of finished operations that the list shows. */
const shownOperations = 5;

/** The `serai backup list` command. */
export const command = defineCommand({
  usage: 'backup list [options] [volume]',
  help: `
Lists the cluster state and the volumes, each with the age of its last backup, and the recent backups, restores and
moves. With a volume's name or ID, or "state", it lists that one's backups and the copies that restores and moves kept.

Without -namespace, it covers all namespaces that your token can read.`,
  flags: { ...dataFlags },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const [name, ...more] = args;
    if (more.length > 0) throw new UsageError('this command takes at most one argument: a volume');
    const all = await readOverview(connect(context, flags));
    const one =
      name === undefined ? undefined : (all.Sources?.find(({ ID }) => ID === name) ?? findSource(all, name));
    const value = one ? { ...all, Sources: [one] } : all;
    if (await printData(context, flags, { value, schema: schemaOf(routes.backup.list) })) return 0;
    const nowMs = context.clock.nowMs();
    context.ui.output((one ? sourceSections(one, nowMs) : overviewSections(all, nowMs)).join('\n\n'));
    for (const line of one ? deletedNamesakeLines(all, one) : []) context.ui.warn(line);
    return 0;
  },
});

/** What the commands say about a trial restore. */
export const trialText = 'This cluster is a trial restore: it makes no backups.';

/** Describes the schedule and the retention. */
export function scheduleText(settings: BackupSettings): string {
  const { Interval, KeepLast, KeepDaily, KeepWeekly, RehearsalInterval } = settings;
  const short = (ns: number): string => formatDuration(ns).replace(/m0s$/, 'm').replace(/h0m$/, 'h');
  const when = Interval === 0 ? 'only on request' : `every ${short(Interval)}`;
  const rehearsals = RehearsalInterval ? `; restores are rehearsed every ${short(RehearsalInterval)}` : '';
  return `${when}, keeping the last ${KeepLast}, and one each of ${counted(KeepDaily, 'day')} and ${counted(KeepWeekly, 'week')}${rehearsals}`;
}

function statusOf(source: BackupSource): string {
  const { Kind, NodeID, NodeName, Mode, AwaitsDump, Error: error, RepositoryError, Backups } = source;
  if (Kind !== 'state' && NodeID === '') return 'deleted';
  if (source.AwaitsRebuild) return 'to be rebuilt';
  if (Kind !== 'state' && NodeName === '') return 'not restored';
  if (AwaitsDump) return 'dump not loaded';
  if (Mode === 'off') return 'off';
  if (error !== '' || RepositoryError !== '' || source.RehearsalError) return 'failed';
  if (source.Overdue) return 'overdue';
  if (source.BeforeShrink) return 'shrank';
  return Backups?.length ? 'ok' : 'no backup';
}

function problemsOf(source: BackupSource): string[] {
  const obstacle = source.RehearsalObstacle ? `not rehearsed: ${source.RehearsalObstacle}` : '';
  return [source.Error, source.RepositoryError, source.RehearsalError ?? '', obstacle].filter(Boolean);
}

function restoredText({ LastRestore }: BackupSource, nowMs: number): string {
  if (!LastRestore) return 'never';
  const { Time, Duration, IsRehearsal } = LastRestore;
  return `${formatAge(Date.parse(Time), nowMs)}, in ${formatDuration(Duration)}${IsRehearsal ? ' (rehearsal)' : ''}`;
}

const nodeOf = ({ NodeID, NodeName }: BackupSource): string => NodeName || (NodeID === '' ? '-' : 'lost');

function overviewSections(
  { Configured, Trial, Settings, Sources, Operations }: BackupOverview,
  nowMs: number,
): string[] {
  const sources = Sources ?? [];
  const rows = sources.map((source) => {
    const last = source.Backups?.[0];
    return [
      ...[shortId(source.ID), sourceName(source), source.Kind, nodeOf(source), source.Mode || '-'],
      ...(last ? [formatAge(Date.parse(last.Time), nowMs), formatBytes(last.Bytes)] : ['never', '-']),
      ...[String(source.Backups?.length ?? 0), statusOf(source)],
    ];
  });
  const errors = sources.flatMap((source) =>
    problemsOf(source).map((error) => `${sourceName(source)}: ${error}`),
  );

  const operations = (Operations ?? [])
    .filter(({ Status }, at) => at < shownOperations || Status === 'queued' || Status === 'running')
    .map((each) => {
      const why = each.Errors?.[0] === undefined ? '' : `: ${each.Errors[0]}`;
      return [
        formatAge(Date.parse(each.Created), nowMs),
        backupOperationText(each),
        `${each.Canceled ? 'canceled' : each.Status}${why}`,
      ];
    });
  const volumes = sources.filter(({ Kind, Backups }) => Kind !== 'state' && Backups?.length);
  const restores = volumes.map((source) => [restoredText(source, nowMs), sourceName(source)]);

  const header = ['ID', 'Name', 'Kind', 'Node', 'Mode', 'Last Backup', 'Size', 'Backups', 'Status'];
  return [
    Configured ? '' : 'The cluster has no backup target: add one with "serai backup setup".',
    Trial ? trialText : '',
    Settings
      ? formatKeyValue([
          ['Target', Settings.URL],
          ...(Settings.NodeURL ? [['Node Target', Settings.NodeURL] as const] : []),
          ['Schedule', scheduleText(Settings)],
        ])
      : '',
    rows.length > 0 ? formatList([header, ...rows]) : 'No volumes',
    volumes.some(({ LastRestore }) => LastRestore)
      ? formatList([['Last Restored', 'Volume'], ...restores])
      : '',
    errors.join('\n'),
    operations.length > 0 ? formatList([['Started', 'Operation', 'Status'], ...operations]) : '',
  ].filter(Boolean);
}

function sourceSections(source: BackupSource, nowMs: number): string[] {
  const verifiedMs = Date.parse(source.Verified);
  const backups = (source.Backups ?? []).map(({ ID, Time, Bytes, Mode, Pause }) => [
    ...[ID, formatTime(Date.parse(Time)), formatBytes(Bytes), Mode || '-'],
    Pause > 0 ? formatDuration(Pause) : '-',
  ]);
  const copies = (source.Copies ?? []).map(
    ({ ID, Time, NodeName, NodeID, Path, Pending, Diverged, Member }) => [
      ...[shortId(ID), formatTime(Date.parse(Time)), NodeName || shortId(NodeID)],
      `${Pending ? 'not set aside yet' : Path || '-'}${Diverged ? ' (diverged)' : ''}${Member ? ` (${Member} member)` : ''}`,
    ],
  );

  return [
    formatKeyValue([
      ['ID', source.ID],
      ['Name', sourceName(source)],
      ['Kind', source.Kind],
      ['Node', nodeOf(source)],
      ['Repository', source.Repository || '-'],
      ...(source.Interval ? [['Interval', formatDuration(source.Interval)] as const] : []),
      ['Verified', verifiedMs > 0 ? formatAge(verifiedMs, nowMs) : 'never'],
      ...(source.Kind === 'state' ? [] : [['Restored', restoredText(source, nowMs)] as const]),
      ...(source.RecipeObstacle ? [['Recipe', `not used: ${source.RecipeObstacle}`] as const] : []),
      ['Status', [statusOf(source), ...problemsOf(source)].join(': ')],
    ]),
    backups.length > 0 ? formatList([['Backup', 'Time', 'Size', 'Mode', 'Pause'], ...backups]) : 'No backups',
    copies.length > 0 ? formatList([['Kept Copy', 'Time', 'Node', 'Path'], ...copies]) : '',
  ].filter(Boolean);
}
