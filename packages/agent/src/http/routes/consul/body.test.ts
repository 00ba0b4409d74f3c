// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { rawBody } from './body.ts';
import { maxValueBytes } from './entry.ts';

test('limit: a value that is too large gets a 413, whether or not its length is declared', async () => {
  for (const isDeclared of [true, false]) {
    const read = (size: number): Promise<Buffer> => {
      const headers = isDeclared ? { 'content-length': String(size) } : {};
      return rawBody({ head: { headers }, bodyStream: () => Readable.from([Buffer.alloc(size)]) } as never);
    };
    assert.equal((await read(maxValueBytes)).length, maxValueBytes);
    await assert.rejects(read(maxValueBytes + 1), { status: 413 });
  }
});
