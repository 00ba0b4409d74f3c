// SPDX-License-Identifier: MPL-2.0
// The C library's allocator, as far as `supervisor/native/allocator.c` reaches it.

import { join } from 'node:path';
import { programFiles } from '#base';

/** Gives free pages back to the kernel. undefined: not on this processor, or with this C library. */
export function loadTrim(nativeDir: string = programFiles.native): (() => void) | undefined {
  const addon: { exports: { trim?: () => void } } = { exports: {} };
  try {
    process.dlopen(addon, join(nativeDir, 'prebuilt', `serai-allocator-${process.arch}.node`));
  } catch {
    return undefined;
  }
  return addon.exports.trim;
}
