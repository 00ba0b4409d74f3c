// SPDX-License-Identifier: MPL-2.0
// Limits of the processes that render templates, and of their results.

/** Timeout in milliseconds for parsing and rendering one template. After it, the evaluator process is killed. */
export const templateRenderTimeoutMs = 15_000;
/** Timeout in milliseconds for starting a child process that renders task templates. After it, the start fails. */
export const evaluatorStartTimeoutMs = 60_000;
/** Time in milliseconds after which an idle child process that renders task templates is stopped. */
export const evaluatorIdleTimeoutMs = 30_000;
/**
 * Maximum size in bytes of the JavaScript heap of a child process that renders task templates. A template that needs
 * more fails.
 */
export const maxEvaluatorHeapBytes = 256 * 1024 * 1024;
/**
 * Maximum size in bytes of the writable memory (RLIMIT_DATA) of a child process that renders task templates, including
 * buffers and up to 512 MiB that V8 only reserves. Beyond it, memory allocations fail.
 */
export const maxEvaluatorDataBytes = 1280 * 1024 * 1024;
/**
 * Maximum resident memory in bytes at which a child process that renders task templates is reused. A larger process is
 * replaced.
 */
export const maxEvaluatorReuseBytes = 192 * 1024 * 1024;
/**
 * Maximum number of child processes that render task templates on a client. A namespace uses one at a time. Further
 * requests wait.
 */
export const maxEvaluators = 4;
/** Maximum size in bytes of one task template's output. Larger output fails the rendering. */
export const maxRenderedBytes = 32 * 1024 * 1024;
/**
 * Maximum number of variables, services, secrets, keys and files that one task's templates may watch. More are an
 * error.
 */
export const maxTemplateDependencies = 5_000;
/**
 * Maximum total length in characters of the paths, queries and arguments with which one task template looks up external
 * data, such as variables and secrets. More is an error.
 */
export const maxDependencyCharacters = 2 * 1024 * 1024;
/**
 * Maximum number of secret values that one rendering of a task template reports to the agent for redaction. Further
 * ones are not reported.
 */
export const maxReportedSecrets = 5_000;
