// SPDX-License-Identifier: MPL-2.0
// The list of job admission rules.

import type { AdmissionRule } from './rule.ts';
import { clients } from './rules/clients.ts';
import { dispatchFootprint, footprint } from './rules/footprint.ts';
import { identity } from './rules/identity.ts';
import { keptKind } from './rules/kept-kind.ts';
import { multiregion } from './rules/multiregion.ts';
import { namespace } from './rules/namespace.ts';
import { nodePool } from './rules/node-pool.ts';
import { region } from './rules/region.ts';
import { reservedService } from './rules/reserved-service.ts';
import { sentinel } from './rules/sentinel.ts';
import { specification } from './rules/specification.ts';
import { totalCount } from './rules/total-count.ts';
import { vault } from './rules/vault.ts';

/** All job admission rules, in the order in which their errors are reported. */
export const admissionRules: readonly AdmissionRule[] = [
  totalCount,
  specification,
  footprint,
  dispatchFootprint,
  keptKind,
  namespace,
  nodePool,
  multiregion,
  region,
  clients,
  reservedService,
  identity,
  sentinel,
  vault,
];
