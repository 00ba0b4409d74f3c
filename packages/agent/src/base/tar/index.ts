// SPDX-License-Identifier: MPL-2.0
// Streaming reader and writer for tar archives (ustar with pax records). Does not access the file system.

export * from './header.ts';
export * from './reader.ts';
export type { SparseMap } from './sparse.ts';
