// SPDX-License-Identifier: MPL-2.0
// The list of job admission rules.

import type { AdmissionRule } from './rule.ts';
import { claimedDomainRule } from './rules/claimed-domain.ts';
import { clientsRule } from './rules/clients.ts';
import { confinedJobRule } from './rules/confined-job.ts';
import { createdVolumesRule } from './rules/created-volumes.ts';
import { dependenciesRule } from './rules/dependencies.ts';
import { driverConfigRule } from './rules/driver-config.ts';
import { dispatchFootprintRule, footprintRule } from './rules/footprint.ts';
import { identityRule } from './rules/identity.ts';
import { ingressRule } from './rules/ingress.ts';
import { memoryQuotaRule } from './rules/memory-quota.ts';
import { meshRule } from './rules/mesh.ts';
import { meshDenialsRule } from './rules/mesh-denials.ts';
import { mistakesRule } from './rules/mistakes.ts';
import { multiregionRule } from './rules/multiregion.ts';
import { namespaceRule } from './rules/namespace.ts';
import { nodePoolRule } from './rules/node-pool.ts';
import { pushedImagesRule } from './rules/pushed-images.ts';
import { regionRule } from './rules/region.ts';
import { reservedServiceRule } from './rules/reserved-service.ts';
import { sentinelRule } from './rules/sentinel.ts';
import { servedRoutesRule } from './rules/served-routes.ts';
import { sharedClusterNameRule } from './rules/shared-cluster-name.ts';
import { sharedServiceNameRule } from './rules/shared-service-name.ts';
import { specificationRule } from './rules/specification.ts';
import { surgeRule } from './rules/surge.ts';
import { tagOverrideRule } from './rules/tag-override.ts';
import { taskCommandsRule } from './rules/task-commands.ts';
import { totalCountRule } from './rules/total-count.ts';
import { unchangedTypeRule } from './rules/unchanged-type.ts';
import { vaultRule } from './rules/vault.ts';
import { soleWriterCanaryRule, volumeWritersRule } from './rules/volume-writers.ts';

/** All job admission rules, in the order in which their errors are reported. */
export const admissionRules: readonly AdmissionRule[] = [
  totalCountRule,
  specificationRule,
  driverConfigRule,
  mistakesRule,
  footprintRule,
  dispatchFootprintRule,
  unchangedTypeRule,
  namespaceRule,
  nodePoolRule,
  multiregionRule,
  regionRule,
  clientsRule,
  taskCommandsRule,
  pushedImagesRule,
  confinedJobRule,
  reservedServiceRule,
  tagOverrideRule,
  sharedServiceNameRule,
  sharedClusterNameRule,
  meshRule,
  ingressRule,
  servedRoutesRule,
  claimedDomainRule,
  meshDenialsRule,
  surgeRule,
  soleWriterCanaryRule,
  volumeWritersRule,
  createdVolumesRule,
  memoryQuotaRule,
  dependenciesRule,
  identityRule,
  sentinelRule,
  vaultRule,
];
