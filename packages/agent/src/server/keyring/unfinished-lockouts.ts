// SPDX-License-Identifier: MPL-2.0
// Finds the lockouts and CA rotations that were begun but not finished, for `attention` and the security audit.

import { shellQuote } from '#base';
import {
  isUnfinishedLockout,
  type OperationRow,
  operationsOf,
  rootKeys,
  type StateReader,
  trustedRoots,
} from '#state';
import { isWithdrawnSinceDeletion } from './withdrawal.ts';

/** Milliseconds after which a CA rotation counts as unfinished. Agents renew within ten minutes. */
const caRotationMs = 3_600_000;

/** Something that was meant to take access away, and has not done so yet. */
export interface Unfinished {
  readonly kind: 'lockout' | 'ca-rotation';
  readonly id: string;
  /** Follows "the", such as `lockout of machine web-3`. */
  readonly name: string;
  readonly why: string;
  readonly next: string;
  readonly command: string;
  readonly sinceMs: number;
  /** It is not reported before this time. */
  readonly fromMs?: number;
}

/** Returns the command that locks out a machine. */
export const stolenCommand = (holder: string): string => `serai node revoke -stolen ${shellQuote(holder)}`;

/** Returns the command that off-boards a person. */
export const offBoardCommand = (name: string): string =>
  `serai acl token delete -cascade -user ${name.startsWith('-') ? '-- ' : ''}${shellQuote(name)}`;

/** Whether repeating a namespace's cascade would empty one that was created or restored since. */
function hasSuccessor(state: StateReader, { Locks, Args, IsRewound }: OperationRow): boolean {
  const namespace = state.namespace(/^namespace\/(.*)/.exec(Locks[0] ?? '')?.[1] ?? '');
  return (
    namespace !== undefined &&
    (IsRewound === true || namespace.CreateIndex > (Args as { readonly Index: number }).Index)
  );
}

/** Whether a machine's lockout has steps left that only the servers can take. */
export const hasPendingSteps = (state: StateReader, { Locks }: OperationRow): boolean =>
  Locks.some((holder) => state.get('pkiHolders', holder)?.Theft?.Steps.length);

function ofOperation(state: StateReader, row: OperationRow): Unfinished {
  const id = row.ID.slice(0, 8);
  const obstacle = row.Needs ? `someone has to ${row.Needs}` : row.Error;
  return {
    kind: 'lockout',
    id: row.ID,
    name: row.Description,
    why: obstacle || `the servers are at the step "${row.Steps?.[row.Position]?.Description ?? ''}"`,
    next: obstacle
      ? `run the command again. If you have dealt with it in another way, run "serai operation resolve ${id}"`
      : 'wait for it',
    command: obstacle ? (row.FinishWith ?? '') : `serai operation follow ${id}`,
    sinceMs: Date.parse(row.Created),
    ...(obstacle && hasPendingSteps(state, row) && { next: 'fix the cause, and run the command again' }),
    ...(obstacle &&
      hasSuccessor(state, row) && {
        next: "a namespace of that name exists again, which the command would empty. Revoke the old team's credentials by hand, then close this",
        command: `serai operation resolve ${id}`,
      }),
  };
}

/** Lists the unfinished lockouts of machines, people and teams, including older ones that have no operation. */
export function unfinishedLockouts(state: StateReader, hasRelyingParties: boolean): Unfinished[] {
  const operations = operationsOf(state, '').filter(isUnfinishedLockout);
  const reported = new Set(operations.flatMap(({ Locks }) => Locks));
  const found = operations.map((row) => ofOperation(state, row));
  const next = 'run the command again';
  for (const { ID, Theft, Revoked } of state.list('pkiHolders'))
    if (Theft?.Steps.length && !reported.has(ID))
      found.push({
        kind: 'lockout',
        id: ID,
        name: `lockout of machine ${Theft.Name}`,
        why: 'it was interrupted, so keys that the machine held are still valid',
        next,
        command: stolenCommand(ID),
        sinceMs: Date.parse(Revoked),
      });
  const published = hasRelyingParties ? rootKeys(state).filter(({ Withdrawn }) => !Withdrawn) : [];
  for (const { Name, Exposed, CreateIndex } of state.byIndex('deletions', 'named', 'yes')) {
    if (!Exposed?.length || reported.has(`user/${Name}`) || isWithdrawnSinceDeletion(state, 'user', Name))
      continue;
    if (published.some((key) => key.CreateIndex < CreateIndex))
      found.push({
        kind: 'lockout',
        id: Name,
        name: `off-boarding of ${Name}`,
        why: 'workload identities that they could copy are still valid',
        next,
        command: offBoardCommand(Name),
        sinceMs: 0,
      });
  }
  return found;
}

/** Returns the CA rotation whose old root is still trusted, if there is one. */
export function unfinishedCaRotation(state: StateReader): Unfinished[] {
  const [active, old] = trustedRoots(state);
  if (!active || !old) return [];
  const sinceMs = Date.parse(active.Created);
  return [
    {
      kind: 'ca-rotation',
      id: old.ID,
      name: 'rotation of the root CA',
      why: 'the old root is still trusted, so whoever has its key can act as any agent',
      next: 'see who still needs the old root with "serai ca status", and remove it',
      command: 'serai ca rotate -finish',
      sinceMs,
      fromMs: sinceMs + caRotationMs,
    },
  ];
}
