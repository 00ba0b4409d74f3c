// SPDX-License-Identifier: MPL-2.0
// A row of the state as a reader gets it.

import { make, Variable, VariableMetadata } from '@serai/api';
import type { VariableRow } from '#state';
import { variablePurpose } from '../keyring/sealed-fields.ts';
import type { VariableContext } from './context.ts';

/** The ID of a lock is for its holder alone. */
export function metadataOf(row: VariableRow): VariableMetadata {
  const { Namespace, Path, CreateIndex, CreateTime, ModifyIndex, ModifyTime, Lock } = row;
  const metadata = { Namespace, Path, CreateIndex, CreateTime, ModifyIndex, ModifyTime };
  return make(VariableMetadata, Lock ? { ...metadata, Lock: { ...Lock, ID: '' } } : metadata);
}

export function openedVariable(context: VariableContext, row: VariableRow): Variable {
  const items = context.keyring.open(row.Sealed, variablePurpose(row));
  return make(Variable, { ...metadataOf(row), Items: JSON.parse(items) as Record<string, string> });
}
