// SPDX-License-Identifier: MPL-2.0
// Gives up data that is kept of a volume until someone decides. Pure.

import { AppError } from '#base';
import { hasIncompleteFiles, lacksDump } from '#model';
import { requireSettledVolume, type Tx, updateBackupSource } from '#state';
import { shrinksOf } from '../backup/records.ts';
import type { Stamp } from '../core/stamp.ts';
import { rescheduleUsers } from '../volumes/holds.ts';
import { backupOwnerOf, siblingsOf } from '../volumes/replicas/replica-set.ts';
import { labelOf, type Source } from '../volumes/sources.ts';

/**
 * Lets a diverged copy, a backup from before a shrink or a lost volume expire, or ends the report of an empty start or
 * a failed restore. Nothing is deleted at once.
 * @throws AppError unless `item`, the value of `-item`, is `all` or selects exactly one of these
 */
export function dismiss(
  tx: Tx,
  { source: { row, isLost }, item }: { readonly source: Source; readonly item: string },
  stamp: Stamp,
): void {
  requireSettledVolume(tx, row);
  const kept = [
    ...row.Copies.filter(({ Diverged, NodeID }) => Diverged && tx.node(NodeID)).map(({ ID }) => ID),
    ...shrinksOf(backupOwnerOf(tx, row)).map(({ Backup }) => Backup),
    ...(isLost ? ['lost'] : []),
    ...(row.EmptyStart && item === 'empty' ? [item] : []),
    ...(row.UndoneLoad && item === 'restore' ? [item] : []),
  ];
  const chosen = kept.filter((id) => item === 'all' || id.startsWith(item));
  if (item !== 'all' && kept.length + item.length > 0 && chosen.length !== 1)
    throw new AppError(
      'invalid',
      `nothing was dismissed: -item must name one kept item of ${labelOf(row)} (${kept.map((id) => id.slice(0, 8)).join(', ') || 'it has none'}). See "serai attention"`,
    );

  updateBackupSource(tx, backupOwnerOf(tx, row), ({ Shrinks = [] }) => ({
    Shrinks: Shrinks.filter(({ Backup }) => !chosen.includes(Backup)),
  }));
  updateBackupSource(tx, row, ({ Copies, EmptyStart }) => ({
    Copies: Copies.map((copy) =>
      chosen.includes(copy.ID) ? { ...copy, Diverged: false, Dismissed: stamp.nowIso } : copy,
    ),
    ...(chosen.includes('lost') && { NodeID: '', Generation: 0, LastUser: null }),
    ...(item === 'restore' && { UndoneLoad: null }),
    ...(EmptyStart && item === 'empty' && { EmptyStart: { ...EmptyStart, IsDismissed: true } }),
  }));
  if (chosen.includes('lost')) rescheduleUsers(tx, [row], stamp);
}

/** Marks the kept copy whose ID starts with `item` for deletion. @throws AppError if a decision or restore needs it */
export function deleteCopy(tx: Tx, { row }: Source, item: string): void {
  const refusal = (why: string): AppError => new AppError('invalid', `nothing was deleted: ${why}`);
  const members = [row, ...siblingsOf(tx, row)];
  for (const member of members) requireSettledVolume(tx, member);
  if (members.some((member) => lacksDump(member) || hasIncompleteFiles(member)))
    throw refusal(`the last restore is not complete, so ${labelOf(row)} may need its kept copies`);

  const [copy, ...others] = members.flatMap(({ Copies }) => Copies).filter(({ ID }) => ID.startsWith(item));
  if (item === '' || !copy || others.length > 0)
    throw refusal(`-item must name one kept copy of ${labelOf(row)}. See "serai backup list"`);
  if (copy.InPlace) throw refusal("that copy is a static volume's directory, which only you can delete");
  if (copy.Diverged) throw refusal('that copy has diverged, so dismiss it without -delete first');

  for (const member of members.filter(({ Copies }) => Copies.includes(copy)))
    updateBackupSource(tx, member, ({ Copies }) => ({
      Copies: Copies.map((each) => (each.ID === copy.ID ? { ...each, Unwanted: true } : each)),
    }));
}
