// SPDX-License-Identifier: MPL-2.0
// What the nodes report about their mesh proxies. The leader keeps it in memory only: each report is complete, and nodes
// repeat it, so a new leader knows everything within half a minute.

import type { Mesh_Report, MeshTraffic } from '@serai/api';
import { type Auditor, type EvidenceRecorder, recordDecision } from '#audit';
import { splitMeshKey } from '#mesh';
import type { CoreContext } from '../core/context.ts';
import type { Args } from '../core/endpoint.ts';

type Context = Pick<CoreContext, 'store' | 'clock'> & {
  readonly auditor: Auditor;
  readonly evidence: EvidenceRecorder;
};

/** Maximum number of service pairs that the leader keeps from one node's mesh report. Further ones are ignored. */
const maxReportedPairs = 10_000;
/** Maximum number of mesh denials that the leader audits from one report, which a node sends at most once a second. */
const maxAuditedDenials = 100;

/**
 * The latest status that a client node reported to the leader about its service mesh proxies and their traffic, with
 * its arrival time on the monotonic clock.
 */
export type MeshReport = Pick<
  Args<typeof Mesh_Report>,
  'NodeID' | 'Allocations' | 'StateAge' | 'RootIDs' | 'Problem'
> & {
  readonly Traffic: readonly MeshTraffic[];
  readonly receivedMs: number;
};

/** Writes a denied mesh connection to the audit log, with the calling service as the caller. */
export function auditMeshDenial(
  context: Pick<Context, 'auditor' | 'evidence'>,
  { Source, Destination, LastAddress }: Pick<MeshTraffic, 'Source' | 'Destination' | 'LastAddress'>,
): void {
  const { namespace, name } = splitMeshKey(Destination);
  const caller = { accessorId: '', name: Source || 'no valid mesh certificate', address: LastAddress };
  const call = { operation: 'mesh.connect', capability: 'intention', verb: 'CONNECT', endpoint: Destination };
  recordDecision(context, {
    call: { ...call, entry: 'rpc', weight: 'none', kind: 'read', namespace, object: name, caller },
    outcome: { status: 403, failure: 'denied', deniedBy: 'the intentions of the service mesh' },
  });
}

/**
 * The leader's in-memory record of the latest status that each client node reported about its service mesh proxies and
 * their traffic.
 */
export class MeshReports {
  readonly #context: Context;
  readonly #byNode = new Map<string, MeshReport>();

  constructor(context: Context) {
    this.#context = context;
  }

  add({ NodeID, Allocations, StateAge, RootIDs, Problem, Traffic, Denials }: Args<typeof Mesh_Report>): void {
    const { store, clock } = this.#context;
    if (!store.snapshot().node(NodeID)) return;
    for (const denial of (Denials ?? []).slice(0, maxAuditedDenials)) auditMeshDenial(this.#context, denial);
    const kept = { Traffic: (Traffic ?? []).slice(0, maxReportedPairs), receivedMs: clock.monotonicMs() };
    if (Allocations === 0) this.#byNode.delete(NodeID);
    else this.#byNode.set(NodeID, { NodeID, Allocations, StateAge, RootIDs, Problem, ...kept });
  }

  /** Returns the reports of the nodes that exist and are not down. */
  list(): MeshReport[] {
    const state = this.#context.store.snapshot();
    for (const id of this.#byNode.keys())
      if ((state.node(id)?.Status ?? 'down') === 'down') this.#byNode.delete(id);
    return [...this.#byNode.values()];
  }
}
