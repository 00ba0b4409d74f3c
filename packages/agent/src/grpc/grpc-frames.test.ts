// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { grpcStatus } from './grpc-error.ts';
import { MessageSplitter, maxMessageBytes } from './grpc-frames.ts';

test('limit: a message that is too large is rejected as soon as its header arrives', () => {
  const announce = (length: number): Buffer[] => {
    const header = Buffer.alloc(5);
    header.writeUInt32BE(length, 1);
    return [...new MessageSplitter().push(header)];
  };
  assert.deepEqual(announce(maxMessageBytes), []);
  assert.throws(() => announce(maxMessageBytes + 1), { grpc: grpcStatus.resourceExhausted });
});
