// SPDX-License-Identifier: MPL-2.0
// The systemd units of an agent and its tasks, for the packages and for "serai up". Pure.

/** Name of the agent's unit. */
export const agentUnit = 'serai.service';
/** The operator's variables for the agent's unit. They override those that "serai up" stores. */
export const operatorEnvironmentFile = '/etc/serai/service.env';
/** The secret variables of the shell that ran "serai up". They are in memory, so they last until the next boot. */
export const secretEnvironmentFile = '/run/serai-service.env';

/** The other variables of that shell. systemd reads the file as root, so it is not where the agent's user can write. */
export const storedEnvironmentFile = '/etc/systemd/system/serai.service.d/10-serai-up.env';

/** The time that tasks have to stop at shutdown. It exceeds the longest `stop_grace_period`. */
const stopTimeout = '65min';

/** Returns the arguments with which the service runs the agent of a data directory. */
export const serviceArgs = (dataDir: string): string => `up -foreground -data-dir=${dataDir}`;

const agentUnitText = (start: string): string => `[Unit]
Description=Serai agent
Documentation=man:serai(1)
Wants=network-online.target serai-tasks.service
# At shutdown this order is reversed: the agent stops its tasks while all of these still work.
After=network-online.target remote-fs.target containerd.service docker.service podman.socket podman.service serai-tasks.service
StartLimitIntervalSec=0

[Service]
${start}
ExecReload=/bin/kill -HUP $MAINPID
# Tasks outlive the agent: only the agent is stopped, and it reattaches to them when it starts again.
KillMode=process
KillSignal=SIGTERM
TimeoutStopSec=${stopTimeout}
Restart=on-failure
RestartSec=2
LimitNOFILE=1048576
TasksMax=infinity
OOMScoreAdjust=-500
# Busy tasks must not make the agent or its etcd miss a heartbeat. Tasks run outside this unit.
CPUWeight=1000

[Install]
WantedBy=multi-user.target
`;

const tasksUnitText = `[Unit]
Description=Serai's tasks
Documentation=man:serai(1)
After=network-online.target remote-fs.target
# Stopping this unit stops every task. Use "serai down -stop-tasks".
RefuseManualStop=yes

[Service]
# The agent moves its task supervisors and proxies here. At shutdown, they stop the tasks that no agent has stopped.
ExecStart=/bin/sleep infinity
Slice=serai.slice
Delegate=yes
TasksMax=infinity
TimeoutStopSec=${stopTimeout}
`;

const sliceText = `[Unit]
Description=Serai's tasks and containers
Documentation=man:serai(1)
# Otherwise systemd would stop the containers in this slice as soon as a shutdown begins.
DefaultDependencies=no
`;

/** Returns the unit files by name, for an installation whose command is at the absolute path `program`. */
export function unitFiles(program: string): Readonly<Record<string, string>> {
  return {
    [agentUnit]:
      agentUnitText(`# Setting User makes systemd set HOME, where the agent saves the context for that user's commands.
User=root
Environment="SERAI_ARGS=${serviceArgs('/var/lib/serai')}"
EnvironmentFile=-${operatorEnvironmentFile}
ExecStart=${quoted(program)} $SERAI_ARGS`),
    'serai-tasks.service': tasksUnitText,
    'serai.slice': sliceText,
  };
}

/** Returns the drop-in that ties the agent's unit to a data directory, whose path needs no quoting. */
export function dataDirDropIn(dataDir: string): string {
  return `[Unit]
# Without this, the service would create a new cluster after the data directory is deleted.
ConditionPathExists=${dataDir}/serai.hcl
RequiresMountsFor=${dataDir}
Wants=serai-tasks.service
After=serai-tasks.service

[Service]
Environment="SERAI_ARGS=${serviceArgs(dataDir)}"
EnvironmentFile=-${storedEnvironmentFile}
EnvironmentFile=-${secretEnvironmentFile}
EnvironmentFile=-${operatorEnvironmentFile}
`;
}

/** Returns the single unit that `-systemd` prints. `program` is the absolute path of serai. */
export function systemdUnit({ dataDir }: { readonly dataDir: string }, program: string): string {
  return `# serai ... -systemd > /etc/systemd/system/serai.service
# systemctl daemon-reload && systemctl enable --now serai
${agentUnitText(`ExecStart=${quoted(program)} up -foreground ${quoted(`-data-dir=${dataDir}`)}`)}`;
}

/** systemd's own quoting: `%` begins a specifier, `$` a variable. */
function quoted(word: string): string {
  const text = word.replaceAll('%', '%%').replaceAll('$', '$$$$');
  return /^[\w@%+=:,./$-]+$/.test(text) ? text : `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
}
