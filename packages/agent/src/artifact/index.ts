// SPDX-License-Identifier: MPL-2.0
// Downloads job artifacts (files, archives, Git repositories, S3 objects), each in its own sandboxed process. Handles
// URLs, archives and limits. Must not know about jobs, tasks or an artifact's final destination.

export * from './downloader.ts';
export { addressCheck, findEngineNetworks } from './fetch/denied-addresses.ts';
export { symlinkStaysInside } from './fetch/links.ts';
export { type FetchLimits, fetchCommitName, fetchResultName, fetchSubjectName } from './protocol.ts';
export { redactedSource } from './source/detect.ts';
export { walkTree } from './tree.ts';
