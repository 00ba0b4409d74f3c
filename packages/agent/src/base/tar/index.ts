// SPDX-License-Identifier: MPL-2.0
// Archives in tar's format (ustar with pax records), piece by piece. Knows no file system.

export * from './header.ts';
export * from './reader.ts';
export type { SparseMap } from './sparse.ts';
