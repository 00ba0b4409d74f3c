// SPDX-License-Identifier: MPL-2.0
// State operations for service mesh intentions. There is at most one for each source and destination.

import type { MeshIntention } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';

/** Maximum number of stored mesh intentions for the services of one namespace. Creating more fails. */
const maxNamespaceIntentions = 5_000;
/** Maximum number of stored mesh intentions with the same destination. Creating more fails. */
const maxDestinationIntentions = 500;

const destinationOf = (of: MeshIntention): string => `${of.DestinationNS}/${of.DestinationName}`;

/** Returns the stored mesh intention with the same source and destination, if any. */
export function intentionOfPair(state: StateReader, pair: MeshIntention): MeshIntention | undefined {
  return state
    .byIndex('meshIntentions', 'destination', destinationOf(pair))
    .find(({ SourceNS, SourceName }) => SourceNS === pair.SourceNS && SourceName === pair.SourceName);
}

/** Creates or updates a mesh intention by its ID. @throws AppError if another one has its source and destination */
export function putIntention(tx: Tx, intention: MeshIntention): MeshIntention {
  const { ID, DestinationNS: namespace } = intention;
  if (namespace !== '*' && !tx.namespace(namespace))
    throw new AppError('invalid', `namespace ${JSON.stringify(namespace)} does not exist`);
  const same = intentionOfPair(tx, intention);
  if (same && same.ID !== ID) {
    const pair = `${same.SourceNS}/${same.SourceName} => ${destinationOf(same)}`;
    throw new AppError(
      'conflict',
      `duplicate intention found: ${same.Action.toUpperCase()} ${pair} (ID: ${same.ID})`,
      { status: 500 },
    );
  }
  if (!same && tx.countByIndex('meshIntentions', 'namespace', namespace) >= maxNamespaceIntentions)
    throw new AppError(
      'limit',
      `namespace "${namespace}" has ${maxNamespaceIntentions} intentions already: delete some, or use wildcards`,
    );
  if (
    !same &&
    tx.countByIndex('meshIntentions', 'destination', destinationOf(intention)) >= maxDestinationIntentions
  )
    throw new AppError(
      'limit',
      `${destinationOf(intention)} has ${maxDestinationIntentions} intentions already: delete some, or use wildcards`,
    );
  const before = tx.get('meshIntentions', ID);
  const EntryMeta = intention.EntryMeta ?? firstOfDestination(tx, intention)?.EntryMeta;
  const row = {
    ...intention,
    ...(EntryMeta && { EntryMeta }),
    CreatedAt: before?.CreatedAt ?? intention.UpdatedAt,
    CreateIndex: before?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  };
  tx.put('meshIntentions', row);
  if (before && destinationOf(before) !== destinationOf(row)) touchDestination(tx, before);
  return row;
}

/** Deletes a stored mesh intention, and advances the check-and-set index of its destination. */
export function deleteIntention(tx: Tx, intention: MeshIntention): void {
  tx.delete('meshIntentions', intention.ID);
  touchDestination(tx, intention);
}

function firstOfDestination(state: StateReader, of: MeshIntention): MeshIntention | undefined {
  const [first] = state.byIndex('meshIntentions', 'destination', destinationOf(of));
  return first;
}

/** Records that a destination lost an intention. Its check-and-set index is the highest ModifyIndex of those that remain. */
function touchDestination(tx: Tx, removed: MeshIntention): void {
  const remaining = firstOfDestination(tx, removed);
  if (remaining) tx.put('meshIntentions', { ...remaining, ModifyIndex: tx.index });
}
