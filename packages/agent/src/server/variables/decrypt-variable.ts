// SPDX-License-Identifier: MPL-2.0
// Converts stored variables to their API form.

import { make, Variable, VariableMetadata } from '@serai/api';
import type { VariableRow } from '#state';
import { variablePurpose } from '../keyring/sealed-fields.ts';
import type { VariableContext } from './context.ts';

/** Returns a variable's metadata without the lock ID, which only the lock's owner may know. */
export function variableMetadata(row: VariableRow): VariableMetadata {
  const { Namespace, Path, CreateIndex, CreateTime, ModifyIndex, ModifyTime, Lock } = row;
  const metadata = { Namespace, Path, CreateIndex, CreateTime, ModifyIndex, ModifyTime };
  return make(VariableMetadata, Lock ? { ...metadata, Lock: { ...Lock, ID: '' } } : metadata);
}

/** Decrypts a stored variable into its API form. */
export function decryptVariable(context: VariableContext, row: VariableRow): Variable {
  const items = context.keyring.open(row.Sealed, variablePurpose(row));
  return make(Variable, { ...variableMetadata(row), Items: JSON.parse(items) as Record<string, string> });
}
