// SPDX-License-Identifier: MPL-2.0
// The notes of the security audit. They are not scored, because they appear with time alone or Serai can't verify their fix.

import type { AgentFacts } from '@serai/api';
import { dayMs } from '#base';
import { agentCheck, type SecurityNote } from '../check.ts';
import { egressGrantsNote } from './egress.ts';
import { abbreviateNames } from './tenants.ts';

/** Age in days from which a build is reported as old. */
const oldBuildDays = 180;

/** The day on which each major version of Node.js stops getting security fixes. Later versions are not reported. */
const nodeEndOfLife: Readonly<Record<string, string>> = {
  22: '2027-04-30',
  23: '2025-06-01',
  24: '2028-04-30',
  25: '2026-06-01',
  26: '2029-04-30',
};

/** Builds a check that reports the agents with the same description together, and skips those without one. */
function grouped(
  describe: (agent: AgentFacts, nowMs: number) => string | undefined,
  fix: string,
): SecurityNote['find'] {
  return ({ agents, nowMs }) =>
    [...Map.groupBy(agents, (agent) => describe(agent, nowMs))].flatMap(([what, group]) => {
      const names = abbreviateNames(group.map(({ Name }) => Name).sort());
      return what ? [{ where: `${group.length === 1 ? 'agent' : 'agents'} ${names}`, what, fix }] : [];
    });
}

function diskContents({ Server, SealingKeyInFile, Files }: AgentFacts): string | undefined {
  if (!Server) return undefined;

  const hasToken = Files?.some(({ Path }) => Path.endsWith('/operator-token'));
  const plain = `jobs, KV values${hasToken ? ', a management token' : ''} and the server's own keys`;
  const sealed = SealingKeyInFile
    ? 'Its sealing.key opens all variables and CA keys'
    : 'Variables and CA keys stay encrypted, unless the sealing key or its Vault token is on that disk too';
  return `a copy of the disk has ${plain}. ${sealed}`;
}

function oldBuild({ Version, BuildDate }: AgentFacts, nowMs: number): string | undefined {
  if (!BuildDate || nowMs - Date.parse(BuildDate) < oldBuildDays * dayMs) return undefined;
  return `this build of Serai ${Version} is from ${BuildDate}`;
}

function oldNode({ NodeJSVersion = '' }: AgentFacts, nowMs: number): string | undefined {
  const end = nodeEndOfLife[Number.parseInt(NodeJSVersion, 10)];
  if (!end || nowMs < Date.parse(end)) return undefined;
  return `Node.js ${NodeJSVersion} reached its end of life on ${end}`;
}

/** The unscored notes of the security audit. */
export const postureNotes: readonly SecurityNote[] = [
  {
    id: 'server-disk',
    title: "What a copy of a server's disk opens",
    why: "encryption at rest protects Serai's snapshots, but not a stolen disk or an image of the machine",
    find: grouped(
      diskContents,
      'encrypt the disk, and keep the sealing key in a systemd credential or Vault: see docs/security/hardening.md',
    ),
  },
  egressGrantsNote,
  {
    id: 'reboot-pending',
    title: 'Machines that await a reboot',
    why: 'the installed security fixes are not in effect yet',
    find: agentCheck(
      ({ PendingReboot }) => Boolean(PendingReboot),
      ({ PendingReboot }) => ({
        what: `its machine awaits a reboot for ${PendingReboot === 'kernel' ? 'a new kernel' : 'updated packages'}`,
        fix: 'run "serai machine reboot -if-needed"',
      }),
    ),
  },
  {
    id: 'build-age',
    title: `Builds of Serai that are ${oldBuildDays} days old`,
    why: 'it lacks any later security fixes, also those of its bundled Node.js, etcd and restic',
    find: grouped(oldBuild, 'look for a newer release: see docs/guides/upgrading.md'),
  },
  {
    id: 'nodejs-age',
    title: 'Versions of Node.js past their end of life',
    why: "it handles the agent's TLS and HTTP, and gets no more security fixes",
    find: grouped(oldNode, "upgrade Serai, or the machine's Node.js if the agent uses that"),
  },
];
