// SPDX-License-Identifier: MPL-2.0
// Migrations: from a live Nomad cluster, from a Nomad client with running tasks, from a Compose file, and from plaintext
// to TLS. The parts that run in servers and supervisors are in `server/migrate` and `supervisor/migrate`. Must not know
// about flags or terminals.

export { readCompose } from './compose/document.ts';
export { composeJobName, projectFiles, readProjectEnv } from './compose/project.ts';
export { convertStack } from './compose/stack.ts';
export { endHolder, runAdopter, startHolder } from './nomad/client/adopter-process.ts';
export { type FoundTask, NomadClientTakeover } from './nomad/client/client-migration.ts';
export { type HeldTask, NomadReturn } from './nomad/client/client-rollback.ts';
export { checksOf } from './nomad/cluster/checks.ts';
export { Move, undo } from './nomad/cluster/cluster-migration.ts';
export { newCluster, oldCluster, reachOf } from './nomad/cluster/clusters.ts';
export { Journal } from './nomad/cluster/journal.ts';
export { readKeystore } from './nomad/cluster/keystore.ts';
export { Fleet } from './tls/fleet.ts';
export { Migration } from './tls/tls-migration.ts';
