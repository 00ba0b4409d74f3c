// SPDX-License-Identifier: MPL-2.0
// The Sentinel policy language: parses policies, evaluates them within limits and explains the result. Evaluation is
// pure, with no access to the clock, the network or files. The language must not know about jobs: `nomad/` defines how
// policies see them.

export type { TracedExpression, TracedRule } from './eval/tracer.ts';
export { nativeObject, type PolicyImport, stringFunction } from './imports/define.ts';
export * from './limits.ts';
export { type BuiltinPolicy, builtinPolicies } from './nomad/builtin.ts';
export * from './nomad/globals.ts';
export { toPolicyValue } from './nomad/objects.ts';
export { nomadImport, nomadImportWarning } from './nomad/tasks-import.ts';
export { sentinelWeakenings } from './nomad/weakening.ts';
export * from './policy.ts';
export type { Position } from './policy-error.ts';
export { formatTrace } from './report.ts';
export { valuesEqual } from './value/equal.ts';
export { formatPolicyValue } from './value/format.ts';
export { fromJson, listOf, mapOf } from './value/json.ts';
export * from './value/value.ts';
