// SPDX-License-Identifier: MPL-2.0
import { AppError } from '#base';
import { type ComposeProject, resolveCompose } from './convert.ts';

/** Maximum number of required variables that are reported as missing at once. */
const maxRequiredVariables = 32;

/** Returns the variable that an error, or its cause, reports as required. */
function requiredVariable(error: unknown): string | undefined {
  if (!(error instanceof AppError)) return undefined;
  const { variable } = error.context;
  return typeof variable === 'string' ? variable : requiredVariable(error.cause);
}

/** Returns the variables that a project's files use without a value or a default. @throws AppError `invalid` */
export function missingVariables(source: ComposeProject): string[] {
  const required: string[] = [];
  // Reading stops at the first required one, so each gets a placeholder in turn.
  while (required.length < maxRequiredVariables) {
    const variables = { ...source.variables, ...Object.fromEntries(required.map((name) => [name, '1'])) };
    try {
      return [...required, ...resolveCompose({ ...source, variables }).missing].sort();
    } catch (error) {
      const name = requiredVariable(error);
      if (name === undefined && required.length === 0) throw error;
      if (name === undefined || required.includes(name)) break;
      required.push(name);
    }
  }
  return required.sort();
}
