// SPDX-License-Identifier: MPL-2.0
// Limits of the processes that render templates, and of their results.

/** Time to parse and render one template; after it the evaluator process is killed. */
export const templateRenderTimeoutMs = 15_000;
/** Time for an evaluator process to start. */
export const evaluatorStartTimeoutMs = 60_000;
/** Time after which an idle evaluator process is stopped. */
export const evaluatorIdleTimeoutMs = 30_000;
/** JavaScript heap of an evaluator process, in bytes; a template that needs more fails. */
export const maxEvaluatorHeapBytes = 256 * 1024 * 1024;
/** Writable memory of an evaluator process (RLIMIT_DATA), in bytes. It includes buffers, and up to 512 MiB that V8 only reserves. */
export const maxEvaluatorDataBytes = 1280 * 1024 * 1024;
/** Resident bytes above which an evaluator process is replaced instead of reused. */
export const maxEvaluatorReuseBytes = 192 * 1024 * 1024;
/** Evaluator processes of a client. A namespace uses one at a time; other requests wait. */
export const maxEvaluators = 4;
/** Bytes that one template of a task may render. */
export const maxRenderedBytes = 32 * 1024 * 1024;
/** Variables, services, secrets, keys and files that the templates of one task may watch. */
export const maxTemplateDependencies = 5_000;
/** Total characters of the paths, queries and arguments of one template's dependencies. */
export const maxDependencyCharacters = 2 * 1024 * 1024;
/** Secret values that one rendering reports for redaction. */
export const maxReportedSecrets = 5_000;
