// SPDX-License-Identifier: MPL-2.0

import type { Auditor, EvidenceRecorder } from '#audit';
import type { CatalogContext } from '../consul/context.ts';
import type { MeshReports } from './reports.ts';

/** Server dependencies of the service mesh's RPC endpoints. */
export interface MeshContext extends CatalogContext {
  readonly auditor: Auditor;
  readonly evidence: EvidenceRecorder;
  readonly meshReports: MeshReports;
}
