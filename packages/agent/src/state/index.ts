// SPDX-License-Identifier: MPL-2.0
// The in-memory state store for Nomad's objects: indexed tables, snapshots, blocking queries, and the single writer
// with its operations. Operations are deterministic and use neither the clock nor randomness. Must not know about HTTP,
// RPC or which engine stores the rows. Snapshots are immutable, and all writes go through WriteLoop, one operation at a
// time.

export type { AllocLimits } from './allocs/alloc-slots.ts';
export type { CommittedOperation } from './batch.ts';
export * from './defaults.ts';
export { StateFollower, type StateFollowerDependencies } from './follower.ts';
export * from './migrations/list.ts';
export { schemaVersion } from './migrations/migration.ts';
// Operations: pure functions over a Tx, for WriteLoop.write.
export * from './operations/acl/auth-method.ts';
export * from './operations/acl/bootstrap.ts';
export * from './operations/acl/browser-session.ts';
export * from './operations/acl/machine-token.ts';
export * from './operations/acl/one-time-token.ts';
export * from './operations/acl/policy.ts';
export * from './operations/acl/role.ts';
export { secretHash } from './operations/acl/secret-hash.ts';
export * from './operations/acl/token.ts';
export * from './operations/acl/token-exposure.ts';
export * from './operations/acl/token-secrets.ts';
export * from './operations/alloc/alloc.ts';
export * from './operations/apply.ts';
export * from './operations/backup.ts';
export * from './operations/configuration.ts';
export * from './operations/consul/acl-grant.ts';
export * from './operations/consul/acl-token.ts';
export * from './operations/consul/coordinate.ts';
export * from './operations/consul/deregister.ts';
export * from './operations/consul/job-keys.ts';
export * from './operations/consul/kv.ts';
export * from './operations/consul/prepared-query.ts';
export * from './operations/consul/region.ts';
export * from './operations/consul/register.ts';
export {
  namespacesUsing,
  outsideJobs,
  releaseServiceNames,
  serviceIndexOf,
  serviceNamespace,
} from './operations/consul/service-index.ts';
export * from './operations/consul/session.ts';
export * from './operations/consul/transaction.ts';
export * from './operations/consul/user-event.ts';
export { deletionOf, forgetDeletion, recordCascade, wasDeleted } from './operations/deletion-record.ts';
export * from './operations/deployment.ts';
export * from './operations/deployment-row.ts';
export * from './operations/evaluation.ts';
export * from './operations/exposure.ts';
export * from './operations/git-commits.ts';
export * from './operations/git-view.ts';
export * from './operations/gossip-rotation.ts';
export * from './operations/image.ts';
export * from './operations/incoming.ts';
export * from './operations/ingress.ts';
export * from './operations/job/job.ts';
export { reconcileSummaries } from './operations/job/job-summary.ts';
export {
  amendVersion,
  maxTaggedVersions,
  setStable,
  tagVersion,
  trackedVersions,
  untagVersion,
} from './operations/job/job-version.ts';
export { recordPeriodicLaunch } from './operations/job/periodic-launch.ts';
export {
  addScalingEvent,
  maxScalingEvents,
  type ScalingEventInput,
  syncScalingPolicies,
} from './operations/job/scaling.ts';
export * from './operations/job/scheduled-runs.ts';
export { serviceTarget } from './operations/last-instances.ts';
export * from './operations/leader.ts';
export * from './operations/machine-contact.ts';
export * from './operations/mesh/intention.ts';
export * from './operations/network.ts';
export * from './operations/node.ts';
export * from './operations/notify.ts';
export * from './operations/operation-queue.ts';
export * from './operations/pki/ca.ts';
export * from './operations/pki/certificate.ts';
export * from './operations/pki/join-token.ts';
export * from './operations/pki/revocation.ts';
export * from './operations/plan.ts';
export { releaseContainers } from './operations/project/containers.ts';
export * from './operations/project/history.ts';
export { aliasItems } from './operations/project/legacy.ts';
export {
  pendingEdits,
  touchProjectVariable,
  updateProject,
  visibleKeys,
} from './operations/project/project.ts';
export * from './operations/project/scope.ts';
export { knownServices, ownVolumes, pathSourcesOf, withServicesOf } from './operations/project/services.ts';
export * from './operations/project/values.ts';
export { deleteQuotas, upsertQuotas } from './operations/quota.ts';
export * from './operations/references/deletion.ts';
export * from './operations/references/reference.ts';
export * from './operations/regions/replication.ts';
export * from './operations/regions/replication-source.ts';
export * from './operations/secrets/root-key.ts';
export * from './operations/secrets/variable.ts';
export * from './operations/secrets/vault-accessor.ts';
export * from './operations/sentinel.ts';
export * from './operations/service.ts';
export { hasNewerPrimary, rememberedFailures } from './operations/service-history.ts';
export * from './operations/setup.ts';
export * from './operations/silent-nodes.ts';
export * from './operations/volumes/csi-volume.ts';
export * from './operations/volumes/host-volume.ts';
export {
  newBackupSource,
  type SourceChange,
  updateBackupSource,
} from './operations/volumes/volume-record.ts';
export type { CreationRange, TableIndexes } from './reader.ts';
export { StateReader } from './reader.ts';
export type { SnapshotMeta } from './snapshot/archive.ts';
export * from './snapshot/snapshot.ts';
export type * from './state-engine.ts';
export * from './store.ts';
export { storedRows } from './stored-rows.ts';
export type { TableSet } from './table-set.ts';
export type * from './tables/acl-rows.ts';
export type { AllocOutline } from './tables/alloc-outline.ts';
export * from './tables/apply-rows.ts';
export * from './tables/backup-rows.ts';
export type * from './tables/consul-acl-rows.ts';
export type * from './tables/consul-rows.ts';
export type { IndexName } from './tables/definitions.ts';
export type * from './tables/exposure-rows.ts';
export * from './tables/image-rows.ts';
export * from './tables/ingress-rows.ts';
export * from './tables/keys.ts';
export * from './tables/mesh-rows.ts';
export * from './tables/network-rows.ts';
export type { NotifyMessageRow, NotifyTargetRow } from './tables/notify-rows.ts';
export type * from './tables/operation-rows.ts';
export type * from './tables/pki-rows.ts';
export * from './tables/project-rows.ts';
export type { NextRun } from './tables/rows.ts';
export * from './tables/rows.ts';
export { currentSchemaVersion } from './tables/schema.ts';
export type * from './tables/secret-rows.ts';
export { type RowChange, type RowChanges, Tx } from './tx.ts';
export { WatchSet } from './watch.ts';
export * from './write-loop.ts';
