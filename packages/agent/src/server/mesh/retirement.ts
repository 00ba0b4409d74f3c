// SPDX-License-Identifier: MPL-2.0
// Stops trusting a replaced root of the mesh CA as soon as its holders have switched to the new one.

import type { MeshRoot } from '@serai/api';
import { isClientTerminal } from '#model';
import { meshAuthorityKey, type StateReader } from '#state';
import type { CoreContext } from '../core/context.ts';
import { meshTrust } from './authority.ts';
import type { MeshReports } from './reports.ts';
import { meshVersionsOfAlloc } from './versions.ts';

interface Context extends CoreContext {
  readonly meshReports: MeshReports;
  readonly ingressNodes: { haveApplied(state: StateReader, index: number): boolean };
}

/** Removes old root CAs that signed only for nodes, once those have renewed. Returns whether to retry. Runs on the leader. */
export async function retireMeshRoots(context: Context): Promise<boolean> {
  const { store, writes, clock, log } = context;
  const state = store.snapshot();
  const row = state.get('meshAuthority', meshAuthorityKey);
  const roots = meshTrust(state, clock.nowMs()).Roots ?? [];
  const active = roots.at(-1);
  // A root that stays needs all later ones, since their cross-signatures lead from it to the active root.
  const firstKept = roots.findIndex((root) => root === active || !row?.NodeOnlyRootIDs?.includes(root.ID));
  if (!row || !active || firstKept === 0) return false;
  if (!haveAllSwitched(context, state, active)) return true;

  const { result: isSaved } = await writes.write('update mesh CA', (tx) => {
    const now = tx.get('meshAuthority', meshAuthorityKey);
    if (now?.ModifyIndex !== row.ModifyIndex) return false;
    const Trust = { ...now.Trust, Roots: roots.slice(firstKept) };
    tx.put('meshAuthority', { ...now, Trust, ModifyIndex: tx.index });
    return true;
  });
  const retired = roots.slice(0, firstKept).map(({ ID }) => ID);
  if (isSaved) log.info('old mesh roots retired', { root_ids: retired.join(',') });
  return !isSaved;
}

/** Whether all nodes report that they use only the active root. Never with a Connect-native service, which doesn't report. */
function haveAllSwitched(context: Context, state: StateReader, active: MeshRoot): boolean {
  if (!context.ingressNodes.haveApplied(state, active.CreateIndex)) return false;

  const reports = context.meshReports.list();
  const isRenewed = reports.every(
    ({ RootIDs, Problem }) => Problem === '' && RootIDs?.length && RootIDs.every((id) => id === active.ID),
  );
  if (!isRenewed) return false;

  const reporting = new Set(reports.map(({ NodeID }) => NodeID));
  return state
    .list('allocs')
    .filter((alloc) => !isClientTerminal(alloc))
    .every((alloc) =>
      meshVersionsOfAlloc(alloc).every(
        ({ service }) => !service.Connect?.Native && reporting.has(alloc.NodeID),
      ),
    );
}
