// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApiError, type BackupTargetSpec, type Node, type Operation, routes } from '@serai/api';
import {
  chooseStateSnapshot,
  hasResticFault,
  lineageOf,
  parseRecoveryKey,
  Restic,
  repositoryAt,
  type Snapshot,
} from '#backup';
import { AppError, LogHub, nullMetrics, type Secret, systemRandom, UsageError, writeFileAtomic } from '#base';
import {
  type DataDirLayout,
  dataDirectory,
  dataDirLayout,
  makeDataDirectory,
  storedRole,
  useStandardUmask,
} from '#bootstrap';
import { systemNetwork } from '#config';
import { dataDirFlag, settingsFromFlags, setupFlags, uiPortFlag } from '../agent/setup-flags.ts';
import { refuseUnmetFlags } from '../agent/unmet-flags.ts';
import { apiFlags } from '../api-flags.ts';
import { type CommandContext, defineCommand, type FlagsOf, incompleteExitCode } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { type Api, connect } from '../connection/api.ts';
import { attempting } from '../failure.ts';
import { parseFlags } from '../flags.ts';
import { confirmUnnamedLoss } from '../guard.ts';
import { followOperation, outcomeOf } from '../operations/follow.ts';
import { ProgressDisplay } from '../operations/progress.ts';
import { formatAge, formatTime } from '../output/format.ts';
import { formatList } from '../output/ui.ts';
import { readOverview, sourceName } from './backup/operations.ts';
import { givenRecoveryKey, readTarget, recoveryKeyFlag, targetFlags, targetHelp } from './backup/target.ts';
import { command as up } from './up.ts';

/** The `serai restore` command. */
export const command = defineCommand({
  usage: 'restore [options] <target>',
  help: `
Restores a lost cluster on this machine, from its backup target and its recovery key: jobs, variables, tokens,
certificates and volumes. It starts a server as "serai up" does, removes the old machines from the cluster, and
restores their volumes here, so that the jobs start at once. Other machines can join afterward. The target is one of:

${targetHelp}

The region comes from the backup. -datacenter, -node-pool, -ingress and -raw-exec default to what the old nodes had.
Repeat any other settings in the directory serai.hcl.d of the data directory, before you run the command.

Once the volumes are restored, this cluster takes over the target, and the old one can no longer write to it. To
rehearse a restore while the cluster is running, use -trial. If the command is interrupted, run it again with the same
arguments. It exits with 2 if the cluster runs, but a volume is left without its data.`,
  usesApi: false,
  flagsAnywhere: true,
  flags: {
    ...recoveryKeyFlag,
    ...targetFlags,
    backup: { kind: 'text', hint: 'id', help: 'The backup of the state to restore. Default: the newest.' },
    list: { kind: 'bool', help: 'List the backups of the state, and change nothing.' },
    surviving: {
      kind: 'list',
      hint: 'name',
      help: 'A client node that still runs. It keeps its tasks and volumes.',
    },
    trial: {
      kind: 'bool',
      help: 'Start only the databases that load a dump. Make no backups, sync no Git source, and send no alerts, pings, logs or certificate orders.',
    },
    yes: { kind: 'bool', help: 'Do not ask before taking over a target that may still be in use.' },
    ...dataDirFlag,
    ...setupFlags,
    region: { ...setupFlags.region, hidden: true },
    ...uiPortFlag,
  },
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, 'the backup target');
    if (flags.has('region')) throw new UsageError('the region comes from the backup: remove -region');
    // Mistakes in the flags must not wait for the download.
    settingsFromFlags(flags.withDefaults(up.flags), systemNetwork());
    useStandardUmask();
    const isRoot = process.getuid?.() === 0;
    const layout = dataDirLayout(dataDirectory(flags.text('data-dir'), { ...context, isRoot }));
    const URL = args[0] ?? '';
    const isRepeated = existsSync(layout.configFile) && !flags.bool('list');
    let derived: readonly string[] = [];
    if (!isRepeated) {
      if (!flags.bool('list') && storedRole(layout) !== undefined && !existsSync(downloadOf(layout)))
        throw occupied(layout);
      const access = {
        target: await readTarget(context, flags, URL),
        key: await recoveryKey(context, flags),
      };
      const settings = await download(context, flags, { layout, ...access });
      if (!settings) return 0;
      derived = ['-new-config', ...settings, ...ownSettings(flags)];
    }
    const isUnfinished = existsSync(downloadOf(layout));
    if (isRepeated && isUnfinished) refuseUnmetFlags(context, flags.withDefaults(up.flags), layout);
    if (isUnfinished) {
      const started = await up.run(
        context,
        parseFlags(up.flags, [`-data-dir=${layout.dataDir}`, ...derived]).flags,
        [],
      );
      if (started === 1) return started;
    }
    const api = connect(context, flags.withDefaults(apiFlags));
    const body = {
      URL,
      Backup: flags.text('backup'),
      Trial: flags.bool('trial'),
      Surviving: flags.list('surviving'),
    };
    const operation = await api.client.value(routes.backup.resume, { body }).catch((error: unknown) => {
      const status = error instanceof ApiError ? error.status : 0;
      // The servers have finished it long after the command was interrupted.
      if (isUnfinished && status === 404) return undefined;
      if (isUnfinished || status === 409) throw error;
      if (status === 404) throw occupied(layout);
      return attempting(
        `${layout.dataDir} already holds an agent. Error asking it for an unfinished restore`,
        Promise.reject(error),
      );
    });
    const code = await followVolumes(context, api, operation);
    if (code === 1) return code;
    await rm(downloadOf(layout), { recursive: true, force: true });
    context.ui.output(`\n${body.Trial ? trialSteps : nextSteps}`);
    if (code !== 0) context.ui.error('==> Not all volumes have their data yet: see the warnings above.');
    return code;
  },
});

