// SPDX-License-Identifier: MPL-2.0
// Before Nomad 1.10, servers create the Vault and Consul tokens of tasks, and revoke them when they mark a node down.
// After an import they would do so for every client that has switched. Pure.

import { type PreflightFinding, stop } from './finding.ts';
import { isAtLeast, jobName, type NomadInventory } from './inventory.ts';
import { type Json, listOf, stringOf } from './nomad-api.ts';

/** Minimum `heartbeat_grace` of the old servers in milliseconds. It must outlast the import, until they are stopped. */
const minGraceMs = 3_600_000;

/** Returns a blocking finding if the old servers would revoke the tokens of running tasks after the import. */
export function revocationFindings({
  servers,
  jobs,
  heartbeatGraceMs = 0,
}: NomadInventory): PreflightFinding[] {
  if (isAtLeast(servers, 10) || heartbeatGraceMs >= minGraceMs) return [];
  const names = jobs.filter((job) => job['Status'] !== 'dead' && hasServerTokens(job)).map(jobName);
  if (names.length === 0) return [];
  return [
    stop(
      `the old servers would revoke the Vault or Consul tokens of running tasks (${names.sort().join(', ')}) once their clients have switched. Set server { heartbeat_grace = "24h" } on each old server, restart them one at a time, and pass a server as -address`,
    ),
  ];
}

/** Whether a task uses Vault, or a service uses Connect, without a workload identity to log in with. */
function hasServerTokens(job: Json): boolean {
  const hasVaultLogin = (task: Json): boolean =>
    listOf(task, 'Identities').some(({ Name }) => stringOf(Name).startsWith('vault_'));
  return listOf(job, 'TaskGroups').some(
    (group) =>
      listOf(group, 'Services').some(({ Connect, Identity }) => Connect && !Identity) ||
      listOf(group, 'Tasks').some((task) => task['Vault'] && !hasVaultLogin(task)),
  );
}
