// SPDX-License-Identifier: MPL-2.0
// The number of steps that a function call counts for. Arguments are charged before the call, by the work that the function
// does with them. This is an estimate that yields precise error messages; the evaluator process enforces the hard limits.

import { maxTemplateDepth, maxTemplateOutput, maxTemplateSteps } from '../values/limits.ts';
import { GoMap, GoStruct, isList, type TemplateFunction, type Value } from '../values/value.ts';

const charactersPerStep = 64;
const itemsPerStep = 4;
/** Items per step for functions that only copy or scan a list. */
const copiedItemsPerStep = 64;

/** How a function uses lists and maps. Functions that are not listed process each top-level item once. */
type Access = 'constant' | 'copy' | 'deep';

const names: Readonly<Record<Access, string>> = {
  constant: `len index not Set SetX Get MapSet MapSetX sprig_list sprig_tuple sprig_first sprig_last sprig_get sprig_set
    sprig_hasKey sprig_dig sprig_default sprig_empty sprig_coalesce sprig_ternary sprig_kindIs sprig_kindOf`,
  copy: `slice in contains sprig_append sprig_push sprig_prepend sprig_mustAppend sprig_mustPush sprig_mustPrepend sprig_concat
    sprig_rest sprig_initial sprig_slice sprig_has sprig_mustHas`,
  deep: `print println printf html js urlquery json toJSON toJSONPretty toUnescapedJSON toUnescapedJSONPretty toYAML toTOML
    spew_sdump spew_sprintf sprig_toJson sprig_toPrettyJson sprig_toRawJson sprig_mustToJson sprig_mustToPrettyJson
    sprig_mustToRawJson sprig_toString sprig_toStrings sprig_quote sprig_squote sprig_cat sprig_join sprig_sortAlpha
    sprig_deepCopy sprig_mustDeepCopy sprig_deepEqual`,
};

const accessOf: ReadonlyMap<string, Access> = new Map(
  (['constant', 'copy', 'deep'] as const).flatMap((access) =>
    names[access].split(/\s+/).map((name) => [name, access] as const),
  ),
);

/**
 * Returns how many steps to count against a template's evaluation limit before a function call.
 * @throws Error if an argument is too large
 */
export function callCost(name: string, known: TemplateFunction, args: readonly Value[]): number {
  const access = accessOf.get(name);
  const size =
    access === 'deep' ? deepSize(args) : args.reduce((sum: number, arg) => sum + sizeOf(arg, access), 0);
  return Math.floor((known.cost?.(args) ?? 0) + size * (known.weight ?? 1));
}

/**
 * Returns how many steps a function's result counts against a template's evaluation limit.
 * @throws Error if it is too large
 */
export function resultCost(name: string, result: Value): number {
  if (typeof result === 'string' && result.length > maxTemplateOutput) throw tooLong();
  const access = accessOf.get(name);
  return access === 'constant' || access === 'copy' ? 0 : Math.floor(sizeOf(result, undefined));
}

function sizeOf(value: Value, access: Access | undefined): number {
  if (typeof value === 'string') return value.length / charactersPerStep;
  if (!isList(value) || access === 'constant') return 0;
  return value.length / (access === 'copy' ? copiedItemsPerStep : itemsPerStep);
}

/**
 * Returns how many evaluation steps it costs a template to print or encode values. A list or map that is referenced
 * several times counts each time, as it is printed each time.
 * @throws Error as soon as a limit is exceeded, so the walk itself is bounded.
 */
export function deepSize(values: readonly Value[]): number {
  let items = 0;
  let characters = 0;
  const visit = (value: Value, depth: number): void => {
    items += 1;
    if (items > maxTemplateSteps)
      throw new Error(`the value has more than ${maxTemplateSteps} nested items; build a smaller value`);
    if (depth > 2 * maxTemplateDepth)
      throw new Error(`the value contains itself or is nested deeper than ${2 * maxTemplateDepth} levels`);
    const text = value instanceof GoStruct ? value.text : value;
    if (typeof text === 'string') characters += text.length;
    else for (const child of childrenOf(value)) visit(child, depth + 1);
    if (characters > maxTemplateOutput) throw tooLong();
  };
  for (const value of values) visit(value, 0);
  return items - values.length + characters / charactersPerStep;
}

function childrenOf(value: Value): readonly Value[] {
  if (isList(value)) return value;
  if (value instanceof GoMap) return [...value.entries.keys(), ...value.entries.values()];
  return value instanceof GoStruct ? [...value.fields.values()] : [];
}

const tooLong = (): Error =>
  new Error(`the value has more than ${maxTemplateOutput} characters; build a smaller value`);
