// SPDX-License-Identifier: MPL-2.0
// The part of a machine's removal that happens on the machine.

import type { MachineRemovalPlan } from '@serai/api';
import { compareDottedVersions, shellQuote } from '#base';
import type { Machine } from './dependencies.ts';
import { runDetached } from './detached.ts';
import type { HostFacts } from './facts.ts';

type Identity = Pick<MachineRemovalPlan, 'Name' | 'NodeID' | 'ServerID'>;

/** Whether a host is the machine that is being removed. Its SSH destination may lead to another by now. Pure. */
export function isSameMachine(
  { agent, hostname, version }: HostFacts,
  { Name, NodeID, ServerID }: Identity,
): boolean {
  if (agent?.serverId) return agent.serverId === ServerID;
  if (agent?.nodeId) return agent.nodeId === NodeID;
  // An earlier run has deleted its identity.
  return !agent?.pid && version !== '' && hostname === Name;
}

/** The first release whose "serai reset" deletes the credentials of the machine's CLI. */
const firstRemovableVersion = '0.7.0';

/** Returns why `resetMachine` can't clear a machine. Pure. */
export function resetProblem({ host, facts }: Machine): string | undefined {
  if (!facts.hasSystemd)
    return `${host.name} does not run systemd. Drain the machine, and run "serai reset" there`;
  const version = facts.version || facts.agent?.runningVersion;
  if (!version || compareDottedVersions(version, firstRemovableVersion) >= 0) return undefined;
  return `${host.name} has Serai ${version}, which would leave credentials on its disk. Install the current package there, and run this command again`;
}

/**
 * Runs "serai reset", which finishes even if the connection ends, and returns what it prints. `isRemoved` says that the
 * cluster has removed the machine already, so that it need not leave.
 */
export function resetMachine(
  { host, facts: { agent } }: Machine,
  { isRemoved, deletesData }: { readonly isRemoved: boolean; readonly deletesData: boolean },
): Promise<string> {
  const flags = [
    ...(agent ? [`-data-dir=${shellQuote(agent.dataDir)}`] : []),
    ...(isRemoved ? ['-force'] : []),
    ...(deletesData ? ['-delete-data'] : []),
  ];
  return runDetached(host, `serai reset -yes ${flags.join(' ')}`);
}
