// SPDX-License-Identifier: MPL-2.0
// Loads the addon `supervisor/native/allocator.c`, which exposes glibc's `malloc_trim`.

import { join } from 'node:path';
import { installPaths } from '#base';

/** The functions that the native allocator addon exposes. */
interface Allocator {
  /** Returns free pages to the kernel. Available only with glibc. */
  readonly trim?: () => void;
}

/**
 * Loads the native addon that exposes glibc's `malloc_trim`, for returning memory to the system. Returns an empty
 * object if there is none for this architecture.
 */
export function loadAllocator(nativeDir: string = installPaths.native): Allocator {
  const addon = { exports: {} };
  try {
    process.dlopen(addon, join(nativeDir, 'prebuilt', `serai-allocator-${process.arch}.node`));
  } catch {
    return {};
  }
  return addon.exports;
}
