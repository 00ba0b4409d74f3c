// SPDX-License-Identifier: MPL-2.0
// Gets what jobs name as artifacts: files, archives, repositories, objects of S3. Each by a process of its own, behind a wall.
// Knows addresses, archives and limits; must not know jobs, tasks or where things go in the end.

export * from './downloader.ts';
export { staysInside } from './fetch/links.ts';
export { type FetchLimits, fetchedName } from './protocol.ts';
export { shown as shownSource } from './source/detect.ts';
export { walkTree } from './tree.ts';
