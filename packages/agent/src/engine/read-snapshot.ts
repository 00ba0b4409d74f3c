// SPDX-License-Identifier: MPL-2.0
// Reading a snapshot without an engine, for a tool that only looks at one.

import type { Readable } from 'node:stream';
import type { RowsAt } from './contract.ts';
import { damagedSnapshot, decodeRowStream } from './row-stream.ts';

/** Decodes a snapshot of the server state into its key-value rows, without opening a storage engine. */
export function readSnapshot(from: Readable): Promise<RowsAt> {
  return decodeRowStream(from, damagedSnapshot);
}
