// SPDX-License-Identifier: MPL-2.0
// Storage engines (embedded and etcd): an ordered, durable, fenced row store, and leader election. Handles keys and
// bytes only, and must not know what a job or a node is. Commits run one at a time. Snapshots can be streamed while
// commits continue.

export * from './contract.ts';
export { DirectoryLock } from './embedded/directory-lock.ts';
export type { Disk, DiskFile } from './embedded/disk.ts';
export { atomicFileSystemOf, nodeDisk } from './embedded/disk.ts';
export * from './embedded/embedded-engine.ts';
export { BoltFile } from './etcd/database/bolt-file.ts';
export { etcdDatabaseSnapshot, readEtcdDatabaseState } from './etcd/database/stored-state.ts';
export * from './etcd/etcd-engine.ts';
export { etcdPeerSocket, type PeerCertificate, type PeerMember } from './etcd/managed/etcd-arguments.ts';
export { etcdMismatch, installedEtcds, recordEtcd } from './etcd/managed/etcd-programs.ts';
export { etcdForMigration, prepareEtcd } from './etcd/managed/etcd-trial.ts';
export type { EtcdVersions } from './etcd/managed/etcd-upgrade.ts';
export { canJoin, type EtcdProgram, isNextVersion, planEtcdUpgrade } from './etcd/managed/etcd-version.ts';
export type { EtcdBootstrap } from './etcd/managed/first-member.ts';
export { readStoredLineage } from './etcd/managed/lineage.ts';
export * from './etcd/managed/managed-etcd.ts';
export {
  type EtcdMembership,
  isOnlyEtcdMember,
  readEtcdMembership,
  recordLostMembership,
} from './etcd/managed/member-file.ts';
export { peerAddressOf } from './etcd/managed/peer-addresses.ts';
export { checkPeerPort, peerPortAdvice } from './etcd/managed/peer-port.ts';
export { type TunneledPeers, type TunnelPeers, tunneledUrl } from './etcd/managed/tunneled-peers.ts';
export { MemoryEngine } from './memory/memory-engine.ts';
export * from './open-engine.ts';
export { readSnapshot } from './read-snapshot.ts';
export { encodeRowStream } from './row-stream.ts';
