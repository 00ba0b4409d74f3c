// SPDX-License-Identifier: MPL-2.0
// The Sentinel policy language: parses policies, evaluates them within limits and explains the result. Evaluation is
// pure, with no access to the clock, the network or files. The language must not know about jobs: `nomad/` defines how
// policies see them.

export type { TracedPart, TracedRule } from './eval/tracer.ts';
export type { Position } from './fault.ts';
export { type Import, objectOf, ofTexts } from './imports/define.ts';
export * from './limits.ts';
export { type BuiltinPolicy, builtinPolicies } from './nomad/builtin.ts';
export * from './nomad/globals.ts';
export { policyValue } from './nomad/objects.ts';
export { nomadImport, tasksHint } from './nomad/tasks-import.ts';
export * from './policy.ts';
export { reportLines } from './report.ts';
export { equal } from './value/equal.ts';
export { fromJson, listOf, mapOf } from './value/json.ts';
export { showValue } from './value/text.ts';
export * from './value/value.ts';
