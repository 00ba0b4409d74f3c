// SPDX-License-Identifier: MPL-2.0
// Limits a long list, and offers the rest.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { Button } from './button.tsx';

/** Returns the first `step` rows, and a line that says how many there are and shows more, if any are left. */
export function useFirstRows<T>(all: readonly T[], step: number): [readonly T[], JSX.Element | false] {
  const [count, setCount] = useState(step);
  const left = all.length - count;
  return [
    all.slice(0, count),
    left > 0 && (
      <p class="actions">
        <span class="muted">{strings.countOf(count, all.length)}</span>
        <Button small repeatable onClick={() => setCount(count + step)}>
          {strings.showMore(Math.min(left, step))}
        </Button>
      </p>
    ),
  ];
}
