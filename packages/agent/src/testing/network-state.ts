// SPDX-License-Identifier: MPL-2.0
// A cluster state with nodes and allocations in the cluster network.

import { createHash } from 'node:crypto';
import { type Allocation, make, NetworkResource } from '@serai/api';
import { attachToNetwork, joinNetwork, upsertJob, upsertNode, upsertPlanResults } from '#state';
import { mockAlloc } from './mock-alloc.ts';
import { mockJob } from './mock-job.ts';
import { mockNode } from './mock-node.ts';
import { TestState } from './test-state.ts';

/** A test's cluster state, with shortcuts that fill the cluster network. */
export class NetworkState extends TestState {
  /** Registers a node that is ready, and has it join. */
  join(ID: string, { routes = [] as string[], servers = [] as string[], Relay = false } = {}): void {
    const PublicKey = createHash('sha256').update(ID).digest('base64');
    const node = mockNode({ ID, Name: ID, SecretID: `secret-${ID}`, Status: 'ready' });
    this.write((tx) => upsertNode(tx, { node, nowIso: '2026-01-01T00:00:00Z' }));
    const member = { ID, PublicKey, Relay, Endpoints: ['192.0.2.1:4651'] };
    this.write((tx) => joinNetwork(tx, member, { routes, servers }));
  }

  /** Runs an allocation of the job `name`, which is also its alias, and returns it with its address. */
  run(
    NodeID: string,
    Namespace: string,
    name: string,
    { nowMs = 0, Networks = [] as string[], Internal = false } = {},
  ): Allocation & { readonly address: string } {
    const base = mockJob({ ID: name, Namespace });
    const networks = [make(NetworkResource, { Mode: 'cluster', Aliases: [name], Networks, Internal })];
    const job = {
      ...base,
      TaskGroups: (base.TaskGroups ?? []).map((group) => ({ ...group, Networks: networks })),
    };
    if (!this.snapshot.get('namespaces', Namespace))
      this.write((tx) => tx.put('namespaces', { Name: Namespace } as never));
    const stored =
      this.snapshot.job(Namespace, name) ??
      this.write((tx) => upsertJob(tx, { job, submission: null, evals: [], trackedVersions: 6 }));
    const alloc = mockAlloc({ Job: stored, NodeID, ClientStatus: 'running' });
    const result = {
      nodeUpdate: new Map(),
      nodePreemptions: new Map(),
      deployment: null,
      deploymentUpdates: [],
      nodeAllocation: new Map([[NodeID, [alloc]]]),
    };
    this.write((tx) => upsertPlanResults(tx, { result, job: stored, evalId: '', nowNs: 1 }));
    return {
      ...alloc,
      address: this.write((tx) =>
        attachToNetwork(tx, alloc, { services: [], aliases: [name], held: [], nowMs }),
      ),
    };
  }
}
