// SPDX-License-Identifier: MPL-2.0
// Templates. `go/` is the language of Go's text/template, as `-t` of the command line takes it: pure, without access to
// files, environment, clock or network, and with bounds on depth, steps and output. It knows Nomad's objects only by
// their schemas. `source/` is the contract by which templates of tasks get variables, services, secrets and files.
// `evaluator/` runs the templates of tasks in child processes with time and memory limits.

export type { Known } from './consul/data.ts';
export { functionNames, type Rendered, type RenderInput, TaskTemplate } from './consul/task-template.ts';
export type * from './evaluator/contract.ts';
export { EvaluatorPool } from './evaluator/evaluator-pool.ts';
export { maxTemplateDependencies } from './evaluator/limits.ts';
export { renderRequest } from './evaluator/render-request.ts';
export { serveRenderRequests } from './evaluator/serve.ts';
export { GoTemplate } from './go/go-template.ts';
export { TemplateError } from './go/template-error.ts';
export * from './source/dependency.ts';
export type { Reading, TemplateSource } from './source/source.ts';
export { bytesOfText, textOfBytes } from './values/bytes.ts';
export { toValue } from './values/convert.ts';
export { GoDuration, GoFloat, GoMap, GoStruct, type Value } from './values/value.ts';
