// SPDX-License-Identifier: MPL-2.0
// Security checks of agents and their machines.

import type { AgentFacts, PostureFile } from '@serai/api';
import { agentCheck, type CheckFinding, type SecurityCheck } from '../check.ts';
import { hostVolumeCheck } from './host-volumes.ts';
import { rootTasksCheck } from './root-tasks.ts';

const configurationKinds = ['configuration', 'configuration with secrets'];

/** Whether a file's mode has any of these permission bits. */
const isOpen = ({ Mode }: PostureFile, bits: number): boolean => (Mode & bits) !== 0;

function ofFiles(kinds: readonly string[], bits: number, what: string): SecurityCheck['find'] {
  return ({ agents }) =>
    agents.flatMap(({ Name, Files }) =>
      (Files ?? [])
        .filter((file) => kinds.includes(file.Kind) && isOpen(file, bits))
        .map(({ Path, Mode }) => ({
          where: `agent ${Name}`,
          what: `${Path} has mode ${Mode.toString(8).padStart(4, '0')}: ${what}`,
          fix: `chmod ${(Mode & ~bits).toString(8).padStart(4, '0')} ${Path}`,
        })),
    );
}

const newest = (agents: readonly AgentFacts[]): string =>
  agents
    .map(({ Version }) => Version)
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .at(-1) ?? '';

function pendingChanges(agent: AgentFacts): CheckFinding[] {
  const { Name, ConfigInvalid, PendingReload, PendingRestart, RefusedDowngrades } = agent;
  const where = `agent ${Name}`;
  const changed = (keys: readonly string[] | null, fix: string): CheckFinding[] =>
    keys?.length ? [{ where, what: `changed but not in effect: ${keys.join(', ')}`, fix }] : [];
  if (ConfigInvalid)
    return [{ where, what: 'its configuration files have errors', fix: 'serai config validate <path>' }];
  if (RefusedDowngrades?.length) {
    const what = `its files weaken ${RefusedDowngrades.join(', ')}, so it would refuse to reload or restart`;
    return [{ where, what, fix: 'restore the settings, or list them in allow_security_downgrade' }];
  }
  return [
    ...changed(PendingReload, 'send the agent SIGHUP'),
    ...changed(PendingRestart, 'restart the agent'),
  ];
}