type RestoreFlags = FlagsOf<typeof command>;

const nextSteps = `==> The cluster is restored, and starts the jobs that can run here. "serai attention" lists the others.
    Keep the old machines off: if they return, they run the same jobs on their own data.
    Point your DNS names at this machine. "serai join-token create" lets other machines join.
    If the address is new, change it in the context.json of each CLI on another machine ("address", "join_address").
    Tokens and certificates are as they were at the backup: repeat any later deletions and revocations.`;

const trialSteps = `==> The trial cluster is restored. It makes no backups, and sends no alerts, pings, logs or certificate orders.
    Its Git sources are paused, and its jobs are stopped, except databases that load a dump and run alone in their group.
    What you start with "serai job start" or "serai compose start" has production's secrets, and can reach what this machine can.`;

/** Returns where the backup of the state is downloaded. It is deleted once the command has succeeded. */
const downloadOf = ({ dataDir }: DataDirLayout): string => join(dataDir, 'server', 'download');

const occupied = ({ dataDir }: DataDirLayout): UsageError =>
  new UsageError(
    `${dataDir} already holds an agent, and nothing was changed. Use an empty machine, or another -data-dir. In a running cluster, use "serai volume restore" or "serai operator snapshot restore"`,
  );

async function recoveryKey(context: CommandContext, flags: RestoreFlags): Promise<Secret> {
  const given = await givenRecoveryKey(context, flags);
  if (given) return given;
  const { ask, prompt = ask } = context;
  if (!prompt) throw new UsageError('pass the recovery key with -key-file, or set SERAI_RECOVERY_KEY');
  return parseRecoveryKey(await prompt('Recovery key: '));
}

/** Stores the backup in the data directory, and returns the flags of `serai up` that it implies. With -list it only prints. */
async function download(
  context: CommandContext,
  flags: RestoreFlags,
  {
    layout,
    ...access
  }: { readonly layout: DataDirLayout; readonly target: BackupTargetSpec; readonly key: Secret },
): Promise<string[] | undefined> {
  const { ui, clock, signal } = context;
  const work = await mkdtemp(join(tmpdir(), 'serai-restore-'));
  const display = new ProgressDisplay(context);
  try {
    const restic = new Restic(work, context);
    const snapshots = await restic
      .snapshots(repositoryAt(access, 'state'), signal)
      .catch((error: unknown) => {
        if (!hasResticFault(error, 'no-repository')) throw error;
        throw new AppError(
          'not-found',
          `${access.target.URL} holds no backups: use the target of "serai backup setup"`,
        );
      });
    if (flags.bool('list')) return void ui.output(snapshotTable(snapshots, clock.nowMs()));
    const snapshot = chooseStateSnapshot(snapshots, flags.text('backup'));
    if (!flags.bool('trial'))
      await confirmUnnamedLoss(context, takeOverLines(snapshots, clock.nowMs()), flags.bool('yes'));
    ui.output(`==> Restoring backup ${snapshot.id}, made ${formatAge(snapshot.timeMs, clock.nowMs())}`);
    await makeDataDirectory(layout);
    await clearServer(layout);
    const epoch = flags.bool('trial') ? 0 : 1 + Math.max(...snapshots.map((each) => lineageOf(each).Epoch));
    const onProgress = (DoneBytes: number, TotalBytes: number): void =>
      void display
        .show([{ Name: 'the cluster state', Step: 'downloading', DoneBytes, TotalBytes }])
        .catch(() => {});
    onProgress(0, 0);
    const { restoreServer } = await import('#agent');
    const log = new LogHub(clock, 'error').logger('restore');
    const { region, lost, warnings } = await restoreServer(
      {
        ...access,
        dataDir: layout.dataDir,
        download: join(downloadOf(layout), snapshot.id),
        snapshot,
        epoch,
        surviving: flags.list('surviving'),
      },
      { restic, onProgress, signal, clock, random: systemRandom, log, metrics: nullMetrics },
    );
    for (const warning of warnings) ui.warn(`==> ${warning}`);
    if (lost.some(({ Attributes }) => Attributes?.['driver.docker.volumes.enabled'] === 'true'))
      await writeFileAtomic(join(`${layout.configFile}.d`, '00-restored.hcl'), dockerVolumes, {
        directoryMode: 0o700,
      });
    return [`-region=${region}`, ...settingsOf(lost)];
  } finally {
    await display.clear();
    await rm(work, { recursive: true, force: true });
  }
}

