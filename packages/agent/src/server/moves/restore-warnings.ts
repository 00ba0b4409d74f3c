// SPDX-License-Identifier: MPL-2.0
// Names the credentials in a backup of the state that need a decision after "serai restore". Pure.

import { operatorToken, type StateReader } from '#state';

/** Warns of tokens that a cluster's restore leaves valid or breaks. It deletes none, since copies may be in use. */
export function restoreWarnings(state: StateReader): string[] {
  const warnings: string[] = [];

  const deletions = [...state.list('pkiHolders', { prefix: 'server/' })].flatMap((server) => {
    const accessorId = operatorToken(state, server);
    return accessorId
      ? `    serai acl token delete ${accessorId}   # ${server.NodeName || server.Holder}`
      : [];
  });
  if (deletions.length > 0)
    warnings.push(
      `The management tokens on the lost servers' disks still work. Delete them, unless you use a copy and control that disk:\n${deletions.join('\n')}`,
    );

  const selfRotating = [...state.list('aclTokens')].flatMap(({ Name, RotatesOnRenewal }) =>
    RotatesOnRenewal ? Name : [],
  );
  if (selfRotating.length > 0)
    warnings.push(
      `These contexts rotate their tokens. Any that has done so since the backup is denied, and needs a new "serai context invite": ${selfRotating.join(', ')}`,
    );
  return warnings;
}
