// SPDX-License-Identifier: MPL-2.0
// The allocators of the C library and of V8, as far as `supervisor/native/allocator.c` reaches them.

import { join } from 'node:path';
import { programFiles } from '#base';

export interface Allocator {
  /** Gives free pages back to the kernel. Missing with another C library than glibc. */
  readonly trim?: () => void;
  /** From now on the heap grows in large blocks. False: not with this Node. */
  readonly useBlocks?: () => boolean;
}

/** Empty on a processor for which there is no addon. */
export function loadAllocator(nativeDir: string = programFiles.native): Allocator {
  const addon = { exports: {} };
  try {
    process.dlopen(addon, join(nativeDir, 'prebuilt', `serai-allocator-${process.arch}.node`));
  } catch {
    return {};
  }
  return addon.exports;
}