/** The target does not tell how often its cluster makes backups, so even an old one may be of a running cluster. */
function takeOverLines(snapshots: readonly Snapshot[], nowMs: number): string[] {
  const lastMs = Math.max(...snapshots.map(({ timeMs }) => timeMs));
  return [
    `A cluster backed up to this target ${formatAge(lastMs, nowMs)}, and may still be running. If so, this restore ends its backups,`,
    'and both run the same jobs. To rehearse a restore, use -trial.',
  ];
}

/** Deletes what an interrupted command has stored, except its download. */
async function clearServer(layout: DataDirLayout): Promise<void> {
  const server = join(layout.dataDir, 'server');
  await mkdir(downloadOf(layout), { recursive: true, mode: 0o700 });
  for (const name of await readdir(server))
    if (join(server, name) !== downloadOf(layout)) await rm(join(server, name), { recursive: true });
}

const dockerVolumes = `# Written by "serai restore", because the lost nodes allowed jobs to use Docker volumes and host paths.
plugin "docker" {
  config {
    volumes {
      enabled = true
    }
  }
}
`;

function snapshotTable(snapshots: readonly Snapshot[], nowMs: number): string {
  const rows = snapshots
    .toSorted((a, b) => b.timeMs - a.timeMs)
    .map(({ id, timeMs }) => [id, formatTime(timeMs), formatAge(timeMs, nowMs)]);
  return rows.length === 0 ? 'No backups' : formatList([['Backup', 'Time', 'Age'], ...rows]);
}

/** Returns the flags of `serai up` with which one machine can run the jobs of the lost nodes. */
function settingsOf(lost: readonly Node[]): string[] {
  const commonest = (values: readonly string[]): string | undefined =>
    [...Map.groupBy(values, (value) => value)].sort(([, a], [, b]) => b.length - a.length)[0]?.[0];
  const anyHas = (attribute: string): boolean =>
    lost.some(({ Attributes }) => Boolean(Attributes?.[attribute]));
  const pool = commonest(lost.map(({ NodePool }) => NodePool)) ?? 'default';
  return [
    `-datacenter=${commonest(lost.map(({ Datacenter }) => Datacenter)) ?? 'dc1'}`,
    ...(pool === 'default' ? [] : [`-node-pool=${pool}`]),
    `-ingress=${anyHas('serai.ingress')}`,
    `-raw-exec=${anyHas('driver.raw_exec')}`,
  ];
}

/** Returns the flags that the user gave for the new agent. */
const ownSettings = ({ inOrder }: RestoreFlags): string[] =>
  inOrder
    .filter(({ name }) => name in setupFlags || name in uiPortFlag)
    .map(({ name, value }) => `-${name}=${value}`);

/** Follows the restore of the volumes. Returns the exit code. */
async function followVolumes(
  context: CommandContext,
  api: Api,
  operation: Operation | undefined,
): Promise<number> {
  const { ui } = context;
  const ended =
    operation && (await followOperation(context, api, { operation, prefix: '==> ', isWatching: true }));
  const hasFailed = ended !== undefined && ended.Status !== 'succeeded';
  if (hasFailed) ui.error(`==> ${outcomeOf(ended)}`);
  const { Sources } = await readOverview({ ...api, namespaceGiven: false });
  const missing = (Sources ?? []).filter(({ NodeID, NodeName }) => NodeID !== '' && NodeName === '');
  for (const source of missing)
    if (source.AwaitsRebuild)
      ui.warn(
        `==> Volume ${sourceName(source)} is rebuilt from the other members once they are healthy and a machine has joined for it`,
      );
    else if (!source.Backups?.length)
      ui.warn(
        `==> Volume ${sourceName(source)} has no backup, so its job waits. To start it without data: serai volume restore -namespace=${source.Namespace} -backup=empty ${source.ID}`,
      );
    else if (!hasFailed)
      ui.warn(
        `==> One volume named ${sourceName(source)} was not restored. To look at its data: serai volume restore -namespace=${source.Namespace} -as=<name> ${source.ID}`,
      );
  if (hasFailed)
    ui.error(
      '\n==> The cluster runs, but some volumes are missing. Fix the cause, and run this command again.',
    );
  if (hasFailed) return 1;
  return missing.some(({ AwaitsRebuild }) => !AwaitsRebuild) || ended?.IsPartial ? incompleteExitCode : 0;
}
