// SPDX-License-Identifier: MPL-2.0
// Job specifications: parses HCL2 and JSON job files into the job to submit, and parses namespace and node pool files.
// Also contains the `fmt` formatter, the `job init` examples and the `job run -output` format. Everything is
// synchronous except the two …Async parsers, which may use a worker thread. Must not know about servers, clients or the
// state. Defaults and validation belong to the model module.

export { toApiJob } from './api-job.ts';
export * from './csi-volume-file.ts';
export * from './directory.ts';
export { formatHcl } from './format/format.ts';
export * from './init.ts';
export {
  type ExampleDriver,
  type ExampleTemplate,
  exampleDrivers,
  exampleForDriver,
  exampleInClusterMode,
  exampleTemplates,
} from './init-templates.ts';
export { parseIntentions } from './intention-file.ts';
export { localFiles } from './local-files.ts';
export {
  type ParsedJob,
  type ParseJobDependencies,
  type ParseJobInput,
  parseJob,
} from './parse.ts';
export { type ParseJobAsyncDependencies, parseJobAsync } from './parse-async.ts';
export { readRepositoryAsync } from './repository.ts';
export type { SensitiveValues } from './sensitive-variables.ts';
export {
  exampleNodePoolFilename,
  exampleNodePoolHcl,
  exampleNodePoolJson,
  exampleQuotaFilename,
  exampleQuotaHcl,
  exampleQuotaJson,
  parseNamespace,
  parseNodePool,
  parseQuota,
  type SpecFileInput,
} from './spec-file.ts';
export { submittedVariables, withoutSensitiveValues } from './submitted-variables.ts';
export * from './variable-file.ts';
export * from './volume-file.ts';
