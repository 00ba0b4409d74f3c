// SPDX-License-Identifier: MPL-2.0
// The script that describes a host without changing it, and the meaning of its output. Pure.

import { isIP } from 'node:net';
import { any, bool, decode, int, list, opt, type Static, str, struct } from '@serai/api';
import { isContainerInterface } from '#base';

/** Keeps the installed package and its predecessor on each machine. Only root can read it. */
export const packageCache = '/var/cache/serai-packages';
/** The version and commit of the installed package. */
export const buildFile = '/usr/lib/serai/dist/build.json';

/** Exists from the start of a machine's upgrade until it has passed its checks. It lists a `Baseline`'s words. */
export const baselineFile = `${packageCache}/before-upgrade`;

/** What a machine ran before its upgrade, and what worked on it. */
export interface Baseline {
  readonly version: string;
  /** The names of task drivers, and `ingress`. */
  readonly parts: readonly string[];
}

/** Prints one `name=value` line for each fact. */
export const factsScript = `set +e; exec 2>/dev/null
fact() { printf '%s=%s' "$1" "$2" | tr '[:space:]' ' '; echo; }
fact hostname "$(uname -n)"
fact arch "$(command -v apt-get >/dev/null && dpkg --print-architecture)"
fact systemd "$(ls -d /run/systemd/system)"
fact free "$(df -Pk /usr /var/cache /var/lib | awk 'NR > 1 { print $4 }' | sort -n | head -n 1)"
fact engine "$(command -v dockerd || command -v podman || ls /snap/bin/docker)"
fact ufw "$(grep -x ENABLED=yes /etc/ufw/ufw.conf)"
fact addresses "$(ip -o addr show up scope global | awk '!/temporary/ { print $2 "/" $4 }')"
fact ports "$(ss -Hltn | awk '{ sub(/^.*:/, "", $4); print $4 }')"
fact package "$(dpkg-query -W -f '\${db:Status-Status} \${Version}' serai)"
fact checksum "$(cmp -s ${buildFile} ${packageCache}/installed.json && cat ${packageCache}/installed.sha256)"
fact baseline "$(cat ${baselineFile})"
fact unit "$(systemctl show -p ActiveState --value serai)"
fact restarts "$(systemctl show -p NRestarts --value serai)"
fact args "$({ systemctl show -p ExecStart serai; grep ^SERAI_ARGS= /etc/serai/service.env; } | grep -o -- '-config[= ]')"

data=$(systemctl show -p Environment -p ExecStart serai | grep -o -- '-data-dir=[^ ";]*' | head -n 1 | cut -d= -f2-)
data=\${data:-/var/lib/serai}
pid=$(systemctl show -p MainPID --value serai | grep -vx 0 || head -n 1 "$data/serai.pid")
grep -qs serai "/proc/\${pid:-none}/cmdline" || pid=0
# An agent with its own configuration files may have another data directory.
for open in $(readlink /proc/$pid/fd/* | sed -nE 's#/(server|client|log)/.*##p'); do
  [ -e "$open/running.json" ] && data=$open
done
fact data "$data"
fact pid "$pid"
fact program "$(readlink /proc/$pid/exe)"
fact config "$(ls "$data/serai.hcl")"
fact server "$(cat "$data/server/node-id")"
fact voters "$(grep -o '"peerUrl"' "$data/server/etcd/peers.json" | wc -l)"
fact node "$(cat "$data/client/client-id")"
fact ca "$(cat "$data/server/pki/ca.pem" "$data/client/pki/ca.pem")"
fact status "$(cat "$data/running.json")"`;

/** An agent that is set up on a host, whether or not it runs. */
export interface AgentFacts {
  readonly dataDir: string;
  /** The files and directories of its configuration. */
  readonly configPaths: readonly string[];
  /** The values of some flags of "serai up" that describe it, if it runs. */
  readonly settings: Readonly<Record<string, string>>;
  /** Empty unless it has run as a server. */
  readonly serverId: string;
  /** The number of etcd members that its server saw last, or 0. It includes those that gossip has forgotten. */
  readonly voters: number;
  /** Empty unless it has run as a client. */
  readonly nodeId: string;
  /** The certificates of the CAs that it trusts. */
  readonly cas: readonly string[];
  /** 0 if it does not run. */
  readonly pid: number;
  /** How often systemd has restarted it after a failure, since someone last started it. */
  readonly restarts: number;
  /** Whether someone has stopped it. An agent that has crashed is not stopped. */
  readonly isStopped: boolean;
  /** Whether it runs the package's files as they are now, those that an installation has replaced, or other files. */
  readonly program: 'installed' | 'replaced' | 'other' | 'none';
  /** The version that the running process reports. Empty until it has started. */
  readonly runningVersion: string;
  readonly httpPort: number;
}

/** What a host is, and what it has of Serai. */
export interface HostFacts {
  readonly hostname: string;
  /** Debian's name for the architecture. Empty on a system without apt. */
  readonly arch: string;
  readonly hasSystemd: boolean;
  readonly freeBytes: number;
  readonly hasContainerEngine: boolean;
  readonly hasDockerSnap: boolean;
  /** Whether ufw is enabled. */
  readonly hasUfw: boolean;
  /** Its IP addresses, without those of container bridges. */
  readonly addresses: readonly string[];
  readonly listeningPorts: readonly number[];
  /** The version of the installed package, or ''. */
  readonly version: string;
  /** The SHA-256 digest of that package, if it was installed completely and from the package cache. */
  readonly checksum: string;
  /** Set if an upgrade has begun, but has not passed its checks. */
  readonly baseline: Baseline | undefined;
  readonly agent: AgentFacts | undefined;
  /** Whether its service names configuration files of the operator's. */
  readonly hasOwnConfig: boolean;
}

