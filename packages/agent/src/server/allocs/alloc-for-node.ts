// SPDX-License-Identifier: MPL-2.0
// An allocation as the client of its node understands it: Nomad's own clients get identities and payloads in another way.

import type { Allocation, Node } from '@serai/api';
import { snappyEncode } from '#base';
import { findTaskGroup, isNomadNode } from '#model';
import { lastingIdentity } from '../keyring/workload-identities.ts';
import type { AllocContext } from './context.ts';

/** With them anybody who may read the allocation could act as its tasks. Its node asks for them by itself. */
export function withoutIdentities(alloc: Allocation): Allocation {
  if (!alloc.SignedIdentities) return alloc;
  const { SignedIdentities: _, ...shown } = alloc;
  return shown;
}

/** @param node that has proven by its secret that it asks; undefined: nobody has */
export function allocForNode(
  context: Pick<AllocContext, 'keyring' | 'options'>,
  alloc: Allocation,
  node: Node | undefined,
): Allocation {
  const shown = withoutIdentities(alloc);
  if (alloc.NodeID !== node?.ID) return shown;
  // Ours need neither the scores, which are half of its bytes, nor the history, which up to 0.2.0 they took in another form.
  if (!isNomadNode(node)) return { ...shown, Metrics: null, AllocStates: null };
  return { ...shown, ...signed(context, alloc), Job: withPackedPayload(alloc.Job) };
}

/** For every task, also where none is asked for: a client of Nomad gives a task without one the secret of its node. */
function signed(
  context: Pick<AllocContext, 'keyring' | 'options'>,
  alloc: Allocation,
): Pick<Allocation, 'SignedIdentities' | 'SigningKeyID'> {
  const tasks = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks ?? [];
  const identities = tasks.map(({ Name }) => [Name, lastingIdentity(context, alloc, Name)] as const);
  return {
    SignedIdentities: Object.fromEntries(identities.map(([name, { token }]) => [name, token])),
    SigningKeyID: identities[0]?.[1].keyId ?? '',
  };
}

function withPackedPayload(job: Allocation['Job']): Allocation['Job'] {
  if (!job?.Payload) return job;
  return { ...job, Payload: snappyEncode(Buffer.from(job.Payload, 'base64')).toString('base64') };
}
