// SPDX-License-Identifier: MPL-2.0

import { useRef } from 'preact/hooks';

/**
 * Returns the first defined value that a component was rendered with. A dialog pins the live object that it was opened
 * for, so that it doesn't act on one that has replaced it since.
 */
export function usePinned<T>(value: T): T {
  const pinned = useRef(value);
  pinned.current ??= value;
  return pinned.current;
}
