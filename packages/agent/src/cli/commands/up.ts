// SPDX-License-Identifier: MPL-2.0

import { existsSync, statSync } from 'node:fs';
import { UsageError, writeFileAtomic } from '#base';
import {
  advertisesHost,
  type BackgroundAgent,
  checkNewConfig,
  currentDataDirectory,
  type DataDirLayout,
  dataDirLayout,
  describeAgent,
  disableRawExecDriver,
  type LocalAgent,
  makeDataDirectory,
  prepareFirstStartCleanup,
  readAgentStatus,
  readLocalAgent,
  rootAgentAdvice,
  serverConfigHcl,
  serviceUserDirectory,
  startAgent,
  systemdUnit,
  useStandardUmask,
} from '#bootstrap';
import { systemNetwork } from '#config';
import { serverRegionIn } from '#pki';
import { changeAddress } from '../agent/change-address.ts';
import { runInForeground } from '../agent/foreground.ts';
import { hostReportRows } from '../agent/host-report.ts';
import { reportPendingChanges } from '../agent/pending-changes.ts';
import { saveAgentContext } from '../agent/save-context.ts';
import {
  advertisedAddress,
  canEnableCatalog,
  checkStartFlags,
  dataDirFlag,
  newConfigFlag,
  settingsFromFlags,
  setupFlags,
  startFlags,
  uiAddressOf,
  uiPortFlag,
} from '../agent/setup-flags.ts';
import { agentSummaryRows, nextSteps, shortSummary } from '../agent/summary.ts';
import { refuseUnmetFlags } from '../agent/unmet-flags.ts';
import { describeUnreadyAgent, serverRole } from '../agent/unready-agent.ts';
import { apiFlags } from '../api-flags.ts';
import { type CommandContext, defineCommand, type FlagsOf } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import { connect } from '../connection/api.ts';
import { readContextIfValid } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { confirmUnnamedLoss, guardFlags } from '../guard.ts';
import { withHangupAsInterrupt } from '../hangup.ts';
import { formatKeyValue } from '../output/ui.ts';
import { nodeCapabilityRows } from '../sections/node-capabilities.ts';

/** The `serai up` command. */
export const command = defineCommand({
  usage: 'up [options]',
  help: `
Creates a secure single-machine cluster and runs it in the background: an agent that is both server and client, a
built-in CA with automatic certificate renewal, and mTLS for RPC and the API. It saves the address and credentials in
~/.config/serai (or SERAI_CONTEXT), so that later commands need no flags. Where an installed Serai runs as root under
systemd, the agent runs as serai.service and starts at boot.

The first run writes the flags to serai.hcl in the data directory; after that, edit the file. Two flags also work on
an existing agent. -raw-exec=false disables the driver. -advertise changes the address, restarts the agent without
stopping tasks, and waits until the cluster uses it. A server keeps its address if the others can't reach the new one.
Any other flag that contradicts the agent's settings is an error.

Later runs start the agent if it is stopped.
Otherwise they report the settings it is running with, and the changes in its files that need a reload or a restart.
Without -data-dir the command uses the agent of the saved context. "serai join-token create" creates a token for other
machines; "serai down" stops the agent.

If the data directory holds an agent's state but no serai.hcl, the command refuses to start unless -new-config is
given.`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    ...setupFlags,
    ...uiPortFlag,
    'no-client': { kind: 'bool', help: 'Run only a server, without tasks on this machine.' },
    force: {
      kind: 'bool',
      help: 'With -advertise: use the address without trying it first, and keep it even if it fails.',
    },
    verbose: { kind: 'bool', help: 'Show all settings, instead of the main ones and the warnings.' },
    ...startFlags,
    ...newConfigFlag,
    ...guardFlags,
  },
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    if (flags.bool('force') && !flags.has('advertise')) throw new UsageError('-force requires -advertise');
    checkStartFlags(flags);
    useStandardUmask();
    const isRoot = process.getuid?.() === 0;
    const saved = readContextIfValid(context.env)?.dataDir;
    const layout = chooseLayout(
      context,
      currentDataDirectory(flags.text('data-dir'), { ...context, isRoot }, saved),
    );
    const advice = flags.has('data-dir') ? undefined : rootAgentAdvice(layout);
    if (advice) context.ui.warn(`==> ${advice}`);
    const forget = await prepare(context, flags, layout);
    return await start(context, flags, { layout, forget });
  },
});

