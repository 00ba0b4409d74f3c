// SPDX-License-Identifier: MPL-2.0
// Prepares allocations for clients. Nomad clients expect identities, payloads and cluster names in a different form.

import type { Allocation, Node, Task } from '@serai/api';
import { snappyEncode } from '#base';
import { findTaskGroup, isNomadNode } from '#model';
import { signStableIdentity } from '../keyring/workload-identities.ts';
import type { AllocContext } from './context.ts';

/** Removes an allocation's signed workload identities, which would let any reader act as its tasks. */
export function withoutIdentities(alloc: Allocation): Allocation {
  if (!alloc.SignedIdentities) return alloc;
  const { SignedIdentities: _, ...shown } = alloc;
  return shown;
}

/**
 * Prepares an allocation for the RPC response to the client that runs it: Nomad clients get identities and payloads in
 * their own form, and Serai clients get no placement metrics or state history. `node` is undefined unless a node
 * authenticated.
 */
export function allocForNode(
  context: Pick<AllocContext, 'keyring' | 'options'>,
  alloc: Allocation,
  node: Node | undefined,
): Allocation {
  const shown = withoutIdentities(alloc);
  if (alloc.NodeID !== node?.ID) return shown;
  // Serai clients need neither the scores (half of the bytes) nor the history, which older ones expect in another form.
  if (!isNomadNode(node)) return { ...shown, Metrics: null, AllocStates: null };
  return { ...shown, ...signed(context, alloc), Job: withClusterNames(withPackedPayload(alloc.Job)) };
}

/** Signs an identity for every task, because Nomad gives a task without one the node's secret. */
function signed(
  context: Pick<AllocContext, 'keyring' | 'options'>,
  alloc: Allocation,
): Pick<Allocation, 'SignedIdentities' | 'SigningKeyID'> {
  const tasks = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks ?? [];
  const identities = tasks.map(({ Name }) => [Name, signStableIdentity(context, alloc, Name)] as const);
  return {
    SignedIdentities: Object.fromEntries(identities.map(([name, { token }]) => [name, token])),
    SigningKeyID: identities[0]?.[1].keyId ?? '',
  };
}

function withPackedPayload(job: Allocation['Job']): Allocation['Job'] {
  if (!job?.Payload) return job;
  return { ...job, Payload: snappyEncode(Buffer.from(job.Payload, 'base64')).toString('base64') };
}

/** Names the default Vault and Consul cluster, because Nomad clients find a task's identity by it, as in `vault_default`. */
function withClusterNames(job: Allocation['Job']): Allocation['Job'] {
  if (!job?.TaskGroups) return job;
  const named = <T extends { readonly Cluster?: string }>(block: T): T => ({
    ...block,
    Cluster: block.Cluster || 'default',
  });
  const own = <T extends Pick<Task, 'Services' | 'Consul'>>(owner: T): T => ({
    ...owner,
    Services: owner.Services?.map(named) ?? null,
    ...(owner.Consul && { Consul: named(owner.Consul) }),
  });
  const TaskGroups = job.TaskGroups.map((group) => ({
    ...own(group),
    Tasks: group.Tasks?.map((task) => ({ ...own(task), Vault: task.Vault && named(task.Vault) })) ?? null,
  }));
  return { ...job, TaskGroups };
}
