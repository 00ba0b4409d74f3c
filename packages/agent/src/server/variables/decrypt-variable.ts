// SPDX-License-Identifier: MPL-2.0
// Converts stored variables to their API form.

import { make, Variable, VariableMetadata } from '@serai/api';
import { aliasItems, type StateReader, type VariableRow } from '#state';
import { ProjectValues } from '../jobs/project-values.ts';
import { variablePurpose } from '../keyring/sealed-fields.ts';
import { valuesByName } from '../projects/env-names.ts';
import { projectOfVariable } from '../projects/environment.ts';
import { projectJob } from '../projects/rollout.ts';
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

/** Decrypts a variable for anyone but the tasks of its job. That of a Compose project shows only its live values. */
export function visibleVariable(
  context: VariableContext,
  state: StateReader,
  row: VariableRow,
  { ByName, isTask }: Partial<Record<'ByName' | 'isTask', boolean>> = {},
): Variable {
  const project = projectOfVariable(state, row);
  if (!project) return decryptVariable(context, row);
  const values = new ProjectValues(context, state, project);
  const items = ByName ? valuesByName(projectJob(state, project), project, values) : values.view();
  if (isTask) for (const [alias, value] of aliasItems(project, items)) items.set(alias, value);
  return make(Variable, { ...variableMetadata(row), Items: Object.fromEntries(items) });
}
