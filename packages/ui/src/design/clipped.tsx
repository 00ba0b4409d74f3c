// SPDX-License-Identifier: MPL-2.0
// A list that shows its first items, and the others on request.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { clippedStrings as strings } from '../strings/objects.ts';
import { Button } from './button.tsx';

/** Returns the items to show, at first only `count`, and the button that shows the others. */
export function useClipped<T>(
  items: readonly T[],
  count: number,
): { readonly shown: readonly T[]; readonly more: JSX.Element | null } {
  const [isOpen, setOpen] = useState(false);
  if (isOpen || items.length <= count) return { shown: items, more: null };
  const more = (
    <Button small kind="quiet" onClick={() => setOpen(true)}>
      {strings.more(items.length - count)}
    </Button>
  );
  return { shown: items.slice(0, count), more };
}