/** Returns the base64 text of each certificate in a PEM file. */
export const certificatesIn = (pem: string): string[] =>
  pem
    .replace(/\s/g, '')
    .split('-----')
    .filter((part) => !/^(BEGIN|END|$)/.test(part));

/** Parses the output of `factsScript`. */
export function parseFacts(output: string): HostFacts {
  const lines = output.split('\n');
  const fact = (name: string): string =>
    (lines.find((line) => line.startsWith(`${name}=`)) ?? '').slice(name.length + 1).trim();
  const [state = '', version = ''] = fact('package').split(' ');
  const [earlier, ...parts] = fact('baseline').split(' ');

  return {
    hostname: fact('hostname'),
    arch: fact('arch'),
    hasSystemd: fact('systemd') !== '',
    freeBytes: Number(fact('free')) * 1024,
    hasContainerEngine: fact('engine') !== '',
    hasDockerSnap: fact('engine').startsWith('/snap/'),
    hasUfw: fact('ufw') !== '',
    addresses: fact('addresses')
      .split(' ')
      .map((each) => each.split('/'))
      .flatMap(([name = '', address = '']) =>
        isIP(address) && !isContainerInterface(name) ? [address] : [],
      ),
    listeningPorts: fact('ports').split(' ').map(Number),
    version: state === 'config-files' ? '' : version,
    checksum: state === 'installed' ? fact('checksum') : '',
    baseline: earlier ? { version: earlier, parts } : undefined,
    agent: agentOf(fact),
    hasOwnConfig: fact('args') !== '',
  };
}

function agentOf(fact: (name: string) => string): AgentFacts | undefined {
  const pid = Number(fact('pid')) || 0;
  if (pid === 0 && ['config', 'server', 'node'].every((name) => fact(name) === '')) return undefined;

  const status = statusOf(fact('status'), pid);
  return {
    dataDir: fact('data'),
    configPaths: status?.origin?.paths ?? (fact('config') === '' ? [] : [fact('config')]),
    serverId: fact('server'),
    voters: Number(fact('voters')) || 0,
    nodeId: fact('node'),
    cas: certificatesIn(fact('ca')),
    pid,
    restarts: Number(fact('restarts')) || 0,
    isStopped: pid === 0 && !['activating', 'failed'].includes(fact('unit')),
    program: programOf(fact('program')),
    runningVersion: status?.version ?? '',
    settings: {
      datacenter: status?.config.datacenter ?? '',
      'node-pool': status?.config.client.nodePool || 'default',
      ingress: String(status?.config.ingress.enabled === true),
      'no-client': String(!status?.config.client.enabled),
      'raw-exec': String(status?.config.plugin.raw_exec.config.enabled ?? false),
    },
    httpPort: status?.config.ports.http ?? 0,
  };
}

/** dpkg replaces every file of a package, so the kernel marks the executable of an older process as deleted. */
function programOf(executable: string): AgentFacts['program'] {
  if (executable === '') return 'none';
  if (!executable.startsWith('/usr/lib/serai/')) return 'other';
  return executable.endsWith(' (deleted)') ? 'replaced' : 'installed';
}

const StatusFile = struct('AgentStatus', {
  version: str,
  origin: opt(struct('Origin', { paths: list(str) })),
  process: struct('Process', { pid: int }),
  config: struct('Config', {
    ports: struct('Ports', { http: int }),
    ingress: struct('Ingress', { enabled: bool }),
    datacenter: str,
    client: struct('Client', { enabled: bool, nodePool: str }),
    plugin: struct('Plugins', {
      raw_exec: struct('RawExec', { config: struct('Options', { enabled: any }) }),
    }),
  }),
});

function statusOf(text: string, pid: number): Static<typeof StatusFile> | undefined {
  try {
    const status = decode(StatusFile, JSON.parse(text));
    return status.process.pid === pid ? status : undefined;
  } catch {
    // The agent has not written the file yet.
    return undefined;
  }
}

/** Returns why it is unknown whether a host has an agent. Only a running one shows a data directory of the operator's. */
export const unknownAgentProblem = ({ agent, hasOwnConfig }: HostFacts): string | undefined =>
  !agent && hasOwnConfig
    ? 'its agent has its own configuration, and is not running: start it with "systemctl start serai"'
    : undefined;

/** Minimum free space in bytes for installing the package, with its cached copies and Docker. */
const minFreeBytes = 1_200_000_000;
/** Minimum free space in bytes on a machine that has a package of Serai already. */
const minUpgradeFreeBytes = 500_000_000;

/** Returns why the package can't be installed on a host. */
export function installProblems({ arch, hasSystemd, freeBytes, version }: HostFacts): string[] {
  if (arch === '') return ['it is not a Debian or Ubuntu system: install Serai there by hand'];
  const neededBytes = version === '' ? minFreeBytes : minUpgradeFreeBytes;
  return [
    !['amd64', 'arm64'].includes(arch) && `its architecture is ${arch}, but Serai needs amd64 or arm64`,
    !hasSystemd && 'it does not run systemd: install Serai there by hand',
    freeBytes < neededBytes &&
      `/usr and /var need ${neededBytes / 1e6} MB of free space, but have ${Math.floor(freeBytes / 1e6)} MB`,
  ].filter((problem) => problem !== false);
}
