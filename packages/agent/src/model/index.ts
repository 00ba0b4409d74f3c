// SPDX-License-Identifier: MPL-2.0
// Domain rules for Nomad's objects, independent of where they are stored or run: defaults, validation, diffs, equality
// and the resources that an allocation uses. Pure functions only. Must not know about the state, the network, HCL or
// how drivers run tasks.

export * from './alloc.ts';
export * from './availability.ts';
export { backupRecipes, imageRecipe, recipeOf, scriptName, withoutRecipeCommands } from './backup-recipes.ts';
export * from './bexpr/filter.ts';
export { defaultDisk } from './canonicalize/group.ts';
export { mapGroupsInSlices } from './canonicalize/group-slices.ts';
export {
  isAddedByNomad,
  isVaultConstraintText,
  vaultConstraintAdvice,
  withImpliedConstraints,
} from './canonicalize/implied-constraints.ts';
export * from './canonicalize/job.ts';
export { defaultReschedulePolicy, defaultRestartPolicy, defaultUpdate } from './canonicalize/policies.ts';
export * from './cluster-network.ts';
export {
  type ConfinementSetting,
  confinedGid,
  confinedUid,
  confinesNetwork,
  confinesTenants,
  exemptNamespaces,
  isAllowableUser,
  isDeviceCapability,
  keepsUser,
  usesNodeAccess,
  usesRawExec,
} from './confinement.ts';
export * from './connect-proxy.ts';
export * from './consul-token.ts';
export * from './crash-series.ts';
export * from './cron/cron.ts';
export * from './csi-claims.ts';
export * from './dependent-restarts.ts';
export * from './deployment-health.ts';
export { annotateDiff } from './diff/annotate.ts';
export { diffInSlices, diffJobs } from './diff/job.ts';
export * from './drivers/advice.ts';
export * from './drivers/allowed-paths.ts';
export * from './drivers/config/build-config.ts';
export * from './drivers/config/capabilities.ts';
export * from './drivers/config/config-schema.ts';
export * from './drivers/config/docker-config.ts';
export { groupNetworkProblems, unknownPortMessage } from './drivers/config/docker-networks.ts';
export {
  dnsServerError,
  dockerImageError,
  dockerPropagationModes,
  splitDockerImage,
  splitExtraHost,
} from './drivers/config/docker-values.ts';
export * from './drivers/config/mock-config.ts';
export * from './drivers/config/podman-config.ts';
export { parsePodmanSize, podmanArchivePath, podmanLogDriverError } from './drivers/config/podman-values.ts';
export * from './drivers/config/process-configs.ts';
export * from './drivers/config/qemu-config.ts';
export * from './drivers/config/task-config-problems.ts';
export * from './drivers/devices.ts';
export * from './drivers/docker-safe-values.ts';
export * from './drivers/offers.ts';
export { podmanRequests, restrictingBindOptions } from './drivers/podman-requests.ts';
export * from './drivers/privilege-requests.ts';
export * from './drivers/qemu-args.ts';
export { privilegedSetting, records } from './drivers/request-values.ts';
export { isSystemPath, isTimeZonePath } from './drivers/system-paths.ts';
export * from './drivers/task-users.ts';
export * from './egress/enforcement.ts';
export * from './egress/host-ports.ts';
export * from './egress/places.ts';
export * from './egress/rules.ts';
export { awaitsDisk, diskSetAsideReason, isDiskSetAside, keepsDisk } from './ephemeral-disk.ts';
export * from './equality.ts';
export * from './healthcheck.ts';
export { ignoresIdentityTtl } from './identity-ttl.ts';
export * from './ingress-warning.ts';
export * from './job-changed.ts';
export * from './job-footprint.ts';
export * from './job-identity.ts';
export * from './job-input.ts';
export * from './job-parts.ts';
export * from './job-size.ts';
export * from './job-status.ts';
export * from './job-terms.ts';
export * from './json-keys.ts';
export * from './legacy-healthcheck.ts';
export * from './log-search.ts';
export * from './memory-limit.ts';
export * from './meta.ts';
export * from './middleware-service.ts';
export * from './node-class.ts';
export * from './node-usage.ts';
export { awaitsSessionDetail, oneOffJob, runItems } from './one-off.ts';
export {
  accessorToken,
  createIndexToken,
  idToken,
  modifyIndexToken,
  namespaceIdToken,
  nameToken,
  type Page,
  type PageOptions,
  paginate,
  type Tokenizer,
} from './paging/paginate.ts';
export * from './paging/sorted-page.ts';
export * from './plan.ts';
export * from './project/bindings.ts';
export * from './project/changes.ts';
export * from './project/git-release.ts';
export * from './project/interpolated.ts';
export * from './project/legacy.ts';
export * from './project/mounts.ts';
export * from './project/project.ts';
export { finishedGroups, withoutReruns } from './project/reruns.ts';
export {
  concealRoutes,
  isSecretMiddlewareOption,
  plainSecretTags,
  routeItemKey,
  secretTags,
} from './project/route-items.ts';
export * from './project/scope.ts';
export * from './project/shared-data.ts';
export * from './project/spans.ts';
export * from './project/stop-order.ts';
export * from './project/stops.ts';
export * from './project/stored-values.ts';
export * from './pushed-images.ts';
export { canSpareServer } from './quorum.ts';
export * from './quota.ts';
export * from './reachable-ports.ts';
export * from './readiness.ts';
export {
  isImageVolumeOf,
  unqualifiedVolumeName,
  withCreatedVolumes,
  withImageVolumes,
} from './release/created-volumes.ts';
export { excludeEachOther } from './release/exclusive.ts';
export {
  handoverModes,
  handsOver,
  sharesVolumesWith,
  takesOverFrom,
} from './release/handover.ts';
export {
  exitedByItself,
  groupRelease,
  groupsToPull,
  hasFinished,
  hasReleaseStep,
  hasRunOnce,
  imageConfigOf,
  isContainerTask,
  isOfSameRun,
  isPinnable,
  isRecreated,
  isSinceStart,
  isSkippedGroup,
  mayFinish,
  pinnedReference,
  runsOnce,
  withDependencies,
} from './release/release.ts';
export * from './release/volume-seed.ts';
export {
  conflictingVolume,
  multiWriterMode,
  singleWriterMode,
  solelyWrittenVolume,
  soleWriterCanaryErrors,
  succeedsSoleWriter,
  volumeWriterErrors,
  volumeWriterWarnings,
  writerOf,
} from './release/volume-writers.ts';
export * from './release-record.ts';
export { isHealthyReplica, replicatedVolume, spareReplicas } from './replicas.ts';
export * from './resources.ts';
export * from './rollback.ts';
export * from './rollout.ts';
export * from './secret-plugins.ts';
export { secretReferences } from './secret-references.ts';
export * from './service-schedule.ts';
export * from './serving-count.ts';
export * from './task-commands.ts';
export * from './task-directory.ts';
export { hasTaskEnded } from './task-ended.ts';
export * from './tasks-updated.ts';
export { isTemplateEnvName, templateEnvCharacters, unsettableNameError } from './template-env.ts';
export * from './validate/acl.ts';
export { addWarnings, formatErrors, formatWarnings } from './validate/error-list.ts';
export * from './validate/job.ts';
export * from './validate/job-update.ts';
export { groupCountError } from './validate/list-lengths.ts';
export { jobMistakes } from './validate/mistakes.ts';
export * from './validate/namespaces-and-pools.ts';
export { isClusterName, isHostName } from './validate/network.ts';
export { escapesAllocDir } from './validate/path.ts';
export * from './validate/service/size.ts';
export { isUnsupportedArtifact, unsupportedTemplateFunction } from './validate/start-failures.ts';
export * from './validate/variable.ts';
export * from './validate/volumes/csi-volume.ts';
export * from './validate/volumes/host-volume.ts';
export { vaultIdentityName } from './vault-identity.ts';
export * from './version.ts';
export * from './volume-deletion.ts';
export * from './volume-refusal.ts';
export * from './volume-state.ts';
export * from './volume-use.ts';
export * from './withdrawn-identities.ts';
