// SPDX-License-Identifier: MPL-2.0
// Buffers for long-lived data. Node slices small buffers from shared pools, and each slice keeps its whole pool alive,
// which can multiply memory use by ten.

/**
 * Returns the data in a buffer that does not share its memory. Returns the same buffer if it already owns its memory.
 */
export function unpooledBuffer(from: string | Buffer): Buffer {
  if (typeof from !== 'string' && from.length === from.buffer.byteLength) return from;
  const own = Buffer.allocUnsafeSlow(Buffer.byteLength(from));
  if (typeof from === 'string') own.write(from);
  else from.copy(own);
  return own;
}