/** The security checks of agent settings, file permissions and host access. */
export const machineChecks: readonly SecurityCheck[] = [
  {
    id: 'agent-silent',
    severity: 'medium',
    title: 'Every agent responds',
    why: 'its findings are missing from this report',
    find: ({ silent }) =>
      silent.map(({ name, error }) => ({
        where: `agent ${name}`,
        what: error,
        fix: 'start the agent; if its machine is gone, serai node remove <name>',
      })),
  },
  {
    id: 'config-pending',
    severity: 'medium',
    title: 'Agents run with the configuration in their files',
    why: 'a setting that is only in a file has no effect yet, and this report describes what is running',
    find: ({ agents }) => agents.flatMap(pendingChanges),
  },
  {
    id: 'security-downgrade',
    severity: 'medium',
    title: 'Agents refuse to start without their ACLs and TLS',
    why: 'a missing or wrong configuration file opens the cluster',
    find: agentCheck(
      ({ AllowedDowngrades }) => (AllowedDowngrades?.length ?? 0) > 0,
      ({ AllowedDowngrades }) => ({
        what: `it may run without ${AllowedDowngrades?.join(', ')}`,
        fix: 'remove allow_security_downgrade, after turning on any ACL or TLS setting that it lists',
      }),
    ),
  },
  {
    id: 'clock',
    severity: 'medium',
    title: 'Clocks agree',
    why: 'certificates and tokens expire too early or too late',
    find: agentCheck(
      ({ Now }, { nowMs }) => Math.abs(Date.parse(Now) - nowMs) > 30_000,
      ({ Now }) => ({ what: `its clock says ${Now}`, fix: 'timedatectl set-ntp true' }),
    ),
  },
  {
    id: 'version',
    severity: 'medium',
    title: 'All agents run the same version',
    why: 'older agents lack security fixes',
    find: (facts) => {
      const latest = newest(facts.agents);
      return agentCheck(
        ({ Version }) => Version !== latest,
        ({ Version }) => ({
          what: `it has version ${Version}, others ${latest}`,
          fix: 'docs/guides/upgrading.md',
        }),
      )(facts);
    },
  },
  {
    id: 'server-root',
    severity: 'low',
    title: 'Servers without a client do not run as root',
    why: 'a vulnerability in the server compromises the machine',
    find: agentCheck(
      ({ Server, NodeID, UserID }) => Server && NodeID === '' && UserID === 0,
      () => ({ what: 'it runs as root though it runs no tasks', fix: 'User=serai in its systemd unit' }),
    ),
  },
  {
    id: 'server-with-tasks',
    severity: 'low',
    title: 'Servers run no tasks in a region of four or more agents',
    why: "a task that escapes gets the region's keys",
    find: (facts) =>
      facts.agents.length < 4
        ? []
        : agentCheck(
            ({ Server, NodeID }) => Server && NodeID !== '',
            () => ({ what: 'it is server and client at once', fix: 'client { enabled = false }' }),
          )(facts),
  },
  {
    id: 'debug',
    severity: 'medium',
    title: 'Profiling requires a token',
    why: 'memory dumps hold secrets',
    find: agentCheck(
      ({ Debug, ACL }) => Debug && !ACL,
      () => ({ what: 'enable_debug is on and there are no ACLs', fix: 'enable_debug = false' }),
    ),
  },
  {
    id: 'log-level',
    severity: 'low',
    title: 'Debug logging is off',
    why: 'verbose logs reveal job details to anyone who reads them',
    find: agentCheck(
      ({ LogLevel }) => ['trace', 'debug'].includes(LogLevel.toLowerCase()),
      ({ LogLevel }) => ({ what: `log_level is ${LogLevel}`, fix: 'log_level = "INFO"' }),
    ),
  },
  {
    id: 'metrics-open',
    severity: 'medium',
    title: 'Metrics require a token',
    why: 'they name every job and machine',
    find: agentCheck(
      ({ Metrics, ACL, HTTPOpen }) => Metrics && HTTPOpen && !ACL,
      () => ({ what: 'its metrics are open to the network', fix: 'acl { enabled = true }' }),
    ),
  },
  {
    id: 'rate-limits',
    severity: 'low',
    title: 'The API is rate limited',
    why: 'tokens can be brute-forced, and one caller can starve the others',
    find: agentCheck(
      ({ HTTPOpen, RateLimits }) => HTTPOpen && !RateLimits,
      () => ({ what: 'requests have no limit', fix: 'limits { rate_per_address = 100 }' }),
    ),
  },
  {
    id: 'file-keys',
    severity: 'high',
    title: 'Only the agent can read its private keys and the operator token',
    why: 'any local user can impersonate the agent or the operator, or forge the audit log',
    find: ofFiles(['tls key', 'secret'], 0o077, 'others may read it'),
  },
  {
    id: 'file-state',
    severity: 'high',
    title: 'Only the agent can read its state',
    why: 'it holds jobs, tokens and sealed secrets',
    find: ofFiles(['state'], 0o077, 'others may read it'),
  },
  {
    id: 'file-configuration',
    severity: 'medium',
    title: 'Other users cannot change the configuration',
    why: 'anyone who can write it can run code as the agent',
    find: ofFiles(configurationKinds, 0o022, 'others may change it'),
  },
  {
    id: 'file-secrets',
    severity: 'medium',
    title: 'Secrets in the configuration are not world-readable',
    why: 'it contains keys and tokens',
    // The packages let the service's user read the configuration through its group.
    find: ofFiles(['configuration with secrets'], 0o007, 'others may read the secrets in it'),
  },
  {
    id: 'file-audit',
    severity: 'medium',
    title: 'The audit log is not world-readable',
    why: 'it shows who does what, and where',
    find: ofFiles(['audit log'], 0o007, 'everybody may read it'),
  },
  {
    id: 'file-owner',
    severity: 'medium',
    title: 'Keys, state and configuration belong to the agent or root',
    why: 'their owner may read and replace them',
    find: ({ agents }) =>
      agents.flatMap(({ Name, UserID, Files }) =>
        (Files ?? [])
          .filter((file) => file.UserID !== UserID && file.UserID !== 0)
          .map((file) => ({
            where: `agent ${Name}`,
            what: `${file.Path} belongs to user ${file.UserID}`,
            fix: `chown ${UserID} ${file.Path}`,
          })),
      ),
  },
  {
    id: 'listens-everywhere',
    severity: 'low',
    title: 'Agents without mutual TLS listen on specific addresses',
    why: 'a new network interface exposes the cluster to another network',
    find: agentCheck(
      ({ TLS, HTTPSClientCertificates, RPCTls }) =>
        !(HTTPSClientCertificates && RPCTls) &&
        TLS?.Ports?.some(({ Address }) => /^(0\.0\.0\.0|\[?::\]?):/.test(Address)),
      ({ TLS }) => ({
        what: `it listens on all addresses: ${TLS?.Ports?.map(({ Port, Address }) => `${Port} ${Address}`).join(', ')}`,
        fix: 'bind_addr = "<one address>"',
      }),
    ),
  },
  {
    id: 'vault-open',
    severity: 'high',
    title: 'Connections to Vault use TLS',
    why: 'anyone on the network can read every secret',
    find: agentCheck(
      ({ OpenVaults }) => (OpenVaults?.length ?? 0) > 0,
      ({ OpenVaults }) => ({
        what: `the connection to Vault (${OpenVaults?.join(', ')}) is not encrypted, or its certificate is not checked`,
        fix: 'vault { address = "https://…", ca_file = "…" }',
      }),
    ),
  },
  {
    id: 'vault-token',
    severity: 'low',
    title: 'Tasks log in to Vault themselves',
    why: "the servers' token can grant every policy that tasks may have",
    find: agentCheck(
      ({ VaultToken }) => VaultToken,
      () => ({
        what: 'it has a token for Vault',
        fix: 'serai vault setup, then a vault block without a token',
      }),
    ),
  },
  {
    id: 'gossip-key-file',
    severity: 'low',
    title: 'The gossip key is in the keyring, not in files',
    why: 'a copy of the configuration reveals the key, even after it was rotated',
    find: agentCheck(
      ({ GossipKeyInFile }) => GossipKeyInFile,
      () => ({
        what: 'server.encrypt is set in its configuration',
        fix: 'remove the line: the agent has the key in its data directory',
      }),
    ),
  },
  {
    id: 'raw-exec',
    severity: 'high',
    title: 'The raw_exec driver is disabled without ACLs',
    why: "anyone who reaches the API can run any command as the agent's user",
    find: agentCheck(
      ({ RawExec, ACL }) => RawExec && !ACL,
      () => ({
        what: 'the driver raw_exec is on',
        fix: 'plugin "raw_exec" { config { enabled = false } }; the driver exec isolates',
      }),
    ),
  },
  {
    id: 'privileged',
    severity: 'medium',
    title: 'Privileged containers are not allowed',
    why: 'a privileged container is root on the machine',
    find: agentCheck(
      ({ Privileged }) => Privileged,
      () => ({
        what: 'privileged containers are allowed',
        fix: 'plugin "docker" { config { allow_privileged = false } }, and the same for "podman"',
      }),
    ),
  },
  {
    id: 'host-paths',
    severity: 'medium',
    title: 'Jobs mount only the volumes that the operator lists',
    why: 'a job that mounts / controls the machine',
    find: agentCheck(
      ({ HostPaths }) => HostPaths,
      () => ({
        what: 'containers may mount any directory, or one that exposes the machine',
        fix: 'plugin "docker" { config { volumes { enabled = false } } } without sockets, credentials or system directories in allow_paths, and the same for "podman"',
      }),
    ),
  },
  {
    id: 'capabilities',
    severity: 'medium',
    title: 'Tasks get few capabilities',
    why: 'some capabilities allow a container escape',
    find: agentCheck(
      ({ Capabilities }) => (Capabilities?.length ?? 0) > 0,
      ({ Capabilities }) => ({
        what: `tasks may ask for ${Capabilities?.join(', ')}`,
        fix: 'a shorter allow_caps',
      }),
    ),
  },
  rootTasksCheck,
  {
    id: 'templates-confined',
    severity: 'medium',
    title: "Templates read only their task's files",
    why: 'a job can read any file on the machine',
    find: agentCheck(
      ({ TemplatesEverywhere }) => TemplatesEverywhere,
      () => ({
        what: 'the file sandbox of templates is off',
        fix: 'client { template { disable_file_sandbox = false } }',
      }),
    ),
  },
  {
    id: 'catalog-script-checks',
    severity: 'medium',
    title: "The catalog's API does not accept script checks",
    why: "anyone who may register a service can run commands as the agent's user",
    find: agentCheck(
      ({ CatalogScriptChecks }) => CatalogScriptChecks,
      () => ({
        what: 'catalog.enable_script_checks is on',
        fix: 'replace it with enable_local_script_checks, and define script checks in the configuration',
      }),
    ),
  },
  {
    id: 'artifacts-confined',
    severity: 'medium',
    title: 'Artifact downloads are sandboxed',
    why: 'a crafted archive can reach the host file system',
    find: agentCheck(
      ({ ArtifactsUnconfined }) => ArtifactsUnconfined,
      () => ({
        what: 'disable_filesystem_isolation is on',
        fix: 'client { artifact { disable_filesystem_isolation = false } }',
      }),
    ),
  },
  hostVolumeCheck,
];
