// SPDX-License-Identifier: MPL-2.0
// Agents and the machines that they run on.

import type { AgentFacts, PostureFile } from '@serai/api';
import { type Check, ofAgents, type Weakness } from '../check.ts';

/** Folders by which a task gets hold of its machine. */
const sensitive =
  /^\/(|etc|root|boot|proc|sys|dev|run|var|var\/run|var\/lib|usr|bin|sbin|lib|home)\/?$|docker\.sock|containerd|\/\.ssh/;

/** Permission bits of others, and of the group. */
const isOpen = ({ Mode }: PostureFile, bits: number): boolean => (Mode & bits) !== 0;

function ofFiles(kinds: readonly string[], bits: number, what: string): Check['find'] {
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

function pendingChanges(agent: AgentFacts): Weakness[] {
  const { Name, ConfigInvalid, PendingReload, PendingRestart, RefusedDowngrades } = agent;
  const where = `agent ${Name}`;
  const changed = (keys: readonly string[] | null, fix: string): Weakness[] =>
    keys?.length ? [{ where, what: `changed but not in effect: ${keys.join(', ')}`, fix }] : [];
  if (ConfigInvalid)
    return [{ where, what: 'its configuration files have errors', fix: 'serai config validate <path>' }];
  if (RefusedDowngrades?.length) {
    const what = `its files turn off ${RefusedDowngrades.join(', ')}, so it would refuse to reload or restart`;
    return [{ where, what, fix: 'restore the settings, or list them in allow_security_downgrade' }];
  }
  return [
    ...changed(PendingReload, 'send the agent SIGHUP'),
    ...changed(PendingRestart, 'restart the agent'),
  ];
}

export const machineChecks: readonly Check[] = [
  {
    id: 'agent-silent',
    severity: 'medium',
    title: 'Every agent could be asked',
    why: 'what is wrong there is not in this report',
    find: ({ silent }) =>
      silent.map(({ name, error }) => ({
        where: `agent ${name}`,
        what: error,
        fix: 'serai node status, serai server members',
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
    find: ofAgents(
      ({ AllowedDowngrades }) => (AllowedDowngrades?.length ?? 0) > 0,
      ({ AllowedDowngrades }) => ({
        what: `it may run without ${AllowedDowngrades?.join(', ')}`,
        fix: 'turn these settings on and remove allow_security_downgrade',
      }),
    ),
  },
  {
    id: 'clock',
    severity: 'medium',
    title: 'Clocks agree',
    why: 'certificates and tokens expire too early or too late',
    find: ofAgents(
      ({ Now }, { nowMs }) => Math.abs(Date.parse(Now) - nowMs) > 30_000,
      ({ Now }) => ({ what: `its clock says ${Now}`, fix: 'timedatectl set-ntp true' }),
    ),
  },
  {
    id: 'version',
    severity: 'medium',
    title: 'Agents have one version',
    why: 'what was mended is open on the older ones',
    find: (facts) => {
      const latest = newest(facts.agents);
      return ofAgents(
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
    title: 'Servers need no root',
    why: 'a hole in the server is one in the machine',
    find: ofAgents(
      ({ Server, NodeID, UserID }) => Server && NodeID === '' && UserID === 0,
      () => ({ what: 'it runs as root though it runs no tasks', fix: 'User=serai in its systemd unit' }),
    ),
  },
  {
    id: 'server-with-tasks',
    severity: 'low',
    title: 'Tasks run apart from the state',
    why: 'a task that breaks out holds the keys of the region',
    find: (facts) =>
      facts.agents.length < 4
        ? []
        : ofAgents(
            ({ Server, NodeID }) => Server && NodeID !== '',
            () => ({ what: 'it is server and client at once', fix: 'client { enabled = false }' }),
          )(facts),
  },
  {
    id: 'debug',
    severity: 'medium',
    title: 'Nobody looks into the program without a token',
    why: 'memory dumps hold secrets',
    find: ofAgents(
      ({ Debug, ACL }) => Debug && !ACL,
      () => ({ what: 'enable_debug is on and there are no ACLs', fix: 'enable_debug = false' }),
    ),
  },
  {
    id: 'log-level',
    severity: 'low',
    title: 'Logs say what is needed',
    why: 'detailed logs say more of jobs than their readers may know',
    find: ofAgents(
      ({ LogLevel }) => ['trace', 'debug'].includes(LogLevel.toLowerCase()),
      ({ LogLevel }) => ({ what: `log_level is ${LogLevel}`, fix: 'log_level = "INFO"' }),
    ),
  },
  {
    id: 'metrics-open',
    severity: 'medium',
    title: 'Metrics are not for everybody',
    why: 'they name every job and machine',
    find: ofAgents(
      ({ Metrics, ACL, HTTPOpen }) => Metrics && HTTPOpen && !ACL,
      () => ({ what: 'its metrics are open to the network', fix: 'acl { enabled = true }' }),
    ),
  },
  {
    id: 'rate-limits',
    severity: 'low',
    title: 'Nobody keeps the API to themselves',
    why: 'tokens can be tried out, and others wait',
    find: ofAgents(
      ({ HTTPOpen, RateLimits }) => HTTPOpen && !RateLimits,
      () => ({ what: 'requests have no limit', fix: 'limits { rate_per_address = 100 }' }),
    ),
  },
  {
    id: 'file-keys',
    severity: 'high',
    title: 'Private keys are read by the agent alone',
    why: 'every user of the machine can pass for it',
    find: ofFiles(['tls key'], 0o077, 'others may read the key'),
  },
  {
    id: 'file-state',
    severity: 'high',
    title: 'The state is read by the agent alone',
    why: 'it holds jobs, hashes and sealed secrets',
    find: ofFiles(['state'], 0o077, 'others may look into it'),
  },
  {
    id: 'file-configuration',
    severity: 'medium',
    title: 'Nobody else changes the configuration',
    why: 'who writes there runs programs as the agent',
    find: ofFiles(['configuration'], 0o022, 'others may change it'),
  },
  {
    id: 'file-secrets',
    severity: 'medium',
    title: 'Secrets of the configuration are read by the agent alone',
    why: 'keys and tokens stand in it',
    find: ofFiles(['configuration with secrets'], 0o077, 'others may read the secrets in it'),
  },
  {
    id: 'file-audit',
    severity: 'medium',
    title: 'The audit log is read by few',
    why: 'it says who does what, and where',
    find: ofFiles(['audit log'], 0o007, 'everybody may read it'),
  },
  {
    id: 'file-owner',
    severity: 'medium',
    title: 'Keys and state belong to the agent',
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
    title: 'Agents listen where they are needed',
    why: 'a new network card opens the cluster to another network',
    find: ofAgents(
      ({ TLS }) => TLS?.Ports?.some(({ Address }) => /^(0\.0\.0\.0|\[?::\]?):/.test(Address)),
      ({ TLS }) => ({
        what: `it listens on all addresses: ${TLS?.Ports?.map(({ Port, Address }) => `${Port} ${Address}`).join(', ')}`,
        fix: 'bind_addr = "<one address>"',
      }),
    ),
  },
  {
    id: 'vault-open',
    severity: 'high',
    title: 'Vault is asked over TLS',
    why: 'whoever listens on the network reads every secret',
    find: ofAgents(
      ({ OpenVaults }) => (OpenVaults?.length ?? 0) > 0,
      ({ OpenVaults }) => ({
        what: `the way to Vault (${OpenVaults?.join(', ')}) is not encrypted, or its certificate is not checked`,
        fix: 'vault { address = "https://…", ca_file = "…" }',
      }),
    ),
  },
  {
    id: 'vault-token',
    severity: 'low',
    title: 'Tasks log in to Vault themselves',
    why: 'the token of the servers gives every policy that tasks may have',
    find: ofAgents(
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
    why: 'a copied configuration lets others listen, also after the key was replaced',
    find: ofAgents(
      ({ GossipKeyInFile }) => GossipKeyInFile,
      () => ({
        what: 'server.encrypt stands in its configuration',
        fix: 'remove the line: the agent has the key in its data directory',
      }),
    ),
  },
  {
    id: 'raw-exec',
    severity: 'low',
    title: 'Programs run isolated',
    why: 'who may submit jobs has the rights of the agent on that machine',
    find: ofAgents(
      ({ RawExec }) => RawExec,
      ({ ACL }) => ({
        what: 'the driver raw_exec is on',
        fix: 'plugin "raw_exec" { config { enabled = false } }; the driver exec isolates',
        ...(ACL ? {} : { severity: 'high' as const }),
      }),
    ),
  },
  {
    id: 'privileged',
    severity: 'medium',
    title: 'No container has the rights of its machine',
    why: 'a privileged container is root on the machine',
    find: ofAgents(
      ({ Privileged }) => Privileged,
      () => ({
        what: 'privileged containers are allowed',
        fix: 'plugin "docker" { config { allow_privileged = false } }',
      }),
    ),
  },
  {
    id: 'host-paths',
    severity: 'medium',
    title: 'Jobs mount what the operator lists',
    why: 'a job that mounts / owns the machine',
    find: ofAgents(
      ({ HostPaths }) => HostPaths,
      () => ({
        what: 'containers may mount any folder',
        fix: 'plugin "docker" { config { volumes { enabled = false } } }',
      }),
    ),
  },
  {
    id: 'capabilities',
    severity: 'medium',
    title: 'Tasks get few capabilities',
    why: 'some of them lead out of a container',
    find: ofAgents(
      ({ Capabilities }) => (Capabilities?.length ?? 0) > 0,
      ({ Capabilities }) => ({
        what: `tasks may ask for ${Capabilities?.join(', ')}`,
        fix: 'a shorter allow_caps',
      }),
    ),
  },
  {
    id: 'root-tasks',
    severity: 'medium',
    title: 'Tasks do not run as root',
    why: 'root gets out of what holds others',
    find: ofAgents(
      ({ NodeID, DeniedUsers }) => NodeID !== '' && !DeniedUsers?.includes('root'),
      () => ({
        what: 'its user.denylist lets root through',
        fix: 'client { options { "user.denylist" = "root" } }',
      }),
    ),
  },
  {
    id: 'templates-confined',
    severity: 'medium',
    title: 'Templates see the files of their task',
    why: 'a job reads any file of the machine',
    find: ofAgents(
      ({ TemplatesEverywhere }) => TemplatesEverywhere,
      () => ({
        what: 'the file sandbox of templates is off',
        fix: 'client { template { disable_file_sandbox = false } }',
      }),
    ),
  },
  {
    id: 'template-functions',
    severity: 'medium',
    title: 'Templates start no programs',
    why: 'a job runs programs with the rights of the agent',
    find: ofAgents(
      ({ TemplateFunctions }) => TemplateFunctions,
      () => ({
        what: 'function_denylist lets plugin or writeToFile through',
        fix: 'client { template { function_denylist = ["plugin", "writeToFile"] } }',
      }),
    ),
  },
  {
    id: 'artifacts-confined',
    severity: 'medium',
    title: 'Downloads see the folder of their task',
    why: 'a crafted archive reaches the machine',
    find: ofAgents(
      ({ ArtifactsUnconfined }) => ArtifactsUnconfined,
      () => ({
        what: 'disable_filesystem_isolation is on',
        fix: 'client { artifact { disable_filesystem_isolation = false } }',
      }),
    ),
  },
  {
    id: 'host-volume-machine',
    severity: 'high',
    title: 'No volume holds the machine itself',
    why: 'a task that writes there owns the machine',
    find: ({ agents }) =>
      agents.flatMap((agent) =>
        (agent.Volumes ?? [])
          .filter(({ Path, ReadOnly }) => !ReadOnly && sensitive.test(Path))
          .map(({ Name, Path }) => ({
            where: `agent ${agent.Name}`,
            what: `host volume "${Name}" is ${Path}, to be written`,
            fix: `host_volume "${Name}" { read_only = true }, or a folder of its own`,
          })),
      ),
  },
];
