// SPDX-License-Identifier: MPL-2.0
// Test helpers that turn HCL source into values and diagnostics.

import { AppError, seededRandom } from '#base';
import { Body, type BodyOptions } from './body/body.ts';
import { Diagnostics, formatHeadline } from './diagnostic.ts';
import { Scope, type ScopeOptions } from './eval/scope.ts';
import { parseHcl } from './file.ts';
import type { FileAccess } from './functions/spec.ts';
import { standardFunctions } from './functions/standard.ts';
import type { HclLimits } from './limits.ts';
import type { Value } from './value/value.ts';

/** Options for parsing HCL in tests. */
export interface FixtureOptions extends BodyOptions {
  readonly variables?: Readonly<Record<string, Value>>;
  readonly unknown?: ScopeOptions['unknown'];
  readonly limits?: HclLimits;
  readonly files?: FileAccess;
}

/** A parsed HCL body and its diagnostics, for tests. */
export interface Fixture {
  readonly body: Body;
  readonly diagnostics: Diagnostics;
}

/** Parses HCL text for a test, and binds it to a scope with all standard functions. */
export function fixture(text: string, options: FixtureOptions = {}): Fixture {
  const diagnostics = new Diagnostics();
  const limits = options.limits ? { limits: options.limits } : {};
  const file = parseHcl({ name: 'test.hcl', text }, { diagnostics, ...limits });
  const scope = Scope.root({
    diagnostics,
    functions: standardFunctions({
      random: seededRandom(1),
      ...(options.files ? { files: options.files } : {}),
    }),
    unknown: options.unknown ?? 'error',
    variables: options.variables ?? {},
    ...limits,
  });
  return { body: new Body(file.body, scope, options), diagnostics };
}

/** Evaluates one HCL expression for a test. Throws the first error as a one-line message. */
export function evaluateText(expression: string, options: FixtureOptions = {}): Value {
  const { body, diagnostics } = fixture(`x = ${expression}\n`, options);
  const value = body.everything().attribute('x')?.evaluate();
  const [error] = diagnostics.errors;
  if (error) throw new AppError('invalid', formatHeadline(error));
  return value ?? null;
}

/** Converts an HCL value to plain JSON data for comparison in tests. Sets and objects lose their classes. */
export function plain(value: Value | undefined): unknown {
  return value === undefined ? undefined : JSON.parse(JSON.stringify(value));
}

/** Parses and evaluates HCL text for a test, and returns a one-line message for each diagnostic. */
export function headlines(text: string, options: FixtureOptions = {}): string[] {
  const { body, diagnostics } = fixture(text, options);
  evaluateAll(body);
  return diagnostics.list.map(formatHeadline);
}

/** Evaluates all attributes of an HCL body and its nested blocks, for tests. */
export function evaluateAll(body: Body): void {
  const content = body.everything();
  for (const attribute of content.attributes.values()) attribute.evaluate();
  for (const block of content.blocks) evaluateAll(block.body);
}