interface StartAttempt {
  readonly layout: DataDirLayout;
  /** Removes the files written for an agent that failed to start. */
  readonly forget: () => Promise<void>;
}

/** Selects the data directory. Never creates a new cluster next to one from an earlier release's service user. */
function chooseLayout({ ui }: CommandContext, dataDir: string): DataDirLayout {
  const layout = dataDirLayout(dataDir);
  const other = serviceUserDirectory(dataDir);
  if (other === undefined) return layout;
  if (!existsSync(layout.configFile)) return dataDirLayout(other);
  ui.warn(`==> WARNING: using the cluster in ${dataDir}. For the one in ${other}, pass -data-dir=${other}`);
  return layout;
}

/** Warns if an agent started by root would write files that the service user cannot read afterward. */
function warnOfOtherOwner({ ui }: CommandContext, { configFile, dataDir }: DataDirLayout, pid: number): void {
  const { uid } = statSync(configFile);
  if (uid === 0 || statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid !== 0) return;
  ui.warn(
    `==> WARNING: ${dataDir} belongs to user ${uid}, and this agent runs as root. Before that user runs it again: chown -R ${uid} ${dataDir}`,
  );
}

/** Repeats a background agent's startup warnings that it now accepts other tasks, for example in another node pool. */
function repeatWorkloadWarnings({ ui }: CommandContext, output: string): void {
  for (const line of output.split('\n'))
    if (line.startsWith('==> WARNING: the configuration now ')) ui.warn(line);
}

/** Describes what a stopped server loses by starting in a renamed region. A member of etcd refuses such a start itself. */
function renamedRegionLines({ ownCa, files, region }: LocalAgent, { memberFile }: DataDirLayout): string[] {
  const before = ownCa && files && !existsSync(memberFile) && serverRegionIn(files.clientCert);
  if (!before || before === region) return [];
  return [
    `This renames the region "${before}" to "${region}", which lifts any quota's limits for "${before}".`,
    '"serai audit posture" then lists those quotas: change their region, and run "serai quota apply".',
  ];
}

/** Writes the configuration unless there is one. */
async function prepare(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  layout: DataDirLayout,
): Promise<StartAttempt['forget']> {
  if (existsSync(layout.configFile) || readAgentStatus(layout)) {
    // Only turning it off overrides the file: a flag left in a script must not undo an operator's hardening.
    const disablesRawExec = !flags.bool('raw-exec');
    refuseUnmetFlags(context, flags, layout, disablesRawExec ? ['advertise', 'raw-exec'] : ['advertise']);
    if (disablesRawExec) await disableRawExecDriver(context, layout);
    if (flags.has('advertise')) await applyAddress(context, flags, layout);
    return async () => {};
  }
  await checkNewConfig(layout, flags.bool('new-config'), 'up');
  const place = settingsFromFlags(flags, systemNetwork());
  const forget = await prepareFirstStartCleanup(layout);
  await makeDataDirectory(layout);
  const file = {
    ...place,
    client: !flags.bool('no-client'),
    uiAddress: uiAddressOf(flags, place),
    catalog: await canEnableCatalog(place),
  };
  if (flags.bool('new-config')) await (await import('#agent')).forgetConfigFiles(layout.dataDir);
  await writeFileAtomic(layout.configFile, serverConfigHcl(file, layout));
  return forget;
}

