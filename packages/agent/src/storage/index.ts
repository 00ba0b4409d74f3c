// SPDX-License-Identifier: MPL-2.0
// A server's data on disk: the data directory, migration between storage engines, disaster recovery, snapshot files and
// the tunnel for etcd peer traffic. Must not know about a running server.

export { consumeLeaveMarker, loadServerId, prepareDataDirectory, storeNodeId } from './data-directory.ts';
export { reportDivergedStates, saveDivergedState } from './diverged-state.ts';
export { migrateState } from './migrate-state.ts';
export { EtcdPeerTunnel } from './peer-tunnel.ts';
export { recoverState, refuseInterruptedRecovery, stateIndex } from './recover-state.ts';
export { keepLocalSnapshots, type LocalSnapshotOptions } from './snapshot/local-snapshots.ts';
export { saveSnapshotFile } from './snapshot/save-snapshot.ts';
export { saveOnSchedule } from './snapshot/schedule.ts';
export { inspectSnapshotFile, openSnapshotFile } from './snapshot/snapshot-file.ts';