/** Applies `-advertise` to an existing agent. */
async function applyAddress(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  layout: DataDirLayout,
): Promise<void> {
  const host = advertisedAddress(flags);
  const agent = readLocalAgent(layout, context.env);
  if (flags.bool('systemd') || flags.bool('foreground')) {
    if (advertisesHost(agent.config, host)) return;
    throw new UsageError('to change the address of an existing agent, omit -foreground and -systemd');
  }
  await confirmUnnamedLoss(context, renamedRegionLines(agent, layout), flags.bool('yes'));
  const change = { host, isForced: flags.bool('force'), isConfirmed: flags.bool('yes') };
  await withHangupAsInterrupt(context.signal, (signal) =>
    changeAddress({ ...context, signal }, layout, change),
  );
}

async function start(
  context: CommandContext,
  flags: Flags<'systemd' | 'foreground' | 'yes' | 'verbose'>,
  { layout, forget }: StartAttempt,
): Promise<number> {
  const { ui } = context;
  const status = flags.bool('systemd') || flags.bool('foreground') ? undefined : readAgentStatus(layout);
  const agent = status
    ? { ...describeAgent(status.config, layout), warnings: [] }
    : readLocalAgent(layout, context.env);
  for (const warning of agent.warnings) ui.warn(`==> WARNING: ${warning}`);
  if (flags.bool('systemd')) {
    ui.output(systemdUnit(layout, context.program ?? 'serai').trimEnd());
    return 0;
  }
  // A service manager can't be asked, and must start the agent.
  const isAccepted = flags.bool('yes') || (flags.bool('foreground') && !context.ask);
  if (!status) await confirmUnnamedLoss(context, renamedRegionLines(agent, layout), isAccepted);
  if (flags.bool('foreground')) return await runInForeground(context, layout, { agent });
  const running = await startAgent({ ...context, connect: agentTransport }, layout, agent).catch(
    async (error: unknown) => {
      await forget();
      throw error;
    },
  );
  if (!running.ranBefore) {
    warnOfOtherOwner(context, layout, running.process.pid);
    repeatWorkloadWarnings(context, await running.output());
  }
  const exitCode = async (): Promise<number> =>
    status ? await reportPendingChanges(context, layout, status) : 0;
  if (running.waitsFor !== undefined) {
    const role = agent.config.server.enabled ? serverRole(layout) : 'client';
    // The agent leaves this to the command, and an outdated context may hold a management token.
    if (role === 'server') await saveAgentContext(context, layout, agent, 'unready');
    const { text, failed } = describeUnreadyAgent(running, layout, role);
    if (failed) ui.error(text);
    else ui.output(text);
    const code = await exitCode();
    return failed ? 1 : code;
  }
  await printSummary(context, flags, { agent, layout, running });
  if (running.ranBefore && !readAgentStatus(layout)) {
    ui.warn(
      `==> The running agent does not report its settings, so the summary describes ${layout.configFile}. If it is another version, restart it.`,
    );
  }
  return await exitCode();
}

/** Saves the CLI's context, and prints the settings and next steps. */
async function printSummary(
  context: CommandContext,
  flags: Flags<'verbose'>,
  of: { readonly agent: LocalAgent; readonly layout: DataDirLayout; readonly running: BackgroundAgent },
): Promise<void> {
  const { ui } = context;
  const { agent, layout, running } = of;
  const saved = await saveAgentContext(context, layout, agent);
  ui.output(
    running.ranBefore ? '==> The agent is already running' : '==> The agent is running in the background',
  );
  const hasContext = readContextIfValid(context.env) !== undefined;
  const api = saved === undefined ? undefined : connect(context, flags.withDefaults(apiFlags));
  const rows = [
    ...agentSummaryRows({ ...of, context: saved, hasContext }),
    ...(api ? await nodeCapabilityRows(api, running.readiness.nodeId) : []),
    ...(await hostReportRows(agent.config)),
  ];
  const isShort = !flags.bool('verbose');
  ui.output(formatKeyValue(isShort ? shortSummary(rows) : rows));
  if (api) ui.output(`\n${isShort ? nextSteps.short : nextSteps.full}`);
}
